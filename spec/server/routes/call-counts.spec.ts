import { afterEach, beforeEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import type { HostReport } from "../../../src/server/tasks/host-report.ts";
import type { TaskRecord } from "../../../src/server/tasks/task-journal.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { until } from "../../support/until.ts";
import { Model, prepare, split } from "../monitored-tasks.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

let folder: TestFolder;
let server: ServeProcess;
let pool: ConnectedPool;
beforeEach(async () => {
  folder = new TestFolder();
  const options = ["--capacity", "32MiB", "--workers", "1", "--modules", join(root, "spec")];
  server = await ServeProcess.start(folder.path, options);
  pool = await Pool.connect("main", { directory: folder.path, logs: false });
});
afterEach(async () => {
  await pool.close();
  await server[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

const get = async <T>(path: string) => (await (await server.fetch(`/v1/stores/main/${path}`)).json()) as T;
const STATES = ["waiting", "running", "succeeded", "failed", "cancelled"] as const;
const ignore = () => {};

/** Waits until the report has these counts, in the order of `STATES`, and checks that all other sources agree. */
async function expectCounts(expected: Record<string, number[]>): Promise<HostReport> {
  const [waiting, running, succeeded, failed, cancelled] = STATES.map((_, i) =>
    Object.values(expected).reduce((sum, row) => sum + row[i]!, 0),
  ) as [number, number, number, number, number];
  const progress = { waiting, running, done: succeeded + failed + cancelled, failed };
  let report!: HostReport;
  let recent!: { tasks: TaskRecord[]; failures: TaskRecord[] };
  const found = () => ({
    rows: Object.fromEntries(report.calls.map(row => [row.task, STATES.map(state => row[state])])),
    progress: pool.progress(),
    listed: recent.tasks.length,
  });
  const wanted = { rows: expected, progress, listed: progress.done };
  await until(async () => {
    [report, recent] = [await get("tasks"), await get("tasks/recent")];
    return Bun.deepEquals(found(), wanted);
  }).catch(ignore);
  expect(found()).toEqual(wanted);
  expect(report).toMatchObject({ ...progress, cancelled });
  expect(recent.failures).toHaveLength(failed);

  const metrics = (await (await server.fetch("/metrics")).text()).split("\n");
  const command = [process.execPath, join(root, "src/cli/plasmid.js"), "tasks", "--directory", folder.path];
  const printed = await Bun.spawn(command).stdout.text();
  expect(printed).toStartWith(
    `${waiting} waiting, ${running} running, ${succeeded} done, ${failed} failed, ${cancelled} cancelled\n`,
  );
  for (const [name, count] of Object.entries({ waiting, running }))
    expect(metrics).toContain(`plasmid_${name}_tasks{store="main"} ${count}`);
  for (const [name, count] of Object.entries({ finished: progress.done, failed, cancelled }))
    expect(metrics).toContain(`plasmid_${name}_tasks_total{store="main"} ${count}`);
  for (const [task, counts] of Object.entries(expected)) {
    expect(printed).toMatch(new RegExp(`^${task} +${counts.join(" +")} `, "m"));
    for (const [i, state] of STATES.entries()) {
      const [name, label] = i < 2 ? ["calls", "state"] : ["calls_finished_total", "outcome"];
      expect(metrics).toContain(`plasmid_${name}{store="main",task="${task}",${label}="${state}"} ${counts[i]}`);
    }
    const states = recent.tasks.filter(record => record.task === task).map(({ state }) => state);
    const listed = ["done", "failed", "cancelled"].map(wanted => states.filter(state => state === wanted).length);
    expect(listed).toEqual(counts.slice(2));
  }
  return report;
}

test("tasks, an actor and a group count each outcome alike, in every report", async () => {
  const gate = join(folder.path, "gate");
  await using model = await Model.create();
  await using group = await Model.createGroup({ size: 1 });
  type Limits = { timeout?: number; signal?: AbortSignal };
  const callers = [
    (limits: Limits, ...args: [string, string?]) => pool.get(prepare.with(limits).submit(...args)),
    ...[model, group].map(
      target =>
        (limits: Limits, ...args: [string, string?]) =>
          target.with(limits).embed(...args),
    ),
  ];
  const all = (limits: Limits, ...args: [string, string?]) =>
    Promise.allSettled(callers.map(call => call(limits, ...args)));
  const both = (...counts: number[]) => ({ prepare: counts, "Model.embed": counts.map(count => 2 * count) });

  await all({}, "good");
  await all({}, "bad");
  await all({ timeout: 50 }, "late", gate);
  const [first, second] = [new AbortController(), new AbortController()];
  const blocking = all({ signal: first.signal }, "running", gate);
  const calls = [blocking, all({ signal: second.signal }, "queued"), all({ signal: first.signal }, "last")];
  const report = await expectCounts(both(2, 1, 1, 2, 0));
  expect(report.groups).toMatchObject([{ type: "Model", waiting: 2, running: 1 }]);
  expect(report.calls.map(({ medianMs }) => medianMs! > 0)).toEqual([true, true]);

  second.abort();
  await calls[1];
  first.abort();
  await Promise.all(calls);
  await expectCounts(both(0, 0, 1, 2, 3));
}, 60_000);

test("a call that times out in a group's queue has failed, and one with a cancelled argument is cancelled", async () => {
  const gate = join(folder.path, "gate");
  await using group = await Model.createGroup({ size: 1 });
  const blocking = group.embed("first", gate);
  await group.with({ timeout: 20 }).embed("late").catch(ignore);
  const controller = new AbortController();
  const argument = prepare.with({ signal: controller.signal }).submit("never", join(folder.path, "never"));
  const dependents = [pool.get(prepare.submit(argument)), group.embed(argument)];
  controller.abort();
  writeFileSync(gate, "");
  await Promise.allSettled([blocking, ...dependents]);
  await expectCounts({ prepare: [0, 0, 0, 0, 2], "Model.embed": [0, 0, 1, 1, 1] });
}, 60_000);

test.each([1, 4])(
  "an item that throws, crashes or times out is listed once with its index, in chunks of %d",
  async chunk => {
    await using group = await Model.createGroup({ size: 1, restarts: Infinity });
    const items = ["bad", "a", "b", "c", "d", "bad", "e", "fatal", "f"];
    for (const stage of [prepare, group.call.embed])
      await pool.map(stage as typeof prepare, items, { chunk, onError: ignore });
    const args: [string] = [join(folder.path, "never")];
    await pool.map(prepare.with({ timeout: 20 }), ["late"], { args }).catch(ignore);
    const expected = [...["prepare", "Model.embed"].flatMap(task => [0, 5, 7].map(i => `${task} ${i}`)), "prepare 0"];
    let failures: TaskRecord[] = [];
    await until(async () => {
      ({ failures } = await get<{ failures: TaskRecord[] }>("tasks/recent"));
      return failures.filter(({ index, pid }) => index !== undefined && pid > 0).length >= expected.length;
    }).catch(ignore);
    expect(failures.map(({ task, index }) => `${task} ${index}`).sort()).toEqual(expected.sort());
    expect((await get<HostReport>("tasks")).failed).toBe(expected.length);
  },
  60_000,
);

test("a generator's failure has its index, and leaving a map's loop fails no call", async () => {
  await using group = await Model.createGroup({ size: 1 });
  const items = Array.from({ length: 40 }, (_, i) => (i === 1 ? "bad" : `${i}`));
  for (const stage of [split, group.call.split, prepare, group.call.embed])
    for await (const value of pool.mapIterable(stage as typeof prepare, items, { onError: ignore }))
      if (value === "5") break;
  let report!: HostReport;
  let failures: TaskRecord[] = [];
  await until(async () => {
    [report, { failures }] = [await get("tasks"), await get<{ failures: TaskRecord[] }>("tasks/recent")];
    return report.waiting + report.running === 0 && failures.filter(({ pid, index }) => pid && index).length >= 4;
  }).catch(ignore);
  const listed = failures.map(({ task, index }) => `${task} ${index}`).sort();
  expect(listed).toEqual(["Model.embed 1", "Model.split 1", "prepare 1", "split 1"]);
  expect(report.calls.map(({ failed }) => failed)).toEqual([1, 1, 1, 1]);
}, 60_000);

test("a long queue is counted by task, and a repeated call once", async () => {
  await using group = await Model.createGroup({ size: 1, restarts: 1, idempotent: true });
  const [gate, pid] = [join(folder.path, "gate"), await group.pid()];
  const controller = new AbortController();
  const waiting = Array.from({ length: 1500 }, () => prepare.with({ signal: controller.signal }).submit("a", gate + 2));
  const repeated = group.embed("a", gate);
  await expectCounts({ prepare: [1499, 1, 0, 0, 0], "Model.pid": [0, 0, 1, 0, 0], "Model.embed": [0, 1, 0, 0, 0] });
  process.kill(pid, "SIGKILL");
  await until(async () => (await get<HostReport>("tasks")).deathCount === 1);
  writeFileSync(gate, "");
  await repeated;
  await group.embed("fatal").catch(ignore);
  const { deaths } = await expectCounts({
    prepare: [1499, 1, 0, 0, 0],
    "Model.pid": [0, 0, 1, 0, 0],
    "Model.embed": [0, 0, 1, 1, 0],
  });
  expect(deaths).toMatchObject([
    { type: "Model", cause: expect.stringContaining("code 3"), willRestart: false },
    { type: "Model", pid, cause: expect.stringContaining("SIGKILL"), willRestart: true },
  ]);
  controller.abort();
  await pool.store.wait(waiting);
}, 60_000);
