// The certificates, by when they end.
import { badge, el, keep, optional, text } from "./dom.js";
import { clock, known, list, plural } from "./format.js";
import { place } from "./place.js";
import { filter, heading, pager } from "./table.js";

function certificate() {
  const name = el("strong");
  const state = badge();
  const [hosts, about] = [el("span", { class: "soft" }), el("span", { class: "soft" })];
  return {
    el: el("li", {}, el("div", { class: "headline" }, name, state.el), hosts, about),
    update(c) {
      text(name, c.name);
      optional(hosts, c.hosts?.join(", "));
      const r = c.renewal;
      const failing = r?.failures > 0;
      if (!c.issued) state.update(failing ? "bad" : "warn", failing ? "could not be ordered" : "being ordered");
      else if (c.days_left < 0) state.update("bad", "expired");
      else state.update(c.days_left < 7 ? "bad" : c.days_left < 21 && (!r || failing) ? "warn" : "good", plural(c.days_left, "day") + " left");
      const notes = [c.used_by?.length ? "used by " + list(c.used_by) : "not used"];
      if (failing) notes.push(`${c.issued ? "renewal" : "the order"} failed: ${r.error}`, known(r.retry_at) && "next attempt at " + clock(r.retry_at));
      else if (r && c.issued) notes.push("renewed automatically");
      text(about, notes.filter(Boolean).join(" · "));
      about.title = c.issued ? "until " + clock(c.not_after) : "";
    },
  };
}

export function certificatesView() {
  const rows = el("ul", { class: "rows" });
  const none = el("p", { class: "empty" }, "There are none. ", el("code", {}, "skein cert import"), " imports one, and an ", el("code", {}, "acme"), " block in the configuration orders them.");
  const [unmatched, pages] = [el("p", { class: "empty" }, "Nothing matches."), pager()];
  return {
    el: el("div", {}, heading("Certificates", filter("certificates", false)), el("div", { class: "card" }, rows, none, unmatched, pages.el)),
    update({ certificates }) {
      const filtered = place().params.has("q");
      none.hidden = certificates.total > 0 || filtered;
      unmatched.hidden = certificates.total > 0 || !filtered;
      keep(rows, certificates.rows, (c) => c.name, certificate);
      pages.update(certificates);
    },
  };
}
