// The page: who is logged in, which view is open, and the requests that keep it current.
import { dialog } from "./dialog.js";
import { $, breakable, el, empty, restoreFocus, set, text } from "./dom.js";
import { span } from "./format.js";
import { labelled, labelsRevision, setLabels } from "./labels.js";
import { backendView, backendsView } from "./backends.js";
import { certificatesView } from "./certificates.js";
import { addEvent, eventsView, forgetEvents } from "./events.js";
import { frontendView, frontendsView } from "./frontends.js";
import { changesView } from "./history.js";
import { incidentView, incidentsView } from "./incidents.js";
import { nodeView, nodesView } from "./nodes.js";
import { overview } from "./overview.js";
import { keepPeriod, link as linkTo, onRefresh, place, setParams } from "./place.js";
import { problemsView } from "./problems.js";
import { requestsView } from "./requests.js";
import { become, limits } from "./role.js";
import { searchView } from "./search.js";
import { serverView, serversView } from "./servers.js";
import { siteView, sitesView } from "./sites.js";
import { showSplits } from "./splits.js";
import { heading } from "./table.js";
import { showUnknown, showVerdict } from "./verdict.js";
import { ask, follow, onEnd, reasonOf } from "./wire.js";

// A view is a function of the place that returns { el, update(document, now) }. The second one of a
// pair shows a single object. A view with a stream of its own also has close(). One that finds out
// by itself whether its object exists has missing().
const views = new Map([
  ["overview", [overview]],
  ["problems", [problemsView]],
  ["sites", [sitesView, siteView]],
  ["incidents", [incidentsView, incidentView]],
  ["frontends", [frontendsView, frontendView]],
  ["backends", [backendsView, backendView]],
  ["servers", [serversView, serverView]],
  ["nodes", [nodesView, nodeView]],
  ["certificates", [certificatesView]],
  ["requests", [requestsView]],
  ["events", [eventsView]],
  ["changes", [changesView]],
  ["search", [searchView]],
]);

const every = 1000; // ms between two requests for a view
const afterEvent = 300; // ms at least between two requests while events arrive

let stop; // ends the stream of events; undefined: nobody is logged in
let shown; // { view, missing, fresh }
let timer;
let request; // the AbortController of the request under way
let asked = 0;
let outdated = false; // An event has arrived since the last request began.
let heard = 0; // when the last answer came
let waiting = 0; // when the first request since then began
let failure; // of the last request for a view
let banner;
let user; // who the page is made for

// The cookie of a session cannot be seen from here. This key of the storage exists while there may
// be one, so that the node is not asked in vain. Each login changes it, which other tabs notice.
const hint = "skein-session";
const expired = "Your session has expired.";

// open makes the view that the address names. It appears with its first document.
function open() {
  if (!stop) return;
  keepPeriod();
  const at = place();
  const make = views.get(at.view)?.[at.name ? 1 : 0];
  const missing = el("div", {}, heading("Not found"), el("p", { class: "empty" }, `There is nothing at ${[at.view, at.name, at.server].filter(Boolean).join("/")}. It may have been removed from the configuration.`));
  shown?.view?.close?.();
  shown = { view: make?.(at), missing, fresh: true };
  for (const tab of $("tabs").children) set(tab, "aria-current", tab.hash === linkTo(at.view) && "page");
  $("tabs").querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "nearest" });
  if (at.view !== "search") $("find").value = "";
  else if (document.activeElement !== $("find")) $("find").value = at.params.get("q") ?? "";
  refresh();
}

async function refresh() {
  clearTimeout(timer);
  request?.abort();
  if (!stop) return;
  const mine = (request = new AbortController());
  const { view, name, server, params } = place();
  const query = new URLSearchParams({ view, name, server, labels: labelsRevision });
  for (const key of ["q", "sort", "only", "page"]) if (params.has(key)) query.set(key, params.get(key));
  [asked, outdated] = [Date.now(), false];
  waiting ||= asked;
  const doc = await ask("GET", "/page/view?" + query, undefined, AbortSignal.any([mine.signal, AbortSignal.timeout(10000)])).catch((err) => err);
  if (mine.signal.aborted) return;
  request = undefined;
  schedule();
  failure = doc instanceof Error ? doc : undefined;
  if (!failure) show(doc);
  else if (shown.fresh) $("view").replaceChildren(heading("Not loaded"), el("p", { class: "empty" }, `${reasonOf(failure)}.`));
}

function schedule() {
  if (request) return;
  clearTimeout(timer);
  timer = setTimeout(refresh, asked + (outdated ? afterEvent : every) - Date.now());
}

function show(doc) {
  // After an upgrade of the node, the documents may have another form.
  if (banner?.version && doc.banner.version && banner.version !== doc.banner.version) return location.reload();
  [banner, heard, waiting] = [doc.banner, Date.now(), 0];
  const now = new Date(banner.as_of.at);
  if (doc.labels) setLabels(doc.labels);
  link();
  showVerdict(banner, now);
  showSplits(doc.splits);
  const part = shown.view && !doc.missing && !shown.view.missing?.(doc) ? shown.view : { el: shown.missing };
  if (!part.el.isConnected) $("view").replaceChildren(part.el);
  set($("cluster"), "data-view", place().view);
  part.update?.(doc, now);
  const title = part.el.querySelector("h1");
  breakable(title, labelled(title.textContent));
  document.title = `${banner.verdict === "ok" ? "" : `(${banner.verdict}) `}${title.textContent} · skein`;
  if (shown.fresh && !(place().view === "search" && document.activeElement === $("find"))) {
    title.focus({ preventScroll: true });
    scrollTo(0, 0);
  }
  shown.fresh = false;
  restoreFocus();
}

