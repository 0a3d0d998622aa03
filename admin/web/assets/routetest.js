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
  if (d.split) return ["one of the backends " + labelled(d.split.join(", ")), d.no_server ? ", none of which has a usable server now" : ""];
  return ["backend ", el("a", { href: link("backends", d.backend) }, labelled(d.backend)), d.no_server ? ", which has no usable server now" : ""];
}

const placeOf = (part) => `(${part.file ? `${part.file}, ` : ""}line ${part.line})`;

// refusal returns the rule that keeps the client out, if there is one.
const refusal = (d) => d.rules?.find((r) => r.refuses);

function decider(d) {
  if (d.refused_by) return d.refused_by.words;
  if (refusal(d)) return `${refusal(d).rule} ${placeOf(refusal(d))} ${refusal(d).refused_by ? "refuses the request: " + refusal(d).refused_by.words : "refuses the client"}`;
  if (d.route) return `route ${labelled(d.route)} ${placeOf(d)}`;
  return d.location ? "redirect to HTTPS" : "no route matches";
}

const applies = (r) => `${r.rule} ${placeOf(r)} ${r.partial ? "matches only some readings, so only what restricts applies" : "applies"}: ${list(r.words ?? [])}`;
const byHealth = (h) => `The health of backend ${labelled(h.backend)} decides: ${h.healthy === undefined ? "all its servers are taken to be healthy" : `it has ${plural(h.healthy, "healthy server")} now`}.`;

const every = 3000; // ms between two repetitions of a test, because health and bans change its result

// inAddress returns the fields that the page's address may have. The browser's history keeps that,
// so it gets neither headers nor a URL's password.
const inAddress = ({ url, method, client }) => ({ url: url.replace(/^(\w+:\/\/)?[^/?#]*@/, "$1"), method, client });

let passedOn = ""; // These headers are for the form of the frontend whose link was just followed.

// explain shows a decision. request has the fields of the form, which the links pass on.
function explain(d, request) {
  const query = new URLSearchParams(Object.entries(inAddress(request)).filter(([, value]) => value));
  const frontend = (name) => el("a", { href: `${link("frontends", name)}?${query}`, onclick: () => (passedOn = request.headers) }, name);
  const way = [`${decider(d)} → `, ...outcome(d)];
  const also = (d.also_at ?? []).map((name) => el("p", { class: "note" }, "Frontend ", frontend(name), " takes this host too, on another address."));
  const first = el("p", { class: "outcome" }, "Frontend ", frontend(d.frontend), " → ", ...(d.handshake ? ["the TLS handshake fails: none of its certificates is valid for this host"] : way));
  if (d.handshake === "refused") return [first, ...also];
  const notes = [
    ...(d.rules ?? []).filter((r) => !r.refuses).map(applies).map(sentence),
    ...(d.health ?? []).map(byHealth),
    ...(d.unserved ?? []).map((name) => `Backend ${labelled(name)} has no usable server now, so the others take its share.`),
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
  const headers = passedOn;
  passedOn = "";
  let tested; // the fields of the last test
  let shown; // its result as JSON
  let timer;
  const field = (title, input) => el("label", {}, title, input);
  const url = el("input", { id: "url", name: "url", required: true, value: params.get("url"), placeholder: "https://www.example.com/cart", autocapitalize: "none", spellcheck: "false" });
  const [result, error] = [el("div", { id: "decision", role: "status" }), el("p", { class: "error", role: "alert" })];
  const options = el(
    "details",
    { open: Boolean(headers) || params.has("method") || params.has("client") },
    el("summary", {}, "Method, client and headers"),
    el(
      "div",
      { class: "fields" },
      field("Method", el("input", { name: "method", value: params.get("method"), placeholder: "GET" })),
      field("Client's address", el("input", { name: "client", value: params.get("client"), placeholder: "198.51.100.1" })),
      field("Headers, one on each line", el("textarea", { name: "headers", rows: 2, placeholder: "X-Canary: 1", spellcheck: "false" }, headers)),
    ),
  );
  const form = el("form", { class: "card tester", onsubmit: submit }, el("div", { class: "ask" }, el("label", { for: "url" }, "Which route does this URL take?"), url, el("button", { type: "submit" }, "Test")), options, result, error);

  function submit(e) {
    e.preventDefault();
    const request = Object.fromEntries(new FormData(form));
    setParams({ ...inAddress(request), page: place().params.get("page") });
    run(request);
  }

  async function run(request) {
    clearTimeout(timer);
    const repeated = request === tested;
    tested = request;
    const [url, method, client] = [request.url, request.method, request.client].map((value) => value.trim());
    const question = { url, method, client, frontend, headers: request.headers.split(/[\r\n]+/).filter((line) => line.trim()) };
    const d = await ask("POST", "/v1/route", question).catch((err) => err);
    if (request !== tested) return;
    const refused = d instanceof Error && d.status >= 400 && d.status < 500;
    if (!refused) timer = setTimeout(() => form.isConnected && run(request), every);
    if (d instanceof Error) {
      shown = undefined;
      text(error, reasonOf(d));
      result.replaceChildren();
      return decided(null);
    }
    if (repeated && JSON.stringify(d) === shown) return; // Drawing it again would close what the user has opened.
    shown = JSON.stringify(d);
    d.early = Boolean(d.refused_by || d.handshake || refusal(d) || (d.location && !d.route)); // No route gets the request.
    text(error, "");
    result.replaceChildren(...explain(d, request));
    decided(d);
  }

  if (url.value) run(Object.fromEntries(new FormData(form)));
  return form;
}
