import { readdirSync } from "node:fs";
import { join } from "node:path";
import { DATA } from "../codec/data.ts";
import { NPM_DATA } from "../codec/npm-data.ts";
import { DATA_SETS } from "../collections/data.ts";
import { HEADLINES } from "../history/overview.ts";

export const BENCH_DIRECTORY = join(import.meta.dir, "../benches");

/** The order of benchmarks in the table. Unlisted ones come last. */
const ORDER = [
  "sizes",
  "put-warm",
  "put-fresh",
  "seal",
  "get-large",
  "get-sum",
  "mapped-file",
  "peek",
  "get-await",
  "peek-held",
  "repeated-reads",
  "put-small",
  "eviction",
  "names",
  "get-refs",
  "wait",
  "latency",
  "steps",
  "wake",
  "peers",
  "hand-off",
  "put-loop",
  "pass-refs",
  "ycsb",
  "collection-updates",
  "writers",
  "csv",
  "everyday",
  "messages",
  "records",
  "tasks-callers",
  "pauses",
  "crowded",
  "contention",
  "fairness",
  "two-processes",
  "overhead",
  "heap",
  "recovery",
  "snapshot",
  "restart",
  "preload",
];

/** What the quick run measures besides the headlines. New benchmarks are not in it, so that it stays within 3 minutes. */
const QUICK = [
  "sizes",
  "seal",
  "get-large",
  "mapped-file:write",
  "hand-off:6MiB",
  "put-loop",
  "peek",
  "get-await",
  "peek-held",
  "put-small",
  "names",
  "wait",
  "latency",
  "two-processes",
];

/** Benchmarks that use one core, or that set `Row.allCores` themselves for the rows that use more. */
const WITHOUT_ALL_CORES = [
  ...["sizes", "put-warm", "put-small", "seal", "names", "wait", "latency", "steps", "eviction", "heap", "overhead"],
  ...["peek", "peek-held", "get-await", "get-refs", "get-large", "codec", "codec-json", "arrow", "tensor"],
];

/** Whether `bun perf` measures `Row.allCores` for a benchmark. It does for a new one, which may use several cores. */
export function needsAllCores(bench: string): boolean {
  return !WITHOUT_ALL_CORES.includes(bench.split(":")[0]!);
}

/** Benchmarks that run once per variant, such as once per data set. Each run is named `benchmark:variant`. */
const VARIANTS: Readonly<Record<string, readonly string[]>> = {
  codec: Object.keys({ ...DATA, ...NPM_DATA }),
  collections: Object.keys(DATA_SETS),
  crowded: ["bun", "node", "all-bun", "all-node"],
  everyday: ["update", "large", "read", "build"],
  "hand-off": ["1MiB", "6MiB", "1MiB-large-heap", "6MiB-large-heap"],
  "mapped-file": ["read", "write", "stream"],
  "tasks-graphs": ["local", "server", "cluster"],
  messages: ["encode", "put", "cache", "alone"],
  records: ["decode", "read", "pass"],
};

/** Lists all benchmarks: one per file in benches/, or one per variant, such as `codec:small-object`. */
export function allBenches(): string[] {
  const files = readdirSync(BENCH_DIRECTORY)
    .filter(file => file.endsWith(".ts"))
    .map(file => file.slice(0, -3))
    .sort();
  const position = (file: string) => (ORDER.indexOf(file) + 1 || ORDER.length + 1) + (file === "codec" ? 1 : 0);
  return files
    .sort((a, b) => position(a) - position(b))
    .flatMap(file => VARIANTS[file]?.map(name => `${file}:${name}`) ?? [file]);
}

/** Lists the benchmarks of the quick run. */
export function quickBenches(): string[] {
  const chosen = new Set([...QUICK, ...HEADLINES.map(({ bench }) => bench)]);
  return allBenches().filter(bench => chosen.has(bench));
}
