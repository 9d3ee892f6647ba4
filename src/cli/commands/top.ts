import { pause } from "../../base/async/race.ts";
import { isThisProcess, pidLabel, processKey } from "../../base/system/process-id.ts";
import { printable } from "../../base/text/printable.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { cacheNameOf, storeNameOf } from "../../cache/entries.ts";
import { type CacheCounters, COUNTER_NAMES, cacheStatsOf } from "../../cache/stats.ts";
import { inspectorOf } from "../../store/access.ts";
import type { ForcedCollections } from "../../store/admin/forced-collections.ts";
import type { Usage } from "../../store/admin/usage.ts";
import type { NodeInfo } from "../../store/cluster-client/local-server.ts";
import { Store } from "../../store/store.ts";
import { formatNodes, serverOf } from "../shared/cluster-server.ts";
import { command, DIRECTORY_OPTION, JSON_OPTION, time, UsageError } from "../shared/command.ts";
import { untilInterrupted } from "../shared/interrupt.ts";
import { explainEmpty, heading, jsonText, print } from "../shared/output.ts";
import { Screen } from "../shared/screen.ts";
import { noStores, type StoreOptions, storeNamesOf, withEachStore } from "../shared/store-options.ts";
import { counted, formatAge, HOLD_LABELS, namespaceNote, printableTable } from "../shared/text.ts";

interface Options extends StoreOptions {
  live?: true;
  every?: number;
  sort: string;
  cluster?: true;
  cache?: true;
}

const ORDERS: Record<string, (a: Usage, b: Usage) => number> = {
  bytes: (a, b) => b.bytes - a.bytes,
  count: (a, b) => b.count - a.count,
  age: (a, b) => b.oldestMs - a.oldestMs,
  pid: (a, b) => processKey(a) - processKey(b),
};

export const top = command("top", {
  usage: "[NAME...]",
  summary: "show store usage by process",
  about:
    "Shows how much of each store is held, by process and by kind. Without NAME, shows all stores. A process " +
    "holds an object through a view, a ref or a draft. Pinned, contained and evictable objects belong to no " +
    "process (pid 0 in JSON, - otherwise). JSON has the kinds lease (view), handle (ref), containment and cache " +
    "(evictable). An object may be counted in several rows. OLDEST is the age of the oldest object in the row. " +
    "A second table lists the processes in which Plasmid has forced garbage collections, and their total time.",
  examples: ["plasmid top", "plasmid top main --live --sort age", "plasmid top main --json"],
})
  .argument("[name...]")
  .option("--cluster", "show the nodes of the cluster and how full their stores are")
  .option("--cache", "show caches, with hit counts per process; NAME is then a cache name")
  .option("--live", "refresh until q or Ctrl-C is pressed")
  .option("--every <TIME>", "refresh interval for --live (default: 1s)", time("--every"))
  .option("--sort <KEY>", "bytes, count, age or pid", "bytes")
  .option("--store <NAME>", "alternative to NAME")
  .option(...DIRECTORY_OPTION)
  .option(...JSON_OPTION)
  .action(async (args: string[], options: Options) => {
    const names = storeNamesOf(args, options);
    if (!Object.hasOwn(ORDERS, options.sort))
      throw new UsageError(`--sort needs ${Object.keys(ORDERS).join(", ")}, not "${options.sort}"`);
    if (options.live) {
      await follow(names, options);
      return;
    }
    const text = await textOf(names, options);
    if (text !== "") print(text);
    else if (!options.cluster && Store.list({ directory: options.directory }).length === 0)
      explainEmpty(noStores(options.directory));
  });

const MIN_INTERVAL_MS = 50;

async function follow(names: string[], options: Options): Promise<void> {
  // Limit the rate, because each refresh locks the stores.
  const every = Math.max(MIN_INTERVAL_MS, options.every ?? 1000);
  using screen = process.stdout.isTTY && !options.json ? new Screen() : undefined;
  await untilInterrupted(async signal => {
    while (!signal.aborted) {
      const text = await textOf(names, options);
      if (signal.aborted) break;
      if (screen === undefined) print(text);
      else screen.show(text);
      await pause(every, signal);
    }
  }, screen?.signal);
}

