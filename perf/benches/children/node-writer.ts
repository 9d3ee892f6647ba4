/** Runs on Bun and on Node.js. For each request, updates random records for a while, and responds with their number. */
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import type { SharedMap } from "../../../src/collections/index.ts";
import { Store } from "../../../src/index.ts";
import { lmdbOpener } from "../../collections/lmdb.ts";
import type { User } from "../../collections/users.ts";
import { directory } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";

export type Way = keyof typeof WAYS;

export interface Work {
  way: Way;
  ms: number;
}

const IN_FLIGHT = 16;

const [name, path, records] = process.argv.slice(2) as [string, string, string];
using store = Store.open(name, { directory, mustExist: true });
const db = (await lmdbOpener({ path }))();

const scored = (user?: User): User => ({ ...user!, score: user!.score + 1 });
const scoredAt = (key: string) => (map?: SharedMap<string, User>) => map!.with([[key, scored(map!.get(key))]]);

const WAYS = {
  lmdb: (key: string) => db.transactionSync(() => void db.putSync(key, scored(db.get(key) as User))),
  names: (key: string) => store.update(key, scored),
  update: (key: string) => store.update("map", scoredAt(key)),
  updateAsync: (key: string) => store.updateAsync("map", scoredAt(key)),
};

respond(0);
for await (const line of createInterface({ input: process.stdin })) {
  const { way, ms } = JSON.parse(line) as Work;
  const end = performance.now() + ms;
  let count = 0;
  const serve = async () => {
    for (; performance.now() < end; count++) {
      await WAYS[way](`user/${Math.floor(Math.random() * Number(records))}`);
      await setImmediate();
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, serve));
  respond(count);
}
await db.close();
