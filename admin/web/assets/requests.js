// The requests of all nodes as they end, the newest first, as `skein tail` shows them.
import { el, optional, text } from "./dom.js";
import { whole } from "./format.js";
import { labelled } from "./labels.js";
import { place, setParams } from "./place.js";
import { may, why } from "./role.js";
import { column, heading, table } from "./table.js";
import { askStream, reasonOf } from "./wire.js";

const most = 200;

// The parameters of /v1/tail, with their labels and examples.
const filters = [
  ["status", "Status", "404,5xx"],
  ["host", "Host", "shop.example.com"],
  ["backend", "Backend", ""],
  ["client", "Client", "192.0.2.0/24"],
  ["slower", "Slower than, in seconds", "0.5"],
];

const joined = (...names) => names.filter(Boolean).join("/");

const columns = [
  column("Time", (r) => new Date(r.at).toLocaleTimeString("en-GB")),
  column("Node", (r) => r.node ?? ""),
  column("Status", (r) => r.status ?? "–", "", (r) => r.status >= 500),
  column("Request", (r) => r.gap ?? `${r.method ?? r.protocol.toUpperCase()} ${r.host ?? ""}${r.path ?? ""}`, "asked", (r) => r.gap),
  column("Client", (r) => r.client ?? ""),
  column("Route", (r) => joined(r.frontend, labelled(r.route))),
  column("Server", (r) => joined(labelled(r.backend), r.server)),
  column("Took", (r) => (r.gap ? "" : `${(r.seconds * 1000).toFixed(1)} ms`), "n"),
  column("Cause", (r) => r.cause, "", (r) => r.cause),
];

export function requestsView() {
  if (!may("operator")) return { el: el("div", {}, heading("Requests"), el("p", { class: "empty" }, why("operator"))) };
  let rows = [];
  let serial = 0;
  let lost = 0;
  let paused = false;
  let stream; // the AbortController of the open stream
  let retry;
  const missing = new Map(); // why, by node

  const list = table("Requests", (r) => r.serial, columns);
  const [none, notes, error] = [el("p", { class: "empty" }), el("p", { class: "note" }), el("p", { class: "error", role: "alert" })];
  const fields = filters.map(([name, label, placeholder]) => el("label", {}, label, el("input", { name, placeholder, value: place().params.get(name), autocapitalize: "none", spellcheck: "false" })));
  const pause = el("button", { type: "button", onclick: togglePause }, "Pause");
  const form = el("form", { class: "card", onsubmit: submit }, el("div", { class: "fields" }, ...fields), el("div", { class: "ask" }, el("button", { type: "submit" }, "Filter"), pause), error);

  function togglePause() {
    paused = !paused;
    text(pause, paused ? "Resume" : "Pause");
    update();
  }

  function submit(e) {
    e.preventDefault();
    setParams(Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, value.trim()])));
    [rows, lost] = [[], 0];
    if (paused) togglePause();
    follow();
    update();
  }

  function receive(e) {
    text(error, "");
    if (e.request) rows.push({ ...e.request, serial: serial++ });
    if (rows.length > 2 * most) rows = rows.slice(-most);
    if (e.node?.error) missing.set(e.node.name, e.node.error);
    else if (e.node && missing.delete(e.node.name)) markGap(`Requests of ${e.node.name} are missing here.`);
    lost += e.lost ?? 0;
  }

  function markGap(gap) {
    if (rows.at(-1)?.gap !== gap) rows.push({ gap, at: Date.now(), serial: serial++ });
  }

  function close() {
    clearTimeout(retry);
    stream?.abort();
  }

  async function follow() {
    close();
    missing.clear();
    const { signal } = (stream = new AbortController());
    const { params } = place();
    const query = new URLSearchParams(filters.map(([name]) => [name, params.get(name)]).filter(([, value]) => value));
    const err = await askStream("/v1/tail?" + query, signal, receive).catch((err) => err);
    if (signal.aborted) return;
    text(error, err?.status ? reasonOf(err) : "The stream has ended. Requests are missing until it is back.");
    if ([400, 401, 403, 404].includes(err?.status)) return;
    markGap("Requests are missing here.");
    retry = setTimeout(follow, 2000);
  }

  function update() {
    const absences = [...missing].map(([node, reason]) => `No data from ${node}: ${reason}.`);
    optional(notes, [...absences, lost && `Lost lines: ${whole(lost)}. Use a narrower filter.`].filter(Boolean).join(" "));
    if (paused) return;
    list.update(rows.slice(-most).reverse());
    list.el.hidden = !rows.length;
    optional(none, rows.length ? "" : "No matching request has ended yet.");
  }

  follow();
  return { el: el("div", {}, heading("Requests"), form, el("div", { class: "card requests", tabindex: 0, role: "region", "aria-label": "Latest requests" }, notes, list.el, none)), update, close };
}
