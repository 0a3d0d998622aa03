// The nodes, and on each the virtual addresses that it holds.
import { badge, card, el, keep, optional, set, text } from "./dom.js";
import { list, known, millis, plural, rate, span } from "./format.js";
import { attempt, dialog, withReason } from "./dialog.js";
import { labelsRevision } from "./labels.js";
import { link } from "./place.js";
import { problemCard } from "./problems.js";
import { may } from "./role.js";
import { column, heading, pager, stateColumn, table } from "./table.js";
import { trafficPanel } from "./traffic.js";
import { ask, at } from "./wire.js";

let latest; // { nodes, vips, now }

// preview asks the node what a move or a drain would do now.
const preview = async (view, name) => (await ask("GET", "/page/view?" + new URLSearchParams({ view, name, labels: labelsRevision })))[view];

async function moveDialog(vip) {
  const { best, choices: others } = await preview("move", vip.name);
  const possible = others.filter((c) => !c.obstacle).map((c) => c.node);
  const chosen = possible.includes(best) ? best : possible[0];
  const choices = others.map((c) =>
    el("label", { class: "choice" }, el("input", { type: "radio", name: "node", value: c.node, required: true, checked: c.node === chosen, disabled: Boolean(c.obstacle) }), el("span", {}, c.node), el("span", { class: "soft" }, c.obstacle ?? "ok")),
  );
  const group = vip.group ? ` The other vips of its group, ${vip.group}, move with it.` : "";
  dialog({
    title: `Move ${vip.name}`,
    body: [
      el("p", {}, `${list(vip.addresses)} is on ${vip.holder || "no node"} now.${group} New connections go to the other node at once. Established ones stay on the previous node for up to five minutes.`),
      ...(choices.length ? [el("fieldset", {}, el("legend", {}, "To which node?"), ...choices)] : []),
      ...(chosen ? [] : [el("p", { class: "error" }, "No other node can take it.")]),
    ],
    verb: chosen ? "Move it" : "",
    act: (data) => ask("POST", withReason(at("vips", vip.name, "move"), data), { node: data.get("node") }),
  });
}

// vrrpStandby says why the holder of a VIP does not answer for it.
function vrrpStandby(group) {
  if (group.active) return `the VRRP router ${group.active} is active`;
  return group.why ? "takes no part in VRRP: " + group.why : "listens for other VRRP routers";
}

function address(first) {
  let vip;
  const name = el("strong");
  const where = el("span", { class: "soft" });
  const note = el("span", { class: "note" });
  const move = el("button", { type: "button", class: "small", "data-focus": "move " + first.name, onclick: () => attempt(move, () => moveDialog(vip)) }, "Move", el("span", { class: "unseen" }));
  return {
    el: el("li", { class: "address" }, el("div", {}, name, where, note), may("operator") ? move : null),
    update(v) {
      vip = v;
      text(name, v.name);
      text(where, v.addresses.join(", "));
      text(move.lastChild, " " + v.name);
      const notes = [];
      if (v.bgp) notes.push("announced by BGP");
      if (v.provider) notes.push(`moved by the provider (${v.provider})`);
      if (v.vrrp && v.vrrp.state !== "active") notes.push(vrrpStandby(v.vrrp));
      if (v.returns) notes.push(`fails back to ${v.returns.node} in ${span(v.returns.in_ms)}`);
      for (const d of v.draining ?? []) if (d.connections !== 0) notes.push(`${d.connections === undefined ? "connections" : plural(d.connections, "connection")} still on ${d.node}`);
      text(note, notes.join("; "));
      note.hidden = !notes.length;
    },
  };
}

// router is one line about a BGP session of a node.
function router() {
  const state = badge();
  const name = el("span");
  const error = el("span", { class: "note" });
  return {
    el: el("li", {}, name, state.el, error),
    update(p) {
      text(name, `BGP with ${p.name} (${p.address})${p.bfd ? ", BFD " + p.bfd : ""} `);
      state.update(p.established ? "good" : "bad", p.established ? "established" : "connecting");
      const earlier = p.notification && !p.error.includes(p.notification) ? "; previous error: " + p.notification : "";
      text(error, p.error ? ` last error: ${p.error}${earlier}` : "");
      error.hidden = !p.error;
    },
  };
}

const noTaker = (vips) => `${list(vips)}, because no other node can take ${vips.length === 1 ? "it" : "them"}`;

