import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { getEventListeners } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Pool, TaskCancelledError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

cleanUpAfterEach();

let pool: Pool;
let folder: ReturnType<typeof temporaryFolder>;
let files = 0;
let file: string;
beforeAll(async () => {
  folder = temporaryFolder("cancel");
  pool = await Pool.open("cancel", { workers: 1, capacity: "32MiB", lifetime: "last-close", directory });
  // The tasks of this worker are short, so from now on it gets several at once.
  await pool.store.get(Array.from({ length: 500 }, (_, i) => tasks.add.submit(i, 1)));
  await Bun.sleep(20);
});
beforeEach(() => {
  file = join(folder.path, `${files++}`);
});
afterAll(async () => {
  await pool.close();
  folder[Symbol.dispose]();
});

const noted = () => (existsSync(file) ? readFileSync(file, "utf8") : "");

test("a cancelled task queued behind a running task never starts, and the running task continues", async () => {
  const gate = `${file}.gate`;
  const busy = tasks.gatedSync.submit(gate);
  const behind = ["a", "b", "c"].map(text => tasks.note.submit(file, text));
  await Bun.sleep(50);
  for (let i = 0; i < 3; i++) pool.cancel(behind[1]!);
  writeFileSync(gate, "");
  expect(await pool.get(busy)).toBeUndefined();
  await expect(pool.get(behind[1]!)).rejects.toThrow(TaskCancelledError);
  await pool.get(behind[2]!);
  expect(noted()).toBe("ac");
});

test("a cancelled task that waits for its argument never runs", async () => {
  const text = pool.store.internals.pending.promise();
  const waiting = tasks.note.submit(file, text as never);
  await Bun.sleep(50);
  pool.cancel(waiting);
  expect(await pool.get(waiting, { timeout: 5000 }).catch(error => error)).toBeInstanceOf(TaskCancelledError);
  pool.store.internals.pending.fulfil(text, "x");
  await pool.get(tasks.add.submit(1, 1));
  expect(noted()).toBe("");
});

test("a cancelled task is not retried", async () => {
  const running = tasks.failsLate.submit(file);
  while (noted() === "") await Bun.sleep(1);
  pool.cancel(running);
  expect(await pool.get(running, { timeout: 5000 }).catch(error => error)).toBeInstanceOf(TaskCancelledError);
  expect(noted()).toBe("x");
});

test("a task that returns a value after its timeout succeeds", async () => {
  expect(await pool.run(tasks.patient.with({ timeout: 10 }))).toBe("gave up");
});

test("the time limit of a task starts when the task starts", async () => {
  const start = performance.now();
  const busy = tasks.busy.submit(300);
  const timed = tasks.patient.with({ timeout: 100 }).submit();
  expect(await pool.get(busy)).toBeNumber();
  expect(await pool.get(timed)).toBe("gave up");
  expect(performance.now() - start).toBeGreaterThan(390);
});

test("an aborted signal cancels all of its tasks", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const started = `${file}.started`;
  const running = tasks.patientOnceStarted.with({ signal }).submit(started);
  const behind = Array.from({ length: 10 }, () => tasks.note.with({ signal }).submit(file, "x"));
  // Calls that are still queued in the worker could start as soon as the first one gives up. The pool takes them back.
  await until(() => existsSync(started) && pool.progress().running === 1);
  controller.abort();
  expect(await pool.get(running)).toBe("gave up");
  for (const ref of behind) expect(await pool.get(ref).catch(error => error)).toBeInstanceOf(TaskCancelledError);
  expect(noted()).toBe("");
});

test("a cancelled task that ignores its signal is killed with its worker", async () => {
  const controller = new AbortController();
  const running = tasks.stubborn.with({ signal: controller.signal }).submit();
  while (pool.progress().running === 0) await Bun.sleep(1);
  controller.abort();
  expect(await pool.get(running, { timeout: 20_000 }).catch(error => error)).toBeInstanceOf(TaskCancelledError);
}, 60_000);

for (const workers of [2, 0]) {
  test(`a cancelled task also cancels the tasks that it has submitted, with ${workers} workers`, async () => {
    const name = `cancel-${workers}`;
    await using pool = await Pool.open(name, { workers, capacity: "32MiB", lifetime: "last-close", directory });
    const waiting = tasks.waitForPatient.with({ pool }).submit();
    while (pool.progress().running < 2) await Bun.sleep(1);
    pool.cancel(waiting);
    expect(await pool.get(waiting).catch(error => error)).toBeInstanceOf(TaskCancelledError);
    while (pool.progress().running > 0) await Bun.sleep(1);
    expect(pool.progress().done).toBe(2);
  });
}

test("cancel() accepts only refs", () => {
  const stream = tasks.numbers.submit(1);
  expect(() => pool.cancel(stream as never)).toThrow(/`done`/);
  expect(() => pool.cancel(undefined as never)).toThrow(/undefined/);
  pool.cancel(stream.done);
});

test("a signal that outlives many tasks has one listener, which cancels those that are not done", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const first = tasks.aborted.with({ signal, cpus: 0 }).submit();
  const add = tasks.add.with({ signal });
  for (let i = 0; i < 3; i++) await pool.store.get(Array.from({ length: 100 }, () => add.submit(i, 1)));
  const last = tasks.aborted.with({ signal }).submit();
  const listeners = getEventListeners(signal, "abort").length;
  controller.abort();
  for (const ref of [first, last]) await expect(pool.get(ref)).rejects.toThrow(TaskCancelledError);
  expect(listeners).toBe(1);
});
