/**
 * A server with a large heap, for the `pauses` benchmark. It handles a request every millisecond, and reports the longest
 * time between two of them since its previous report. Arguments: the store, and the key of `READERS`.
 */
import { do_not_optimize } from "mitata";
import type { SharedMap } from "../../../src/collections/index.ts";
import type { CurrentOptions, Store } from "../../../src/index.ts";
import { PRODUCTS, skuOf } from "../../collections/data.ts";
import { requests, respond } from "../../run/child.ts";

export interface Turns {
  longestMs: number;
  /** The full collections that Plasmid has forced. */
  forced: number;
}

export type ReaderName = keyof typeof READERS;

const HEAP_OBJECTS = 3_000_000;

/** Each returns the function with which a request reads its data. */
const READERS = {
  plain: async () => (request: number) => ({ ...heap[request % HEAP_OBJECTS] }),
  array: () => arrayReader("array"),
  retiring: () => arrayReader("large", { retireAfter: "250ms" }),
  reusing: () => arrayReader("large", { retireAfter: "250ms", unsafeReuse: true }),
  async records() {
    const records = await store!.current<SharedMap>("records").ready;
    return (request: number) => records.value.get(skuOf(request % PRODUCTS));
  },
};

async function arrayReader(name: string, options?: CurrentOptions) {
  const rows = await store!.current<Float64Array>(name, options).ready;
  return (request: number) => rows.value[request % rows.value.length];
}

const [storeName, reader] = process.argv.slice(2) as [string, ReaderName];
// The baseline does not even load the package.
const store: Store | undefined =
  reader === "plain" ? undefined : (await import("../../run/bench.ts")).openStore(storeName);
const heap = Array.from({ length: HEAP_OBJECTS }, (_, id) => ({ id, visits: 0 }));
const read = await READERS[reader]();
// Building the heap must not leave a collection due.
Bun.gc(true);

let [handled, longestMs, forcedBefore] = [0, 0, 0];
let lastAt = performance.now();
const timer = setInterval(() => {
  const user = heap[handled++ % HEAP_OBJECTS]!;
  user.visits++;
  do_not_optimize(JSON.stringify({ user, data: read(handled) }));
  const at = performance.now();
  longestMs = Math.max(longestMs, at - lastAt);
  lastAt = at;
}, 1);

respond("ready");
for await (const _ of requests()) {
  const forced = store?.stats().forcedCollections ?? 0;
  respond({ longestMs, forced: forced - forcedBefore } satisfies Turns);
  [longestMs, forcedBefore] = [0, forced];
}
clearInterval(timer);
store?.close();
