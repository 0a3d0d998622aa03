// The list of frontends, and one frontend with the picture of its routes.
import { badge, card, el, keep, optional, set, sign, text } from "./dom.js";
import { size, whole } from "./format.js";
import { labelled } from "./labels.js";
import { link } from "./place.js";
import { routeTest } from "./routetest.js";
import { column, filter, heading, nameColumn, pagedTable, pager, stateColumn } from "./table.js";
import { trafficColumns, trafficPanel } from "./traffic.js";

export function frontendsView() {
  const columns = [
    nameColumn("Frontend", (f) => [f.name, link("frontends", f.name), `${f.mode} · ${f.listens}`]),
    stateColumn("State", (f) => [f.tone, f.state]),
    ...trafficColumns(),
    column("Open", (f) => whole(f.traffic.active), "n roomy"),
    column("Sent", (f) => size(f.traffic.bytes_out), "n roomy"),
  ];
  const list = pagedTable("Frontends", (f) => f.name, columns, "There are no frontends yet.");
  return {
    el: el("div", { class: "stack" }, heading("Frontends", filter("frontends")), routeTest(), el("div", { class: "card" }, list.el)),
    update: (doc) => list.update(doc.frontends),
  };
}

function address() {
  const [name, listeners, holder] = [el("strong"), el("span", { class: "note lined" }), el("a")];
  return {
    el: el("li", { class: "box" }, name, listeners, holder),
    update(a) {
      text(name, a.vip ?? "Addresses of the hosts");
      text(listeners, a.listeners.join("\n"));
      optional(holder, a.vip && "on " + (a.holder ?? "no node"));
      set(holder, "href", a.holder ? link("nodes", a.holder) : link("nodes"));
    },
  };
}

function target(first) {
  const [mark, about] = [sign("none"), el("span", { class: "soft" })];
  return {
    el: el("li", { class: "box target" }, mark.el, el("a", { href: link("backends", first.name) }, labelled(first.name)), about),
    update(t) {
      mark.update(t.tone);
      text(about, [t.share, t.servers && `${whole(t.usable)} of ${whole(t.servers)} usable`].filter(Boolean).join(" · "));
    },
  };
}

// route is a line of the picture. taken reports whether the tested URL takes it.
function route(taken) {
  const [name, rules, action, more] = [el("strong"), el("span", { class: "note" }), el("p", { class: "box action" }), el("p", { class: "note" })];
  const mark = el("span", { class: "taken" }, "takes this URL");
  const backends = el("ul");
  const row = el("li", { class: "route" }, el("div", { class: "box" }, name, mark, rules), el("div", { class: "ends" }, action, backends, more));
  return {
    el: row,
    update(r) {
      text(name, labelled(r.name) || (r.alone ? "all traffic" : "everything else"));
      optional(rules, [r.passthrough && "passthrough", ...(r.rules ?? [])].filter(Boolean).join(" · "));
      optional(action, r.action);
      keep(backends, r.backends.rows, (t) => t.name, target);
      backends.hidden = !r.backends.total;
      optional(more, r.backends.total > r.backends.size ? `and ${whole(r.backends.total - r.backends.size)} more` : "");
      mark.hidden = !taken(r);
      set(row, "data-taken", taken(r));
    },
  };
}

export function frontendView({ name }) {
  let decision, latest;
  const taken = (r) => Boolean(decision) && !decision.early && (decision.route ?? "") === r.name && Boolean(decision.passthrough) === Boolean(r.passthrough);
  const [state, traffic, pages] = [badge(), trafficPanel("frontend", name), pager()];
  const [addresses, moreAddresses, mode, routes] = [el("ul"), el("p", { class: "note" }), el("span", { class: "note" }), el("ol", { class: "routes" })];
  const part = (title, ...children) => el("div", {}, el("h3", {}, title), ...children);
  const picture = el(
    "div",
    { class: "picture" },
    part("Addresses", el("div", { class: "leads" }, addresses, moreAddresses)),
    part("Frontend", el("div", { class: "leads" }, el("div", { class: "box" }, el("strong", {}, name), mode))),
    el("div", {}, el("div", { class: "captions" }, el("h3", {}, "Routes, in order"), el("h3", {}, "Backends")), routes),
  );
  const drawRoutes = () => keep(routes, latest.rows.map((r) => ({ ...r, alone: latest.total === 1 })), (r) => r.name, () => route(taken));
  const test = routeTest(name, (d) => {
    decision = d;
    if (latest) drawRoutes();
  });
  return {
    el: el("div", { class: "stack" }, heading(name, state.el, "Frontends"), traffic.el, test, card("From the address to the backends", null, picture, pages.el)),
    update(doc) {
      state.update(doc.frontend.tone, doc.frontend.state);
      traffic.update(doc);
      text(mode, doc.frontend.mode);
      if (test) test.hidden = doc.frontend.mode !== "http";
      keep(addresses, doc.addresses.rows, (a) => a.vip, address);
      optional(moreAddresses, doc.addresses.total > doc.addresses.size ? `and ${doc.addresses.total - doc.addresses.size} more` : "");
      latest = doc.routes;
      drawRoutes();
      pages.update(doc.routes);
    },
  };
}
