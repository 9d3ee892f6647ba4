import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ObjectRef } from "../../../src/index.ts";
import { attachmentOf } from "../../../src/store/access.ts";
import { Pool, TaskCancelledError, TaskError, WorkerDiedError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, collected, directory } from "../../store/fresh.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { graphs, type Outcome, outcomesOf, type Step } from "../graph.ts";
import { counting, pair, simple, stream, total } from "../graph-tasks.ts";
import { heldCount } from "../kept.ts";

cleanUpAfterEach();

/** The conservative garbage collector may find some refs on the stack. */
const FEW = 50;
const PATIENCE = { timeout: 20_000 };

/** Submits all steps at once. Returns the refs to their results. */
function submitAll(pool: Pool, steps: readonly Step[], file: string): ObjectRef<number>[] {
  const refs: ObjectRef<number>[] = [];
  for (const [step, { kind, times, inputs }] of steps.entries()) {
    const place = { file, step };
    const given = inputs.map(({ from, isInside }) => (isInside ? { inside: [refs[from]!] } : refs[from]!));
    if (kind === "pair") {
      refs.push(pair.submit(place, ...given)[0]!);
    } else if (kind === "stream") {
      refs.push(total.submit(place, stream.submit(place, times, ...given)));
    } else if (kind === "value" || kind === "failure") {
      refs.push(simple[kind].submit(place, ...given));
    } else {
      refs.push(counting[kind].submit(place, times, ...given));
    }
  }
  for (const [step, { isCancelled }] of steps.entries()) if (isCancelled) pool.cancel(refs[step]!);
  return refs;
}

/** Compares the results with those of a sequential run. */
async function checkResults(pool: Pool, refs: readonly ObjectRef<number>[], outcomes: readonly Outcome[]) {
  for (const [step, { value, failed, mayBeCancelled }] of outcomes.entries()) {
    const found = await pool.get(refs[step]!, PATIENCE).catch(error => error);
    if (mayBeCancelled && found instanceof TaskCancelledError) continue;
    if (typeof found === "number") {
      expect(found).toBe(value!);
      continue;
    }
    if (found instanceof WorkerDiedError) {
      expect(found.task).toBe("deadly");
      expect(failed.size).toBeGreaterThan(0);
      continue;
    }
    expect(found).toBeInstanceOf(TaskError);
    expect([...failed].map(origin => `step ${origin}`)).toContain(found.cause.message);
  }
}

function checkRuns(file: string, outcomes: readonly Outcome[]): void {
  const lines = readFileSync(file, "utf8").trimEnd().split("\n");
  for (const [step, { runs, mayBeCancelled }] of outcomes.entries()) {
    const found = lines.filter(line => line === String(step)).length;
    if (mayBeCancelled) expect(found).toBeLessThanOrEqual(runs);
    else expect(`step ${step}: ${found}`).toBe(`step ${step}: ${runs}`);
  }
}

test.each([
  ["two workers", 2, false, scaled(30, 100)],
  ["workers that die", 2, true, scaled(5, 20)],
  ["no workers", 0, false, scaled(30, 100)],
])(
  "a random graph of tasks with %s returns the values of a sequential run",
  async (_, workers, deaths, times) => {
    await using pool = await Pool.open("graphs", { workers, capacity: "64MiB", lifetime: "last-close", directory });
    using folder = temporaryFolder("graphs");
    let files = 0;
    const property = fc.property(graphs(40, deaths), async steps => {
      const file = join(folder.path, `${files++}`);
      writeFileSync(file, "");
      const outcomes = outcomesOf(steps);
      await checkResults(pool, submitAll(pool, steps, file), outcomes);
      checkRuns(file, outcomes);
    });
    await fc.assert(property, { numRuns: times, plugins: [fc.interruptAfterTimeLimit(60_000)] });
    // Each worker drops its refs at a garbage collection. A task would not reach those that stood in for blocked ones.
    await collected(() => {
      attachmentOf(pool.store).gc.collectAll();
      return heldCount(pool.store) < FEW;
    }, 1000);
    expect(heldCount(pool.store)).toBeLessThan(FEW);
    pool.store.check();
  },
  120_000,
);
