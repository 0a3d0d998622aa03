// The address of a view, as in #/backends/shop?sort=errors.

export const link = (...parts) => "#/" + parts.map(encodeURIComponent).join("/");

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part; // It names nothing, and the view says so.
  }
}

export function place() {
  const [, path, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/);
  const [view, name = "", server = ""] = path.split("/").map(decode);
  return { view: view || "overview", name, server, path, params: new URLSearchParams(query) };
}

// The length of the graphs stays from one view to the next. Their end does not: a view that kept
// a past period would hide what fails now.
let range = "";

function setQuery(changes) {
  const { path, params } = place();
  for (const [key, value] of Object.entries(changes)) {
    if (value) params.set(key, value);
    else params.delete(key);
  }
  if (!params.has("until")) range = params.get("range") ?? "";
  history.replaceState(null, "", `#/${path}${params.size ? "?" + params : ""}`);
}

// keepPeriod adds the length of the graphs to the address of the view that is being opened.
export function keepPeriod() {
  const { params } = place();
  setQuery(params.has("range") || params.has("until") ? {} : { range });
}

let listener = () => {};

export function onRefresh(f) {
  listener = f;
}

// refresh loads the data of the view now.
export const refresh = () => listener();

// setParams changes the filter, order or page of the open view. Any change but of the page goes back
// to the first page.
export function setParams(changes) {
  setQuery({ page: "", ...changes });
  refresh();
}
