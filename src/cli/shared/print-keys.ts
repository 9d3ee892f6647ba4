import { FreedError, ObjectNotFoundError } from "../../base/errors.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { Entries } from "../../cache/entries.ts";
import { unpackEntry } from "../../cache/entry.ts";
import { namesAlong, parseEntryName } from "../../cache/names.ts";
import { DecodeError } from "../../codec/index.ts";
import { ScanFlag } from "../../native/code.ts";
import { ObjectRow } from "../../native/layout.ts";
import { inspectorOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { cacheOf } from "./cache-key.ts";
import { withDecoded } from "./decode.ts";
import { explainEmpty, heading, jsonText, printLines, report } from "./output.ts";
import { openEncoded, type StoreOptions } from "./store-options.ts";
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
  age: (a, b) => a.createdAt.getTime() - b.createdAt.getTime(),
};

/** The default limit of a sorted listing on a terminal, and the number of keys that an unsorted one prints at a time. */
const BATCH = 1000;

/** Prints the keys of a cache. Holds at most the limit and one batch of them in memory. */
export async function printKeys(options: Options): Promise<void> {
  using store = openEncoded(options);
  const { sort, json } = options;
  const order = ORDERS[sort ?? (process.stdout.isTTY && !json ? "name" : "")];
  const limit = options.limit ?? (order !== undefined && process.stdout.isTTY ? BATCH : Infinity);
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
    report(`only ${limit} keys are shown: use --prefix or --limit, or write them all to a pipe`);
}

function keyLine({ key, namespaces, bytes, createdAt, remainingTtl, isStale }: ListedKey): string {
  const ttl = remainingTtl === undefined ? "?" : remainingTtl === Infinity ? "-" : formatAge(remainingTtl);
  const age = formatAge(Math.max(0, Date.now() - createdAt.getTime()));
  return columns(formatBytes(bytes), age, isStale ? "stale" : ttl, keyLabel(key, namespaces ?? ["?"]));
}

function columns(size: string, age: string, ttl: string, key: string): string {
  return `${size.padStart(10)} ${age.padStart(8)} ${ttl.padStart(8)}  ${key}`;
}

/** A key of a cache that has a fresh or stale value. */
interface ListedKey {
  key: string;
  /** Outermost first. Null if unknown, because the key is so long that it is hashed together with its namespaces. */
  namespaces: string[] | null;
  bytes: number;
  createdAt: Date;
  /** Milliseconds until the value expires; Infinity without a ttl. Undefined if the value can't be decoded here. */
  remainingTtl: number | undefined;
  isStale: boolean | undefined;
}

/**
 * Yields the keys in a namespace and in those inside it, in bounded memory. A key that exists throughout is yielded
 * once. Reads each entry, because only that shows whether it has expired or was invalidated.
 *
 * @param store the cache's store, opened with `openMessages`
 */
async function* keysOf(store: Store, options: Options): AsyncGenerator<ListedKey, void> {
  const { directory, prefix = "", namespace = [] } = options;
  using entries = new Entries(cacheOf(store), { directory });
  const names = namesAlong(namespace).at(-1)!;
  // The name of an inner namespace starts with its length.
  const patterns = [...names.startsOf(prefix), ...Array.from({ length: 10 }, (_, digit) => names.prefix + digit)];
  for (const rows of inspectorOf(store).pages({ patterns, flags: ScanFlag.BY_NAME })) {
    for (let row = 0; row < rows.count; row++) {
      const { name = "" } = rows.names(row);
      const parsed = parseEntryName(name);
      if (parsed === undefined || parsed.isError) continue;
      if (parsed.key !== null && !(parsed.key.startsWith(prefix) && name.startsWith(names.prefix))) continue;
      const stored = await read(store, name);
      const key = parsed.key ?? unpackEntry(stored)?.key;
      if (!key?.startsWith(prefix)) continue;
      const namespaces = parsed.key !== null ? parsed.namespaces : names.of(key) === name ? namespace : null;
      if (namespaces === null && namespace.length > 0) continue;
      const entry = entries.validEntry(stored, name, key, entries.invalidations.levelsOf(namespaces ?? []));
      if (entry === undefined && stored !== UNDECODABLE) continue;
      yield {
        key,
        namespaces,
        bytes: rows.wide(row, ObjectRow.bytes),
        createdAt: new Date(rows.wide(row, ObjectRow.madeMs)),
        remainingTtl: entry && Math.max(0, Math.round(entry.freshUntil - entries.clock())),
        isStale: entry && !entry.isFresh,
      };
    }
  }
}

const UNDECODABLE = Symbol("undecodable");

/** Returns a packed entry, whose value must not be used, or undefined if it is gone. */
async function read(store: Store, name: string): Promise<unknown> {
  try {
    return await store.lease(name).use(message => withDecoded(store, message, entry => entry));
  } catch (error) {
    if (error instanceof ObjectNotFoundError || error instanceof FreedError) return undefined;
    if (error instanceof DecodeError) return UNDECODABLE;
    throw error;
  }
}
