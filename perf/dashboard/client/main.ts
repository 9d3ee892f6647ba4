/** The dashboard's entry point. The URL fragment selects the view, so that every view can be linked to. */
import type { DashboardData } from "../data.ts";
import { el } from "./elements.ts";
import { findings, verdictLine } from "./verdict.ts";
import type { View } from "./view.ts";
import { compare } from "./views/compare.ts";
import { history } from "./views/history.ts";
import { latency } from "./views/latency.ts";
import { noise } from "./views/noise.ts";
import { sizes } from "./views/sizes.ts";
import { suite } from "./views/suite.ts";

const VIEWS: readonly View[] = [suite, sizes, latency, history, compare, noise];

const data: DashboardData = JSON.parse(document.getElementById("data")!.textContent!);
const nav = document.getElementById("nav")!;
const verdict = document.getElementById("verdict")!;
const container = document.getElementById("view")!;

function show(): void {
  const [id, ...parts] = location.hash.slice(1).split("/").map(decoded);
  const view = VIEWS.find(one => one.id === id) ?? VIEWS[0]!;
  for (const link of nav.children) {
    if (link.getAttribute("href") === `#${view.id}`) showCurrent(link);
    else link.removeAttribute("aria-current");
  }
  verdict.replaceChildren(verdictLine(data), ...(view === VIEWS[0] ? findings(data) : []));
  container.replaceChildren();
  view.draw(container, data, parts);
  container.querySelector(".target")?.scrollIntoView({ block: "center" });
}

/** Decodes a segment of the URL fragment; an invalid one is returned unchanged. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Highlights the current view's link and scrolls to it, because small screens don't show all links. */
function showCurrent(link: Element): void {
  link.setAttribute("aria-current", "page");
  link.scrollIntoView({ block: "nearest", inline: "nearest" });
}

nav.append(...VIEWS.map(({ id, title }) => el("a", { href: `#${id}` }, title)));
addEventListener("hashchange", show);
// Redraw when the system theme changes, because charts capture their colours when drawn.
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", show);
show();
