// Canaries: if one fails, this Bun retains garbage differently. Review src/runtime/collector/jit-roots.ts and
// src/gc/thread.ts.

import { edenGC, numberOfDFGCompiles } from "bun:jsc";
import { expect, test } from "bun:test";
import { awaitCompiler, installCompiledCode } from "../../src/runtime/collector/jit-roots.ts";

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

test("before Bun 1.5, a pending compilation retains an argument until awaitCompiler installs it", async () => {
  const isExpected = Bun.semver.order(Bun.version.split("-")[0]!, "1.5.0") < 0;
  let retained = 0;
  // The retention depends on the compiler thread's timing, so a busy machine may need many attempts to show it.
  for (let attempt = 0; attempt < (isExpected ? 1000 : 25) && retained <= 2; attempt++) {
    const refs = heatFunction(10 + 4 * (attempt % 25));
    if ((await countSurvivors(refs)) === 0) continue;
    awaitCompiler();
    if ((await countSurvivors(refs)) === 0) retained++;
  }
  // Tolerates chance survivors of the conservative stack scan.
  expect(retained > 2).toBe(isExpected);
}, 60_000);

test("the loop of installCompiledCode is hot enough for the optimizing compiler", async () => {
  const hot = installCompiledCode()!;
  for (let i = 0; i < 100 && numberOfDFGCompiles(hot) === 0; i++) {
    await Bun.sleep(20);
    hot();
  }
  expect(numberOfDFGCompiles(hot)).toBeGreaterThan(0);
});

test("only Bun.gc frees the targets of WeakRefs that the current job has used", () => {
  const refs = Array.from({ length: 100 }, () => new WeakRef({}));
  edenGC();
  expect(countAlive(refs)).toBe(100);
  Bun.gc(true);
  // The conservative stack scan may retain a few.
  expect(countAlive(refs)).toBeLessThan(10);
});
