// "Which route does this URL take?", as `skein route test` answers it. No request is sent to the URL.
import { el, text } from "./dom.js";
import { list, plural, sentence } from "./format.js";
import { labelled } from "./labels.js";
import { link, place, setParams } from "./place.js";
import { may } from "./role.js";
import { ask, reasonOf } from "./wire.js";

function outcome(d) {
  if (d.drop) return [d.drop === "reset" ? "the connection is reset" : "the client gets no response"];
  if (d.status) return [`response ${d.status}${d.location ? " to " + d.location : ""}`];
  if (d.split) return ["one of the backends " + labelled(d.split.join(", "))];
  return ["backend ", el("a", { href: link("backends", d.backend) }, labelled(d.backend)), d.no_server ? ", which has no usable server now" : ""];
}

const placeOf = (part) => `(${part.file ? `${part.file}, ` : ""}line ${part.line})`;

// refusal returns the rule that keeps the client out, if there is one.
const refusal = (d) => d.rules?.find((r) => r.refuses);

function decider(d) {
  if (d.denied) return "allow or deny refuses the client";
  if (refusal(d)) return `${refusal(d).rule} ${placeOf(refusal(d))} refuses the client`;
  if (d.route) return `route ${labelled(d.route)} ${placeOf(d)}`;
  return d.location ? "redirect to HTTPS" : "no route matches";
}

const applies = (r) => `${r.rule} ${placeOf(r)} ${r.partial ? "matches only some readings, so only what restricts applies" : "applies"}: ${list(r.words ?? [])}`;
const byHealth = (h) => `The health of backend ${labelled(h.backend)} decides: ${h.healthy === undefined ? "all its servers are taken to be healthy" : `it has ${plural(h.healthy, "healthy server")} now`}.`;

// explain shows a decision. request has the fields of the form, which the links pass on.
function explain(d, request) {
  const frontend = (name) => el("a", { href: `${link("frontends", name)}?${new URLSearchParams(Object.entries(request).filter(([, value]) => value))}` }, name);
  const way = [`${decider(d)} → `, ...outcome(d)];
  const also = (d.also_at ?? []).map((name) => el("p", { class: "note" }, "Frontend ", frontend(name), " takes this host too, on another address."));
  const first = el("p", { class: "outcome" }, "Frontend ", frontend(d.frontend), " → ", ...(d.handshake ? ["the TLS handshake fails: none of its certificates is valid for this host"] : way));
  if (d.handshake === "refused") return [first, ...also];
  const notes = [
    ...(d.rules ?? []).filter((r) => !r.refuses).map(applies).map(sentence),
    ...(d.health ?? []).map(byHealth),
    d.passthrough && "The TLS connection is forwarded unread.",
    ...(d.causes ?? []).map(sentence),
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
  const passed = (d.passed ?? []).map((p) => el("li", {}, `${labelled(p.route)} ${placeOf(p)} does not match: ${(p.lacks ?? []).join(", ")}`));
  return [
    first,
    ...also,
    d.handshake ? el("p", { class: "note" }, "For a client that does not verify certificates: ", ...way) : "",
    ...notes.filter(Boolean).map((note) => el("p", { class: "note" }, note)),
    passed.length ? el("details", { open: passed.length <= 5 }, el("summary", {}, "Routes that were tried first"), el("ul", { class: "note" }, ...passed)) : "",
  ];
}

// routeTest returns the form, or null for a user who may not read the configuration. decided is
// called with each result, and with null after an error.
export function routeTest(frontend = "", decided = () => {}) {
  if (!may("operator")) return null;
  const { params } = place();
  const field = (title, input) => el("label", {}, title, input);
  const url = el("input", { id: "url", name: "url", required: true, value: params.get("url"), placeholder: "https://www.example.com/cart", autocapitalize: "none", spellcheck: "false" });
  const [result, error] = [el("div", { id: "decision", role: "status" }), el("p", { class: "error", role: "alert" })];
  const options = el(
    "details",
    { open: ["method", "client", "headers"].some((name) => params.has(name)) },
    el("summary", {}, "Method, client and headers"),
    el(
      "div",
      { class: "fields" },
      field("Method", el("input", { name: "method", value: params.get("method"), placeholder: "GET" })),
      field("Client's address", el("input", { name: "client", value: params.get("client"), placeholder: "198.51.100.1" })),
      field("Headers, one on each line", el("textarea", { name: "headers", rows: 2, placeholder: "X-Canary: 1", spellcheck: "false" }, params.get("headers"))),
    ),
  );
  const form = el("form", { class: "card tester", onsubmit: submit }, el("div", { class: "ask" }, el("label", { for: "url" }, "Which route does this URL take?"), url, el("button", { type: "submit" }, "Test")), options, result, error);

  function submit(e) {
    e.preventDefault();
    setParams({ ...Object.fromEntries(new FormData(form)), page: place().params.get("page") });
    run();
  }

  async function run() {
    try {
      const request = Object.fromEntries(new FormData(form));
      const d = await ask("POST", "/page/route", { ...request, frontend });
      d.early = Boolean(d.denied || d.handshake || refusal(d) || (d.location && !d.route)); // No route gets the request.
      text(error, "");
      result.replaceChildren(...explain(d, request));
      decided(d);
    } catch (err) {
      text(error, reasonOf(err));
      result.replaceChildren();
      decided(null);
    }
  }

  if (url.value) run();
  return form;
}
