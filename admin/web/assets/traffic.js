// Traffic, as graphs and as columns of a table.
import { el, text } from "./dom.js";
import { marks } from "./events.js";
import { millis, plural, rate, size } from "./format.js";
import { graph } from "./graph.js";
import { loader, range, rangeChoice, trafficPath } from "./record.js";
import { column } from "./table.js";

export const classes = ["2xx", "3xx", "4xx", "5xx"];

const responses = (t, kind) => t.responses?.[kind] ?? 0;

// course returns a value for each step of the range. A point covers several where the record is
// coarse. A step without a point is zero, unless a missing node may have had traffic then.
function course(doc, { seconds, step, until }, value, missing) {
  const now = until || Date.parse(doc.as_of.at);
  const from = Math.floor(now / 1000 / step + 1) * step * 1000 - seconds * 1000;
  const values = Array(seconds / step).fill(missing.length ? null : 0);
  const slot = (time) => Math.max(0, (Date.parse(time) - from) / 1000 / step);
  const gaps = (doc.gaps ?? []).map((g) => ({ from: slot(g.from), to: Math.min(slot(g.to), values.length), words: `${g.node} has no traffic history: ${g.why}` }));
  for (const g of gaps) values.fill(null, Math.round(g.from), Math.round(g.to));
  for (const p of doc.points ?? []) {
    const at = Date.parse(p.at);
    const first = (at - from) / 1000 / step;
    values.fill(value(p, Math.min(p.seconds, Math.max(1, Math.floor((now - at) / 1000)))), Math.max(0, first), Math.max(0, first + p.seconds / step));
  }
  for (const m of missing) gaps.push({ from: 0, to: values.length, words: `no data from ${m.node}` });
  if ((now / 1000) % step < 3) values[values.length - 1] = null; // The last step has only just begun.
  return { values, from, step, gaps };
}

// fitted drops the steps before the first request, but keeps enough for three different clock times.
function fitted({ values, from, step, gaps }, doc) {
  const first = doc.points?.find((p) => p.requests > 0);
  const unused = first && !doc.missing ? Math.floor((Date.parse(first.at) - from) / 1000 / step) : 0;
  const cut = Math.max(0, Math.min(unused, values.length - Math.max(6, Math.ceil(120 / step))));
  const later = gaps.filter((g) => g.to > cut).map((g) => ({ ...g, from: Math.max(0, g.from - cut), to: g.to - cut }));
  return { values: values.slice(cut), from: from + cut * step * 1000, step, gaps: later };
}

// trafficPanel shows the traffic of a node, frontend, backend or site, now and in the chosen range.
// With fixed, that function gives the range.
export function trafficPanel(by, name = "", fixed = null) {
  const shown = fixed ?? range;
  const fit = fixed ? (whole) => whole : fitted;
  const perSecond = (key) => (counts, seconds) => counts[key] / seconds;
  const pointed = el("span", { class: "pointed" });
  const onMarks = (words) => text(pointed, words);
  const graphs = [
    [graph("Requests/s", rate, onMarks), perSecond("requests")],
    [graph("Failed/s", rate, onMarks, true), perSecond("failed")],
    [graph("Refused/s", rate, onMarks), perSecond("refused")],
    [graph("p99 in ms", (ms) => (ms ? rate(ms) : "–"), onMarks), (counts) => counts.p99_ms],
  ];
  const missing = (doc) => (doc.missing ?? []).filter((m) => by !== "node" || !name || m.node === name);
  const present = loader((doc) => {
    const seconds = Math.max(1, (Date.parse(doc.to) - Date.parse(doc.from)) / 1000);
    const unknown = missing(doc).length > 0 && !doc.total.requests;
    for (const [g, value] of graphs) g.update({ now: unknown ? null : value(doc.total, seconds) });
  });
  const past = loader((doc) => graphs.forEach(([g, value]) => g.update({ ...fit(course(doc, shown(), value, missing(doc)), doc), until: shown().until || Date.parse(doc.as_of.at), words: shown().words, ended: shown().until > 0 })));
  const more = el("span", { class: "more" });
  const legend = el("span", { class: "legend" }, el("span", { class: "configuration" }, "change"), el("span", { class: "vip" }, "move"), el("span", { class: "unrecorded" }, "no data"));
  return {
    el: el("section", { class: "card traffic", "aria-label": "Traffic" }, el("div", { class: "graphs" }, ...graphs.map(([g]) => g.el)), el("div", { class: "below" }, pointed, more, legend, ...(fixed ? [] : [rangeChoice()])), past.el, el("div", { class: "present" }, present.el)),
    update({ traffic: t }) {
      const { query, step, every } = shown();
      present.load(trafficPath({ by, name, most: 1 }), 3000);
      past.load(trafficPath({ by, name, most: 1, ...query, step: step + "s" }), every);
      const all = marks();
      for (const [g] of graphs) g.update({ marks: all });
      if (!t) return text(more, "");
      const byClass = t.responses ? classes.map((kind) => `${kind} ${rate(responses(t, kind))}/s`) : [];
      text(more, [...byClass, plural(t.active, "open connection"), `${size(t.bytes_in)} in`, `${size(t.bytes_out)} out`].join(" · "));
    },
  };
}

// Failures include 5xx, as in the graphs. A server counts only its own responses, and a backend or
// frontend also those with which skein reports a failure.
export const failedAtServer = (t) => t.failed + responses(t, "5xx");
const failedAtProxy = (t) => Math.max(t.failed, responses(t, "5xx"));

// trafficColumns are for rows that have traffic. Narrow screens show only the first.
export const trafficColumns = (failed = failedAtProxy) => [
  column("Req/s", (r) => rate(r.traffic.requests), "n"),
  ...classes.map((kind) => column(kind + "/s", (r) => rate(responses(r.traffic, kind)), kind === "5xx" ? "n mid" : "n roomy", (r) => kind === "5xx" && responses(r.traffic, kind) > 0)),
  column("Failed/s", (r) => rate(failed(r.traffic)), "n mid", (r) => failed(r.traffic) > 0),
  column("p99", (r) => millis(r.traffic.p99_ms), "n mid"),
];
