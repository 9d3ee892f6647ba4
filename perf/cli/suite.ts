import { readdirSync } from "node:fs";
import { join } from "node:path";
import { DATA } from "../codec/data.ts";
import { DATA_SETS } from "../collections/data.ts";

export const BENCH_DIRECTORY = join(import.meta.dir, "../benches");

/** The order of benchmarks in the table. Unlisted ones come last. */
const ORDER = [
  "sizes",
  "put-warm",
  "put-fresh",
  "seal",
  "get-large",
  "get-sum",
  "peek",
  "get-await",
  "peek-held",
  "put-small",
  "eviction",
  "names",
  "get-refs",
  "wait",
  "latency",
  "steps",
  "wake",
  "peers",
  "contention",
  "two-processes",
  "overhead",
  "heap",
  "recovery",
  "preload",
];

/** Benchmarks that run once per variant, such as once per data set. Each run is named `benchmark:variant`. */
const VARIANTS: Readonly<Record<string, readonly string[]>> = {
  codec: Object.keys(DATA),
  collections: Object.keys(DATA_SETS),
};

/** Lists all benchmarks: one per file in benches/, or one per variant, such as `codec:a`. */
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
