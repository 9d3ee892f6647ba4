/** An error in one of the scheduler's effects is reported, ends its own task, and spares the others. */
import { expect, spyOn, test } from "bun:test";
import { Pool } from "../../../src/tasks/index.ts";
import { Inputs } from "../../../src/tasks/scheduler/inputs.ts";
import { WorkerProcess } from "../../../src/tasks/scheduler/worker-process.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import { until } from "../../support/until.ts";
import { add, stubborn } from "../defined.ts";

cleanUpAfterEach();

const open = () =>
  Pool.open(freshName(), { workers: 2, resources: { gpu: 1 }, capacity: "4MiB", lifetime: "last-close", directory });

function planted(): never {
  throw new Error("planted");
}

const silenceWarnings = () => spyOn(process, "emitWarning").mockImplementation(() => undefined);

test.each([
  ["run", () => spyOn(WorkerProcess.prototype, "run").mockImplementationOnce(planted)],
  ["resolve", () => spyOn(Inputs.prototype, "resolve").mockImplementationOnce(planted)],
])("a task fails with the error of its step %p", async (step, plant) => {
  await using pool = await open();
  using warnings = silenceWarnings();
  const one = add.submit(0, 1);
  if (step === "run") await pool.get(one);
  using _ = plant();
  await expect(pool.get(add.with({ resources: { gpu: 1 } }).submit(one, 1))).rejects.toThrow("planted");
  expect(await pool.run(add.with({ resources: { gpu: 1 } }), one, 2)).toBe(3);
  expect(String(warnings.mock.calls[0])).toContain(`"${step}": Error: planted`);
  await pool.close({ drain: true });
});

test("a task that cannot be aborted ends with its worker", async () => {
  await using pool = await open();
  using _warnings = silenceWarnings();
  using _ = spyOn(WorkerProcess.prototype, "abort").mockImplementation(planted);
  const ref = stubborn.submit();
  await until(() => pool.progress().running === 1);
  pool.cancel(ref);
  await expect(pool.get(ref)).rejects.toThrow("cancelled");
});

test("closing a pool cancels all tasks, even if the cleanup of each one throws", async () => {
  await using pool = await open();
  using _warnings = silenceWarnings();
  const refs = [1, 2, 3].map(() => stubborn.submit());
  using _ = spyOn(Inputs.prototype, "onEnd").mockImplementation(planted);
  await pool.close({ drain: true, timeout: 0 });
  for (const ref of refs) await expect(pool.store.get(ref)).rejects.toThrow();
});
