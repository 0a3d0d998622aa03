// The backends and their servers, with what an operator does to them.
import { $, badge, el, keep, set, text } from "./dom.js";
import { ago, list, millis, plural, rate } from "./format.js";
import { attempt, dialog, withReason } from "./dialog.js";
import { may } from "./role.js";
import { ask, at } from "./wire.js";

// Backends of more servers than this begin closed, unless one of them is in trouble.
const many = 12;

const tones = { up: "good", unchecked: "good", partly: "warn", down: "bad", unknown: "warn", drain: "rest", disabled: "none" };
const words = { up: "up", unchecked: "not checked", partly: "down for some nodes", down: "down", unknown: "unknown", drain: "drained", disabled: "disabled" };

const erring = (s) => s.pace.responses?.["5xx"] > 0;
const troubled = (s) => tones[s.state] !== "good" || erring(s) || s.seen.some((n) => n.ejected_until && !n.ejected_until.startsWith("0001"));
const usable = (s) => tones[s.state] === "good" || s.state === "partly";

let latest;
let now;

// why groups the nodes that find a server down by what they say.
function why(s) {
  if (s.admin !== "enabled") return [s.admin_by && "by " + s.admin_by, ago(s.admin_at, now)].filter(Boolean).join(", ");
  if (s.draining) return s.draining;
  const said = new Map();
  for (const n of s.seen) {
    if (!n.up) said.set(n.why || "no reason given", [...(said.get(n.why || "no reason given") ?? []), n.node]);
    else if (n.ejected_until && !n.ejected_until.startsWith("0001")) said.set("ejected after failed requests", [...(said.get("ejected after failed requests") ?? []), n.node]);
  }
  return [...said].map(([reason, nodes]) => (nodes.length === s.seen.length ? reason : `${reason} (${list(nodes)})`)).join("; ");
}

// responses are those of the last seconds by class of status, without the classes that have none.
const responses = (s) => Object.entries(s.pace.responses ?? {}).filter(([, n]) => n > 0).map(([kind, n]) => `${kind} ${rate(n)}/s`).join(" · ");

const change = (s, body, data) => ask("POST", withReason(at("servers", s.backend, s.name), data), body);

const turn = (button, s) => attempt(button, () => change(s, { state: s.admin === "enabled" ? "drain" : "enabled" }));

function weigh(s) {
  const input = el("input", { id: "weight", name: "weight", type: "number", min: 0, max: 256, required: true, value: s.weight });
  const file = el("label", { class: "check" }, el("input", { type: "checkbox", name: "file", onchange: (e) => (input.disabled = e.target.checked) }), `As in the configuration: ${s.file_weight}`);
  return dialog({
    title: `Weight of ${s.name}`,
    body: [el("p", {}, "The server's share of new clients, relative to the weights of the others. With 0 it gets none."), el("label", { for: "weight" }, "Weight, 0 to 256"), input, file],
    verb: "Set it",
    act: (data) => change(s, { weight: data.has("file") ? -1 : Number(data.get("weight")) }, data),
  });
}

