import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import type { HostReport } from "../../../src/server/tasks/host-report.ts";
import type { TaskRecord } from "../../../src/server/tasks/task-journal.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../../tasks/defined.ts";
import { CHAIN, chatty, Uploader, upload } from "../monitored-tasks.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

const RECENT = "/v1/stores/main/tasks/recent";

let folder: TestFolder;
let server: ServeProcess;
let pool: ConnectedPool;
beforeAll(async () => {
  folder = new TestFolder();
  server = await ServeProcess.start(folder.path, [
    "--capacity",
    "32MiB",
    "--workers",
    "1",
    "--modules",
    join(root, "spec"),
  ]);
  pool = await Pool.connect("main", { directory: folder.path, logs: false });
});
afterAll(async () => {
  await pool.close();
  await server[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

type Summary = Omit<TaskRecord, "error"> & { error: string | null; hasLog: boolean };

const get = async <T>(path: string) => (await (await server.fetch(path)).json()) as T;
const recent = () => get<{ tasks: Summary[]; failures: Summary[] }>(RECENT);

/** Calls `submit`, and returns the record of its task once that is in the given state. */
async function recordOf(state: TaskRecord["state"], submit: () => unknown): Promise<TaskRecord> {
  const before = Math.max(0, ...(await recent()).tasks.map(({ id }) => id));
  submit();
  let found: Summary | undefined;
  await until(async () => {
    found = (await recent()).tasks.find(task => task.id > before && task.state === state);
    return found !== undefined;
  });
  return await get(`${RECENT}/${found!.id}`);
}

test("a failed task has its error, its stack and its log", async () => {
  const start = Date.now();
  const record = await recordOf("failed", () => chatty.submit(["one", "two"], "first line\nsecond line"));
  const { id, pid } = record;
  expect(record).toEqual({
    id,
    task: "chatty",
    state: "failed",
    pid: await pool.get(tasks.pidOf.submit()),
    attempts: 1,
    endMs: expect.any(Number),
    durationMs: expect.any(Number),
    error: {
      message: `task "chatty" failed in process ${pid}: RangeError: first line\nsecond line`,
      stack: expect.stringContaining("monitored-tasks.ts"),
      thrown: "RangeError: first line\nsecond line",
    },
    log: [
      { printed: `(chatty, pid ${pid}) one\n`, isError: false },
      { printed: `(chatty, pid ${pid}) two\n`, isError: true },
    ],
    isLogTruncated: false,
  });
  // The time comes from a monotonic clock, which may drift from the time of day.
  expect(record.endMs).toBeWithin(start - 1000, Date.now() + 1000);
  const { failures } = await recent();
  expect(failures).toMatchObject([{ id, error: expect.stringMatching(/first line second line$/), hasLog: true }]);
  await until(async () => (await recent()).tasks[0]!.task === "pidOf");
});

test("the log of a running task can be read", async () => {
  const gate = join(folder.path, "gate");
  const running = await recordOf("running", () => chatty.submit(["working"], undefined, gate));
  expect(running).toMatchObject({ endMs: null, log: [{ printed: expect.stringContaining("working") }] });
  writeFileSync(gate, "");
  await until(async () => (await get<TaskRecord>(`${RECENT}/${running.id}`)).state === "done");
  expect((await recent()).tasks.filter(({ id }) => id === running.id)).toMatchObject([{ error: null, hasLog: true }]);
});

test("every way to fail leaves its reason", async () => {
  const unstorable = await recordOf("failed", () => tasks.unreadable.submit());
  expect(unstorable.error!.message).toContain("WeakMap");
  const late = await recordOf("failed", () => tasks.failsLate.with({ timeout: 20 }).submit(join(folder.path, "late")));
  expect(late.error!.message).toContain("it took longer than 20 ms");
  const died = await recordOf("failed", () => tasks.die.submit());
  expect(died).toMatchObject({ durationMs: null, endMs: expect.any(Number), error: { stack: null } });
  expect(died.error!.message).toContain(`process ${died.pid} died`);
  expect((await recent()).failures.slice(0, 3).map(({ id }) => id)).toEqual([died.id, late.id, unstorable.id]);
});

test("the stack of a task has the causes and the aggregated errors", async () => {
  expect((await recordOf("failed", () => upload.submit())).error!.stack).toMatch(CHAIN);
});

test("an actor's method that throws, its crash and its constructor leave their reasons", async () => {
  await using uploader = await Uploader.create();
  await uploader.ping();
  const thrown = await recordOf("failed", () => uploader.upload().catch(() => {}));
  expect(thrown).toMatchObject({ task: "Uploader.upload", durationMs: expect.any(Number) });
  expect(thrown.error).toMatchObject({ thrown: "Error: no upload", stack: expect.stringMatching(CHAIN) });
  const crashed = await recordOf("failed", () => uploader.crash().catch(() => {}));
  expect(crashed).toMatchObject({ task: "Uploader.crash", pid: thrown.pid });
  expect(crashed.error!.message).toContain("is gone");
  const broken = await recordOf("failed", () => Uploader.create({ args: [true] }).catch(() => {}));
  expect(broken.error!.stack).toMatch(CHAIN);
  const { tasks: all, failures } = await recent();
  expect(failures.slice(0, 3).map(({ id }) => id)).toEqual([broken.id, crashed.id, thrown.id]);
  expect(all.filter(({ task }) => task.startsWith("Uploader"))).toHaveLength(4);
  const { deaths } = (await (await server.fetch("/v1/stores/main/tasks")).json()) as HostReport;
  expect(deaths).toMatchObject([
    { type: "Uploader", pid: broken.pid, cause: broken.error!.message, willRestart: false },
    { type: "Uploader", pid: crashed.pid },
  ]);
});

test("an actor's call that times out has failed, and one that its caller aborts is cancelled", async () => {
  await using uploader = await Uploader.create();
  const controller = new AbortController();
  const aborted = uploader.with({ signal: controller.signal }).hang();
  const queued = await recordOf("failed", () =>
    uploader
      .with({ timeout: 1 })
      .ping()
      .catch(() => {}),
  );
  controller.abort();
  await aborted.catch(() => {});
  await uploader.ping();
  const running = await recordOf("failed", () =>
    uploader
      .with({ timeout: 100 })
      .hang()
      .catch(() => {}),
  );
  await uploader.ping();
  expect((await recent()).tasks.filter(({ id, state }) => id >= queued.id && state !== "done")).toMatchObject([
    { id: running.id, task: "Uploader.hang", error: expect.stringContaining("longer than 100 ms"), isActor: true },
    { task: "Uploader.hang", state: "cancelled" },
    { task: "Uploader.ping", error: expect.stringContaining("longer than 1 ms"), isActor: true },
  ]);
});

test("a retried task has one record", async () => {
  const record = await recordOf("done", () => tasks.flaky.submit(join(folder.path, "flaky")));
  expect(record).toMatchObject({ task: "flaky", attempts: 3, error: null });
  expect((await recent()).tasks.filter(({ task }) => task === "flaky")).toHaveLength(1);
});

test("long errors and logs are cut", async () => {
  const lines = Array.from({ length: 120 }, (_, i) => `${i}`);
  const many = await recordOf("failed", () => chatty.submit(lines, "e".repeat(100_000)));
  expect(many.log).toHaveLength(100);
  expect(many).toMatchObject({ isLogTruncated: true });
  expect(many.log.at(-1)!.printed).toEndWith(" 119\n");
  expect(many.error!.message).toHaveLength(2048);
  expect(many.error!.stack!.length).toBeWithin(32_000, 32_769);
  expect(many.error!.stack).toContain("monitored-tasks.ts");

  const long = await recordOf("done", () => chatty.submit(["first", `${"x".repeat(10_000)}end`]));
  expect(long).toMatchObject({ isLogTruncated: true, log: [{ printed: `${"x".repeat(4092)}end\n` }] });
});

test("the lists are bounded, and successful tasks do not push out failures", async () => {
  const first = await recordOf("failed", () => tasks.fail.submit("first"));
  await Promise.allSettled(Array.from({ length: 210 }, (_, i) => pool.get(tasks.fail.submit(`number ${i}`))));
  await Promise.all(Array.from({ length: 1010 }, (_, i) => pool.get(tasks.add.submit(i, 1))));
  await until(async () => (await recent()).tasks.every(({ task }) => task === "add"));
  const { tasks: all, failures } = await recent();
  expect(all).toHaveLength(1000);
  expect(failures.map(({ error }) => error!.split("number ")[1])).toEqual(
    Array.from({ length: 200 }, (_, i) => `${209 - i}`),
  );
  expect((await server.fetch(`${RECENT}/${failures.at(-1)!.id}`)).status).toBe(200);
  for (const id of [first.id, "x", "1e0"]) {
    expect(await get<unknown>(`${RECENT}/${id}`)).toMatchObject({ error: { code: "ERR_PLASMID_NOT_FOUND" } });
  }
});
