// The splits of a site or a backend, and the shifts that run. They stand above the view.
import { dialog, withReason } from "./dialog.js";
import { $, badge, card, el, keep, optional, text } from "./dom.js";
import { whole } from "./format.js";
import { link, refresh } from "./place.js";
import { loader } from "./record.js";
import { may } from "./role.js";
import { ask, at } from "./wire.js";

const runs = (shift) => shift?.state === "running" || shift?.state === "held";

const shares = (split, field) => split.shares.map((s) => `${s.backend} ${s[field]}`).join(", ");

function stateOf({ shift, set, by }) {
  const step = shift && `step ${shift.step} of ${shift.steps.length}, ${shift.steps[shift.step - 1]} %`;
  switch (shift?.state) {
    case "running":
      return ["good", `Shifting to ${shift.backend}: ${step}`];
    case "held":
      return ["warn", `The shift to ${shift.backend} is held at ${step}`];
    case "failed":
      return ["bad", `The shift to ${shift.backend} was taken back at ${step}`];
    case "stopped":
      return ["rest", `The shift to ${shift.backend} was stopped`];
    case "done":
      return ["good", `The shift to ${shift.backend} is done`];
    default:
      return ["none", set ? `Set by ${by}` : "As in the configuration"];
  }
}

const counts = (backend, n) => `${backend}: ${whole(n.failed)} of ${whole(n.requests)} failed; the others: ${whole(n.other_failed)} of ${whole(n.other_requests)}`;

async function change(method, path, data, body) {
  await ask(method, withReason(path, data), body);
  refresh();
}

function setShares(split) {
  const field = (s, i) => [el("label", { for: "share-" + i }, s.backend), el("input", { id: "share-" + i, name: "share-" + i, type: "number", min: 0, max: 1000000, required: true, value: s.weight })];
  const note = `${runs(split.shift) ? "This ends the running shift. " : ""}The weights stay until the configuration changes this split. Nothing judges them.`;
  return dialog({
    title: `Set the shares of ${split.label}`,
    body: [el("p", {}, note), ...split.shares.flatMap(field)],
    verb: "Set shares",
    act: (data) => change("POST", at("splits", split.name), data, { shares: Object.fromEntries(split.shares.map((s, i) => [s.backend, Number(data.get("share-" + i))])) }),
  });
}

const stopShift = (split) =>
  dialog({
    title: `Stop the shift of ${split.label}?`,
    body: [el("p", {}, "The split goes back to the shares from before the shift.")],
    verb: "Stop shift",
    danger: true,
    act: (data) => change("DELETE", at("splits", split.name, "shift"), data),
  });

const reset = (split) =>
  dialog({
    title: `Reset the shares of ${split.label}?`,
    body: [el("p", {}, `The split returns to the shares of the configuration: ${shares(split, "written")}.`)],
    verb: "Reset",
    act: (data) => change("DELETE", at("splits", split.name), data),
  });

function splitRow(first) {
  let split = first;
  const [name, state, inForce, progress] = [el(first.site ? "a" : "strong", { href: first.site && link("sites", first.site) }), badge(), el("p"), el("p", { class: "soft" })];
  const button = (words, open) => el("button", { type: "button", "data-focus": `${words} ${first.name}`, onclick: () => open(split) }, words);
  const [set, stop, back] = [button("Set shares", setShares), button("Stop shift", stopShift), button("Reset", reset)];
  // Only the nodes have the counts of a running step, and the page's own document asks none of them.
  let live;
  const current = loader((doc) => (live = doc.shift));
  return {
    el: el("li", {}, el("div", { class: "headline" }, name, state.el), inForce, progress, may("operator") ? el("div", { class: "buttons" }, set, stop, back) : null),
    update(next) {
      split = next;
      const { shift } = split;
      if (runs(shift)) current.load(at("splits", split.name), 2000);
      const now = runs(shift) && live?.index === shift.index ? live : shift;
      const step = now?.current ?? (now?.state === "failed" ? now.judged.at(-1) : undefined);
      const differs = shares(split, "weight") !== shares(split, "written");
      text(name, split.label);
      state.update(...stateOf(split));
      text(inForce, shares(split, "weight") + (differs ? ` (written: ${shares(split, "written")})` : ""));
      optional(progress, [now?.why, step && counts(shift.backend, step)].filter(Boolean).join(". "));
      stop.hidden = !runs(shift);
      back.hidden = !split.set || runs(shift);
    },
  };
}

// showSplits shows a page of splits, which may be undefined. It keeps its elements in the box, which
// a new login empties.
export function showSplits(page) {
  const box = $("splits");
  box.hidden = !page?.total;
  if (box.hidden) return box.replaceChildren();
  if (!box.firstChild) box.append(card("Splits", null, el("ul", { class: "splits" }), el("p", { class: "note" })));
  keep(box.querySelector("ul"), page.rows, (s) => s.name, splitRow);
  optional(box.querySelector(".note"), page.total > page.rows.length && `These are ${page.rows.length} of ${whole(page.total)}. skein split list shows all.`);
}