async function textOf(names: string[], options: Options): Promise<string> {
  if (options.cluster) return await clusterText(options);
  const { cache, directory } = options;
  const isCache = (store: string) => cacheNameOf(store) !== undefined;
  // With --cache, a name may be that of a cache or of its store.
  const stores =
    names.length > 0
      ? names.map(name => (cache && !isCache(name) ? storeNameOf(name) : name))
      : Store.list({ directory });
  const format = cache ? cacheLines : linesOf;
  const lines: string[] = [];
  withEachStore(cache ? stores.filter(isCache) : stores, directory, store => lines.push(...format(store, options)));
  return lines.join("\n");
}

async function clusterText({ directory, json }: Options): Promise<string> {
  const server = serverOf({ directory });
  const { nodes } = await server.request<{ nodes: NodeInfo[] }>("GET", "/v1/cluster");
  return json ? nodes.map(node => jsonText(node)).join("\n") : formatNodes(nodes);
}

function linesOf(store: Store, { json, sort }: Options): string[] {
  const { used, capacity, objects, clients, diskBytes } = store.stats();
  const usage = store.usage().sort(ORDERS[sort]);
  const gc = inspectorOf(store)
    .forcedCollections()
    .filter(row => !isThisProcess(row));
  if (json) return [jsonText({ name: store.name, used, capacity, objects, clients, diskBytes, usage, gc })];
  const disk = diskBytes === 0 ? "" : `, ${formatBytes(diskBytes)} on disk`;
  // Exclude this process from the client count.
  const counts = `${counted(objects, "object")}, ${counted(clients - 1, "client")}`;
  const what = `${formatBytes(used)} of ${formatBytes(capacity)}, ${counts}${disk}`;
  const headings = usage.length === 0 ? [] : [heading(columns("PID", "KIND", "OBJECTS", "SIZE", "OLDEST"))];
  return [`${printable(store.name)}: ${what}`, ...headings, ...usage.map(line), ...gcLines(gc)];
}

function gcLines(processes: ForcedCollections[]): string[] {
  const gcColumns = (pid: string, ...figures: string[]) =>
    `  ${pid.padStart(8)}${figures.map(text => text.padStart(11)).join("")}`;
  const lines = processes
    .filter(row => row.forcedCollections + row.forcedYoungCollections > 0)
    .sort((a, b) => b.forcedCollectionMs - a.forcedCollectionMs)
    .map(row => {
      const full = [String(row.forcedCollections), `${row.forcedCollectionMs} ms`];
      const young = [String(row.forcedYoungCollections), `${row.forcedYoungCollectionMs} ms`];
      return gcColumns(String(row.pid), ...full, ...young) + namespaceNote(row);
    });
  return lines.length === 0 ? [] : [heading(gcColumns("PID", "FULL GCS", "TIME", "YOUNG GCS", "TIME")), ...lines];
}

function line(usage: Usage): string {
  const { pid, kind, count, bytes, oldestMs } = usage;
  const who = pid === 0 ? "-" : String(pid);
  return (
    columns(who, HOLD_LABELS[kind] ?? kind, String(count), formatBytes(bytes), formatAge(oldestMs)) +
    namespaceNote(usage)
  );
}

function columns(pid: string, kind: string, count: string, size: string, age: string): string {
  return `  ${pid.padStart(8)}  ${kind.padEnd(11)} ${count.padStart(9)} ${size.padStart(10)}  ${age}`;
}

function cacheLines(store: Store, { json }: Options): string[] {
  const stats = cacheStatsOf(store);
  if (stats === undefined) return [];
  const name = cacheNameOf(store.name)!;
  const { total, processes, evicted, bytes, capacity } = stats;
  if (json) return [jsonText({ name, bytes, capacity, evicted, total, processes: Object.fromEntries(processes) })];
  const row = (what: string, counters: CacheCounters) => [
    what,
    ...COUNTER_NAMES.map(counter => String(counters[counter])),
  ];
  const rows = [...processes].map(([pid, counters]) => row(pidLabel({ pid, ...counters }), counters));
  const table = printableTable(
    ["  process", ...COUNTER_NAMES],
    [row("total", total), ...rows].map(([first, ...rest]) => [`  ${first}`, ...rest]),
  );
  return [`${printable(name)}: ${formatBytes(bytes)} of ${formatBytes(capacity)}, ${evicted} values evicted`, table];
}
