/** Retries, priorities, scaling, the limit on input bytes, and what a pool without workers shares with the others. */
import { describe, expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Pool, type PoolOptions, TaskCancelledError } from "../../../src/tasks/index.ts";
import { retryDelay } from "../../../src/tasks/protocol/pacing.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { add, fail, flaky, gated, meet, note, span } from "../defined.ts";
import * as tasks from "../neighbour-tasks.ts";

cleanUpAfterEach();

const open = (options: PoolOptions) =>
  Pool.open("policies", { capacity: "16MiB", lifetime: "last-close", directory, ...options });
const isAlive = (pid: number) => existsSync(`/proc/${pid}`);
const overlaps = (spans: readonly (readonly [number, number])[]) =>
  spans.some(([from], i) => spans.some(([start, end], j) => i !== j && start <= from && from < end));

test("the delay before a retry doubles up to a limit, and is lengthened at random", () => {
  expect([0, 1, 2, 2000].map(retries => retryDelay({}, retries, 0))).toEqual([100, 200, 400, 10_000]);
  expect([retryDelay({}, 0, 1), retryDelay({ retryDelayMs: 0 }, 2000, 1)]).toEqual([150, 0]);
  expect(retryDelay({ retryDelayMs: 60_000 }, 3, 0)).toBe(60_000);
});

describe.each([1, 0])("a pool with %d workers", workers => {
  test("waits longer before each retry, also in map", async () => {
    using folder = temporaryFolder("retries");
    const [single, mapped] = [join(folder.path, "single"), join(folder.path, "mapped")];
    await using pool = await open({ workers });
    await expect(pool.get(tasks.failing.submit(single))).rejects.toThrow("again");
    await expect(pool.map(tasks.failing, [mapped])).rejects.toThrow("again");
    for (const file of [single, mapped]) {
      const times = readFileSync(file, "utf8").trim().split("\n").map(Number);
      // Timers may fire a millisecond early.
      expect([30, 60, 120].map((ms, i) => times[i + 1]! - times[i]! > ms - 2)).toEqual([true, true, true]);
    }
    expect(await pool.get(add.submit(flaky.submit(join(folder.path, "flaky")), 1))).toBe(3);
  });

  test("cancels a task that waits for its retry", async () => {
    using folder = temporaryFolder("retries");
    const file = join(folder.path, "attempts");
    await using pool = await open({ workers });
    const ref = tasks.failingSlowly.submit(file);
    await until(() => existsSync(file) && pool.progress().waiting === 1);
    pool.cancel(ref);
    await expect(pool.get(ref)).rejects.toThrow(TaskCancelledError);
    expect(await pool.get(add.submit(1, 2))).toBe(3);
  });

  test("starts queued tasks by priority, then in order, also behind a long backlog", async () => {
    using folder = temporaryFolder("priority");
    const [file, gate] = [join(folder.path, "order"), join(folder.path, "gate")];
    await using pool = await open({ workers });
    gated.submit(gate, "");
    await until(() => pool.progress().running === 1);
    const last = note.with({ priority: -1 }).submit(file, "z");
    for (let i = 0; i < 1500; i++) note.submit(file, ".");
    for (const [text, priority] of Object.entries({ c: 0.5, a: 2, b: 2 })) note.with({ priority }).submit(file, text);
    writeFileSync(gate, "");
    await pool.get(last);
    expect(readFileSync(file, "utf8")).toBe(`abc${".".repeat(1500)}z`);
    const low = add.with({ priority: -1 }).submit(1, 1);
    expect(await pool.store.get([add.submit(low, 1), add.with({ priority: 5 }).submit(low, 2)])).toEqual([3, 4]);
    expect(() => add.with({ priority: Number.NaN }).submit(1, 1)).toThrow(/priority/);
  });
});

