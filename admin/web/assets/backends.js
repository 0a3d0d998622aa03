// The list of backends, and one backend with its servers.
import { badge, card, el, keep, optional, text } from "./dom.js";
import { plural, whole } from "./format.js";
import { link } from "./place.js";
import { serverTable, siteLinks } from "./servers.js";
import { column, filter, heading, nameColumn, pagedTable, stateColumn } from "./table.js";
import { trafficColumns, trafficPanel } from "./traffic.js";

const usable = (b) => (b.servers ? `${whole(b.usable)} of ${whole(b.servers)} usable` : "no servers");

export function backendsView() {
  const columns = [
    nameColumn("Backend", (b) => [b.name, link("backends", b.name)]),
    stateColumn("Servers", (b) => [b.tone, usable(b), b.note]),
    ...trafficColumns(),
    column("Open", (b) => whole(b.traffic.active), "n roomy"),
    column("Queue", (b) => whole(b.waiting), "n mid"),
  ];
  const list = pagedTable("Backends", (b) => b.name, columns, "There are no backends yet.");
  return {
    el: el("div", {}, heading("Backends", filter("backends")), el("div", { class: "card" }, list.el)),
    update: (doc) => list.update(doc.backends),
  };
}

export function backendView({ name }) {
  const [state, traffic, servers] = [badge(), trafficPanel("backend", name), serverTable(name)];
  const [about, users, more] = [el("span"), el("span", { class: "names" }), el("span")];
  const sites = siteLinks();
  const user = (frontend) => ({ el: el("a", { href: link("frontends", frontend) }, frontend), update() {} });
  return {
    el: el("div", { class: "stack" }, heading(name, state.el, "Backends"), el("p", { class: "soft about" }, about, users, more, sites.el), traffic.el, card("Servers", filter("servers"), servers.el)),
    update(doc, now) {
      const { backend: b, used_by: used } = doc;
      state.update(b.tone, usable(b));
      text(about, [b.tone === "bad" && b.note, b.waiting && plural(b.waiting, "client") + " in the queue", b.about, used.total ? "used by " : "not used"].filter(Boolean).join(" · "));
      keep(users, used.rows, (f) => f, user);
      optional(more, used.total > used.size ? ` and ${used.total - used.size} more` : "");
      sites.update(doc.sites);
      traffic.update(doc);
      servers.update(doc.servers, now);
    },
  };
}
