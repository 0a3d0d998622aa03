// The overview does not grow with the cluster. What is wrong comes first.
import { badge, card, el, keep, optional, text } from "./dom.js";
import { plural, rate, whole } from "./format.js";
import { eventList } from "./events.js";
import { nodeSummary } from "./nodes.js";
import { link } from "./place.js";
import { problemList } from "./problems.js";
import { loader, trafficPath } from "./record.js";
import { trafficPanel } from "./traffic.js";

function tile(kind) {
  const [number, state] = [el("strong"), badge()];
  const noun = el("span");
  return {
    el: el("a", { class: "tile", href: link(kind) }, el("span", {}, number, " ", noun), " ", state.el),
    update({ [kind]: c }) {
      text(number, whole(c.all));
      text(noun, c.all === 1 ? kind.slice(0, -1) : kind);
      if (c.failing) state.update("warn", plural(c.failing, "problem"));
      else if (c.resting) state.update("rest", `${whole(c.resting)} out of service`);
      else state.update(c.all ? "good" : "none", c.all ? "all ok" : "none yet");
    },
  };
}

function busy(first) {
  const [where, requests] = [el("span", { class: "soft" }), el("span")];
  return {
    el: el("li", {}, el("a", { href: link("frontends", first.name) }, first.name), where, requests),
    update(f) {
      text(where, f.listens);
      text(requests, rate(f.traffic.requests) + "/s");
    },
  };
}

// siteSummary lists the first sites, with their health and their present traffic.
function siteSummary() {
  const list = el("ul", { class: "lines" });
  function line(first) {
    const [requests, state] = [el("span", { class: "soft" }), badge()];
    const traffic = loader(({ total, from, to, missing }) => {
      const seconds = Math.max(1, (Date.parse(to) - Date.parse(from)) / 1000);
      text(requests, missing && !total.requests ? "no data" : `${rate(total.requests / seconds)}/s` + (total.failed ? `, ${rate(total.failed / seconds)} failed` : ""));
    });
    return {
      el: el("li", {}, el("a", { href: link("sites", first.name) }, first.label ?? first.name), requests, state.el),
      update(site) {
        state.update(site.tone, site.state);
        traffic.load(trafficPath({ by: "site", name: site.traffic_name, most: 1 }), 5000);
      },
    };
  }
  return { el: list, update: (rows) => keep(list, rows, (s) => s.name, line) };
}

export function overview() {
  const [problems, nodes, traffic, events] = [problemList(), nodeSummary(), trafficPanel("node"), eventList(3)];
  const tiles = ["frontends", "backends", "servers", "nodes"].map(tile);
  const frontends = el("ul", { class: "lines" });
  const none = el("p", { class: "empty" }, "No port is open yet. ", el("code", {}, "skein apply FILE"), " applies a configuration.");
  const more = el("a", { href: link("problems") });
  const wrong = card("Problems", more, problems.el);
  const holders = el("a", { class: "holders", href: link("nodes") }); // A phone has no room for the nodes.
  const all = (kind) => el("a", { href: link(kind) }, "All " + kind);
  const sites = siteSummary();
  const parts = { wrong, sites: card("Sites", all("sites"), sites.el), members: card("Nodes", all("nodes"), nodes.el), busiest: card("Busiest frontends", all("frontends"), frontends, none), latest: card("Latest events", all("events"), events.el) };
  for (const [name, part] of Object.entries(parts)) part.classList.add(name);
  return {
    el: el("div", { class: "overview" }, el("h1", { class: "unseen", tabindex: -1 }, "Overview"), wrong, el("div", { class: "side" }, parts.sites, parts.members), holders, el("div", { class: "tiles" }, ...tiles.map((t) => t.el)), traffic.el, parts.latest, parts.busiest),
    update(doc, now) {
      problems.update(doc.problems.rows);
      optional(more, doc.problems.total > 1 ? `All ${whole(doc.problems.total)} problems` : doc.problems.total ? "Details" : "");
      sites.update(doc.sites.rows);
      parts.sites.hidden = !doc.sites.total;
      nodes.update(doc, now);
      optional(holders, nodes.holders());
      for (const t of tiles) t.update(doc.counts);
      traffic.update(doc);
      keep(frontends, doc.frontends.rows, (f) => f.name, busy);
      none.hidden = doc.frontends.total > 0;
      events.update();
    },
  };
}
