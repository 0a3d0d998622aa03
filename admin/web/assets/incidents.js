// When clients failed or waited, and what else happened then.
import { card, el, keep, optional, sign, text } from "./dom.js";
import { clock, localTimes, span, whole } from "./format.js";
import { labelled, siteOf } from "./labels.js";
import { link, place } from "./place.js";
import { loader, rangeAround } from "./record.js";
import { column, heading, nameColumn, pagedTable, stateColumn, table } from "./table.js";
import { trafficPanel } from "./traffic.js";

const every = 10000;
const pageSize = 50;

const uncounted = { unserved: { requests: "none served", clients: "all" }, alarm: { requests: "not counted", clients: "-" } };
// siteAt returns the site of a place. One without a host is counted under its frontend.
function siteAt(place) {
  const frontend = place.replace(/^frontend /, "");
  return siteOf(frontend) === frontend ? place : siteOf(frontend);
}

const where = (i) => i.places.slice(0, 3).map(siteAt).map(labelled).join(", ") + (i.places.length > 3 ? ` and ${i.places.length - 3} more` : "");
const lasted = (i) => (i.ended ? span(new Date(i.ended) - new Date(i.began)) : "ongoing");

// incidentList shows the incidents that pass wanted: in pages, or only the newest most.
export function incidentList(none, wanted = () => true, most = 0) {
  const list = pagedTable("Incidents", (i) => i.id, [
    nameColumn("Where", (i) => [where(i), link("incidents", i.id), localTimes(i.explanation)]),
    stateColumn("When", (i) => [i.kind === "slow" ? "warn" : "bad", clock(i.began), lasted(i)]),
    column("Requests", (i) => uncounted[i.kind]?.requests ?? `${whole(i.affected)} ${i.kind}`, "n mid"),
    column("Clients", (i) => uncounted[i.kind]?.clients ?? whole(i.clients), "n mid"),
  ], "");
  const nothing = el("p", { class: "empty", hidden: true });
  let doc;
  const draw = () => {
    const all = doc.incidents.filter(wanted).slice(0, most || undefined);
    const first = most ? 0 : Math.max(0, Math.min(Number(place().params.get("page")) || 1, Math.ceil(all.length / pageSize)) - 1) * pageSize;
    list.update({ rows: all.slice(first, first + pageSize), first, size: pageSize, total: all.length });
    list.el.hidden = !all.length;
    optional(nothing, all.length ? "" : doc.missing ? "The nodes that respond have none." : none);
  };
  const source = loader((loaded) => {
    doc = loaded;
    draw();
  });
  list.el.hidden = true;
  return {
    el: el("div", {}, list.el, nothing, source.el),
    update() {
      source.load("/v1/incidents", every);
      if (doc) draw();
    },
  };
}

// hits reports whether an incident has affected one of the sites or backends with these names.
export const hits = (i, names) => [...i.places, ...(i.sites ?? [])].some((place) => names.includes(siteAt(place)));

// mentions reports whether the search for a text in lower case finds an incident.
export const mentions = (i, words) => {
  const about = [i.id, ...(i.parts ?? []), ...i.places, ...(i.sites ?? []), where(i), labelled(i.explanation), ...i.causes.map((cause) => cause.name)];
  const wanted = URL.parse(words)?.hostname || words;
  return about.some((one) => one.toLowerCase().includes(wanted));
};

export function incidentsView() {
  const list = incidentList("No incident is recorded in the last 30 days.");
  return { el: el("div", {}, heading("Incidents"), el("div", { class: "card" }, list.el)), update: list.update };
}

// serverLink returns the view of "BACKEND/SERVER".
const serverLink = (name) => link("servers", ...name.split(/\/(.*)/, 2));

const event = (e) => ({
  el: el("li", {}, sign(e.kind === "incident" ? "warn" : "none").el, el("span", { class: "what" }, localTimes(labelled(e.what))), el("time", { datetime: e.at }, clock(e.at))),
  update() {},
});

export function incidentView({ name }) {
  const [site, extent, why, when, events] = [el("a"), el("span"), el("p"), el("p", { class: "soft" }), el("ol", { class: "events" })];
  const others = el("ol", { class: "events" });
  const elsewhere = card("Meanwhile, at other sites", null, others);
  const shares = ["Error", "Cause", "Status", "Method", "Path", "Server"].map((kind) => {
    const title = kind + (kind.endsWith("s") ? "es" : "s");
    const rows = table(title, (s) => s.name, [kind === "Server" ? nameColumn(kind, (s) => [s.name, serverLink(s.name)]) : column(kind, (s) => s.name), column("Requests", (s) => whole(s.affected), "n")]);
    return { key: title.toLowerCase(), rows, el: card(title, null, rows.el) };
  });
  const parts = el("div", { class: "stack", hidden: true }, card("Client impact", null, el("p", {}, site, ": ", extent), why, when), card("Related events", null, events), ...shares.map((s) => s.el), elsewhere);
  let graphs, around;
  const source = loader((i) => {
    const single = i.places.length === 1 && !uncounted[i.kind];
    around = rangeAround(Date.parse(i.began), Date.parse(i.ended));
    if (!graphs) {
      const [by, key] = !single ? ["node", ""] : i.site ? ["site", i.site] : ["frontend", i.frontend];
      graphs = trafficPanel(by, key, () => around);
      parts.firstChild.after(graphs.el);
    }
    graphs.update({});
    parts.hidden = false;
    text(site, where(i));
    const then = "?" + new URLSearchParams({ range: around.name, ...(around.until && { until: around.query.until }) });
    const ofFrontend = !i.site && siteOf(i.frontend) === i.frontend;
    site.href = (!single ? link("sites") : ofFrontend ? link("frontends", i.frontend) : link("sites", siteOf(i.site ?? i.frontend))) + then;
    text(extent, i.extent);
    text(why, localTimes(labelled(i.explanation)));
    text(when, `${i.ended ? `${clock(i.began)} to ${clock(i.ended)}` : "Since " + clock(i.began)}, on ${i.nodes.join(", ")}`);
    keep(events, i.timeline.filter((e) => !e.elsewhere), (e) => e.at + e.what, event);
    keep(others, i.timeline.filter((e) => e.elsewhere), (e) => e.at + e.what, event);
    elsewhere.hidden = !i.timeline.some((e) => e.elsewhere);
    for (const s of shares) {
      s.rows.update(i[s.key]);
      s.el.hidden = !i[s.key].length;
    }
  });
  return {
    el: el("div", {}, heading("Incident " + name, null, "Incidents"), source.el, parts),
    update: () => source.load("/v1/incidents/" + encodeURIComponent(name), every),
  };
}
