// What is wrong, the worst first, each with its next step.
import { el, keep, set, sign, text, withCommands } from "./dom.js";
import { heading, pager } from "./table.js";

function problem() {
  const mark = sign("warn");
  const [rank, what, cause, hint] = [el("span", { class: "unseen" }), el("a"), el("p"), el("p", { class: "soft" })];
  return {
    el: el("li", {}, mark.el, el("div", {}, rank, what, cause, hint)),
    update(p) {
      mark.update(p.tone);
      text(rank, p.tone === "bad" ? "critical: " : "warning: ");
      text(what, p.title);
      withCommands(cause, p.cause ?? "");
      set(what, "href", p.link);
      withCommands(hint, p.hint ?? "");
      hint.hidden = !p.hint;
    },
  };
}

export function problemList() {
  const list = el("ul", { class: "problems" });
  const none = el("p", { class: "empty", hidden: true }, "Nothing needs attention.");
  return {
    el: el("div", {}, list, none),
    update(rows) {
      keep(list, rows, (p) => p.subject + p.what, problem);
      none.hidden = rows.length > 0;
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
