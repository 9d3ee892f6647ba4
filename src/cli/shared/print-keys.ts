import { formatBytes } from "../../base/size-text.ts";
import { openMessages } from "../../store/store.ts";
import { cacheOf } from "./cache-key.ts";
import { keysOf, type ListedKey } from "./list-keys.ts";
import { explainEmpty, heading, jsonText, printLines, report } from "./output.ts";
import { AS_IS, type StoreOptions, storeNameOf } from "./store-options.ts";
import { formatAge, keyLabel } from "./text.ts";

interface Options extends StoreOptions {
  namespace?: string[];
  prefix?: string;
  sort?: string;
  limit?: number;
}

type Order = (a: ListedKey, b: ListedKey) => number;

const ORDERS: Record<string, Order> = {
  name: (a, b) => (a.key < b.key ? -1 : 1),
  size: (a, b) => b.bytes - a.bytes,
  age: (a, b) => a.made.getTime() - b.made.getTime(),
};

/** The default limit of a sorted listing, and the number of keys that an unsorted one prints at a time. */
const BATCH = 1000;

/** Prints the keys of a cache. Holds at most the limit and one batch of them in memory. */
export async function printKeys(options: Options): Promise<void> {
  using store = openMessages(storeNameOf(options), { directory: options.directory, ...AS_IS });
  const { sort, json } = options;
  const order = ORDERS[sort ?? (process.stdout.isTTY && !json ? "name" : "")];
  const limit = options.limit ?? (order === undefined ? Infinity : BATCH);
  const keys: ListedKey[] = [];
  let [found, printed] = [0, 0];
  const flush = () => {
    if (printed === 0 && keys.length > 0 && !json) printLines([heading(columns("SIZE", "AGE", "TTL", "KEY"))]);
    printed += keys.length;
    printLines(keys.splice(0).map(json ? jsonText : keyLine));
  };
  for await (const key of keysOf(store, options)) {
    // Only an explicit order needs all keys.
    if (++found > limit && sort === undefined) break;
    keys.push(key);
    if (order === undefined && keys.length === BATCH) flush();
    else if (order !== undefined && keys.length === limit + BATCH) keys.sort(order).splice(limit);
  }
  if (order !== undefined) keys.sort(order).splice(limit);
  flush();
  if (found === 0) explainEmpty(`The cache "${cacheOf(store)}" has no such key.`);
  if (found > limit && options.limit === undefined)
    report(`only ${limit} keys are shown: use --prefix or --limit, or write them all to a pipe without --sort`);
}

function keyLine({ key, namespaces, bytes, made, remainingTtl, isStale }: ListedKey): string {
  const ttl = remainingTtl === undefined ? "?" : remainingTtl === Infinity ? "-" : formatAge(remainingTtl);
  const age = formatAge(Math.max(0, Date.now() - made.getTime()));
  return columns(formatBytes(bytes), age, isStale ? "stale" : ttl, keyLabel(key, namespaces ?? ["?"]));
}

function columns(size: string, age: string, ttl: string, key: string): string {
  return `${size.padStart(10)} ${age.padStart(8)} ${ttl.padStart(8)}  ${key}`;
}
