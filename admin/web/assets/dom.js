// What the other modules build the page with. Text from the cluster goes in as text: nothing here, and nothing elsewhere, reads markup.

export const $ = (id) => document.getElementById(id);

const svgNames = new Set(["svg", "path", "circle"]);

// el makes an element. Attributes that begin with "on" are listeners; false and null leave one out.
export function el(name, attributes = {}, ...children) {
  const e = svgNames.has(name) ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith("on")) e.addEventListener(key.slice(2), value);
    else set(e, key, value);
  }
  e.append(...children.filter((c) => c !== null && c !== undefined));
  return e;
}

// set changes an attribute only where it is another one, so that nothing is drawn or read out for nothing.
export function set(e, key, value) {
  if (value === false || value === null || value === undefined) {
    if (e.hasAttribute(key)) e.removeAttribute(key);
    return;
  }
  const text = value === true ? "" : String(value);
  if (e.getAttribute(key) !== text) e.setAttribute(key, text);
}

// text writes into e, if it is something else.
export function text(e, value) {
  const s = String(value ?? "");
  if (e.says !== s) e.textContent = e.says = s;
}

// breakable writes a name that a narrow screen may break after a slash.
export function breakable(e, words) {
  if (e.says === words) return;
  e.says = words;
  e.replaceChildren(...words.split(/(?<=\/)/).flatMap((part) => [part, el("wbr")]));
}

// keep makes the children of parent those of items, in their order. What make returns for an item stays as long as its key is there, with the focus
// and whatever a person has opened: { el, update(item) }.
export function keep(parent, items, key, make) {
  const before = parent.kept ?? new Map();
  const now = new Map();
  let at = parent.firstElementChild;
  for (const item of items) {
    const k = key(item);
    if (now.has(k)) continue;
    const part = before.get(k) ?? make(item);
    now.set(k, part);
    part.update(item);
    if (part.el === at) at = at.nextElementSibling;
    else parent.insertBefore(part.el, at);
  }
  for (const [k, part] of before) if (!now.has(k)) part.el.remove();
  parent.kept = now;
}

// optional writes into e, and hides e while there is nothing to write.
export function optional(e, value) {
  text(e, value);
  e.hidden = !value;
}

// card is a box with a heading. more stands at the right of the heading.
export function card(title, more, ...children) {
  return el("section", { class: "card", "aria-label": title }, el("div", { class: "headline" }, el("h2", {}, title), more), ...children);
}

// empty takes away what keep has made, and whatever else is in parent.
export function empty(parent) {
  parent.kept = undefined;
  parent.replaceChildren();
}

const shapes = {
  good: "M5 12.5l4.5 4.5L19 7.5",
  warn: "M12 4L2.8 20h18.4zM12 10v4.5M12 17.2v.2",
  bad: "M8 3h8l5 5v8l-5 5H8l-5-5V8zM9 9l6 6M15 9l-6 6",
  rest: "M8 6v12M16 6v12",
  none: "M6 12h12",
};

// sign is a small drawing that says by its shape what its colour says.
export function sign(tone) {
  const path = el("path", { d: shapes[tone] });
  const svg = el("svg", { viewBox: "0 0 24 24", class: "sign-" + tone, "aria-hidden": "true" }, path);
  return {
    el: svg,
    update(next) {
      set(svg, "class", "sign-" + next);
      set(path, "d", shapes[next]);
    },
  };
}

// badge is a sign and a word.
export function badge() {
  const mark = sign("none");
  const word = el("span");
  return {
    el: el("span", { class: "badge" }, mark.el, word),
    update(tone, words) {
      mark.update(tone);
      text(word, words);
    },
  };
}

// withCommands writes text in which commands stand between backquotes.
export function withCommands(e, words) {
  if (e.words === words) return;
  e.words = words;
  e.replaceChildren(...String(words ?? "").split("`").map((part, i) => (i % 2 ? el("code", {}, part) : part)));
}

let focused; // the element of the view that had the focus last

document.addEventListener("focusin", (e) => e.target.closest("dialog") || (focused = e.target));

// restoreFocus passes the focus of a removed element to the one that has its data-focus now.
export function restoreFocus() {
  const key = focused?.dataset.focus;
  if (!key || focused.isConnected || document.querySelector("dialog[open]")) return;
  [...document.querySelectorAll("[data-focus]")].find((e) => e.dataset.focus === key)?.focus();
}
