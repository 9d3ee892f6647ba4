import { printable } from "../../base/text/printable.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { parseEntryName } from "../../cache/names.ts";
import { ScanFlag } from "../../native/code.ts";
import { ObjectRow } from "../../native/layout.ts";
import { inspectorOf } from "../../store/access.ts";
import { isInternal } from "../../store/admin/internal-objects.ts";
import { type ObjectInfo, patternsOf, type Scan } from "../../store/admin/object-info.ts";
import { Store } from "../../store/store.ts";
import { type CacheOptions, isAboutKeys, NAMESPACE_OPTION, withCacheStore } from "../shared/cache-key.ts";
import { count, UsageError } from "../shared/command.ts";
import { explainEmpty, heading, jsonText, printLines } from "../shared/output.ts";
import { noStores, openStore, type StoreOptions, storeCommand, withEachStore } from "../shared/store-options.ts";
import { counted, formatAge, keyLabel, objectLabel } from "../shared/text.ts";

interface Options extends StoreOptions, CacheOptions {
  stores?: true;
  all?: true;
  prefix?: string;
  sort?: string;
  limit?: number;
}

interface Listed extends ObjectInfo {
  /** The size of the parts that a named version of a collection shares with others. */
  partBytes?: number;
  /** If this object is a part of a collection: the name of one object that contains it. */
  partOf?: string;
}

const sizeOf = ({ bytes, partBytes = 0 }: Listed) => bytes + partBytes;

const ORDERS: Record<string, (a: Listed, b: Listed) => number> = {
  name: (a, b) => ((a.name ?? "") < (b.name ?? "") ? -1 : 1),
  size: (a, b) => sizeOf(b) - sizeOf(a),
  age: (a, b) => a.createdAt.getTime() - b.createdAt.getTime(),
};

const OBJECT_HEADINGS = `${"SIZE".padStart(10)} ${"AGE".padStart(8)} STATE    PINS HELD  NAME`;

export const ls = storeCommand("ls", {
  usage: "[STORE]",
  summary: "list stores, the objects of a store, or the keys of a cache",
  about:
    "Lists the objects in a store, or all stores if none is named. HELD is the number of processes with views " +
    "of the object or refs to it. PINS includes the pin of a name. An object with no pins or holders may be evicted. " +
    "On a terminal, lists the named objects in alphabetical order, with a cache's entries under their keys, and " +
    "summarizes the others. Plasmid's own bookkeeping, such as the marks of snapshots, is listed only with --all. " +
    "The SIZE of a named version of a collection includes the unnamed parts that it shares. " +
    "With --cache, lists the keys that have a fresh or stale value, in all namespaces, and the time until each " +
    "expires. That reads their values, which counts as a use for eviction, but not as a hit.",
  examples: [
    "plasmid ls",
    "plasmid ls main --prefix models/ --sort size",
    "plasmid ls main --json",
    "plasmid ls --cache pages --prefix /users",
  ],
})
  .argument("[store]")
  .option("--stores", "list the stores, even if PLASMID_STORE is set")
  .option("--all", "also list internal objects, and on a terminal each object that has no name")
  .option("--prefix <TEXT>", "list only the names or keys that start with TEXT")
  .option("--sort <KEY>", "name, size (largest first) or age (oldest first)")
  .option("--cache <NAME>", "list the keys of this cache")
  .option(...NAMESPACE_OPTION)
  .option("--limit <N>", "list at most N keys (default: 1000 on a terminal, else all)", count("--limit"))
  .action(async (name: string | undefined, options: Options) => {
    const store = name ?? options.store ?? process.env.PLASMID_STORE;
    if (options.sort !== undefined && !Object.hasOwn(ORDERS, options.sort))
      throw new UsageError(`--sort needs ${Object.keys(ORDERS).join(", ")}, not "${options.sort}"`);
    if (isAboutKeys(options)) {
      const { printKeys } = await import("../shared/print-keys.ts");
      await printKeys(withCacheStore({ ...options, store }));
    } else if (options.limit !== undefined) throw new UsageError("--limit needs --cache NAME");
    else if (options.stores || !store) listStores(options);
    else listObjects({ ...options, store });
  });

function listStores({ directory, json }: Options): void {
  const lines: string[] = [];
  const names = Store.list({ directory });
  if (names.length === 0) explainEmpty(noStores(directory));
  withEachStore(names, directory, store => {
    const { capacity, used, objects, clients, diskBytes } = store.stats();
    const numbers = { capacity, used, objects, clients: clients - 1, diskBytes };
    lines.push(json ? jsonText({ name: store.name, ...numbers }) : storeLine(store.name, numbers));
  });
  if (!json && lines.length > 0)
    lines.unshift(heading(`${"USED".padStart(10)} ${"OF".padStart(10)} ${"OBJECTS".padStart(9)} CLIENTS  NAME`));
  printLines(lines);
}

