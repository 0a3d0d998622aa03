// The sites, and the routes, paths, servers and clients of one.
import { badge, card, el, optional, set, text } from "./dom.js";
import { millis, plural, whole } from "./format.js";
import { hits, incidentList } from "./incidents.js";
import { labelled, siteOf } from "./labels.js";
import { link, place, setParams } from "./place.js";
import { problemCard } from "./problems.js";
import { loader, range, rangeChoice, topFlags, trafficPath } from "./record.js";
import { may } from "./role.js";
import { serverTable } from "./servers.js";
import { siteFacts } from "./sitefacts.js";
import { column, heading, nameColumn, pagedTable, stateColumn, table } from "./table.js";
import { trafficPanel } from "./traffic.js";

const orders = new Map([["requests", "Most requests"], ["failed", "Most failures"], ["time", "Slowest"]]);

const order = () => (orders.has(place().params.get("sort")) ? place().params.get("sort") : "requests");

function orderChoice() {
  const options = [...orders].map(([value, words]) => el("option", { value, selected: value === order() }, words));
  return el("select", { "aria-label": "Order", onchange: (e) => setParams({ sort: e.target.value }) }, ...options);
}

const shellWord = (word) => (/^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

// topCommand returns the command that shows more rows of a table.
const topCommand = ({ by, site }) => ["skein top --by " + by, site && "--site " + shellWord(site), topFlags(), order() !== "requests" && "--sort " + order(), "--rows 1000"].filter(Boolean).join(" ");

// topTable shows what `skein top --by` does.
function topTable(label, first, query) {
  const rows = table(label, (r) => r.name, [
    first,
    column("Requests", (r) => whole(r.requests), "n"),
    column("Failed", (r) => whole(r.failed), "n", (r) => r.failed > 0),
    column("Refused", (r) => whole(r.refused), "n mid"),
    column("Client's fault", (r) => whole(r.client_fault), "n roomy"),
    column("Clients", (r) => whole(r.clients), "n mid"),
    column("p99", (r) => millis(r.p99_ms), "n mid"),
  ]);
  const [none, command] = [el("p", { class: "empty", hidden: true }), el("code")];
  const more = el("p", { class: "note", hidden: true }, `These are the first ${query.most}. `, command, " shows more.");
  const source = loader((doc) => {
    rows.update(doc.rows);
    rows.el.hidden = !doc.rows.length;
    optional(none, doc.rows.length ? "" : doc.missing ? "The nodes that respond have none in this period." : "There are none in this period.");
    text(command, topCommand(query));
    more.hidden = doc.rows.length < query.most;
  });
  return {
    el: el("div", { class: "outcomes" }, rows.el, none, more, source.el),
    update: () => source.load(trafficPath({ ...query, ...range().query, sort: order() }), range().every),
  };
}

const unusable = ({ certificate: c, uncertified }) => Boolean(uncertified || (c && (!c.not_after || c.days_left < 0)));

function expiry({ certificate: c, uncertified }) {
  if (uncertified) return "none fits";
  if (!c) return "–";
  if (!c.not_after) return "not issued yet";
  return c.days_left < 0 ? "expired" : `${plural(c.days_left, "day")} left`;
}

const usable = (s) => (s.servers ? `${s.usable} of ${plural(s.servers, "server")}` : "");

export function sitesView() {
  const health = pagedTable("Health of the sites", (s) => s.name, [
    nameColumn("Site", (s) => [s.label ?? s.name, link("sites", s.name)]),
    stateColumn("State", (s) => [s.tone, s.state, usable(s)]),
    column("Certificate", expiry, undefined, unusable),
  ]);
  const healthCard = card("Health", null, health.el);
  const traffic = topTable("Traffic of the sites", nameColumn("Site", (r) => [siteOf(r.name), link("sites", siteOf(r.name))]), { by: "site", most: 100 });
  return {
    el: el("div", { class: "stack" }, heading("Sites"), healthCard, card("Traffic", el("div", { class: "filter" }, rangeChoice(), orderChoice()), traffic.el)),
    update(doc) {
      healthCard.hidden = !doc.sites.total; // Frontends without site blocks have only traffic.
      health.update(doc.sites);
      traffic.update();
    },
  };
}

// siteTraffic has the graphs and the tables of what is counted under a name.
function siteTraffic(counted) {
  const graphs = trafficPanel("site", counted);
  const kinds = ["Path", "Status", "Cause", "Route", "Server", ...(may("operator") ? ["Client"] : [])];
  const titleOf = (kind) => (kind === "Status" ? "Status codes" : kind + "s");
  const nameOf = (kind) => (kind === "Route" || kind === "Server" ? nameColumn(kind, (r) => [r.name]) : column(kind, (r) => r.name));
  const tables = kinds.map((kind) => topTable(titleOf(kind), nameOf(kind), { by: kind.toLowerCase(), site: counted, most: 10 }));
  return {
    counted,
    graphs: graphs.el,
    tables: tables.map((t, i) => card(kinds[i] === "Server" ? "Traffic of the servers" : titleOf(kinds[i]), null, t.el)),
    update(doc) {
      graphs.update(doc);
      for (const t of tables) t.update();
    },
  };
}

// siteView also shows the traffic of a route's host, of a frontend and of a removed site.
export function siteView({ name }) {
  let traffic;
  let names = [name]; // of the site and its backends
  let recorded; // The history has, or may have, traffic of a name that the configuration lacks.
  const [state, about, certificate] = [badge(), el("span"), el("a")];
  const [problems, servers, incidents] = [problemCard(), serverTable(), incidentList("None is recorded in the last 30 days.", (i) => hits(i, names), 5)];
  const written = siteFacts();
  const serversCard = card("Servers", null, servers.el);
  const top = heading(name, el("div", { class: "filter" }, state.el, orderChoice()), "Sites");
  const body = el("div", { class: "stack" });
  const history = loader((doc) => (recorded = doc.total.requests > 0 || Boolean(doc.missing)));
  return {
    el: el("div", { class: "stack" }, top, el("p", { class: "soft about" }, about, certificate, written.where), history.el, body),
    missing: ({ site }) => !site.counted && recorded === false,
    update(doc, now) {
      const { row, counted, hosts, backends = [] } = doc.site;
      if (!counted) history.load(trafficPath({ by: "site", name, since: "720h", most: 1 }), 60000);
      state.el.hidden = !row;
      body.hidden = !counted && !recorded;
      if (body.hidden) return;
      if (traffic?.counted !== (row?.traffic_name ?? name)) {
        traffic = siteTraffic(row?.traffic_name ?? name);
        body.replaceChildren(problems.el, traffic.graphs, serversCard, card("Incidents", null, incidents.el), ...written.parts, ...traffic.tables);
      }
      if (row) {
        names = [row.name, ...backends];
        text(top.querySelector("h1"), labelled(row.name));
        state.update(row.tone, row.state);
        servers.update(doc.servers, now);
        written.update(row.name, now);
      }
      const facts = row ? [hosts?.join(", ") ?? "all other hosts", row.servers && usable(row) + " usable"] : [counted ? "This is no site block, so it has only traffic." : "This is not in the configuration."];
      text(about, facts.filter(Boolean).join(" · ") + (row?.certificate ? " · " : ""));
      optional(certificate, row?.certificate && "certificate: " + expiry(row));
      set(certificate, "href", row?.certificate && `${link("certificates")}?${new URLSearchParams({ q: row.certificate.name })}`);
      serversCard.hidden = !doc.servers?.total;
      problems.update(doc);
      incidents.update();
      traffic.update(doc);
    },
  };
}
