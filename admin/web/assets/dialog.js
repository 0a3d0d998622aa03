// One dialog, for whatever has to be confirmed or chosen.
import { $, el, restoreFocus, text } from "./dom.js";
import { reasonOf } from "./wire.js";

// dialog shows a question and resolves when it is closed. act is called with the form's data when
// the button is pressed. What it throws is shown, and the dialog stays. If it returns { outcome },
// that list of lines replaces the question. Without a verb there is nothing to do but to close the
// dialog. With one, the form asks for a reason: see withReason.
export function dialog({ title, body = [], verb, danger, act, wide }) {
  if (!$("login").hidden) return Promise.resolve(); // The session has ended since the click.
  const box = $("dialog");
  const form = box.querySelector("form");
  const error = el("p", { class: "error", role: "alert" });
  const go = verb && el("button", { type: "submit", class: danger ? "main danger" : "main" }, verb);
  const close = el("button", { type: "button", onclick: () => box.close() }, verb ? "Cancel" : "Close");
  const reason = verb ? [el("label", { for: "reason" }, "Reason for the history (optional)"), el("input", { id: "reason", name: "message", maxlength: 160, autocomplete: "off" })] : [];
  form.replaceChildren(el("h2", { id: "dialog-title" }, title), ...body, ...reason, error, el("div", { class: "buttons" }, ...[close, go].filter(Boolean)));
  box.classList.toggle("broad", Boolean(wide));
  // A response may come after its dialog was closed. It must then leave the next dialog alone.
  const isShown = () => box.open && error.isConnected;
  form.onsubmit = async (e) => {
    e.preventDefault();
    if (!go || go.disabled) return;
    const data = new FormData(form);
    go.disabled = true;
    text(error, "");
    try {
      const outcome = (await act(data))?.outcome;
      if (!isShown()) return;
      if (outcome?.length) dialog({ title, body: outcome.map((line) => el("p", {}, line)) });
      else box.close();
    } catch (err) {
      text(error, reasonOf(err));
    }
    go.disabled = false;
  };
  if (box.open) close.focus();
  else box.showModal();
  return new Promise((done) => box.addEventListener("close", () => done(restoreFocus()), { once: true }));
}

// withReason adds the reason from a dialog's form to the path of a request.
export const withReason = (path, data) => (data?.get("message") ? `${path}?${new URLSearchParams({ message: data.get("message") })}` : path);

// attempt does something that needs no question. What goes wrong is shown.
export async function attempt(button, act) {
  button.setAttribute("aria-busy", "true");
  try {
    await act();
  } catch (err) {
    if (!err.cancelled) dialog({ title: err.unknownOutcome ? "The outcome is unknown" : "The action failed", body: [el("p", {}, reasonOf(err))] });
  } finally {
    button.removeAttribute("aria-busy");
  }
}
