// Tables of servers, the view of one server, and what an operator does to them.
import { badge, card, el, keep, optional, set, text } from "./dom.js";
import { ago, known, list, millis, plural, rate, size, span, whole } from "./format.js";
import { labelled } from "./labels.js";
import { attempt, dialog, withReason } from "./dialog.js";
import { link, place, refresh } from "./place.js";
import { problemCard } from "./problems.js";
import { may } from "./role.js";
import { column, filter, heading, nameColumn, pagedTable, stateColumn, table } from "./table.js";
import { classes, failedAtServer, trafficColumns } from "./traffic.js";
import { ask, at } from "./wire.js";

const words = { unchecked: "not checked", partly: "partly down", drain: "drained" };

let now;

const id = (s) => `${s.backend}/${s.name}`;

const shownName = (s) => labelled(id(s));

function stateOf(s) {
  if (s.placeholder) return [s.tone, "no servers", s.why];
  if (s.tone === "rest" && !s.weight && ["up", "unchecked"].includes(s.state)) return [s.tone, "weight 0", "gets no new clients"];
  const word = s.tone === "warn" && ["up", "unchecked"].includes(s.state) ? "has errors" : (words[s.state] ?? s.state);
  const why = s.admin === "enabled" ? [s.why, s.down_since && "for " + span(now - new Date(s.down_since))].filter(Boolean).join(", ") : [s.admin_by && "by " + s.admin_by, ago(s.admin_at, now)].filter(Boolean).join(", ");
  return [s.tone, word, why];
}

const origin = (s) => (s.source && s.source !== s.address ? `${s.address} from ${s.source}` : s.address) + (s.added_by ? `, added by ${s.added_by} ${ago(s.added_at, now)}` : "") + (s.backup ? ", backup" : "") + (s.chosen ? ", gets all clients" : "");

const change = (s, body, data) => ask("POST", withReason(at("servers", s.backend, s.name), data), body).then(refresh);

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

const actions = {
  drain: ["Drain", "They get no new clients. Open connections and sticky clients stay."],
  disabled: ["Disable", "They get no new requests, not even from sticky clients."],
  enabled: ["Enable", "They get clients again, if they are healthy."],
};

// setState asks before it changes several servers in one request. done is called after the change.
function setState(servers, state, done) {
  const [verb, effect] = actions[state];
  const named = servers.length > 10 ? [...servers.slice(0, 10), `${servers.length - 10} more`] : servers;
  return dialog({
    title: `${verb} ${plural(servers.length, "server")}`,
    body: [el("p", {}, list(named.map(labelled))), el("p", { class: "soft" }, effect)],
    verb: `${verb} ${servers.length === 1 ? "it" : "them"}`,
    act: (data) => ask("POST", withReason("/v1/servers", data), { servers, state }).then(done).then(refresh),
  });
}

// toggle drains or enables a server with one click.
function toggle() {
  let is;
  const [verb, which] = [el("span"), el("span", { class: "unseen" })];
  const button = el("button", { type: "button", class: "small", onclick: () => attempt(button, () => change(is, { state: is.admin === "enabled" ? "drain" : "enabled" })) }, verb, which);
  return {
    parts: [button],
    update(s) {
      is = s;
      text(verb, s.admin === "enabled" ? "Drain" : "Enable");
      text(which, " " + shownName(s));
      button.hidden = Boolean(s.placeholder);
    },
  };
}

function weight() {
  let is;
  const button = el("button", { type: "button", class: "small quiet", onclick: () => weigh(is) });
  return {
    parts: [button],
    update(s) {
      is = s;
      text(button, s.weight);
      set(button, "aria-label", `Weight of ${shownName(s)}: ${s.weight}`);
      button.hidden = Boolean(s.placeholder);
      set(button, "data-set", s.weight_set);
    },
  };
}

