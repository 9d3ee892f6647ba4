import { follow, get, storePath } from "./api.ts";
import { Chart, increaseOf, rateOf } from "./chart.ts";
import type { CacheCounters, CacheEntry, CacheList, CacheStats, CacheSummary, Sample } from "./data.ts";
import { button, caption, choice, el, facts, failure, labelled, onTyped, searchFields, table } from "./elements.ts";
import { historyCharts } from "./history.ts";
import { titleOf } from "./objects.ts";
import { ageText, bytesText, countText, percentText, plural, processText, rateText } from "./units.ts";
import { addressOf, type View, type ViewContext } from "./view.ts";
import { WindowTable } from "./window-table.ts";

const PAGE = "1000";
const ORDERS = { createdAt: "newest first", bytes: "largest first", name: "key" };
const COUNTERS = { Hits: "hits", Misses: "misses", Stale: "stale", Computed: "runs", Errors: "errors" } as const;

const counterTexts = (counters: CacheCounters) => Object.values(COUNTERS).map(name => countText(counters[name]));
const sizeText = ({ bytes, capacity }: CacheStats) => `${bytesText(bytes)} of ${bytesText(capacity)}`;
const lookupsOf = ({ hits, misses, stale }: CacheCounters) => hits + misses + stale;

function hitRateText(counters: CacheCounters): string {
  return lookupsOf(counters) === 0 ? "–" : percentText(counters.hits / lookupsOf(counters));
}

function rowOf(store: string, cache: CacheSummary): (Node | string)[] {
  const link = el("a", { href: addressOf(store, "cache", { name: cache.name }) }, cache.name);
  if ("error" in cache) return [link, el("span", { class: "failure" }, "unreadable")];
  const { total, entries, evicted } = cache;
  return [link, hitRateText(total), countText(entries), sizeText(cache), ...counterTexts(total), countText(evicted)];
}

export const caches: View = {
  id: "caches",
  title: "Caches",
  draw({ store, container, signal }) {
    const list = el("div", { class: "figures" }, el("p", {}, "Loading…"));
    const about = "The caches in the server's directory, with the totals of all processes since each was created.";
    container.append(caption(about), list);
    follow<CacheList>(list, "v1/caches", signal, ({ caches: found, omitted }) => {
      if (found.length === 0)
        return [el("p", {}, "There are no caches. A program creates one with ", el("code", {}, "Cache.open"), ".")];
      const columns = ["Cache", "Hit rate", "Entries", "Size", ...Object.keys(COUNTERS), "Evicted"];
      const rows = found.map(each => rowOf(store, each));
      const rest = omitted === 0 ? [] : [el("p", {}, `${plural(omitted, "more cache")} not shown.`)];
      return [table("Caches", columns, rows), ...rest];
    });
  },
};

function summaryOf(cache: CacheSummary | undefined): HTMLElement[] {
  if (cache === undefined) return [failure("There is no such cache.")];
  if ("error" in cache) return [failure(cache.error)];
  const { total, entries, evicted, processes } = cache;
  const rows = processes.map(each => [processText(each), hitRateText(each), ...counterTexts(each)]);
  return [
    facts({
      "Hit rate": `${hitRateText(total)} of ${plural(lookupsOf(total), "lookup")}`,
      Entries: countText(entries),
      Size: sizeText(cache),
      Evicted: plural(evicted, "value"),
    }),
    table(
      "Processes",
      ["Process", "Hit rate", ...Object.keys(COUNTERS)],
      [...rows, ["total", hitRateText(total), ...counterTexts(total)]],
    ),
  ];
}

function charts(): Chart[] {
  const counter = (name: keyof CacheCounters) => (sample: Sample) => sample.cache?.[name] ?? 0;
  const hits = increaseOf(counter("hits"));
  const lookups = increaseOf(({ cache }) => (cache === undefined ? 0 : lookupsOf(cache)));
  return [
    new Chart("Hit rate", "Share of lookups that found a fresh value.", percentText, [
      { label: "hits", color: "first", of: (...pair) => Math.min(1, hits(...pair) / lookups(...pair)) },
    ]),
    new Chart("Activity", "Calls and evictions per second.", rateText, [
      { label: "hits", color: "first", of: rateOf(counter("hits")) },
      { label: "misses", color: "second", of: rateOf(counter("misses")) },
      { label: "stale", color: "third", of: rateOf(counter("stale")) },
      { label: "evictions", color: "fourth", of: rateOf(({ evictedTotal }) => evictedTotal) },
    ]),
  ];
}

function entryCells(store: string, entry: CacheEntry): (Node | string)[] {
  const { namespaces, isError, ref, bytes, createdAt } = entry;
  const text = titleOf({ entry });
  const link = el("a", { href: addressOf(store, "object", { name: ref }), title: text }, text);
  return [link, bytesText(bytes), namespaces.join(" › "), isError ? "error" : "value", ageText(createdAt)];
}

function entriesOf(store: string, signal: AbortSignal): HTMLElement[] {
  const status = el("p", { class: "caption", role: "status" }, "Loading…");
  const list = el("div");
  const load = () => {
    const query = { search: search.value, sort: order.value, limit: PAGE };
    const entries = new WindowTable<CacheEntry>({
      name: "Entries",
      columns: ["Key", "Size", "Namespace", "Kind", "Age"],
      cells: entry => entryCells(store, entry),
      async load(after) {
        const path = storePath(store, "entries", { ...query, ...after });
        const { entries: rows, cursor } = await get<{ entries: CacheEntry[]; cursor: string | null }>(path, signal);
        return { rows, cursor };
      },
      describe: count => plural(count, "entry", "entries"),
      status,
      signal,
    });
    list.replaceChildren(entries.element);
  };
  const search = el("input", { type: "search", autocomplete: "off" });
  const order = choice(ORDERS, "createdAt", load);
  onTyped(search, load);
  load();
  return [
    el("h2", {}, "Entries"),
    caption("Expired and invalidated entries are listed until the cache frees them."),
    searchFields(labelled("Key contains", search), labelled("Order", order), button("Refresh", load)),
    status,
    list,
  ];
}

function drawDetails({ container, signal }: ViewContext, { store, isServed }: CacheSummary): void {
  if (isServed) {
    historyCharts({ container, store, signal }, charts());
    container.append(...entriesOf(store, signal));
  } else {
    const advice = "To see the entries and the history of this cache, add its store to the server's arguments: ";
    container.append(el("p", {}, advice, el("code", {}, store)));
  }
}

export const cache: View = {
  id: "cache",
  title: "Cache",
  parent: "caches",
  draw(context) {
    const name = context.query.get("name") ?? "";
    const summary = el("div", { class: "figures" }, el("p", {}, "Loading…"));
    context.container.append(el("h2", { class: "name" }, name), summary);
    let hasDetails = false;
    follow<CacheList>(summary, "v1/caches", context.signal, list => {
      const found = list.caches.find(each => each.name === name);
      if (found !== undefined && !hasDetails) drawDetails(context, found);
      hasDetails ||= found !== undefined;
      return summaryOf(found);
    });
  },
};
