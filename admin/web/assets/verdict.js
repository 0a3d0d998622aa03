// The banner of every view: the verdict, with a link to what is wrong.
import { $, el, optional, set, sign, text } from "./dom.js";
import { ago, clock, localTimes, plural } from "./format.js";
import { labelled } from "./labels.js";
import { showRelated } from "./problems.js";
import { attempt } from "./dialog.js";
import { may, why } from "./role.js";
import { ask, at } from "./wire.js";

const tones = { ok: "good", degraded: "warn", down: "bad" };
const verdicts = { ok: "OK", degraded: "Degraded", down: "Down" };
const mark = sign("none");
let said = "";
let shown; // the verdict
let worse = 0; // since when it is worse than that

// early reports whether a verdict is worse than the one that is shown, and has not lasted yet: an address that moves is nowhere for a moment.
function early(verdict) {
  const ranks = Object.keys(tones);
  if (shown && ranks.indexOf(verdict) > ranks.indexOf(shown)) {
    worse ||= Date.now();
    if (Date.now() - worse < 900) return true;
  }
  worse = 0;
  shown = verdict;
  return false;
}

export function showVerdict(s, now) {
  if (early(s.verdict)) return;
  const tone = tones[s.verdict] ?? "warn";
  if (!mark.el.isConnected) $("verdict-sign").append(mark.el);
  mark.update(tone);
  set($("verdict"), "data-tone", tone);
  const title = `${verdicts[s.verdict]}${s.verdict === "ok" && s.reason ? ", but" : ":"} ${localTimes(labelled(s.reason)) ?? "everything runs as configured"}`;
  text($("verdict-title"), title);
  set($("verdict-title"), "href", s.reason ? s.link : null);
  showRelated($("related"), s.related);
  optional($("all-problems"), s.problems > 1 ? `All ${plural(s.problems, "problem")}` : "");
  const gist = title.replace(/\d+/g, ""); // A figure that changes is not read out again.
  if (said && said !== gist) text($("say"), title);
  said = gist;

  const c = s.cluster;
  const facts = [
    s.as_of.quorum && c.voters > 1 && `${c.voters_alive} of ${plural(c.voters, "voter")} up, ${c.voters_needed} required`,
    !s.as_of.quorum && !c.takes_over && "no quorum: the configuration is read-only",
    !s.as_of.leader && !c.takes_over && "no leader",
    s.revision.number ? `revision ${s.revision.number}${s.revision.author ? " by " + s.revision.author : ""}, ${ago(s.revision.at, now)}` : "no configuration yet",
    s.failover,
  ];
  text($("facts"), facts.filter(Boolean).join("  ·  "));
  showTrial(s.confirmation);
}

// showUnknown replaces a verdict that may no longer be true.
export function showUnknown(why, asOf) {
  const title = `Unknown: ${why}, so this page is out of date`;
  text($("facts"), asOf ? `What you see below is from ${clock(asOf)}.` : "");
  for (const id of ["related", "all-problems", "trial"]) $(id).hidden = true;
  shown = undefined;
  mark.update("warn");
  set($("verdict"), "data-tone", "warn");
  set($("verdict-title"), "href", null);
  text($("verdict-title"), title);
  text($("say"), (said = title));
  document.title = "(unknown) skein";
}

let trial = 0;

// showTrial asks to keep a configuration that else takes itself back.
function showTrial(c) {
  const box = $("trial");
  box.hidden = !c;
  if (!c || (trial === c.revision && box.firstChild)) {
    trial = c ? trial : 0;
    return;
  }
  trial = c.revision;
  const keepIt = el("button", { type: "button", class: "main", onclick: () => attempt(keepIt, () => ask("POST", at("config", c.revision, "confirmation"), {})) }, `Confirm revision ${c.revision}`);
  box.replaceChildren(
    el("p", {}, c.watched
      ? `Revision ${c.revision} is watched until ${clock(c.until)}. On errors it is rolled back to revision ${c.back}.`
      : `Revision ${c.revision} is not confirmed yet. At ${clock(c.until)} it is rolled back to revision ${c.back}.`),
    may("admin") ? keepIt : el("p", { class: "soft" }, why("admin")),
  );
}
