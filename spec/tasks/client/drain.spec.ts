import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError } from "../../../src/index.ts";
import { type ConnectedPool, Pool, TaskCancelledError } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { outputOf } from "../../support/child-output.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { AppFolder, report } from "../app-folder.ts";
import { add, Counter, gated, leavesSubtask, numbers, patient } from "../defined.ts";

const stores = new TestFolder();
const files = temporaryFolder("drain");
const directory = stores.path;
const server = await ServeProcess.start(directory, [
  "--capacity=16MiB",
  "--workers=1",
  "--modules",
  join(import.meta.dir, ".."),
]);

afterAll(async () => {
  await server[Symbol.asyncDispose]();
  stores[Symbol.dispose]();
  files[Symbol.dispose]();
});

let gates = 0;
const newGate = () => join(files.path, `gate-${gates++}`);
const own = { directory, capacity: "16MiB", lifetime: "last-close" } as const;

const POOLS: [string, (options?: { queue: number }) => Promise<Pool | ConnectedPool>][] = [
  ["a pool with workers", options => Pool.open("own", { ...own, workers: 1, ...options })],
  ["a pool without workers", options => Pool.open("own", { ...own, workers: 0, ...options })],
  ["a server's pool", options => Pool.connect("main", { directory, ...options })],
];

describe.each(POOLS)("the drain of %s", (_, open) => {
  test("finishes the work that was submitted, refuses more, and leaves the results readable", async () => {
    await using pool = await open({ queue: 3 });
    const gate = newGate();
    const running = gated.submit(gate, "running");
    const stream = numbers.submit(2);
    const queued = add.submit(1, 2);
    const waiting = pool.run(add, 3, 4);
    const mapped = pool.map(leavesSubtask, [gate, gate]);
    const drained = pool.close({ drain: true });

    expect(() => add.submit(1, 1)).toThrow("pool is closing");
    for (const call of [pool.run(add, 1, 1), add.submitAsync(1, 1), pool.map(add as never, []), Counter.create()])
      expect(await call.catch(error => error.message)).toContain("pool is closing");
    writeFileSync(gate, "");
    await Promise.all([drained, pool.close({ drain: true })]);

    expect([await pool.get(running), await pool.get(queued), await waiting]).toEqual(["running", 3, 7]);
    expect(await pool.store.get((await mapped).flat())).toEqual([50, 50]);
    expect(await Array.fromAsync(stream, ref => pool.get(ref))).toEqual([0, 1]);
    await expect(pool.run(add, 1, 1)).rejects.toThrow("pool is closed");
    await pool.close();
    expect(pool.store.closed).toBe(true);
  }, 30_000);

  test("waits for actor calls", async () => {
    await using pool = await open();
    const counter = await Counter.create({ name: "counter" });
    const gate = newGate();
    const blocked = counter.block(gate);
    const added = counter.add(2);
    const drained = pool.close({ drain: true });
    await expect(Promise.try(() => counter.add(1))).rejects.toThrow("pool is closing");
    await until(() => existsSync(gate));
    await Bun.sleep(30);
    // A pool that has stopped would report that it is closed.
    expect(() => add.submit(1, 1)).toThrow("pool is closing");
    await Bun.file(gate).delete();
    await drained;
    expect([await blocked, await added]).toEqual([undefined, 2]);
  }, 30_000);

  test("cancels what is unfinished at its timeout", async () => {
    await using pool = await open({ queue: 2 });
    const results = [pool.get(gated.submit(newGate(), "")), pool.run(patient), pool.run(add, 1, 2)];
    const settled = Promise.allSettled(results);
    await pool.close({ drain: true, timeout: 0 });
    const [first, second, waiting] = (await settled).map(result => (result as PromiseRejectedResult).reason);
    expect([first, second]).toEqual([expect.any(TaskCancelledError), expect.any(TaskCancelledError)]);
    expect(waiting.message).toContain("pool is closed");
  }, 30_000);

  test("is cut short by drain: false, and does not begin with bad options", async () => {
    const pool = await open();
    await expect(pool.close({ drain: "5s" as never })).rejects.toThrow(InvalidArgumentError);
    await expect(pool.close({ drain: true, timeout: -1 })).rejects.toThrow("timeout is -1");
    patient.submit();
    await Promise.all([pool.close({ drain: true }), pool.close({ drain: false })]);
    expect(pool.store.closed).toBe(true);
  }, 30_000);
});

test("a drain ends at its timeout while the server is paused", async () => {
  await using pool = await Pool.connect("main", { directory });
  pauseOutsideLock(server.child.pid, pool.store);
  try {
    const result = add.submit(1, 2);
    await pool.close({ drain: true, timeout: 1 });
    await expect(pool.get(result)).rejects.toThrow(TaskCancelledError);
  } finally {
    process.kill(server.child.pid, "SIGCONT");
  }
});

test("after a signal to its whole process group, a program drains its pool and exits by itself", async () => {
  using app = new AppFolder({
    "tasks.ts": `
      import { existsSync, writeFileSync } from "node:fs";
      import { task } from "plasmid-store/tasks";
      export const gated = task(import.meta, "gated", async value => {
        writeFileSync("started", "");
        while (!existsSync("closing")) await Bun.sleep(5);
        return value;
      });`,
    "main.ts": `
      import { Pool } from "plasmid-store/tasks";
      import { gated } from "./tasks.ts";
      const pool = await Pool.open("group", { workers: 1, capacity: "16MiB" });
      process.once("SIGINT", async () => {
        await Promise.all([pool.close({ drain: true, timeout: "1h" }), Bun.write("closing", "")]);
        ${report("await pool.store.get(refs)")}
      });
      const refs = [1, 2, 3].map(value => gated.submit(value));`,
  });
  await using child = app.spawn(["setsid", process.execPath, "main.ts"]);
  await until(() => existsSync(join(app.path, "started")));
  process.kill(-child.pid, "SIGINT");
  const { stdout, stderr } = await outputOf(child);
  expect([stdout, stderr, await child.exited]).toEqual(["result: [1,2,3]\n", "", 0]);
}, 30_000);
