// "Which route does this URL take?", as `skein route test` answers it. No request is sent to the URL.
import { el, text } from "./dom.js";
import { link, place, setParams } from "./place.js";
import { may } from "./role.js";
import { ask } from "./wire.js";

function outcome(d) {
  if (d.drop) return [d.drop === "reset" ? "the connection is reset" : "the client gets no response"];
  if (d.status) return [`response ${d.status}${d.location ? " to " + d.location : ""}`];
  if (d.split) return ["one of the backends " + d.split.join(", ")];
  return ["backend ", el("a", { href: link("backends", d.backend) }, d.backend)];
}

function explain(d, url) {
  const route = d.denied ? "allow or deny refuses the client" : d.route ? `route ${d.route} (${d.file ? `${d.file}, ` : ""}line ${d.line})` : d.early ? "redirect to HTTPS" : "no route matches";
  const notes = [
    d.passthrough && "The TLS connection is forwarded unread.",
    ...(d.causes ?? []).map((cause) => `${cause[0].toUpperCase()}${cause.slice(1)}.`),
    ...(d.unknown ?? []).map((name) => `Route ${name} may decide otherwise: it compares with a secret, which this test does not use.`),
    ...(d.unknown_lists ?? []).map((name) => `List ${name} may decide otherwise: this test does not use the networks of its source.`),
    d.unknown_country && "The country may decide otherwise: this node cannot read the GeoIP database.",
    d.needs_certificate && "The client needs a certificate.",
    d.map && (d.entry ? `Map ${d.map} gives the backend, by its entry ${d.entry}.` : `Map ${d.map} has no entry for it, so its default backend is used.`),
    d.auth && d.auth !== "none" && `Users: ${[d.auth, ...(d.also_auth ?? [])].join(" and ")}.`,
    d.limits && `Limits: ${d.limits.join(", ")}.`,
    ...(d.files ?? []).map((f) => `If the file that is served is ${f.name}: ` + (f.auth ? `it requires authentication by ${f.auth}.` : `${f.status ?? "no answer"}, by route ${f.route}.`)),
    d.delay && `The response comes after ${d.delay}.`,
    d.asks && `The server gets: ${d.asks}`,
  ];
  const passed = (d.passed ?? []).map((p) => el("li", {}, `${p.route} (${p.file ? `${p.file}, ` : ""}line ${p.line}) does not match: ${(p.lacks ?? []).join(", ")}`));
  const frontend = el("a", { href: `${link("frontends", d.frontend)}?${new URLSearchParams({ url })}` }, d.frontend);
  return [
    el("p", { class: "outcome" }, "Frontend ", frontend, ` → ${route} → `, ...outcome(d)),
    ...notes.filter(Boolean).map((note) => el("p", { class: "note" }, note)),
    passed.length ? el("details", { open: passed.length <= 5 }, el("summary", {}, "Routes that were tried first"), el("ul", { class: "note" }, ...passed)) : "",
  ];
}

// routeTest returns the form, or null for a user who may not read the configuration. decided is
// called with each result, and with null after an error.
export function routeTest(frontend = "", decided = () => {}) {
  if (!may("operator")) return null;
  const field = (title, input) => el("label", {}, title, input);
  const url = el("input", { id: "url", name: "url", required: true, value: place().params.get("url"), placeholder: "https://www.example.com/cart", autocapitalize: "none", spellcheck: "false" });
  const [result, error] = [el("div", { id: "decision", role: "status" }), el("p", { class: "error", role: "alert" })];
  const options = el(
    "details",
    {},
    el("summary", {}, "Method, client and headers"),
    el(
      "div",
      { class: "fields" },
      field("Method", el("input", { name: "method", placeholder: "GET" })),
      field("Client's address", el("input", { name: "client", placeholder: "198.51.100.1" })),
      field("Headers, one on each line", el("textarea", { name: "headers", rows: 2, placeholder: "X-Canary: 1", spellcheck: "false" })),
    ),
  );
  const form = el("form", { class: "card tester", onsubmit: submit }, el("div", { class: "ask" }, el("label", { for: "url" }, "Which route does this URL take?"), url, el("button", { type: "submit" }, "Test")), options, result, error);

  function submit(e) {
    e.preventDefault();
    setParams({ url: url.value, page: place().params.get("page") });
    run();
  }

  async function run() {
    try {
      const d = await ask("POST", "/page/route", { ...Object.fromEntries(new FormData(form)), frontend });
      d.early = d.denied || Boolean(d.location && !d.route); // It was decided before any route.
      text(error, "");
      result.replaceChildren(...explain(d, url.value));
      decided(d);
    } catch (err) {
      text(error, [err.message, err.hint].filter(Boolean).join("; "));
      result.replaceChildren();
      decided(null);
    }
  }

  if (url.value) run();
  return form;
}
