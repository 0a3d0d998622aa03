// What happens, the newest first.
import { $, el, sign, text } from "./dom.js";
import { clock, known } from "./format.js";

const most = 200;

const tone = (e) => ({ critical: "bad", warning: "warn" })[e.severity] ?? (/ is up( again)?$|^alarm over:/.test(e.what) ? "good" : "none");

function sentence(e) {
  return [e.what + (e.revision ? ` (revision ${e.revision})` : ""), e.why].filter(Boolean).join(": ") + (e.by ? ", by " + e.by : "") + (e.local ? ` (only on ${e.seen_by})` : "");
}

export function showEvent(e, fresh) {
  const list = $("events");
  $("no-events").hidden = true;
  list.hidden = false;
  const when = known(e.at) ? el("time", { datetime: e.at }, clock(e.at)) : el("span", { class: "soft" }, "earlier");
  list.prepend(el("li", { class: fresh ? "fresh" : "" }, sign(tone(e)).el, el("div", {}, el("span", { class: "what" }, sentence(e)), when)));
  while (list.childElementCount > most) list.lastElementChild.remove();
  // What moves traffic is read out; the rest is there to be read.
  if (fresh && (e.kind === "vip" || e.kind === "node")) text($("say"), sentence(e));
}
