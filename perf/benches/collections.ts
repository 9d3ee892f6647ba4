/** A SharedMap, compared with a Map in the heap, lmdb-js and bun:sqlite. The data set is the first argument. */
import { join } from "node:path";
import { do_not_optimize } from "mitata";
import { DATA_SETS } from "../collections/data.ts";
import { type Reader, TABLES, type TableName } from "../collections/tables.ts";
import { destroyStore, directory, newStore, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { NotInstalled } from "../run/installed.ts";
import { against, report, withinBudget } from "../run/report.ts";
import { inRounds } from "../run/rounds.ts";
import type { Batch } from "../run/slice.ts";
import { formatNumber } from "../stats/format.ts";
import { randomFrom } from "../stats/random.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

type Results = Partial<Record<TableName, number[]>>;

/** Lookups cycle through this many random keys, so that a large table does not stay in the processor's caches. */
const LOOKUPS = 1 << 20;

const data = DATA_SETS[process.argv[2]!]!;
const store = newStore({ capacity: "1GiB" });
const place = { store, path: join(directory, process.argv[2]!) };
const names: TableName[] = [];
const keys = await build();
await lookUp();
if (data === DATA_SETS.products) await privateMemory();
destroyStore(store);

/** Reports the SharedMap's result against the best of `peers`. */
function compare(what: string, unit: string, results: Results, peers: TableName[]): void {
  const median = (name: TableName) => sampleOf(results[name]!).median;
  const peer = peers.filter(name => name in results).sort((a, b) => median(a) - median(b))[0];
  const ratio = peer && sampleOf(quotients(results[peer]!, results.sharedMap!));
  report({
    what: `${what}, ${data.what}`,
    unit,
    measured: sampleOf(results.sharedMap!),
    ...(ratio && {
      limit: { what: TABLES[peer].what, measured: sampleOf(results[peer]!) },
      ratio,
    }),
    note: othersOf(results),
  });
}

function othersOf(results: Results): string {
  const others = names.filter(name => name !== "sharedMap" && name in results);
  return others.map(name => `${TABLES[name].what}: ${formatNumber(sampleOf(results[name]!).median)}`).join("; ");
}

/** Builds every table, and returns the keys to look up. */
async function build(): Promise<string[]> {
  const entries = await data.load();
  const ms: Results = {};
  const mb: Results = {};
  for (let round = 0; round < times(entries.length > 1e5 ? 3 : 15, 1); round++) {
    for (const name of Object.keys(TABLES) as TableName[]) {
      try {
        const start = performance.now();
        mb[name] = [(await TABLES[name].build(place, entries)) / 1e6];
        ms[name] = [...(ms[name] ?? []), performance.now() - start];
      } catch (error) {
        if (!(error instanceof NotInstalled)) throw error;
      }
    }
  }
  names.push(...(Object.keys(ms) as TableName[]));
  compare("build and publish", "ms", ms, ["lmdb"]);
  compare("size", "MB", mb, ["lmdb"]);
  const random = randomFrom(2);
  // Copies, because a server's keys come from requests and are not the table's own strings.
  return JSON.parse(
    JSON.stringify(Array.from({ length: LOOKUPS }, () => entries[Math.floor(random() * entries.length)]![0])),
  );
}

async function lookUp(): Promise<void> {
  const opens = await Promise.all(names.map(name => TABLES[name].opener(place, data.field)));
  const readers = opens.map(open => open());
  const fields = readers.map(reader => reader.field(keys[0]!));
  if (new Set(fields).size !== 1) throw new Error(`the tables disagree: ${fields.join(", ")}`);
  let next = 0;
  const measure = (method: keyof Reader): Promise<Results> => {
    const batchOf =
      (read: (key: string) => unknown): Batch =>
      count => {
        for (let i = 0; i < count; i++) do_not_optimize(read(keys[next++ & (LOOKUPS - 1)]!));
      };
    return inRounds(Object.fromEntries(names.map((name, i) => [name, batchOf(readers[i]![method])])));
  };
  compare("one record", "ns", await measure("record"), ["lmdb", "sqlite"]);
  const ns = await measure("field");
  compare("one field", "ns", ns, ["lmdb", "sqlite"]);
  compare("one field, against the heap", "ns", ns, ["heapMap"]);

  const firstLookUp = (name: TableName) =>
    Array.from({ length: times(200) }, (_, i) => {
      const start = performance.now();
      do_not_optimize(opens[names.indexOf(name)]!().record(keys[i]!));
      return (performance.now() - start) * 1000;
    });
  const us = { sharedMap: firstLookUp("sharedMap"), sqlite: firstLookUp("sqlite") };
  compare("get and first lookup", "µs", us, ["sqlite"]);
}

async function privateMemory(): Promise<void> {
  const mib: Results = {};
  for (let round = 0; round < times(3, 1); round++) {
    for (const name of names) {
      await using child = new Child("table-reader", [name, store.name, place.path]);
      mib[name] = [...(mib[name] ?? []), await child.receive<number>()];
    }
  }
  const what = "private memory of a reader after 1,000,000 lookups";
  report({ what, unit: "MiB", ...withinBudget(15, sampleOf(mib.sharedMap!)) });
  report({ what, ...against(TABLES.heapMap.what, "MiB", mib.sharedMap!, mib.heapMap!), note: othersOf(mib) });
}
