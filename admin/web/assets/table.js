// The parts of a view with a list: its heading, filter, table and pages.
import { badge, breakable, el, keep, optional, set, text } from "./dom.js";
import { whole } from "./format.js";
import { labelled } from "./labels.js";
import { link, place, setParams } from "./place.js";

// heading is the title of a view. parent is the name of the list that the object belongs to.
export function heading(title, beside, parent) {
  const up = parent ? el("a", { class: "up", href: link(parent.toLowerCase()) }, parent) : null;
  return el("div", { class: "heading" }, el("div", { class: "title" }, up, el("h1", { tabindex: -1 }, title)), beside);
}

const orders = { "": "Problems first", name: "By name", requests: "Most requests", errors: "Most errors", p99: "Slowest" };

// filter narrows and sorts the list of the view. The node does both, and sends one page.
export function filter(noun, sortable = true) {
  const { params } = place();
  const find = el("input", { type: "search", "aria-label": "Filter " + noun, placeholder: "Filter " + noun, value: params.get("q"), autocomplete: "off", oninput: (e) => setParams({ q: e.target.value }) });
  if (!sortable) return el("div", { class: "filter" }, find);
  const options = Object.entries(orders).map(([value, words]) => el("option", { value, selected: value === params.get("sort") }, words));
  const only = el("input", { type: "checkbox", checked: params.has("only"), onchange: (e) => setParams({ only: e.target.checked && "problems" }) });
  return el("div", { class: "filter" }, find, el("select", { "aria-label": "Order", onchange: (e) => setParams({ sort: e.target.value }) }, ...options), el("label", { class: "check" }, only, "Only problems"));
}

// A column is { head, class, cell(first row) }, and a cell is { parts, update(row, td) }.

// column shows text. alarming reports whether a value is to be red.
export const column = (head, value, kind, alarming) => ({
  head,
  class: kind,
  cell: () => ({
    parts: [],
    update(row, td) {
      text(td, value(row));
      set(td, "data-tone", alarming?.(row) ? "bad" : ["0", "–"].includes(td.says) && "zero");
    },
  }),
});

// nameColumn links to the view of a row. describe returns [name, address of the view, second line].
export const nameColumn = (head, describe) => ({
  head,
  cell() {
    const [name, about] = [el("a"), el("span", { class: "note" })];
    return {
      parts: [name, about],
      update(row) {
        const [words, href, more] = describe(row);
        breakable(name, labelled(words));
        set(name, "href", href);
        optional(about, labelled(more));
      },
    };
  },
});

// stateColumn shows a badge. describe returns [tone, words, second line].
export const stateColumn = (head, describe) => ({
  head,
  class: "state",
  cell() {
    const [state, note] = [badge(), el("span", { class: "note" })];
    return {
      parts: [state.el, note],
      update(row) {
        const [tone, words, more] = describe(row);
        state.update(tone, words);
        state.el.hidden = !words;
        optional(note, more);
      },
    };
  },
});

// table keeps each row, with its focus, for as long as its key is in the list.
export function table(label, key, columns) {
  const body = el("tbody");
  const rowHeader = columns.find((c) => c.class !== "select");
  const row = (first) => {
    const cells = columns.map((c) => {
      const cell = c.cell(first);
      return { ...cell, td: c === rowHeader ? el("th", { scope: "row" }, ...cell.parts) : el("td", { class: c.class }, ...cell.parts) };
    });
    return { el: el("tr", {}, ...cells.map((c) => c.td)), update: (item) => cells.forEach((c) => c.update(item, c.td)) };
  };
  return {
    el: el("table", { "aria-label": label }, el("thead", {}, el("tr", {}, ...columns.map((c) => el("th", { scope: "col", class: c.class }, c.head)))), body),
    update: (rows) => keep(body, rows, key, row),
  };
}

export function pager() {
  let page;
  // The buttons are never disabled, because a disabled button loses the focus.
  const turn = (words, by) => el("button", { type: "button", class: "small", onclick: () => setParams({ page: page.first / page.size + 1 + by }) }, words);
  const [where, back, next] = [el("span", { class: "soft" }), turn("Previous", -1), turn("Next", 1)];
  const box = el("div", { class: "pager", hidden: true }, where, back, next);
  return {
    el: box,
    update(p) {
      page = p;
      const last = p.first + p.rows.length;
      box.hidden = p.total <= p.size;
      text(where, `${whole(p.first + 1)} to ${whole(last)} of ${whole(p.total)}`);
      set(back, "aria-disabled", p.first === 0 && "true");
      set(next, "aria-disabled", last === p.total && "true");
    },
  };
}

// pagedTable is a table with its pages. none is shown while it is empty without a filter.
export function pagedTable(label, key, columns, none) {
  const [rows, pages, nothing] = [table(label, key, columns), pager(), el("p", { class: "empty" })];
  return {
    el: el("div", {}, rows.el, nothing, pages.el),
    update(page) {
      const { params } = place();
      rows.update(page.rows);
      rows.el.hidden = !page.total;
      optional(nothing, page.total ? "" : params.has("q") ? "Nothing matches." : params.has("only") ? "None has a problem." : none);
      pages.update(page);
    },
  };
}