function server() {
  let is;
  const name = el("strong");
  const address = el("span", { class: "soft" });
  const state = badge();
  const reason = el("span", { class: "note" });
  const classes = el("span", { class: "note" });
  const weight = may("operator") ? el("button", { type: "button", class: "small quiet", onclick: () => weigh(is) }) : el("span");
  const cells = [0, 1, 2, 3].map((i) => el("td", { role: "cell", class: i ? "n roomy" : "n flow" }));
  const act = el("button", { type: "button", class: "small", onclick: () => turn(act, is) }, el("span"), el("span", { class: "unseen" }));
  // The roles are said, because on a narrow screen the rows are no table to the browser any more.
  const row = el("tr", { role: "row" }, el("th", { scope: "row", role: "rowheader" }, name, address), el("td", { role: "cell", class: "state" }, state.el, reason, classes), el("td", { role: "cell", class: "n weight" }, weight), ...cells, may("operator") ? el("td", { role: "cell", class: "act" }, act) : null);
  return {
    el: row,
    update(s) {
      is = s;
      text(name, s.name);
      text(address, s.source && s.source !== s.address ? `${s.address} from ${s.source}` : s.address);
      state.update(tones[s.state] ?? "none", words[s.state] ?? s.state);
      set(row, "data-tone", tones[s.state]);
      const said = why(s);
      text(reason, said);
      reason.hidden = !said;
      text(classes, responses(s));
      classes.hidden = !responses(s);
      text(weight, s.weight);
      set(weight, "aria-label", `Weight of ${s.backend}/${s.name}: ${s.weight}`);
      set(weight, "data-set", s.weight_set);
      [rate(s.pace.requests), millis(s.pace.p99_ms), rate(s.pace.failed), s.max_connections ? `${s.active} (max ${s.max_connections})` : s.active].forEach((v, i) => text(cells[i], v));
      text(act.firstChild, s.admin === "enabled" ? "Drain" : "Enable");
      text(act.lastChild, ` ${s.backend}/${s.name}`);
    },
  };
}

function backend(first) {
  const name = el("h3");
  const state = badge();
  const about = el("span", { class: "soft" });
  const body = el("tbody", { role: "rowgroup" });
  const heads = [["Server"], ["State"], ["Weight", "n"], ["Requests/s", "n"], ["p99", "n roomy"], ["Failed/s", "n roomy"], ["Open", "n roomy"]];
  const table = el("table", { class: "servers", role: "table" }, el("thead", { role: "rowgroup" }, el("tr", { role: "row" }, ...heads.map(([h, c]) => el("th", { scope: "col", role: "columnheader", class: c }, h)), may("operator") ? el("th", { scope: "col", role: "columnheader" }, el("span", { class: "unseen" }, "Change")) : null)), body);
  let shown = first.servers;
  const box = el("details", { class: "backend", ontoggle: () => fill() }, el("summary", {}, name, state.el, about), table);
  box.open = first.servers.length <= many || first.servers.some(troubled);
  const fill = () => box.open && keep(body, shown, (s) => s.name, server);
  return {
    el: box,
    update(b) {
      text(name, b.name);
      set(table, "aria-label", "Servers of " + b.name);
      const n = b.servers.filter(usable).length;
      const all = b.servers.length;
      state.update(b.panic?.length ? "bad" : n === all ? "good" : n ? "warn" : "bad", `${n} of ${plural(all, "server")}`);
      const notes = [b.balance.replaceAll("_", " "), b.sticky, b.check ? "checked by " + b.check : "not checked"];
      if (b.servers[0]?.waiting) notes.unshift(plural(b.servers[0].waiting, "client") + " in the queue");
      if (b.panic?.length) notes.unshift("too few are healthy, so requests go to all of them on " + list(b.panic));
      text(about, notes.filter(Boolean).join(" · "));
      shown = b.shown;
      if (searching && !box.open) box.open = true;
      fill();
    },
  };
}

let searching = false;

function draw() {
  const find = $("find").value.trim().toLowerCase();
  const trouble = $("trouble").checked;
  searching = Boolean(find) || trouble;
  const fits = (b, s) => (!trouble || troubled(s)) && (!find || [b.name, s.name, s.address, s.source ?? ""].some((t) => t.toLowerCase().includes(find)));
  const all = latest.map((b) => ({ ...b, shown: searching ? b.servers.filter((s) => fits(b, s)) : b.servers })).filter((b) => !searching || b.shown.length);
  keep($("backends"), all, (b) => b.name, backend);
  $("no-servers").hidden = all.length > 0;
  text($("no-servers"), !latest.length ? "There are no backends yet." : trouble && !find ? "No server has a problem." : "No server matches.");
}

export function showServers(s, at) {
  latest = s.backends;
  now = at;
  draw();
}

for (const id of ["find", "trouble"]) $(id).addEventListener("input", () => latest && draw());