// link says whether what is shown is of this moment.
function link() {
  // A tab in the background asks rarely, so only the time since the first unanswered request counts.
  const late = Boolean(stop && waiting) && Date.now() - waiting > 2000;
  const node = banner?.as_of.node ?? "the node";
  document.body.classList.toggle("stale", late);
  if (late) showUnknown(failure?.status ? `${node} responds with an error (${reasonOf(failure)})` : `${node} does not respond`, banner?.as_of.at);
  set($("link"), "data-tone", late ? "bad" : heard ? "good" : "");
  if (late && $("elsewhere").hidden) {
    const pages = Object.entries(banner?.pages ?? {});
    $("elsewhere").replaceChildren(...pages.map(([node, page]) => el("a", { href: page + location.hash }, `Open the dashboard of ${node}`)));
  }
  $("elsewhere").hidden = !late;
  text($("link"), !heard ? "" : late ? `${node} has not responded for ${span(Date.now() - heard)}` : `live from ${node}`);
}

// leave ends what the page does for a user.
function leave() {
  stop?.();
  shown?.view?.close?.();
  request?.abort();
  [stop, user, heard, waiting] = [undefined, undefined, 0, 0];
  for (const box of document.querySelectorAll("dialog")) box.close();
  // The next user may not read what this one has seen.
  for (const id of ["view", "trial", "splits", "outage-lines"]) empty($(id));
  $("dialog").querySelector("form").replaceChildren(el("h2", { id: "dialog-title" }, "Question"));
}

function start(session) {
  leave();
  user = session;
  become(session.role);
  forgetEvents();
  text($("user"), [session.user, session.role, limits()].filter(Boolean).join(" · "));
  showLogin(false);
  const began = Date.now();
  stop = follow((e) => {
    addEvent(e, Date.now() - began > 1500);
    outdated = true;
    schedule();
  });
  open();
}

function showLogin(visible) {
  $("login").hidden = !visible;
  for (const id of ["who", "search", "tabs", "cluster"]) $(id).hidden = visible;
}

function logIn(why) {
  leave();
  showLogin(true);
  document.title = "Log in to skein";
  text($("login-why"), why);
  text($("link"), "");
  $("login-user").focus();
}

function loggedIn(session) {
  localStorage.setItem(hint, String(Math.random()));
  start(session);
}

function sessionEnded(why) {
  localStorage.removeItem(hint);
  logIn(why);
}

// resume continues with the session that the browser has. Without one, the login form says why.
async function resume(why) {
  try {
    const session = await ask("GET", "/v1/session");
    if (!localStorage.getItem(hint)) localStorage.setItem(hint, "1");
    if (session.user !== user?.user || session.role !== user?.role) start(session);
  } catch (err) {
    if (err.status === 401) sessionEnded(why);
    else logIn(reasonOf(err));
  }
}

$("login-form").addEventListener("submit", async (e) => {
  e.preventDefault();
  const data = new FormData(e.target);
  const button = e.target.querySelector("button");
  button.disabled = true;
  text($("login-error"), "");
  try {
    const session = await ask("POST", "/v1/session", { user: data.get("user"), password: data.get("password") });
    e.target.reset();
    loggedIn(session);
  } catch (err) {
    text($("login-error"), reasonOf(err));
    $("login-password").select();
  }
  button.disabled = false;
});

$("logout").addEventListener("click", async () => {
  const ended = await ask("DELETE", "/v1/session").catch((err) => err);
  if (ended instanceof Error && ended.status !== 401) return dialog({ title: "You are still logged in", body: [el("p", {}, reasonOf(ended))] });
  sessionEnded(ended.pending ? "You are logged out on this node. The other nodes end your session when the cluster has a quorum again." : "You are logged out.");
});

$("find").addEventListener("input", (e) => {
  if (place().view === "search") setParams({ q: e.target.value });
  else location.hash = `${linkTo("search")}?${new URLSearchParams({ q: e.target.value })}`;
});

$("search").addEventListener("submit", (e) => {
  e.preventDefault();
  $("view").querySelector("a")?.focus();
});

$("skip").addEventListener("click", (e) => {
  e.preventDefault(); // The fragment is the address of the view.
  $("main").focus();
});

addEventListener("hashchange", () => useLink() || open());
document.addEventListener("visibilitychange", () => document.hidden || refresh());
onRefresh(refresh);
onEnd(() => stop && sessionEnded(expired));
// Another tab has logged in or out. All tabs share one cookie.
addEventListener("storage", (e) => e.key === hint && (e.newValue || stop) && resume("Your session has ended."));
setInterval(link, 1000);

// useLink logs in with the link of `skein dashboard`, if the address is one.
function useLink() {
  const code = location.hash.match(/^#login=(\w+)$/)?.[1];
  if (!code) return false;
  history.replaceState(null, "", "#/");
  ask("POST", "/v1/session", { link: code }).then(loggedIn, async (err) => {
    await resume(reasonOf(err));
    if (user) dialog({ title: `You are still logged in as ${user.user}`, body: [el("p", {}, reasonOf(err))] });
  });
  return true;
}

const welcome = "For a link that logs you in, run skein dashboard on a node.";
if (useLink()) text($("link"), "");
else if (localStorage.getItem(hint)) resume(expired);
else logIn(welcome);
