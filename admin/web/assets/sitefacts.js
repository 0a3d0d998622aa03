// The routes of a site, what commands have set on it, and its last changes.
import { card, el } from "./dom.js";
import { ago, localTimes } from "./format.js";
import { labelled } from "./labels.js";
import { loader } from "./record.js";
import { column, table } from "./table.js";
import { at } from "./wire.js";

const every = 5000;
const mostChanges = 5;

const placeOf = (part) => `${part.file ? `${part.file}, ` : ""}line ${part.line}`;

// listCard is a card with a table, which is hidden while it has no rows.
function listCard(title, columns) {
  const rows = table(title, (row) => row.key, columns);
  const box = card(title, null, rows.el);
  box.hidden = true;
  return {
    el: box,
    update(all) {
      rows.update(all.map((row, i) => ({ ...row, key: i })));
      box.hidden = !all.length;
    },
  };
}

// siteFacts shows what `skein site show` has besides health and traffic.
export function siteFacts() {
  let now;
  const when = column("When", (row) => (row.at ? ago(row.at, now) : ""), "n");
  const routes = listCard("Configuration", [column("Requests", (r) => r.match), column("Go to", (r) => labelled(r.action)), column("Written in", placeOf)]);
  const entries = listCard("Set by command", [column("Object", (e) => labelled(e.object)), column("What", (e) => localTimes(e.what)), column("Who", (e) => e.by ?? ""), when]);
  const changes = listCard("Last changes", [column("What", (c) => [labelled(c.what), c.why].filter(Boolean).join(": ")), column("Who", (c) => c.by ?? ""), when]);
  const where = el("span");
  const details = loader((doc) => {
    where.textContent = doc.line ? ` · written in ${placeOf(doc)}` : "";
    routes.update(doc.routes ?? []);
    entries.update(doc.runtime);
  });
  const history = loader((doc) => changes.update(doc.changes.slice(0, mostChanges)));
  return {
    where,
    parts: [routes.el, entries.el, changes.el, details.el],
    update(name, time) {
      now = time;
      details.load(at("sites", name), every);
      history.load(at("sites", name, "history"), every);
    },
  };
}