function storeLine(name: string, store: { used: number; capacity: number; objects: number; clients: number }): string {
  const { used, capacity, objects, clients } = store;
  const sizes = `${formatBytes(used).padStart(10)} ${formatBytes(capacity).padStart(10)}`;
  return `${sizes} ${String(objects).padStart(9)} ${String(clients).padStart(7)}  ${printable(name)}`;
}

function listObjects(options: Options): void {
  using store = openStore(options);
  const lines = process.stdout.isTTY && !options.json ? terminalLines(store, options) : objectLines(store, options);
  const { done, value } = lines.next();
  if (done) {
    const which = options.prefix === undefined ? "" : ` whose name begins with "${options.prefix}"`;
    explainEmpty(`The store "${store.name}" has no object${which}.`);
    return;
  }
  printLines([value]);
  printLines(lines);
}

/** Yields the objects of a scan, with `partBytes` set on named objects and `partOf` on their parts. */
function* listed(store: Store, scan: Scan, hasInternal = false): Generator<Listed> {
  const inspector = inspectorOf(store);
  const additions = new Map<string, Pick<Listed, "partBytes" | "partOf">>();
  for (const rows of inspector.pages(scan)) {
    for (let row = 0; row < rows.count; row++) {
      if (rows.word(row, ObjectRow.references) === 0) continue;
      const info = rows.info(row);
      const parts = info.name === undefined ? [] : inspector.partsOf(info);
      for (const { ref } of parts) additions.set(ref, { partOf: info.name });
      if (parts.length > 0) additions.set(info.ref, { partBytes: parts.reduce((sum, { bytes }) => sum + bytes, 0) });
    }
  }
  for (const info of inspector.objects(scan))
    if (hasInternal || !isInternal(info)) yield Object.assign(info, additions.get(info.ref));
}

function* objectLines(store: Store, { prefix = "", sort, json, all }: Options): Generator<string> {
  const matches = ({ name = "" }: ObjectInfo) => name.startsWith(prefix);
  const found = listed(store, { patterns: patternsOf(prefix) }, all).filter(matches);
  const objects = sort === undefined ? found : [...found].sort(ORDERS[sort]);
  let isFirst = true;
  for (const info of objects) {
    if (json) {
      const { thisProcess: _, site: __, ...shown } = info;
      yield jsonText(shown);
      continue;
    }
    if (isFirst) yield heading(OBJECT_HEADINGS);
    isFirst = false;
    yield objectLine(info);
  }
}

/** Like `objectLines`, but for people: names come first, and the objects without one take a single line. */
function* terminalLines(store: Store, { prefix = "", sort, all }: Options): Generator<string> {
  const isCache = cacheNameOf(store.name) !== undefined;
  const named: { info: ObjectInfo; label: string }[] = [];
  const unnamed: ObjectInfo[] = [];
  const rest = { count: 0, bytes: 0 };
  // In an entry's name, the key follows its namespaces.
  for (const info of listed(store, { patterns: patternsOf(prefix), flags: isCache ? ScanFlag.ANYWHERE : 0 }, all)) {
    const { name = "", structure, bytes } = info;
    const key = isCache ? entryLabel(name) : undefined;
    if (!name.startsWith(prefix) && !key?.startsWith(prefix)) continue;
    if (name !== "" || structure !== undefined) named.push({ info, label: key ?? objectLabel(info) });
    else if (all) unnamed.push(info);
    else if (info.partOf === undefined) {
      rest.count++;
      rest.bytes += bytes;
    }
  }
  const order = sort === undefined || sort === "name" ? undefined : ORDERS[sort]!;
  named.sort((a, b) => order?.(a.info, b.info) ?? (a.label < b.label ? -1 : 1));
  if (order !== undefined) unnamed.sort(order);
  if (named.length + unnamed.length > 0) yield heading(OBJECT_HEADINGS);
  for (const { info, label } of named) yield objectLine(info, label);
  for (const info of unnamed) yield objectLine(info);
  if (rest.count > 0)
    yield `${counted(rest.count, "object")} without a name, ${formatBytes(rest.bytes)}; --all lists them`;
}

/** Labels a cache's entry by its key. Returns undefined for other objects, and if the name is a hash of the key. */
function entryLabel(name: string): string | undefined {
  const entry = parseEntryName(name);
  if (entry === undefined || entry.key === null) return undefined;
  return keyLabel(entry.key, entry.namespaces, entry.isError);
}

function objectLine(info: Listed, label = objectLabel(info)): string {
  const { partOf, createdAt, state, pins, leases, handles } = info;
  const age = formatAge(Math.max(0, Date.now() - createdAt.getTime()));
  const held = String(Math.max(leases, handles)).padStart(4);
  const numbers = `${formatBytes(sizeOf(info)).padStart(10)} ${age.padStart(8)} ${state.padEnd(7)} ${String(pins).padStart(5)}`;
  return `${numbers} ${held}  ${label}${partOf === undefined ? "" : `  (part of ${printable(partOf)})`}`;
}