describe("a pool without workers", () => {
  test("records a trace", async () => {
    await using pool = await open({ workers: 0 });
    await pool.store.wait([add.submit(1, 2), fail.submit("no")]);
    await until(() => pool.progress().done === 2);
    expect(pool.trace()).toMatchObject([
      { name: "add", pid: process.pid, args: { failed: false } },
      { name: "fail", args: { failed: true } },
    ]);
  });

  test("shares its resources, and lends a task's resources to its subtasks", async () => {
    await using pool = await open({ workers: 0, resources: { gpu: 1 } });
    const refs = [0, 0, 1, 0].map(cpus => span.with({ cpus, resources: { gpu: 1 } }).submit(5));
    expect(overlaps(await pool.store.get(refs))).toBe(false);
    expect(await pool.get(tasks.gpuParent.submit(), { timeout: 30_000 })).toBe(3);
  });

  test("does not hold a resource for a task that waits for its argument", async () => {
    await using pool = await open({ workers: 0, resources: { gpu: 1 } });
    const argument = tasks.gpuParent.with({ cpus: 0, resources: {} }).submit();
    const sum = add.with({ resources: { gpu: 1 } }).submit(argument, 1);
    expect(await pool.get(sum, { timeout: 30_000 })).toBe(4);
  });

  test("warns once about a resource that it lacks, and runs the task", async () => {
    using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
    await using pool = await open({ workers: 0 });
    const refs = [1, 2].map(n => add.with({ cpus: 4, resources: { gpu: 1 } }).submit(n, 1));
    expect(await pool.store.get(refs)).toEqual([2, 3]);
    expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining('needs 1 of "gpu"')]);
  });
});

describe("a range of workers", () => {
  test.each([0, 1])("grows with the load, and shrinks to %d when the pool is idle", async min => {
    using folder = temporaryFolder("range");
    await using pool = await open({ workers: { min, max: 3, idle: 20 } });
    const meeting = { file: join(folder.path, "pids"), count: 3 };
    const pids = [...new Set(await pool.store.get(Array.from({ length: 3 }, () => meet.submit(meeting))))];
    expect([pids.length, pool.workers]).toEqual([3, 3]);
    await until(() => pids.filter(isAlive).length === min);
    expect(await pool.get(tasks.parent.with({ cpus: 3 }).submit(1))).toBe(2);
  });

  test("must be valid", async () => {
    for (const workers of [{ min: 2, max: 1 }, { max: 0 }, { min: -1 }, { max: 1.5 }, { idle: -1 }, null])
      await expect(open({ workers: workers as never })).rejects.toMatchObject({ code: "ERR_PLASMID_INVALID" });
  });

  test("is an option of the server", async () => {
    using stores = new TestFolder();
    const args = ["--capacity", "16MiB", "--modules", join(import.meta.dir, ".."), "--workers"];
    await using refused = await ServeProcess.start(stores.path, [...args, "3-2"]);
    expect(refused.log).toContain("such as 0-8");
    await using server = await ServeProcess.start(stores.path, [...args, "0-2"]);
    const report = async () => (await server.fetch("/v1/stores/main/tasks")).json();
    expect(await report()).toMatchObject({ workers: [] });
    await using pool = await Pool.connect("main", { directory: stores.path });
    expect([await pool.get(add.submit(1, 2)), pool.workers]).toEqual([3, 2]);
    expect(await report()).toMatchObject({ workers: [{}] });
  });
});

test("tasks whose spilled arguments do not fit into memory together run one after another", async () => {
  using folder = temporaryFolder("admission");
  await using pool = await open({ workers: 2, spill: { directories: [folder.path] } });
  const groups = [0, 1, 2, 3].map(group =>
    [1, 2, 3].map(i => pool.store.put(new Uint8Array(2_000_000).fill(group + i))),
  );
  await pool.store.get([1, 2].map(() => meet.submit({ file: join(folder.path, "pids"), count: 2 })));
  for (const read of [tasks.readAll, tasks.readAllSync]) {
    const results = await pool.store.get(groups.map(refs => read.submit(...refs)));
    expect(results.map(({ sum }) => sum)).toEqual([6, 9, 12, 15]);
    expect(overlaps(results.map(({ from, to }) => [from, to]))).toBe(false);
  }
});
