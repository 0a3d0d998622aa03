// What happens, the newest first.
import { $, el, keep, sign, text } from "./dom.js";
import { clock, known, localTimes } from "./format.js";
import { labelled } from "./labels.js";
import { loader } from "./record.js";
import { heading } from "./table.js";

const most = 200;

const tone = (e) => ({ critical: "bad", warning: "warn" })[e.severity] ?? (/ is up( again)?$|^alarm cleared:/.test(e.what) ? "good" : "none");

function sentence(e) {
  return [(e.kind === "alarm" ? localTimes(e.what) : e.what) + (e.revision ? ` (revision ${e.revision})` : ""), e.why].filter(Boolean).join(": ") + (e.by ? ", by " + e.by : "") + (e.local ? ` (seen by ${e.seen_by})` : "");
}

let events = [];

export function forgetEvents() {
  events = [];
}

export function addEvent(e, fresh) {
  if (events.some((other) => other.id === e.id)) return;
  events = [e, ...events.slice(0, most - 1)];
  // What moves traffic is read out; the rest is there to be read.
  if (fresh && (e.kind === "vip" || e.kind === "node")) text($("say"), sentence(e));
}

// marks returns the revisions and the moves of addresses, for graphs.
export const marks = () => events.filter((e) => known(e.at) && ["configuration", "vip"].includes(e.kind)).map((e) => ({ at: Date.parse(e.at), kind: e.kind, words: sentence(e) }));

function line(e) {
  const when = known(e.at) ? el("time", { datetime: e.at }, clock(e.at)) : el("span", { class: "soft" }, "earlier");
  return { el: el("li", {}, sign(tone(e)).el, el("span", { class: "what" }, labelled(sentence(e))), when), update() {} };
}

// eventList shows the newest events.
export function eventList(count) {
  const list = el("ol", { class: "events" });
  const none = el("p", { class: "empty" }, "There are no events yet.");
  return {
    el: el("div", {}, list, none),
    update() {
      none.hidden = events.length > 0;
      keep(list, events.slice(0, count), (e) => e.id, line);
    },
  };
}

// eventsView also loads the list, because the stream has only new events. A node that was down gets
// older ones from the other node.
export function eventsView() {
  const list = eventList(most);
  const source = loader((doc) => {
    const newest = events.findIndex((e) => doc.events.some((listed) => listed.id === e.id));
    const arrived = events.slice(0, Math.max(newest, 0));
    events = [...arrived, ...doc.events.toReversed()];
    list.update();
  });
  return {
    el: el("div", {}, heading("Events"), el("div", { class: "card" }, list.el, source.el)),
    update() {
      source.load(`/v1/events?last=${most}`, 10000);
      list.update();
    },
  };
}
