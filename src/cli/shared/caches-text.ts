import { sizeText } from "../../base/size-text.ts";
import { cacheNameOf, storeNameOf } from "../../cache/entries.ts";
import { type CacheFigures, cacheStatsOf } from "../../cache/stats.ts";
import { Store } from "../../store/store.ts";
import { jsonText, printable } from "./output.ts";
import { withEachStore } from "./store-options.ts";
import { printableTable } from "./text.ts";

const COUNTERS = ["hits", "misses", "stale", "runs", "waits", "errors"] as const;

/**
 * Formats the statistics of the named caches (default: all) as tables or JSON Lines. Also accepts their store names.
 */
export function formatCaches(names: readonly string[], options: { directory?: string; json?: true }): string {
  const stores =
    names.length > 0
      ? names.map(name => (cacheNameOf(name) === undefined ? storeNameOf(name) : name))
      : Store.list(options);
  const texts: string[] = [];
  const caches = stores.filter(name => cacheNameOf(name) !== undefined);
  withEachStore(caches, options.directory, store => {
    const text = formatCache(store, options.json);
    if (text !== undefined) texts.push(text);
  });
  return texts.join("\n");
}

function formatCache(store: Store, json: true | undefined): string | undefined {
  const stats = cacheStatsOf(store);
  if (stats === undefined) return undefined;
  const name = cacheNameOf(store.name)!;
  const { total, processes, evicted, bytes, capacity } = stats;
  if (json) return jsonText({ name, bytes, capacity, evicted, total, processes: Object.fromEntries(processes) });
  const row = (what: string, counters: CacheFigures) => [what, ...COUNTERS.map(counter => String(counters[counter]))];
  const rows = [...processes].map(([pid, counters]) => row(String(pid), counters));
  const table = printableTable(
    ["  process", ...COUNTERS],
    [row("total", total), ...rows].map(([first, ...rest]) => [`  ${first}`, ...rest]),
  );
  return `${printable(name)}: ${sizeText(bytes)} of ${sizeText(capacity)}, ${evicted} values evicted\n${table}`;
}
