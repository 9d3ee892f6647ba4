// Canaries: if one fails, this Bun retains garbage differently. Review src/runtime/collector/collector.ts and
// src/gc/thread.ts.

import { edenGC } from "bun:jsc";
import { expect, test } from "bun:test";

const countAlive = (refs: WeakRef<object>[]): number => refs.filter(ref => ref.deref() !== undefined).length;

/** The compilation of a collected function is cancelled, so these must stay alive. */
const functions: unknown[] = [];

/** Calls a new function until it is hot, and returns weak references to the arguments. */
function heatFunction(calls: number): WeakRef<object>[] {
  const sum = new Function("o", `let sum = ${functions.length}; for (let i = 0; i < 100; i++) sum += o.x; return sum;`);
  functions.push(sum);
  return Array.from({ length: calls }, (_, x) => {
    const argument = { x };
    sum(argument);
    return new WeakRef(argument);
  });
}

async function countSurvivors(refs: WeakRef<object>[]): Promise<number> {
  await Bun.sleep(20);
  Bun.gc(true);
  return countAlive(refs);
}

test("a pending compilation retains no argument", async () => {
  let retained = 0;
  for (let attempt = 0; attempt < 25; attempt++) {
    const refs = heatFunction(10 + 4 * attempt);
    if ((await countSurvivors(refs)) > 0 && (await countSurvivors(refs)) > 0) retained++;
  }
  // Tolerates chance survivors of the conservative stack scan.
  expect(retained).toBeLessThanOrEqual(2);
}, 60_000);

test("only Bun.gc frees the targets of WeakRefs that the current job has used", () => {
  const refs = Array.from({ length: 100 }, () => new WeakRef({}));
  edenGC();
  expect(countAlive(refs)).toBe(100);
  Bun.gc(true);
  // The conservative stack scan may retain a few.
  expect(countAlive(refs)).toBeLessThan(10);
});