// selection is the servers that are ticked. It is kept across pages and filters.
function selection() {
  const chosen = new Set();
  let rows = [];
  const boxes = new Map(); // of the rows on this page
  const count = el("span", { role: "status" });
  const button = (words, onclick) => el("button", { type: "button", class: "small", onclick }, words);
  const clear = () => choose([...chosen], false);
  const bar = el("div", { class: "selected", hidden: true }, count, ...Object.entries(actions).map(([state, [verb]]) => button(verb, (e) => attempt(e.target, () => act(state)))), button("Clear", clear));
  const all = el("input", { type: "checkbox", onchange: (e) => choose(rows, e.target.checked) });
  const named = (box, words) => el("label", { class: "check" }, box, el("span", { class: "unseen" }, words));

  // A ticked server on another page may have been removed since, which would fail the whole request.
  async function act(state) {
    const backends = new Set([...chosen].map((name) => name.split("/")[0]));
    const query = backends.size > 100 ? "" : new URLSearchParams([...backends].map((name) => ["backend", name]));
    const present = new Set((await ask("GET", "/v1/servers?" + query)).servers.map(id));
    choose([...chosen].filter((name) => !present.has(name)), false);
    if (chosen.size) setState([...chosen], state, clear);
  }

  function choose(names, on) {
    for (const name of names) on ? chosen.add(name) : chosen.delete(name);
    const here = rows.filter((name) => chosen.has(name)).length;
    for (const [name, box] of boxes) {
      if (rows.includes(name)) box.checked = chosen.has(name);
      else boxes.delete(name);
    }
    all.checked = here > 0 && here === rows.length;
    all.indeterminate = here > 0 && here < rows.length;
    bar.hidden = !chosen.size;
    text(count, `${whole(chosen.size)} selected`);
  }

  function cell(s) {
    if (s.placeholder) return { parts: [], update() {} };
    const box = el("input", { type: "checkbox", onchange: () => choose([id(s)], box.checked) });
    boxes.set(id(s), box);
    return { parts: [named(box, "Select " + shownName(s))], update() {} };
  }

  return {
    bar,
    column: { head: named(all, "Select all on this page"), class: "select", cell },
    update({ rows: servers, total }) {
      rows = servers.filter((s) => !s.placeholder).map(id);
      const showsAll = total === servers.length && !["q", "only"].some((filter) => place().params.has(filter));
      choose(showsAll ? [...chosen].filter((name) => !rows.includes(name)) : [], false);
    },
  };
}

// serverTable lists the servers of a backend, or of all backends.
export function serverTable(backend) {
  const selected = may("operator") ? selection() : null;
  const columns = [
    selected?.column,
    nameColumn("Server", (s) => [backend ? s.name : id(s), link("servers", s.backend, s.name), origin(s)]),
    stateColumn("State", stateOf),
    selected ? { head: "Weight", class: "n mid", cell: weight } : column("Weight", (s) => s.weight, "n mid"),
    ...trafficColumns(failedAtServer),
    column("Open", (s) => whole(s.traffic.active), "n roomy"),
    column("Limit", (s) => (s.max_connections ? whole(s.max_connections) : "–"), "n roomy"),
    column("Queue", (s) => (s.max_connections || s.waiting ? whole(s.waiting ?? 0) : "–"), "n roomy"),
    selected && { head: el("span", { class: "unseen" }, "Change"), class: "n mid act", cell: toggle },
  ];
  const rows = pagedTable(backend ? "Servers of " + labelled(backend) : "Servers", id, columns.filter(Boolean), "There are no servers.");
  return {
    el: el("div", { class: "servers" }, rows.el, selected?.bar),
    update(page, at) {
      now = at;
      rows.update(page);
      selected?.update(page);
    },
  };
}

export function serversView() {
  const servers = serverTable();
  return {
    el: el("div", {}, heading("Servers", filter("servers")), el("div", { class: "card" }, servers.el)),
    update: (doc, at) => servers.update(doc.servers, at),
  };
}

// siteLinks ends a line with the sites that use a backend.
export function siteLinks() {
  const names = el("span", { class: "names" });
  const box = el("span", {}, " · for site ", names);
  const site = (s) => ({ el: el("a", { href: link("sites", s.name) }, labelled(s.name)), update() {} });
  return {
    el: box,
    update({ rows }) {
      keep(names, rows, (s) => s.name, site);
      box.hidden = !rows.length;
    },
  };
}

