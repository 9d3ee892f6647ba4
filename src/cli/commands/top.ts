import { pause } from "../../base/race.ts";
import { formatBytes } from "../../base/size-text.ts";
import { cacheNameOf, storeNameOf } from "../../cache/entries.ts";
import { type CacheFigures, cacheStatsOf } from "../../cache/stats.ts";
import type { NodeInfo } from "../../cluster/local-server.ts";
import type { Usage } from "../../store/admin/usage.ts";
import { Store } from "../../store/store.ts";
import { formatNodes, serverOf } from "../shared/cluster-server.ts";
import { command, DIRECTORY_OPTION, JSON_OPTION, time, UsageError } from "../shared/command.ts";
import { Interrupted, interruptible } from "../shared/interrupt.ts";
import { explainEmpty, jsonText, print, printable, write } from "../shared/output.ts";
import { noStores, type StoreOptions, storeNamesOf, withEachStore } from "../shared/store-options.ts";
import { formatAge, OTHER_NAMESPACE, printableTable } from "../shared/text.ts";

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
  pid: (a, b) => a.pid - b.pid,
};

const COUNTERS = ["hits", "misses", "stale", "runs", "waits", "errors"] as const;

const CLEAR = "\x1b[H\x1b[J";
const ENTER_ALT_SCREEN = "\x1b[?1049h\x1b[?25l";
const LEAVE_ALT_SCREEN = "\x1b[?25h\x1b[?1049l";

export const top = command("top", {
  usage: "[NAME...]",
  summary: "show store usage by process",
  about:
    "Shows how much of each store is held, by process and by kind. Without NAME, shows all stores. A process " +
    "holds an object through a lease (views), a handle (refs) or a draft (an object being built). Pins, " +
    "containers and cache belong to no process (pid 0 in JSON, - otherwise); cache means objects that can be " +
    "evicted. An object may be counted in several rows.",
  examples: ["plasmid top", "plasmid top main --live --sort age", "plasmid top main --json"],
})
  .argument("[name...]")
  .option("--cluster", "show the nodes of the cluster and how full their stores are")
  .option("--cache", "show caches, with hit counts per process; NAME is then a cache name")
  .option("--live", "refresh until Ctrl-C")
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
    else if (!options.cluster && Store.list(options).length === 0) explainEmpty(noStores(options.directory));
  });

const MIN_INTERVAL_MS = 50;

async function follow(names: string[], options: Options): Promise<void> {
  const isScreen = process.stdout.isTTY && !options.json;
  // Limit the rate, because each refresh locks the stores.
  const every = Math.max(MIN_INTERVAL_MS, options.every ?? 1000);
  if (isScreen) write(Buffer.from(ENTER_ALT_SCREEN));
  try {
    await interruptible(async signal => {
      while (!signal.aborted) {
        const text = await textOf(names, options);
        // Truncate the output to the terminal's height, so that the screen does not scroll.
        const shown = isScreen
          ? text
              .split("\n")
              .slice(0, (process.stdout.rows || 24) - 1)
              .join("\n")
          : text;
        print(isScreen ? `${CLEAR}${shown}` : shown);
        await pause(every, signal);
      }
    });
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
  } finally {
    if (isScreen) write(Buffer.from(LEAVE_ALT_SCREEN));
  }
}

async function textOf(names: string[], options: Options): Promise<string> {
  if (options.cluster) return await clusterText(options);
  if (options.cache) return formatCaches(names, options);
  const lines: string[] = [];
  const listed = names.length > 0 ? names : Store.list(options);
  withEachStore(listed, options.directory, store => lines.push(...linesOf(store, options)));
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
  if (json) return [jsonText({ name: store.name, used, capacity, objects, clients, diskBytes, usage })];
  const disk = diskBytes === 0 ? "" : `, ${formatBytes(diskBytes)} on disk`;
  // Exclude this process from the client count.
  const what = `${formatBytes(used)} of ${formatBytes(capacity)}, ${objects} objects, ${clients - 1} clients${disk}`;
  return [`${printable(store.name)}: ${what}`, ...usage.map(line)];
}

function line({ pid, elsewhere, kind, count, bytes, oldestMs }: Usage): string {
  const who = pid === 0 ? "-" : String(pid);
  return `  ${who.padStart(8)}  ${kind.padEnd(11)} ${String(count).padStart(9)} ${formatBytes(bytes).padStart(10)}  ${formatAge(oldestMs)}${elsewhere ? `  ${OTHER_NAMESPACE}` : ""}`;
}

/** Formats the statistics of caches as tables or JSON Lines. `names` are cache or store names; empty means all. */
function formatCaches(names: readonly string[], options: { directory?: string; json?: true }): string {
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
  return `${printable(name)}: ${formatBytes(bytes)} of ${formatBytes(capacity)}, ${evicted} values evicted\n${table}`;
}
