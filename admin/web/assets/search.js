// The results of the search in the header.
import { card, el, set } from "./dom.js";
import { incidentList, mentions } from "./incidents.js";
import { link, place } from "./place.js";
import { may } from "./role.js";
import { column, heading, nameColumn, pagedTable, stateColumn } from "./table.js";

export function searchView() {
  const columns = [nameColumn("Name", (r) => [r.name, r.link, r.about]), column("Kind", (r) => r.kind), stateColumn("State", (r) => [r.tone ?? "none", r.state])];
  const results = pagedTable("Results", (r) => r.kind + " " + r.name, columns, "Type a part of a name or of an address.");
  const route = el("a", { hidden: true }, "Which route does this URL take?");
  const words = () => (place().params.get("q") ?? "").trim().toLowerCase();
  const incidents = incidentList("No incident matches.", (i) => mentions(i, words()), 10);
  const recent = card("Incidents", null, incidents.el);
  return {
    el: el("div", { class: "stack" }, heading("Search", route), card("Objects", null, results.el), recent),
    update(doc) {
      const url = place().params.get("q") ?? "";
      route.hidden = !url.includes("://") || !may("operator");
      set(route, "href", `${link("frontends")}?${new URLSearchParams({ url })}`);
      results.update(doc.results);
      recent.hidden = !words();
      if (words()) incidents.update();
    },
  };
}