// facts is a list of [name, value, alarming].
function facts() {
  const box = el("dl", { class: "facts" });
  const fact = ([name]) => {
    const value = el("dd");
    return {
      el: el("div", {}, el("dt", {}, name), value),
      update([, words, alarming]) {
        text(value, words);
        set(value, "data-tone", Boolean(alarming) && "bad");
      },
    };
  };
  return { el: box, update: (all) => keep(box, all, ([name]) => name, fact) };
}

function opinion(n) {
  if (n.pending) return ["none", "no result yet"];
  if (n.up && known(n.ejected_until)) return ["warn", "ejected", "after failed requests"];
  const notes = [n.why, n.ramp_percent && `slow start at ${n.ramp_percent} %`, n.agent && "agent: " + n.agent, n.address];
  return [n.up ? "good" : "bad", n.up ? "up" : "down", notes.filter(Boolean).join(" · ")];
}

export function serverView({ name: backend, server: name }) {
  let is;
  const [state, why, where] = [badge(), el("p", { class: "why" }), el("span")];
  const [current, limits, totals] = [facts(), facts(), facts()];
  const seen = table("Health on each node", (n) => n.node, [nameColumn("Node", (n) => [n.node, link("nodes", n.node)]), stateColumn("State", opinion), column("Since", (n) => ago(n.since, now), "n")]);
  const turn = el("button", { type: "button", class: "small", onclick: () => setState([id(is)], is.admin === "enabled" ? "drain" : "enabled") });
  const disable = el("button", { type: "button", class: "small", onclick: () => setState([id(is)], "disabled") }, "Disable");
  const reweigh = el("button", { type: "button", class: "small", onclick: () => weigh(is) }, "Set the weight");
  const buttons = may("operator") ? [turn, disable, reweigh] : [];
  const [sites, problems] = [siteLinks(), problemCard()];
  return {
    el: el(
      "div",
      { class: "stack" },
      heading(`${backend}/${name}`, el("div", { class: "filter" }, state.el, ...buttons), "Servers"),
      el("p", { class: "soft about" }, where, " · in backend ", el("a", { href: link("backends", backend) }, labelled(backend)), sites.el),
      problems.el,
      card("Health", null, why, seen.el),
      card("Traffic now", null, current.el),
      card("Weight and limits", null, limits.el),
      card("Since the nodes started", null, totals.el),
    ),
    update(doc, at) {
      const { server: s, details: d } = doc;
      sites.update(doc.sites);
      problems.update(doc);
      [is, now] = [s, at];
      const [tone, word, reason] = stateOf(s);
      const t = s.traffic;
      const byClass = (of, format, unit) => classes.map((kind) => [kind + unit, format(of?.[kind] ?? 0), unit && kind === "5xx" && of?.[kind] > 0]);
      state.update(tone, word);
      optional(why, reason && `${word[0].toUpperCase() + word.slice(1)}: ${reason}`);
      text(where, origin(s));
      text(turn, s.admin === "enabled" ? "Drain" : "Enable");
      turn.hidden = Boolean(s.placeholder);
      disable.hidden = s.admin === "disabled" || Boolean(s.placeholder);
      reweigh.hidden = Boolean(s.placeholder);
      seen.update(d.seen);
      current.update([["Requests/s", rate(t.requests)], ...byClass(t.responses, rate, "/s"), ["Failed/s", rate(failedAtServer(t)), failedAtServer(t) > 0], ["p50", millis(t.p50_ms)], ["p99", millis(t.p99_ms)], ["Sent", size(t.bytes_out)]]);
      limits.update([
        ["Weight", s.weight_set ? `${s.weight} (file: ${s.file_weight})` : s.weight],
        ["Open connections", whole(t.active)],
        ["Limit on each node", s.max_connections ? whole(s.max_connections) : "none"],
        ["In the backend's queue", whole(s.waiting ?? 0)],
        ["Queue limit on each node", s.queue_length ? whole(s.queue_length) : "–"],
      ]);
      totals.update([["Requests", whole(d.requests)], ...byClass(d.responses, whole, ""), ["Failed", whole(d.failures)], ...Object.entries(d.errors ?? {}).map(([cause, n]) => ["Failed: " + cause, whole(n)])]);
    },
  };
}
