/** What happens to one task or worker does not harm the other tasks. */
import { expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { now, useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { Pool, type PoolOptions, TaskCancelledError, WorkerDiedError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { add, pidOf, spin, stubborn } from "../defined.ts";
import * as tasks from "../neighbour-tasks.ts";
import { quick } from "../slow-import.ts";

cleanUpAfterEach();

const open = (options: PoolOptions = {}) =>
  Pool.open("neighbours", { workers: 1, capacity: "16MiB", lifetime: "last-close", directory, ...options });
const textOf = (file: string) => (existsSync(file) ? readFileSync(file, "utf8") : "");

test("a task can wait for a subtask while its worker is being replaced", async () => {
  await using pool = await open({ maxTasksPerWorker: 3 });
  for (let n = 0; n < 4; n++) expect(await pool.get(tasks.parent.submit(n), { timeout: 30_000 })).toBe(n + 1);
});

test("a task can block its thread on a subtask with `cpus: 0`", async () => {
  await using pool = await open();
  expect(await pool.get(tasks.blockOnLight.submit())).toBe(3);
});

test("parents catch the timeouts of children that sleep or never yield", async () => {
  await using pool = await open({ workers: 2 });
  const names = await pool.store.get([tasks.catchTimeout.submit(false), tasks.catchTimeout.submit(true)]);
  expect(names).toEqual(["TaskCancelledError", "TaskCancelledError"]);
});

test.each([
  ["times out and never yields", {}, (_: Pool) => spin.with({ cpus: 0, timeout: 20 }).submit()],
  ["times out next to other timed tasks", { timeout: 600_000 }, () => stubborn.with({ cpus: 0, timeout: 20 }).submit()],
  [
    "times out next to other timed tasks, and never yields",
    { timeout: 600_000 },
    () => spin.with({ cpus: 0, timeout: 20 }).submit(),
  ],
  ["times out, and its subtask never yields", {}, () => tasks.spinInChild.with({ timeout: 500 }).submit()],
  ["is aborted and never yields", {}, () => spin.with({ signal: AbortSignal.timeout(300) }).submit()],
])("tasks with `cpus: 0` finish, and run once, if another task %s", async (_, options, submit) => {
  using folder = temporaryFolder("neighbours");
  const [file, gate] = [join(folder.path, "starts"), join(folder.path, "gate")];
  await using pool = await open();
  const others = [1, 2, 3].map(() => tasks.noted.with({ cpus: 0, ...options }).submit(file, gate));
  await until(() => textOf(file) === "xxx");
  await expect(pool.get(submit(pool))).rejects.toThrow(TaskCancelledError);
  writeFileSync(gate, "");
  await pool.store.get(others);
  expect(textOf(file)).toBe("xxx");
});

test("many calls of a timed task with `cpus: 0` share a worker", async () => {
  await using pool = await open();
  await pool.run(pidOf);
  const refs = Array.from({ length: 50 }, () => pidOf.with({ cpus: 0, timeout: 600_000 }).submit());
  expect(new Set(await pool.store.get(refs)).size).toBe(1);
});

test("tasks survive a worker that is killed while it imports their module", async () => {
  using folder = temporaryFolder("neighbours");
  const [module, deaths] = [join(folder.path, "module.ts"), join(folder.path, "deaths")];
  writeFileSync(
    module,
    `import { appendFileSync, readFileSync } from "node:fs";
    import { task } from ${JSON.stringify(join(import.meta.dir, "../package.ts"))};
    export const once = task(import.meta, "once", () => 1);
    export const again = task(import.meta, "again", () => 2, { idempotent: true, retries: 2 });
    if (process.env.PLASMID_TASK_WORKER && readFileSync(${JSON.stringify(deaths)}).length < 2) {
      appendFileSync(${JSON.stringify(deaths)}, "x");
      process.kill(process.pid, "SIGKILL");
    }`,
  );
  const { once, again } = await import(module); // bun-ignore TS100064
  const run = async (earlierDeaths: string) => {
    writeFileSync(deaths, earlierDeaths);
    await using pool = await open();
    return await Promise.all([again, once, again].map(task => pool.run(task).catch(error => error.name)));
  };
  expect([await run("x"), await run("")]).toEqual([
    [2, 1, 2],
    [2, "WorkerDiedError", 2],
  ]);
});

test("a task that is cancelled twice ends at once, and its process once the other tasks there have finished", async () => {
  using folder = temporaryFolder("neighbours");
  const [file, gate] = [join(folder.path, "starts"), join(folder.path, "gate")];
  await using pool = await open();
  const other = tasks.noted.with({ cpus: 0 }).submit(file, gate);
  const doomed = tasks.noted.with({ cpus: 0 }).submit(file, join(folder.path, "never"));
  await until(() => textOf(file) === "xx");
  pool.cancel(doomed);
  pool.cancel(doomed);
  await expect(pool.get(doomed)).rejects.toThrow(TaskCancelledError);
  const next = await pool.get(pidOf.submit());
  writeFileSync(gate, "");
  const shared = await pool.get(other);
  expect([textOf(file), shared === next]).toEqual(["xx", false]);
  await until(() => !existsSync(`/proc/${shared}`));
});

test("a timeout still stops a task that has ignored a cancellation", async () => {
  using folder = temporaryFolder("neighbours");
  const file = join(folder.path, "starts");
  await using pool = await open();
  const ref = tasks.noted.with({ timeout: 300 }).submit(file, join(folder.path, "never"));
  await until(() => textOf(file) === "x");
  pool.cancel(ref);
  await expect(pool.get(ref, { timeout: 30_000 })).rejects.toThrow(TaskCancelledError);
});

test.each([true, false])(
  "an error that a finished task leaves does not fail the next (rejection: %p)",
  async isRejection => {
    using folder = temporaryFolder("neighbours");
    const [file, gate] = [join(folder.path, "starts"), join(folder.path, "gate")];
    await using pool = await open();
    const pid = await pool.get(tasks.leaveError.submit(isRejection, file, gate));
    expect([await pool.get(tasks.noted.submit(file, gate)), textOf(file)]).toEqual([pid, "x"]);
    // The result may be read before the worker's request to retire, which precedes its report.
    await until(() => pool.progress().running === 0);
    expect(await pool.get(pidOf.submit())).not.toBe(pid);
  },
);

test("an uncaught error fails the running task that caused it, and no other", async () => {
  using folder = temporaryFolder("neighbours");
  const [file, gate] = [join(folder.path, "starts"), join(folder.path, "gate")];
  await using pool = await open();
  await expect(pool.get(tasks.throwInTimer.submit())).rejects.toThrow(WorkerDiedError);
  // Only calls of one task share a worker.
  const light = tasks.notedOrThrowing.with({ cpus: 0 });
  const other = light.submit(file, gate);
  await until(() => textOf(file) === "x");
  await expect(pool.get(light.submit())).rejects.toThrow(/uncaught error.*in a timer/);
  writeFileSync(gate, "");
  await pool.get(other);
  expect(textOf(file)).toBe("x");
});

test("a timeout does not include the import of the task's module", async () => {
  await using pool = await open();
  const pid = await pool.get(pidOf.submit());
  const refs = [quick.with({ timeout: 300 }).submit(), pidOf.submit()];
  expect(await pool.store.get(refs)).toEqual([pid, pid]);
});

test("the pool warns once, naming the tasks, about a stall that it cannot see into", async () => {
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  await using pool = await open();
  await pool.get(add.submit(1, 1));
  const start = now();
  const SPEED = 50;
  using _ = useClock({
    ...realClock,
    now: () => start + (realClock.now() - start) * SPEED,
    startTimeout: (work, ms) => realClock.startTimeout(work, ms / SPEED),
  });
  tasks.pollChild.submit();
  while (warn.mock.calls.length === 0) await Bun.sleep(5);
  for (const end = now() + 35_000; now() < end;) await Bun.sleep(5);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringMatching(/"pollChild".*Unable to start: "add"/)]);
  await pool.close({ drain: false });
});

test("a subtask with a timeout shares its parent's worker if no other can start", async () => {
  await using pool = await open({ maxClients: 2 });
  expect(await pool.get(tasks.catchTimeout.submit(false), { timeout: 30_000 })).toBe("TaskCancelledError");
});
