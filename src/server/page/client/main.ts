/** Entry point of the page. Each view has its own URL: `#/STORE/VIEW?query`. */
import { ApiError, get, SIGNED_OUT, useToken } from "./api.ts";
import { cache, caches } from "./caches.ts";
import { channel, channels } from "./channels.ts";
import { cluster } from "./cluster.ts";
import { counters } from "./counters.ts";
import type { StoreSummary } from "./data.ts";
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
const container = document.getElementById("view")!;
const chooser = document.getElementById("stores")!;
const select = chooser.querySelector("select")!;

let stores: string[] = [];
/** Whether the server is a cluster node, in which case it has exactly one store. */
let isNode = false;
let hasTasks = false;
let viewController = new AbortController();
let isFirst = true;

function parseAddress(): { store: string; view: View; query: URLSearchParams } {
  const [path = "", query = ""] = location.hash.slice(1).split("?", 2);
  const [, store = "", id = ""] = path.split("/").map(decoded);
  return {
    store: stores.includes(store) ? store : stores[0]!,
    view: VIEWS.find(view => view.id === id) ?? overview,
    query: new URLSearchParams(query),
  };
}

/** Percent-decodes a URL segment, or returns it unchanged if it is malformed. */
function decoded(component: string): string {
  try {
    return decodeURIComponent(component);
  } catch {
    return component;
  }
}

async function show(): Promise<void> {
  if (stores.length === 0) return;
  viewController.abort();
  viewController = new AbortController();
  const { signal } = viewController;
  const { store, view, query } = parseAddress();
  select.value = store;
  document.title = `${view.title} · ${escapeBidi(store)} · Plasmid`;
  const current = view.parent ?? view.id;
  const links = [...IN_NAVIGATION, ...(hasTasks ? [tasks] : []), ...(isNode ? [cluster] : [])].map(({ id, title }) =>
    el("a", { href: addressOf(store, id), ...(id === current && { "aria-current": "page" }) }, title),
  );
  nav.replaceChildren(...links);
  // Scroll the current link into view, because on a phone only some of the links fit on screen.
  nav.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "nearest" });
  container.replaceChildren();
  // Focus the new view, so that screen readers jump to it. On first load, let them start at the top of the page.
  if (!isFirst) container.focus();
  isFirst = false;
  try {
    await view.draw({ store, query, container, isNode, signal });
  } catch (error) {
    if (!signal.aborted) container.replaceChildren(failure(error));
  }
}

function stop(): void {
  viewController.abort();
  stores = [];
  nav.replaceChildren();
  chooser.hidden = true;
}

async function start(): Promise<void> {
  try {
    const found = (await get<{ stores: StoreSummary[] }>("v1/stores")).stores;
    stores = found.map(({ name }) => name);
    isNode = found.some(store => store.isNode);
    hasTasks = found.some(store => store.hasTasks);
  } catch (error) {
    // A 401 fires SIGNED_OUT, whose handler below asks for a token.
    if (!(error instanceof ApiError && error.status === 401)) container.replaceChildren(failure(error));
    return;
  }
  select.replaceChildren(...stores.map(name => el("option", { value: name }, name)));
  chooser.hidden = false;
  await show();
}

addEventListener(SIGNED_OUT, () => {
  // The token form may already be showing, because several requests can be rejected at once.
  if (document.getElementById("token") !== null) return;
  const hadToken = stores.length > 0 || sessionStorage.length > 0;
  stop();
  signIn(container, hadToken ? "The server does not accept the token." : "", () => {
    container.replaceChildren();
    void start();
  });
});
addEventListener("hashchange", () => void show());
// Charts read the theme's colours when drawn, so redraw when the system theme changes.
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => void show());
select.addEventListener("change", () => {
  location.hash = addressOf(select.value, "overview");
});
document.getElementById("skip")!.addEventListener("click", event => {
  // Don't follow the skip link: that would change the URL hash, which selects the current view.
  event.preventDefault();
  container.focus();
});
void start();

/** Shows the token form, and calls `done` once it is submitted. */
function signIn(container: HTMLElement, reason: string, done: () => void): void {
  const input = el("input", { type: "password", id: "token", autocomplete: "off", required: "", spellcheck: "false" });
  const form = el(
    "form",
    { class: "sign-in" },
    el("h2", {}, "This server needs a token"),
    el("p", {}, "Enter a token from the server's --token-file. It is remembered until you close this tab."),
    el("label", { for: "token" }, "Token"),
    input,
    el("button", { type: "submit" }, "Sign in"),
    el("p", { class: "failure", role: "alert" }, reason),
  );
  form.addEventListener("submit", event => {
    event.preventDefault();
    // Accept a whole line pasted from the token file.
    useToken(input.value.trim().replace(/^(read|write)\s+/, ""));
    done();
  });
  container.replaceChildren(form);
  input.focus();
}
