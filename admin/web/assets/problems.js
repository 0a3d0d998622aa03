// What is wrong, the worst first, each with its next step.
import { card, el, keep, set, sign, text, withCommands } from "./dom.js";
import { localTimes } from "./format.js";
import { labelled } from "./labels.js";
import { heading, pager } from "./table.js";

// showRelated fills e with the links to the sites, servers and incidents of a problem.
export function showRelated(e, related = []) {
  keep(e, related, (r) => r.link, (r) => ({ el: el("a", { href: r.link }, `${r.kind} ${r.name}`), update() {} }));
  e.hidden = !related.length;
}

function problem() {
  const mark = sign("warn");
  const [rank, what, cause, hint, related] = [el("span", { class: "unseen" }), el("a"), el("p"), el("p", { class: "soft" }), el("div", { class: "related" })];
  return {
    el: el("li", {}, mark.el, el("div", {}, rank, what, cause, hint, related)),
    update(p) {
      mark.update(p.tone);
      text(rank, p.tone === "bad" ? "critical: " : "warning: ");
      text(what, localTimes(p.title));
      withCommands(cause, localTimes(labelled(p.cause)));
      set(what, "href", p.link);
      withCommands(hint, localTimes(p.hint));
      hint.hidden = !p.hint;
      showRelated(related, p.related);
    },
  };
}

export function problemList() {
  const list = el("ul", { class: "problems" });
  const none = el("p", { class: "empty current", hidden: true }, "Nothing needs attention.");
  return {
    el: el("div", {}, list, none),
    update(rows) {
      keep(list, rows, (p) => p.subject + p.what, problem);
      none.hidden = rows.length > 0;
    },
  };
}

// problemCard has the problems of one object, and is hidden while there are none.
export function problemCard() {
  const list = problemList();
  const box = card("Problems", null, list.el);
  return {
    el: box,
    update({ problems }) {
      list.update(problems.rows);
      box.hidden = !problems.total;
    },
  };
}

export function problemsView() {
  const [list, pages] = [problemList(), pager()];
  return {
    el: el("div", {}, heading("Problems"), el("div", { class: "card" }, list.el, pages.el)),
    update({ problems }) {
      list.update(problems.rows);
      pages.update(problems);
    },
  };
}
