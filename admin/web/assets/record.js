// What the views load from the record of the traffic, and the choice of its time range.
import { el, optional, set } from "./dom.js";
import { clock } from "./format.js";
import { place, setParams } from "./place.js";
import { ask, noData, reasonOf } from "./wire.js";

// Each range has its words, its length and its step, in seconds.
const ranges = new Map([
  ["15m", ["15 minutes", 900, 10]],
  ["1h", ["hour", 3600, 30]],
  ["6h", ["6 hours", 21600, 300]],
  ["24h", ["24 hours", 86400, 600]],
  ["7d", ["7 days", 604800, 3600]],
  ["30d", ["30 days", 2592000, 21600]],
]);

const usual = "1h";

// rangeOf describes a range that ends at until, in milliseconds, or now if that is 0.
function rangeOf(name, until) {
  const [words, seconds, step] = ranges.get(name);
  const stamp = (ms) => new Date(ms).toISOString();
  const query = until ? { since: stamp(until - seconds * 1000), until: stamp(until) } : { since: seconds + "s" };
  return { name, words: until ? `${words} up to ${clock(query.until)}` : "last " + words, seconds, step, until, query, every: until || seconds > 3600 ? 60000 : 10000 };
}

export function range() {
  const asked = place().params.get("range");
  const until = Date.parse(place().params.get("until"));
  return rangeOf(ranges.has(asked) ? asked : usual, until < Date.now() ? until : 0);
}

// rangeAround returns the shortest range that shows a span and the time around it.
export function rangeAround(from, to) {
  const length = (to || Date.now()) - from;
  const fitting = [...ranges.keys()].find((name) => ranges.get(name)[1] * 1000 >= 2 * length) ?? "30d";
  const until = to + (ranges.get(fitting)[1] * 1000 - length) / 3;
  return rangeOf(fitting, until < Date.now() ? until : 0);
}

export function rangeChoice() {
  const { name: chosen, until } = range();
  const options = [...ranges].map(([value, [words]]) => el("option", { value, selected: value === chosen }, "Last " + words));
  const local = until ? new Date(until - new Date(until).getTimezoneOffset() * 60000).toISOString().slice(0, 16) : "";
  const input = el("input", { type: "datetime-local", class: "range", value: local, onchange: () => end(input.value) });
  const label = el("label", { "data-set": until > 0 }, "until ", input);
  const now = el("button", { type: "button", class: "small", hidden: !until, onclick: () => end("") }, "Now");
  function end(value) {
    [input.value, now.hidden] = [value, !value];
    set(label, "data-set", Boolean(value));
    setParams({ until: value && new Date(value).toISOString() });
  }
  return el("span", { class: "when" },
    el("select", { class: "range", "aria-label": "Time range", onchange: (e) => setParams({ range: e.target.value !== usual && e.target.value }) }, ...options),
    label, now);
}

// topFlags returns the period as the flags of `skein top`.
export function topFlags() {
  const { name, until, query } = range();
  const time = (stamp) => `"${stamp.slice(0, 10)} ${stamp.slice(11, 19)} UTC"`;
  return until ? `--since ${time(query.since)} --until ${time(query.until)}` : `--since ${name}`;
}

export const trafficPath = (query) => "/v1/traffic?" + new URLSearchParams(query);

// loader passes documents to show. Each makes all nodes read their disks, so load(path, ms) asks for
// the same path only once in that time. Its el says what is missing.
export function loader(show) {
  const note = el("p", { class: "note", "data-tone": "bad", hidden: true });
  let last = {};
  return {
    el: note,
    async load(path, every) {
      if (path === last.path && Date.now() - last.at < every) return;
      const mine = (last = { path, at: Date.now() });
      const doc = await ask("GET", path).catch((err) => err);
      if (mine !== last) return;
      if (doc instanceof Error) return optional(note, reasonOf(doc));
      optional(note, noData(doc));
      show(doc);
    },
  };
}