// unfinished says what `skein node drain` warns of, or returns "".
function unfinished(n) {
  if (n.stays) return `It still holds ${noTaker(n.stays)}.`;
  return n.stop_obstacle ? `Do not stop it: ${n.stop_obstacle.replaceAll("`", "")}.` : "";
}

async function drainNode(n) {
  const setState = (state) => (data) => ask("POST", withReason(at("nodes", n.name), data), { state });
  if (n.drained) return void dialog({ title: `Enable ${n.name}`, body: [el("p", {}, `${n.name} can take VIPs again.`)], verb: "Enable it", act: setState("enabled") });
  const { stays } = await preview("drain", n.name);
  const effect = stays
    ? el("p", { class: "warning" }, `${n.name} keeps ${noTaker(stays)}. Stopping ${n.name} would take ${stays.length === 1 ? "that VIP" : "those VIPs"} down.`)
    : el("p", {}, "Its VIPs move to other nodes. Established connections stay for up to five minutes.");
  dialog({
    title: `Drain ${n.name}`,
    body: [effect, el("p", {}, "It gets no VIP until you enable it again.")],
    verb: "Drain it",
    async act(data) {
      await setState("drain")(data);
      const after = await preview("drain", n.name);
      return { outcome: after.stays && [`${n.name} is drained. ${unfinished(after)}`] };
    },
  });
}

// share shows a node's part in a vip with spread.
function share() {
  const words = el("span");
  const bar = el("meter", { min: 0, max: 100 });
  return {
    el: el("li", {}, el("label", {}, words, bar)),
    update(s) {
      text(words, `${Math.round(s.percent)} % of new connections to ${s.vip}, ${s.connections} open${s.why ? ": " + s.why : ""}`);
      set(bar, "value", s.percent);
    },
  };
}

const voteOf = (n) => latest.nodes.length > 2 && (n.voter ? "votes" : "non-voter");
const roleOf = (n) => [n.role === "witness" && "witness", n.leader ? "Raft leader" : voteOf(n)].filter(Boolean);

// node is the card of a node. In the node's own view, alone is true.
function node(first, alone) {
  let now;
  const name = el("h2", {}, alone ? "State and VIPs" : el("a", { href: link("nodes", first.name) }, first.name));
  const more = el("a", { href: link("nodes", first.name) });
  const state = badge();
  const facts = el("p", { class: "soft" });
  const flow = el("p", { class: "soft" });
  const trouble = el("p", { class: "note" });
  const warning = el("p", { class: "warning" });
  const held = el("ul", { class: "held" });
  const routers = el("ul", { class: "routers soft" });
  const nothing = el("p", { class: "empty" });
  const shares = el("ul", { class: "shares" });
  const drain = el("button", { type: "button", class: "small", onclick: () => attempt(drain, () => drainNode(now)) }, el("span"), el("span", { class: "unseen" }));
  const box = el("li", { class: "node" }, el("div", { class: "headline" }, name, state.el), facts, trouble, warning, held, nothing, shares, more, routers, el("div", { class: "headline foot" }, flow, may("operator") ? drain : null));
  return {
    el: box,
    update(n) {
      now = n;
      set(box, "data-tone", n.tone);
      state.update(n.tone, n.state);
      const parts = roleOf(n);
      text(flow, n.traffic && n.role !== "witness" ? `${rate(n.traffic.requests)} requests/s, ${n.traffic.active} open` : "");
      if (known(n.started_at)) parts.push("up " + span(latest.now - new Date(n.started_at)));
      if (n.version && (alone || new Set(latest.nodes.map((o) => o.version).filter(Boolean)).size > 1)) parts.push(n.version);
      if (alone) parts.push(n.address, n.traffic ? "runs revision " + n.revision : "");
      text(facts, parts.filter(Boolean).join(" · "));
      text(trouble, n.summary ?? "");
      trouble.hidden = !n.summary;
      optional(warning, unfinished(n));
      const vips = latest.vips.filter((v) => v.holder === n.name);
      keep(held, vips, (v) => v.name, address);
      held.hidden = !vips.length;
      const peers = n.bgp ?? [];
      keep(routers, peers, (p) => p.name, router);
      routers.hidden = !peers.length;
      text(nothing, n.role === "witness" ? "A witness votes, and never holds a VIP." : "This node holds no VIP.");
      const own = n.shares.rows;
      optional(more, !alone && (n.holds > vips.length || n.shares.total > own.length) ? `All VIPs of ${n.name}` : "");
      keep(shares, own, (s) => s.vip, share);
      shares.hidden = !own.length;
      nothing.hidden = vips.length + own.length > 0;
      text(drain.firstChild, n.drained ? "Enable" : "Drain");
      text(drain.lastChild, " " + n.name);
      drain.hidden = n.role === "witness";
    },
  };
}

