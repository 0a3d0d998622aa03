// The admin API: requests, and the stream of what happens.
import { $, el } from "./dom.js";
import { sentence } from "./format.js";
import { labelled } from "./labels.js";

// Refused is an answer that is no success, with the API's own words.
export class Refused extends Error {
  constructor(status, answer) {
    super(answer.message || `unexpected response ${status}`);
    this.status = status;
    this.hint = answer.hint || "";
    this.diagnostics = answer.diagnostics ?? [];
    this.cancelled = Boolean(answer.cancelled);
    this.code = answer.code;
    this.unknownOutcome = answer.code === "unknown_outcome";
  }
}

// finding is a mistake or a warning in a configuration, with its place.
export const finding = (d) => `${d.file}, line ${d.line}: ${[d.summary, d.hint].filter(Boolean).join("; ")}`;

// reasonOf returns all that an error says.
export const reasonOf = (err) => [err.message.replace(/\.$/, ""), ...(err.diagnostics ?? []).map(finding), err.hint].filter(Boolean).join("; ").replaceAll("`", "");

// noData names the nodes whose part an answer lacks.
export const noData = (doc) => (doc.missing ?? []).map((m) => `No data from ${m.node}: ${m.why}.`).join(" ");

let ended = () => {};

// onEnd has f called when the session is over.
export function onEnd(f) {
  ended = f;
}

// meant asks whether a change that the API has refused as an outage is meant.
function meant(outages) {
  const box = $("outage");
  $("outage-lines").replaceChildren(...outages.map((line) => el("p", {}, sentence(labelled(line)))));
  box.returnValue = "";
  box.showModal();
  return new Promise((done) => box.addEventListener("close", () => done(box.returnValue === "force"), { once: true }));
}

// strictly asks the API to refuse a change of routing that would harm recent requests.
function strictly(method, path) {
  const routes = method !== "GET" && /^\/v1\/(config|lists|maps)\b/.test(path);
  return routes ? `${path}${path.includes("?") ? "&" : "?"}strict=true` : path;
}

// lost is the error for a request whose response has not come, or not whole.
function lost(method, path) {
  if (method === "GET" || /^\/v1\/(route|plan|session)\b/.test(path)) {
    return new Refused(0, { message: "The node does not respond", hint: "try again, or open the dashboard of another node" });
  }
  return new Refused(0, { code: "unknown_outcome", message: "The node has not responded, so the outcome is unknown", hint: "see under Changes whether it was done" });
}

async function send(method, path, body, signal) {
  let response;
  try {
    response = await fetch(strictly(method, path), {
      method,
      signal,
      headers: body === undefined ? {} : { "Content-Type": "application/json" },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
  } catch {
    throw lost(method, path);
  }
  if (!response.ok) {
    const answer = await response.json().catch(() => ({}));
    if (answer.code === "outage") {
      if (await meant(answer.outages)) return send(method, `${path}${path.includes("?") ? "&" : "?"}force=true`, body);
      throw new Refused(response.status, { message: "Nothing was changed", cancelled: true });
    }
    if (response.status === 401 && path !== "/v1/session") ended();
    throw new Refused(response.status, answer);
  }
  return response;
}

// ask returns one document.
export async function ask(method, path, body, signal) {
  return (await send(method, path, body, signal)).json().catch(() => Promise.reject(lost(method, path)));
}

// askLines returns the documents of an answer that has one a line.
export async function askLines(method, path, body) {
  const all = await (await send(method, path, body)).text().catch(() => Promise.reject(lost(method, path)));
  return all.split("\n").filter(Boolean).map((line) => JSON.parse(line));
}

// askStream calls each with the documents of a stream of server-sent events, until that ends. Unlike
// an EventSource, it reports why the stream was refused.
export async function askStream(path, signal, each) {
  const reader = (await send("GET", path, undefined, signal)).body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done || signal.aborted) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop();
    for (const line of lines) if (line.startsWith("data: ")) each(JSON.parse(line.slice(6)));
  }
}

export const at = (...parts) => "/v1/" + parts.map(encodeURIComponent).join("/");

// follow calls event with each event until the function that it returns is called. It connects again
// by itself, and goes on after the last event.
export function follow(event) {
  let source;
  let last = "";
  let again;
  const begin = () => {
    const query = new URLSearchParams(last ? { after: last } : { last: "200" });
    source = new EventSource("/v1/events?" + query);
    source.onmessage = (e) => {
      const one = JSON.parse(e.data);
      last = one.id;
      event(one);
    };
    source.onerror = () => {
      source.close();
      // The stream does not say why it ended. This does, and ends the session where it is over.
      // The banner shows any other failure.
      ask("GET", "/v1/session").catch((err) => err.status === 401 && ended());
      clearTimeout(again);
      again = setTimeout(begin, 1000);
    };
  };
  const end = () => {
    clearTimeout(again);
    source?.close();
  };
  begin();
  return end;
}
