/**
 * Changes 100 random records of 1,000,000 and publishes them, 1,000 times, in a SharedMap and in lmdb-js transactions.
 * The mean includes the merges, and the copy of the base that the first update makes. The two alternate every 50 updates.
 */
import { join } from "node:path";
import { do_not_optimize } from "mitata";
import { SharedMap } from "../../src/collections/index.ts";
import { DATA_SETS, type Row } from "../collections/data.ts";
import { lmdbOpener } from "../collections/lmdb.ts";
import { TABLES } from "../collections/tables.ts";
import { destroyStore, directory, newStore, times } from "../run/bench.ts";
import { NotInstalled } from "../run/installed.ts";
import { against, report, withinBudget } from "../run/report.ts";
import { inRounds } from "../run/rounds.ts";
import type { Batch } from "../run/slice.ts";
import { randomFrom } from "../stats/random.ts";
import { sampleOf } from "../stats/sample.ts";

type Catalog = SharedMap<string, Row>;
type Changes = [string, Row][];

const CHANGES = 100;
const UPDATES = 1000;
const UPDATES_PER_TURN = 50;
const LOOKUPS = 1 << 20;

const entries = await DATA_SETS.products!.load();
const fresh = SharedMap.from(entries);
const store = newStore({ capacity: "1GiB" });
const db = await openLmdb();
const random = randomFrom(3);
const pick = () => entries[Math.floor(random() * entries.length)]!;

const rounds: Awaited<ReturnType<typeof round>>[] = [];
for (let i = 0; i < times(5, 1); i++) rounds.push(await round());
const column = (name: keyof (typeof rounds)[0]) => rounds.map(results => results[name]);
report({
  what: "change and publish 100 of 1,000,000 records, mean of 1,000 updates",
  ...(db === undefined
    ? { unit: "ms", measured: sampleOf(column("ms")) }
    : against("lmdb", "ms", column("ms"), column("lmdbMs"))),
});
report({ what: "  growth per update", unit: "bytes", better: "less", measured: sampleOf(column("growth")) });
report({
  what: "  peak of the store",
  unit: "times the collection",
  better: "less",
  ...withinBudget(2.5, sampleOf(column("peak"))),
});
await lookUp();
await db?.close();
destroyStore(store);

async function openLmdb() {
  const place = { store, path: join(directory, "updates") };
  try {
    await TABLES.lmdb.build(place, entries);
    return (await lmdbOpener(place))();
  } catch (error) {
    if (error instanceof NotInstalled) return undefined;
    throw error;
  }
}

function newChanges(): Changes {
  return Array.from({ length: CHANGES }, pick).map(([key, row]) => [key, { ...row, price: random() * 1000 }]);
}

/** Each update is one turn of the event loop, as in a server. */
async function timed(update: () => void): Promise<number> {
  const start = performance.now();
  update();
  await new Promise(resolve => setImmediate(resolve));
  return performance.now() - start;
}

async function round(): Promise<{ ms: number; lmdbMs: number; growth: number; peak: number }> {
  store.put(fresh, { name: "catalog", replace: true, pin: "name" })[Symbol.dispose]();
  await usedAfterCollection();
  let [ms, lmdbMs, peak] = [0, 0, 0];
  for (let done = 0; done < UPDATES; done += UPDATES_PER_TURN) {
    const turn = Array.from({ length: UPDATES_PER_TURN }, newChanges);
    for (const changes of turn) {
      ms += await timed(() => store.update<Catalog>("catalog", catalog => catalog!.with(changes)));
      peak = Math.max(peak, store.stats().used);
    }
    for (const changes of turn) {
      const write = () => {
        for (const [key, row] of changes) db!.putSync(key, row);
      };
      lmdbMs += await timed(() => db?.transactionSync(write));
    }
  }
  const growth = ((await usedAfterCollection()) - fresh.byteLength) / UPDATES;
  return { ms: ms / UPDATES, lmdbMs: lmdbMs / UPDATES, growth, peak: peak / fresh.byteLength };
}

async function usedAfterCollection(): Promise<number> {
  Bun.gc(true);
  await Bun.sleep(10);
  return store.stats().used;
}

async function lookUp(): Promise<void> {
  const maps = { updated: store.getSync<Catalog>("catalog"), fresh: store.getSync(store.put(fresh)) };
  // Copies, because a server's keys come from requests and are not the table's own strings.
  const keys: string[] = JSON.parse(JSON.stringify(Array.from({ length: LOOKUPS }, () => pick()[0])));
  let next = 0;
  const reads = {
    "one record": (map: Catalog, key: string) => map.get(key),
    "one field": (map: Catalog, key: string) => map.getIn(key, "price"),
  };
  for (const [what, read] of Object.entries(reads)) {
    const batchOf =
      (map: Catalog): Batch =>
      count => {
        for (let i = 0; i < count; i++) do_not_optimize(read(map, keys[next++ & (LOOKUPS - 1)]!));
      };
    const ns = await inRounds({ updated: batchOf(maps.updated), fresh: batchOf(maps.fresh) });
    report({ what: `  ${what} afterwards`, ...against("a fresh SharedMap", "ns", ns.updated, ns.fresh) });
  }
}