// nowhere stands before the nodes while an address is on none.
function nowhere() {
  const held = el("ul", { class: "held" });
  return {
    el: el("li", { class: "node", "data-tone": "bad" }, el("div", { class: "headline" }, el("h2", {}, "No active node")), held),
    update: (vips) => keep(held, vips, (v) => v.name, address),
  };
}

const held = new Map(); // address -> the node that had it last, and when

// settle leaves an address where it was for the moment in which it moves.
function settle(vips) {
  const now = Date.now();
  for (const v of vips) {
    const last = held.get(v.name);
    if (v.holder) held.set(v.name, { node: v.holder, at: now });
    else if (last && now - last.at < 1500) v.holder = last.node;
  }
}

function take(doc, now) {
  latest = { nodes: doc.nodes ?? [], vips: doc.vips.rows, now };
  settle(latest.vips);
}

export function nodesView() {
  const cards = el("ul", { id: "nodes", class: "nodes" });
  return {
    el: el("div", {}, heading("Nodes"), cards),
    update(doc, now) {
      take(doc, now);
      const lost = latest.vips.filter((v) => !v.holder);
      const items = lost.length ? [lost, ...latest.nodes] : latest.nodes;
      keep(cards, items, (i) => (Array.isArray(i) ? "" : i.name), (i) => (Array.isArray(i) ? nowhere() : node(i)));
    },
  };
}

export function nodeView({ name }) {
  const traffic = trafficPanel("node", name);
  const cards = el("ul", { class: "nodes" });
  const pages = pager();
  const problems = problemCard();
  const peers = table("Heartbeats", (p) => p.name, [
    column("Node", (p) => p.name),
    stateColumn("Heartbeats", (p) => (p.alive ? ["good", p.loss_percent ? `${p.loss_percent} % lost` : "received"] : ["bad", "missing"])),
    stateColumn("Connection", (p) => (p.reached === undefined ? ["none", ""] : p.reached ? ["good", "ok"] : ["bad", "fails", p.reach_error])),
    column("Round trip", (p) => millis(p.rtt_us / 1000), "n"),
  ]);
  const others = card("Peers, as seen from this node", null, peers.el);
  return {
    el: el("div", { class: "stack" }, heading(name, null, "Nodes"), problems.el, traffic.el, cards, pages.el, others),
    update(doc, now) {
      take(doc, now);
      const own = latest.nodes.find((n) => n.name === name);
      keep(cards, [own], (n) => n.name, (n) => node(n, true));
      pages.update(doc.vips);
      traffic.update(doc);
      problems.update(doc);
      peers.update(own.peers ?? []);
      others.hidden = !own.peers;
    },
  };
}

// nodeSummary is the list of the overview: a line for each node, with the addresses that it holds.
export function nodeSummary() {
  const most = 5;
  const rows = el("ul", { class: "lines" });
  const line = (first) => {
    const [state, about] = [badge(), el("span", { class: "soft" })];
    return {
      el: el("li", {}, el("a", { href: link("nodes", first.name) }, first.name), about, state.el),
      update(n) {
        const names = latest.vips.filter((v) => v.holder === n.name).map((v) => v.name);
        if (n.holds > names.length) names.push(n.holds - names.length + " more");
        const role = n.standby ? "standby" : n.role === "witness" ? n.role : "";
        text(about, names.length ? "active for " + list(names) : role);
        state.update(n.tone, n.state);
      },
    };
  };
  return {
    el: rows,
    holders: () => latest.vips.map((v) => `${v.name} on ${v.holder || "no node"}`).join(" · "),
    update(doc, now) {
      take(doc, now);
      const first = latest.nodes.length > most ? latest.nodes.toSorted((a, b) => (a.tone === "good") - (b.tone === "good")) : latest.nodes;
      keep(rows, first.slice(0, most), (n) => n.name, line);
    },
  };
}
