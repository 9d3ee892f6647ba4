import { formatBytes } from "../../base/size-text.ts";
import type { ObjectInfo } from "../../store/admin/object-info.ts";
import { Store } from "../../store/store.ts";
import { UsageError } from "../shared/command.ts";
import { explainEmpty, heading, jsonText, printable, printLines } from "../shared/output.ts";
import { noStores, openStore, type StoreOptions, storeCommand, withEachStore } from "../shared/store-options.ts";
import { formatAge, objectLabel } from "../shared/text.ts";

interface Options extends StoreOptions {
  stores?: true;
  prefix?: string;
  sort?: string;
}

const ORDERS: Record<string, (a: ObjectInfo, b: ObjectInfo) => number> = {
  name: (a, b) => ((a.name ?? "") < (b.name ?? "") ? -1 : 1),
  size: (a, b) => b.bytes - a.bytes,
  age: (a, b) => a.made.getTime() - b.made.getTime(),
};

export const ls = storeCommand("ls", {
  usage: "[STORE]",
  summary: "list stores, or the objects of a store",
  about:
    "Lists the objects in a store, or all stores if none is named. HELD is the number of processes with views " +
    "of the object or refs to it. An object with no pins or holders is evicted when the store needs space.",
  examples: ["plasmid ls", "plasmid ls main --prefix models/ --sort size", "plasmid ls main --json"],
})
  .argument("[store]")
  .option("--stores", "list the stores, even if PLASMID_STORE is set")
  .option("--prefix <TEXT>", "list only objects whose names start with TEXT")
  .option("--sort <KEY>", "name, size (largest first) or age (oldest first)")
  .action((name: string | undefined, options: Options) => {
    const store = name ?? options.store ?? process.env.PLASMID_STORE;
    if (options.sort !== undefined && !Object.hasOwn(ORDERS, options.sort))
      throw new UsageError(`--sort needs ${Object.keys(ORDERS).join(", ")}, not "${options.sort}"`);
    if (options.stores || !store) listStores(options);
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
  const lines = objectLines(store, options);
  const { done, value } = lines.next();
  if (done) {
    const which = options.prefix === undefined ? "" : ` whose name begins with "${options.prefix}"`;
    explainEmpty(`The store "${store.name}" has no object${which}.`);
    return;
  }
  printLines([value]);
  printLines(lines);
}

function* objectLines(store: Store, { prefix = "", sort, json }: Options): Generator<string> {
  const matches = ({ name = "" }: ObjectInfo) => name.startsWith(prefix);
  const found = store.objects().filter(matches);
  const objects = sort === undefined ? found : [...found].sort(ORDERS[sort]);
  let isFirst = true;
  for (const info of objects) {
    if (json) {
      const { mine: _, site: __, ...shown } = info;
      yield jsonText(shown);
      continue;
    }
    if (isFirst) yield heading(`${"SIZE".padStart(10)} ${"AGE".padStart(8)} STATE    PINS HELD  NAME`);
    isFirst = false;
    yield objectLine(info);
  }
}

function objectLine(info: ObjectInfo): string {
  const { bytes, made, state, pins, leases, handles } = info;
  const age = formatAge(Math.max(0, Date.now() - made.getTime()));
  const held = String(Math.max(leases, handles)).padStart(4);
  const numbers = `${formatBytes(bytes).padStart(10)} ${age.padStart(8)} ${state.padEnd(7)} ${String(pins).padStart(5)}`;
  return `${numbers} ${held}  ${objectLabel(info)}`;
}
