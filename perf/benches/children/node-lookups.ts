/** Runs on Node.js. Times lookups of random products in a SharedMap and in LMDB. Arguments: the store, and LMDB's path. */
import { deepStrictEqual, strictEqual } from "node:assert";
import { do_not_optimize } from "mitata";
import { SharedMap } from "../../../src/collections/index.ts";
import { PRODUCTS, type Row, skuOf } from "../../collections/data.ts";
import { lmdbOpener } from "../../collections/lmdb.ts";
import { openStore } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { inRounds } from "../../run/rounds.ts";
import { randomFrom, shuffle } from "../../stats/random.ts";

const [name, path] = process.argv.slice(2) as [string, string];
using store = openStore(name);
const map = store.getSync<SharedMap<string, Row>>("shared");
strictEqual(map instanceof SharedMap && map.size, PRODUCTS);
const lmdb = (await lmdbOpener({ path }))();

const ids = shuffle([...Array(PRODUCTS).keys()], randomFrom(2));
// Flat strings, like those that a server parses from requests.
const keys: string[] = JSON.parse(JSON.stringify(ids.map(skuOf)));
// This also maps nearly all pages of both tables.
for (const key of keys.slice(-100_000)) deepStrictEqual(map.get(key), { ...lmdb.get(key) });

let next = 0;
const batchOf = (table: { get(key: string): Row | undefined }) => (count: number) => {
  for (let i = 0; i < count; i++, next = (next + 1) % PRODUCTS) {
    const record = table.get(keys[next]!)!;
    if (record.id !== ids[next]) throw new Error(`wrong record for ${keys[next]}`);
    do_not_optimize(record);
  }
};
respond(await inRounds({ sharedMap: batchOf(map), lmdb: batchOf(lmdb) }));
