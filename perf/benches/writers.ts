/**
 * One process, and then four, each with 16 requests in flight, change random records of one data set: as names, in a
 * SharedMap, and in lmdb transactions. A time is the wall time divided by all updates. It includes the merges.
 */
import { strictEqual } from "node:assert";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { SharedMap } from "../../src/collections/index.ts";
import { lmdbOpener } from "../collections/lmdb.ts";
import { type User, users } from "../collections/users.ts";
import { destroyStore, directory, newStore, rounds, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { Way, Work } from "./children/node-writer.ts";

const RECORDS = 200_000;
const PROCESSES = 4;
const WINDOW_MS = 1000;
const LABELS = {
  names: "a name for each",
  update: "SharedMap, update",
  updateAsync: "SharedMap, updateAsync",
} as const;
const WAYS: Way[] = ["lmdb", "names", "update", "updateAsync"];

const entries = users(RECORDS).map(([, user], i): [string, User] => [`user/${i}`, { ...user, score: 0 }]);
const store = newStore({ capacity: "1GiB" });
const path = join(directory, "writers");
const db = (await lmdbOpener({ path }))();
db.transactionSync(() => {
  for (const [key, user] of entries) db.putSync(key, user);
});
for (const [name, user] of entries) store.put(user, { name })[Symbol.dispose]();
store.put(SharedMap.from(entries), { name: "map" })[Symbol.dispose]();
let updatesOfMap = 0;

async function microsecondsOf(children: readonly Child[], way: Way): Promise<number> {
  const start = performance.now();
  const counts = await Promise.all(children.map(child => child.request<number>({ way, ms: WINDOW_MS } satisfies Work)));
  const count = counts.reduce((a, b) => a + b);
  if (way.startsWith("update")) updatesOfMap += count;
  return ((performance.now() - start) * 1000) / count;
}

async function measure(runtime: string, start: (args: string[]) => Child): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const children = Array.from({ length: PROCESSES }, () => stack.use(start([store.name, path, String(RECORDS)])));
  await Promise.all(children.map(child => child.receive()));
  const empty = (): Record<Way, number[]> => ({ lmdb: [], names: [], update: [], updateAsync: [] });
  const [one, all] = [empty(), empty()];
  for (const round of rounds(times(7), 1)) {
    for (const way of WAYS) {
      // Each child gets the same time to warm up.
      if (round < 0) for (const child of children) await microsecondsOf([child], way);
      else one[way].push(await microsecondsOf([children[round % PROCESSES]!], way));
      if (round >= 0) all[way].push(await microsecondsOf(children, way));
    }
  }
  for (const [way, label] of Object.entries(LABELS) as [Way, string][]) {
    const what = (processes: string) => `update one of 200,000 records, ${label}, ${processes}, ${runtime}`;
    report({ what: what("one process"), ...against("lmdb", "µs", one[way], one.lmdb) });
    report({ what: what("four processes"), ...against("lmdb", "µs", all[way], all.lmdb) });
    report({ what: what("four processes"), ...against("one process", "µs", all[way], one[way]) });
  }
}

const startNode = await nodeChildren();
await measure("Bun", args => new Child("node-writer", args));
await measure("Node.js", args => startNode("node-writer", args));
const scores = store.getSync<SharedMap<string, User>>("map").values();
strictEqual(
  scores.reduce((sum, { score }) => sum + score, 0),
  updatesOfMap,
);
await db.close();
for (const suffix of ["", "-lock"]) rmSync(`${path}.lmdb${suffix}`, { force: true });
destroyStore(store);
