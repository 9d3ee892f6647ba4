/** Gets of a value with 10,000 refs, whose objects are either adjacent in the store's table or scattered over it. */
import { do_not_optimize } from "mitata";
import type { ObjectRef } from "../../src/index.ts";
import { destroyStore, newStore } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

class FiveFields {
  constructor(
    readonly slot: number,
    readonly a: number,
    readonly b: number,
    readonly c: number,
    readonly d: number,
  ) {}
}

const REFS = 10_000;
const OBJECTS = 1_000_000;

const store = newStore({ capacity: "512MiB", maxObjects: 2 * OBJECTS });

/**
 * Puts `count` numbers, and returns refs to stored lists that keep them alive. Holding a ref to each number instead
 * would slow down garbage collection.
 */
function fill(count: number): ObjectRef[] {
  const lists: ObjectRef[] = [];
  const values = Array.from({ length: REFS }, (_, i) => i);
  for (let i = 0; i < count; i += REFS) lists.push(store.put(store.putMany(values)));
  return lists;
}

/** Puts a list of refs to random objects of `lists`. */
function putScattered(lists: readonly ObjectRef[]): ObjectRef {
  const some = lists.flatMap(list => {
    const refs = store.peek(list) as ObjectRef[];
    return Array.from({ length: REFS / lists.length }, () => refs[Math.floor(Math.random() * REFS)]!);
  });
  return store.put(some.sort(() => Math.random() - 0.5));
}

const refs = store.putMany(Array.from({ length: REFS }, (_, i) => i));
const neighbours = store.put(refs);
const lists = fill(OBJECTS);
const scattered = putScattered(lists);
Bun.gc(true);

const { get, getScattered, objects } = await inRounds({
  get: async count => {
    for (let i = 0; i < count; i++) do_not_optimize(await store.get(neighbours));
  },
  getScattered: async count => {
    for (let i = 0; i < count; i++) do_not_optimize(await store.get(scattered));
  },
  objects: count => {
    for (let i = 0; i < count; i++)
      do_not_optimize(refs.map(ref => new FiveFields(ref.slot, ref.a, ref.b, ref.c, ref.d)));
  },
});
const limit = { what: "10,000 objects of 5 fields", measured: sampleOf(perSecond(objects)) };
for (const [what, times] of [
  ["get of a value that holds 10,000 refs", get],
  ["the same, scattered over 1,000,000 objects", getScattered],
] as const) {
  const measured = sampleOf(perSecond(times));
  report({
    what,
    unit: "/s",
    measured,
    limit,
    ratio: sampleOf(quotients(objects, times)),
  });
}
do_not_optimize(lists);
destroyStore(store);
