/** Entry point of the page. Each view has its own URL: `#/STORE/VIEW?query`. */
import { cache, caches } from "./caches.ts";
import { channel, channels } from "./channels.ts";
import { cluster } from "./cluster.ts";
import { type ApiError, connect, hasToken, signIn, signOut } from "./connection.ts";
import { counters } from "./counters.ts";
import type { Server, StoreSummary } from "./data.ts";
import { el, escapeBidi, failure } from "./elements.ts";
import { events } from "./events.ts";
import { object } from "./object.ts";
import { objects } from "./objects.ts";
import { overview } from "./overview.ts";
import { processes } from "./processes.ts";
import { task } from "./recent-tasks.ts";
import { tasks } from "./tasks.ts";
import { addressOf, type View } from "./view.ts";

const IN_NAVIGATION: readonly View[] = [overview, objects, channels, counters, caches, processes, events];
const VIEWS: readonly View[] = [...IN_NAVIGATION, tasks, cluster, object, channel, cache, task];

const nav = document.getElementById("nav")!;
const main = document.getElementById("view")!;
const notice = document.getElementById("notice")!;
const signOutButton = document.getElementById("sign-out")!;
const chooser = document.getElementById("stores")!;
const select = chooser.querySelector("select")!;

/** Undefined until the user has signed in. */
let server: Server | undefined;
let viewController = new AbortController();
let isFirst = true;

function parseAddress(): { store: string; view: View; query: URLSearchParams } {
  const [path = "", query = ""] = location.hash.slice(1).split("?", 2);
  const [, store = "", id = ""] = path.split("/").map(decoded);
  return { store, view: VIEWS.find(view => view.id === id) ?? overview, query: new URLSearchParams(query) };
}

/** Percent-decodes a URL segment, or returns it unchanged if it is malformed. */
function decoded(component: string): string {
  try {
    return decodeURIComponent(component);
  } catch {
    return component;
  }
}

/** `note` says why the view is drawn again. */
async function show(note?: string): Promise<void> {
  if (server === undefined) return;
  const { stores, run } = server;
  // Put the default store in the address, so that a restart with other stores cannot change what it means.
  if (parseAddress().store === "" && stores.length > 0)
    history.replaceState(null, "", addressOf(stores[0]!.name, "overview"));
  const { store, view, query } = parseAddress();
  const served = stores.find(({ name }) => name === store);
  viewController.abort();
  viewController = new AbortController();
  const { signal } = viewController;
  select.value = store;
  document.title = `${view.title} · ${escapeBidi(store)} · Plasmid`;
  const container = el("div");
  main.replaceChildren(...(note === undefined ? [] : [el("p", { class: "caption", role: "status" }, note)]), container);
  // Focus the new view, so that screen readers jump to it. On first load, let them start at the top of the page.
  if (!isFirst) main.focus();
  isFirst = false;
  if (served === undefined) {
    nav.replaceChildren();
    container.append(...notServed(store, server));
    return;
  }
  drawNavigation(served, view.parent ?? view.id);
  try {
    await view.draw({ store, run, query, container, isNode: served.isNode, signal });
  } catch (error) {
    container.replaceChildren(failure(error));
  }
}

function drawNavigation({ name, hasTasks, isNode }: StoreSummary, current: string): void {
  const links = [...IN_NAVIGATION, ...(hasTasks ? [tasks] : []), ...(isNode ? [cluster] : [])].map(({ id, title }) =>
    el("a", { href: addressOf(name, id), ...(id === current && { "aria-current": "page" }) }, title),
  );
  nav.replaceChildren(...links);
  // Scroll the current link into view, because on a phone only some of the links fit on screen.
  nav.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "nearest" });
}

function notServed(store: string, { stores }: Server): HTMLElement[] {
  const links = stores.map(({ name }) => el("li", {}, el("a", { href: addressOf(name, "overview") }, name)));
  return [
    failure(`This server does not serve ${store || "any store"}.`),
    el("p", {}, "A server has the stores that its arguments name, unless they were destroyed after its start."),
    el("ul", { class: "refs" }, ...links),
  ];
}

function onServer(found: Server, hasRestarted: boolean): void {
  server = found;
  select.replaceChildren(...found.stores.map(({ name }) => el("option", { value: name }, name)));
  chooser.hidden = false;
  signOutButton.hidden = !hasToken();
  void show(hasRestarted ? "The server has restarted, so this screen was loaded again." : undefined);
}

function onSignedOut(isRefused: boolean): void {
  server = undefined;
  viewController.abort();
  nav.replaceChildren();
  select.replaceChildren();
  chooser.hidden = true;
  signOutButton.hidden = true;
  document.title = "Plasmid";
  // Every probe without a token ends here, and must not clear what the user is typing.
  if (isRefused || document.getElementById("token") === null)
    showTokenForm(isRefused ? "The server does not accept the token." : "");
}

function onProbe(problem: ApiError | undefined): void {
  const advice = "What you see may be out of date. The page keeps trying.";
  const text = problem === undefined ? "" : escapeBidi(`${problem.message.replace(/\.?$/, ".")} ${advice}`);
  // Screen readers announce each assignment.
  if (notice.textContent !== text) notice.textContent = text;
}

addEventListener("hashchange", () => void show());
// Charts read the theme's colours when drawn, so redraw when the system theme changes.
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => void show());
select.addEventListener("change", () => {
  location.hash = addressOf(select.value, "overview");
});
document.getElementById("skip")!.addEventListener("click", event => {
  // Don't follow the skip link: that would change the URL hash, which selects the current view.
  event.preventDefault();
  main.focus();
});
signOutButton.addEventListener("click", signOut);
connect({ onServer, onSignedOut, onProbe });

function showTokenForm(reason: string): void {
  const input = el("input", { type: "password", id: "token", autocomplete: "off", required: "", spellcheck: "false" });
  const form = el(
    "form",
    { class: "sign-in" },
    el("h2", {}, "This server needs a token"),
    el("p", {}, "Enter a token from the server's --token-file. It is remembered until you sign out or close this tab."),
    el("label", { for: "token" }, "Token"),
    input,
    el("button", { type: "submit" }, "Sign in"),
    el("p", { class: "failure", role: "alert" }, reason),
  );
  form.addEventListener("submit", event => {
    event.preventDefault();
    // Accept a whole line pasted from the token file.
    signIn(input.value.trim().replace(/^(read|write)\s+/, ""));
  });
  main.replaceChildren(form);
  input.focus();
}
