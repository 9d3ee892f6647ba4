/** Prints as JSON what each consumer gets of the argument of a task or an actor, after the call has returned. */

import { writeSync } from "node:fs";
import type { ObjectRef } from "plasmid-store";
import { Pool } from "plasmid-store/tasks";
import { putFiller } from "../support/filler.ts";
import { CONSUMERS } from "./consumers.ts";
import { type Bytes, MiB, overwrite, patternOf, VIEW_BYTES } from "./scene.ts";
import { collectInWorker, overwriteOne, SenderActor, send, verdict } from "./tasks.ts";

const pool = await Pool.open(`pool-${process.pid}`, { workers: 1, capacity: 16 * MiB, lifetime: "last-close" });
const { store } = pool;
const callees = {
  "an actor": await SenderActor.create(),
  "a task": {
    send: (consumer: string, view: Bytes) => pool.run(send, consumer, view),
    overwrite: (ref: ObjectRef<Bytes>, index: number) => pool.run(overwriteOne, ref, index),
    collect: () => pool.run(collectInWorker),
    verdict: () => pool.run(verdict),
  },
};

const verdicts: Record<string, string> = {};
for (const [name, callee] of Object.entries(callees)) {
  for (const length of [VIEW_BYTES, MiB]) {
    using ref = store.put(patternOf(0, length));
    for (const index of [0, 1]) {
      await callee.overwrite(ref, index);
      verdicts[`${name} | a write to read ${index} of ${length} bytes`] = (await callee.overwrite(ref, index))!;
    }
  }
  for (const consumer of Object.keys(CONSUMERS)) {
    await callee.send(consumer, patternOf(0));
    await callee.collect();
    overwrite(store.stats().capacity, filler => putFiller(store, filler));
    verdicts[`${name} | ${consumer}`] = await callee.verdict();
  }
}
writeSync(1, `${JSON.stringify(verdicts)}\n`);
await pool.close();
