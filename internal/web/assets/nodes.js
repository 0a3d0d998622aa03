// The nodes, and on each the virtual addresses that it holds.
import { $, badge, el, keep, set, text } from "./dom.js";
import { list, known, plural, rate, span } from "./format.js";
import { dialog, withReason } from "./dialog.js";
import { may } from "./role.js";
import { ask, at } from "./wire.js";

let latest;

// stateOf is a node's state as `skein node list` has it.
function stateOf(n) {
  if (!n.alive) return ["bad", "dead"];
  if (!n.reachable) return ["bad", "unreachable"];
  if (n.drained) return ["rest", "drained"];
  return n.summary ? ["warn", "degraded"] : ["good", "ok"];
}

function moveDialog(vip) {
  const others = latest.nodes.filter((n) => n.name !== vip.holder && n.role === "balancer");
  const choices = others.map((n, i) => {
    const [, state] = stateOf(n);
    return el("label", { class: "choice" }, el("input", { type: "radio", name: "node", value: n.name, required: true, checked: i === 0 }), el("span", {}, n.name), el("span", { class: "soft" }, state));
  });
  const group = vip.group ? ` The other vips of its group, ${vip.group}, move with it.` : "";
  return dialog({
    title: `Move ${vip.name}`,
    body: [
      el("p", {}, `${list(vip.addresses)} is on ${vip.holder || "no node"} now.${group} New connections go to the other node at once. Established ones stay on the former node for up to five minutes.`),
      choices.length ? el("fieldset", {}, el("legend", {}, "To which node?"), ...choices) : el("p", { class: "error" }, "There is no other balancer."),
    ],
    verb: choices.length ? "Move it" : "",
    act: (data) => ask("POST", withReason(at("vips", vip.name, "move"), data), { node: data.get("node") }),
  });
}

function address() {
  let vip;
  const name = el("strong");
  const where = el("span", { class: "soft" });
  const note = el("span", { class: "note" });
  const move = el("button", { type: "button", class: "small", onclick: () => moveDialog(vip) }, "Move", el("span", { class: "unseen" }));
  return {
    el: el("li", { class: "address" }, el("div", {}, name, where, note), may("operator") ? move : null),
    update(v) {
      vip = v;
      text(name, v.name);
      text(where, v.addresses.join(", "));
      text(move.lastChild, " " + v.name);
      const notes = [];
      if (v.vrrp && v.vrrp.state !== "active") notes.push("another VRRP router is active");
      if (v.returns) notes.push(`moves back to ${v.returns.node} in ${span(v.returns.in_ms)}`);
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
      const earlier = p.notification && !p.error.includes(p.notification) ? "; before that: " + p.notification : "";
      text(error, p.error ? ` last error: ${p.error}${earlier}` : "");
      error.hidden = !p.error;
    },
  };
}

function drainNode(n) {
  const back = Boolean(n.drained);
  return dialog({
    title: back ? `Enable ${n.name}` : `Drain ${n.name}`,
    body: [el("p", {}, back ? `${n.name} can get addresses again.` : `Its addresses move to other nodes, and it gets none until you enable it again. Established connections stay for up to five minutes.`)],
    verb: back ? "Enable it" : "Drain it",
    act: (data) => ask("POST", withReason(at("nodes", n.name), data), { state: back ? "enabled" : "drain" }),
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

function node() {
  let now;
  const name = el("h3");
  const state = badge();
  const facts = el("p", { class: "soft" });
  const flow = el("p", { class: "soft" });
  const trouble = el("p", { class: "note" });
  const held = el("ul", { class: "held" });
  const routers = el("ul", { class: "routers soft" });
  const nothing = el("p", { class: "empty" });
  const shares = el("ul", { class: "shares" });
  const drain = el("button", { type: "button", class: "small", onclick: () => drainNode(now) }, el("span"), el("span", { class: "unseen" }));
  const card = el("li", { class: "node" }, el("div", { class: "headline" }, name, state.el), facts, trouble, held, nothing, shares, routers, el("div", { class: "headline foot" }, flow, may("operator") ? drain : null));
  return {
    el: card,
    update(n) {
      now = n;
      const [tone, word] = stateOf(n);
      set(card, "data-tone", tone);
      text(name, n.name);
      state.update(tone, word);
      const parts = [n.leader ? "leads" : n.voter ? "votes" : "does not vote"];
      if (n.role === "witness") parts.unshift("witness");
      if (n.report) {
        const open = n.report.frontends.reduce((sum, f) => sum + f.active, 0);
        const pace = n.report.frontends.reduce((sum, f) => sum + f.pace.requests, 0);
        text(flow, n.role === "witness" ? "" : `${rate(pace)} requests/s, ${open} open`);
        if (known(n.report.started_at)) parts.push("up " + span(new Date(n.report.at) - new Date(n.report.started_at)));
        if (new Set(latest.nodes.map((o) => o.report?.version).filter(Boolean)).size > 1) parts.push(n.report.version);
      }
      else text(flow, "");
      text(facts, parts.join(" · "));
      text(trouble, n.summary ?? "");
      trouble.hidden = !n.summary;
      const vips = latest.vips.filter((v) => v.holder === n.name);
      keep(held, vips, (v) => v.name, address);
      held.hidden = !vips.length;
      const peers = n.report?.bgp?.peers ?? [];
      keep(routers, peers, (p) => p.name, router);
      routers.hidden = !peers.length;
      text(nothing, n.role === "witness" ? "A witness votes, and never holds an address." : "This node holds no address.");
      const own = latest.vips.flatMap((v) => v.shares ?? []).filter((s) => s.node === n.name);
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
    el: el("li", { class: "node", "data-tone": "bad" }, el("div", { class: "headline" }, el("h3", {}, "On no node")), held),
    update: (vips) => keep(held, vips, (v) => v.name, address),
  };
}

const held = new Map(); // address -> the node that had it last, and when

// settle leaves an address where it was for the moment in which it moves.
function settle(vips) {
  const now = Date.now();
  for (const v of vips) {
    const last = held.get(v.name);
    if (v.holder && !v.left) held.set(v.name, { node: v.holder, at: now });
    else if (last && now - last.at < 1500) [v.holder, v.left] = [last.node, true];
    else v.holder = "";
  }
}

export function showNodes(s) {
  latest = s;
  settle(s.vips);
  const lost = s.vips.filter((v) => !v.holder);
  const items = lost.length ? [lost, ...s.nodes] : s.nodes;
  keep($("nodes"), items, (i) => (Array.isArray(i) ? "" : i.name), (i) => (Array.isArray(i) ? nowhere() : node()));
}

// showMove puts an address where an event says that it is, before the next status.
export function showMove(e) {
  const vip = latest?.vips.find((v) => v.name === e.name);
  if (vip) {
    [vip.holder, vip.left] = [e.to, false];
    showNodes(latest);
  }
}
