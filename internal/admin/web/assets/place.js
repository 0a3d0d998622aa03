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

// The period of the graphs stays from one view to the next, unless the address has its own.
const period = { range: "", until: "" };

function setQuery(changes) {
  const { path, params } = place();
  for (const [key, value] of Object.entries(changes)) {
    if (value) params.set(key, value);
    else params.delete(key);
  }
  for (const key of Object.keys(period)) period[key] = params.get(key) ?? "";
  history.replaceState(null, "", `#/${path}${params.size ? "?" + params : ""}`);
}

// keepPeriod adds the period to the address of the view that is being opened.
export function keepPeriod() {
  const { params } = place();
  setQuery(Object.keys(period).some((key) => params.has(key)) ? {} : period);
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
