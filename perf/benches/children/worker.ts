/**
 * A child process that repeats an operation for as long as the benchmark requests, and reports how often it ran.
 * Arguments: the operation (`get` or `put` of small objects, or the CPU-only `compute`) and the store.
 */
import { do_not_optimize } from "mitata";
import type { ObjectRef } from "../../../src/index.ts";
import { openStore } from "../../run/bench.ts";
import { requests, respond } from "../../run/child.ts";
import { nowNs } from "../../run/limits.ts";

const [what, storeName] = process.argv.slice(2) as ["get" | "put" | "compute", string];
const BATCH = 500;
using store = openStore(storeName);
const refs = Array.from({ length: 1_000 }, (_, i) => store.find(`small/${i}`)) as ObjectRef[];

const batches = {
  get: () => {
    for (let i = 0; i < BATCH; i++) do_not_optimize(store.peek(refs[i]!));
  },
  put: () => {
    for (let i = 0; i < BATCH; i++) store.put(i);
  },
  compute: () => {
    let x = 1;
    for (let i = 0; i < BATCH * 50; i++) x = Math.imul(x, 1_664_525) + 1_013_904_223;
    do_not_optimize(x);
  },
};
const batch = batches[what];

/** Runs batches until `untilNs`, and returns the number of repetitions. */
function work(untilNs: number): number {
  let done = 0;
  for (; nowNs() < untilNs; done++) batch();
  return done * BATCH;
}

work(nowNs() + 5e8);
respond("ready");
for await (const { fromNs, ms } of requests<{ fromNs: number; ms: number }>()) {
  while (nowNs() < fromNs);
  respond(work(fromNs + ms * 1e6));
}
