// What operators have changed, and the way back to a former configuration.
import { el, keep, optional, text } from "./dom.js";
import { ago, localTimes, plural, sentence, whole } from "./format.js";
import { labelled } from "./labels.js";
import { attempt, dialog } from "./dialog.js";
import { diff, hunks } from "./diff.js";
import { may, why } from "./role.js";
import { heading } from "./table.js";
import { ask, askLines, at, finding, reasonOf } from "./wire.js";

const few = 50;
let now = Date.now();

function drawDiff(before, after) {
  const lines = hunks(diff(before, after));
  if (!lines.some((l) => l && l[0] !== " ")) return el("p", { class: "empty" }, "The texts are the same.");
  const kinds = { "+": "added", "-": "removed", " ": "" };
  return el(
    "div",
    { class: "diff", tabindex: 0, role: "group", "aria-label": "Difference" },
    ...lines.map((l) => (l ? el("div", { class: kinds[l[0]] }, `${l[0]} ${l[1]}`) : el("div", { class: "gap" }, "…"))),
  );
}

const shown = (note) => sentence(localTimes(labelled(note)).replaceAll("`", ""));

// notesOf returns what `skein plan` prints besides the changes.
function notesOf(plan) {
  const groups = (plan.effect?.groups ?? []).map((g) => `recent ${g.connections ? "connections" : "requests"} (${whole(g.count)}) ${g.what}${g.unless ? ", unless " + g.unless : ""}${g.cause ? ` (${g.cause})` : ""}`);
  const findings = (plan.effect?.findings ?? []).map((f) => `requests for ${f.name.replace(/^[^:]*:/, "")} ${f.what} (${f.cause})`);
  const warnings = (plan.warnings ?? []).map((d) => "warning: " + finding(d));
  return [plan.outages, warnings, groups, findings, plan.overridden, plan.undo, plan.notes].flatMap((notes) => notes ?? []).map(shown);
}

// rollBack makes a former text the configuration again, as a new revision. It returns the outcome
// for the dialog, unless there is no more to say than that it has worked.
async function rollBack(former, current, data) {
  const events = await askLines("PUT", "/v1/config", {
    file: `revision ${former.revision.number}`,
    text: former.text,
    based_on: current.revision.number,
    message: [`back to revision ${former.revision.number}`, data.get("message")].filter(Boolean).join(": "),
    confirm_seconds: data.has("trial") ? 300 : 0,
  }).catch((err) => {
    if (err.code === "stale_revision") err.hint = "close this dialog, and open the revision again to see what it changes now";
    throw err;
  });
  const { committed } = events[0];
  const done = events.at(-1).done;
  const behind = events.filter((e) => e.node && !e.node.ok).map(({ node: n }) => `${n.node} ${n.running >= committed.number ? "runs only a part of it" : "does not run it yet"}: ${n.error}.`);
  if (done && !behind.length && !committed.notes) return {};
  const where = done ? `It runs on ${done.applied} of ${plural(done.nodes, "node")}.` : "It is not known which nodes run it.";
  return { outcome: [`Revision ${committed.number} is committed. ${where}`, ...behind, committed.notes && shown(committed.notes)].filter(Boolean) };
}

async function open(change) {
  const [former, current] = await Promise.all([ask("GET", at("config", change.revision)), ask("GET", "/v1/config")]);
  const plan = may("admin") ? await ask("POST", "/v1/plan", { file: `revision ${former.revision.number}`, text: former.text }).catch((err) => ({ error: reasonOf(err) })) : {};
  const runtime = plan.runtime ?? [];
  const same = former.text === current.text && !runtime.length;
  const body = [el("p", { class: "soft" }, [change.by && "by " + change.by, ago(change.at, now), change.what].filter(Boolean).join(" · "))];
  if (same) body.push(el("p", {}, "This is the text of the current configuration."));
  else {
    body.push(el("p", {}, `Rolling back from revision ${current.revision.number} to this one changes:`), drawDiff(current.text, former.text));
    if (may("admin")) {
      body.push(
        plan.error ? el("p", { class: "error" }, "Its effects are unknown: " + plan.error) : el("p", { class: "soft" }, runtime.length ? "It also affects these runtime changes:" : "Runtime changes are kept."),
        ...runtime.map((c) => el("p", {}, localTimes(labelled(`${{ add: "Restores", remove: "Removes", change: "Changes" }[c.kind]} ${c.object}: ${c.detail}`)))),
        ...notesOf(plan).map((note) => el("p", { class: "soft" }, note)),
        ...(plan.confirmation ? [el("p", { class: "warning" }, `Rolling back now cancels the automatic rollback of revision ${plan.confirmation.revision}, unless you select the option below.`)] : []),
        el("label", { class: "check" }, el("input", { type: "checkbox", name: "trial" }), "Roll back automatically unless I confirm within 5 minutes"),
      );
    } else body.push(el("p", { class: "soft" }, "To roll back: " + why("admin")));
  }
  dialog({
    title: "Revision " + change.revision,
    wide: true,
    body,
    verb: same || !may("admin") ? "" : `Roll back to revision ${change.revision}`,
    danger: true,
    act: (data) => rollBack(former, current, data),
  });
}

function change(first) {
  const what = el("span", { class: "what" });
  const about = el("span", { class: "soft" });
  const look = first.kept && may("operator") ? el("button", { type: "button", class: "small", onclick: () => attempt(look, () => open(first)) }, "Revision " + first.revision) : null;
  return {
    el: el("li", { class: "change" }, el("div", {}, what, about), look),
    update(c) {
      text(what, [labelled(c.what), c.why].filter(Boolean).join(": "));
      text(about, [c.by, ago(c.at, now)].filter(Boolean).join(" · "));
    },
  };
}

export function changesView() {
  let changes = [];
  let all = false;
  let loaded = { index: -1, at: 0 };
  const rows = el("ol", { id: "history", class: "rows" });
  const none = el("p", { class: "empty", hidden: true }, "There are no changes yet.");
  const error = el("p", { class: "error", hidden: true });
  const more = el("button", { type: "button", hidden: true, onclick: showAll }, "Show all");

  function draw() {
    const numbered = changes.map((c, i) => ({ ...c, key: changes.length - i + c.at + c.what }));
    keep(rows, all ? numbered : numbered.slice(0, few), (c) => c.key, change);
    more.hidden = all || changes.length <= few;
  }

  function showAll() {
    all = true;
    draw();
    rows.children[few]?.querySelector("button")?.focus();
  }

  async function load(index) {
    loaded = { index, at: Date.now() };
    try {
      changes = (await ask("GET", "/v1/history")).changes;
    } catch (err) {
      loaded.index = -1;
      return optional(error, reasonOf(err));
    }
    optional(error, "");
    none.hidden = changes.length > 0;
    draw();
  }

  return {
    el: el("div", {}, heading("Changes"), el("div", { class: "card" }, error, rows, none, more)),
    update({ banner }, at) {
      now = at;
      // Sticky tables advance the log all the time, so a long history is loaded less often.
      if (banner.as_of.index !== loaded.index && Date.now() - loaded.at > 10 * changes.length) load(banner.as_of.index);
      draw();
    },
  };
}
