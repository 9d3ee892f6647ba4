import { afterAll, afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { availableParallelism } from "node:os";
import { InvalidArgumentError, type Store } from "../../../src/index.ts";
import { cpuQuota } from "../../../src/store/wait/spare-core.ts";
import { WakeLoop } from "../../../src/store/wait/wake-loop.ts";
import { Pool, type PoolOptions, WorkerDiedError } from "../../../src/tasks/index.ts";
import { MessageLink } from "../../../src/tasks/protocol/message-link.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../../store/fresh.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { EAGER_POLLING, ownTimeouts, workerTimeouts } from "../../support/timeouts.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

cleanUpAfterEach();
afterEach(() => void mock.restore());

const eager = [ownTimeouts(EAGER_POLLING), workerTimeouts(EAGER_POLLING)];
afterAll(() => {
  for (const each of eager) each[Symbol.dispose]();
});

const openPool = (options?: PoolOptions) =>
  Pool.open(freshName(), { workers: 1, capacity: "16MiB", lifetime: "last-close", directory, ...options });

/** Makes calls until one ends while a source of this class is polled. */
async function callUntilPolled(type: typeof MessageLink | typeof WakeLoop, call: (i: number) => Promise<void>) {
  const marks = spyOn(type.prototype, "setPolled");
  const polls = spyOn(type.prototype, "poll");
  await until(async () => {
    for (let i = 0; i < 50; i++) {
      polls.mockClear();
      await call(i);
      if (polls.mock.results.some(({ value }) => value) && marks.mock.calls.at(-1)?.[0]) return true;
    }
    return false;
  });
  polls.mockRestore();
  return marks;
}

const addUntilPolled = (pool: Pool) =>
  callUntilPolled(MessageLink, async i => expect(await pool.run(tasks.add, i, 1)).toBe(i + 1));

describe.skipIf(Math.min(availableParallelism(), cpuQuota()) < 2)("while calls follow each other quickly", () => {
  test("the host polls for their replies, and stops when they end", async () => {
    await using pool = await openPool();
    const marks = await addUntilPolled(pool);
    const results = await Promise.all([pool.run(tasks.add, 1, 1), pool.map(tasks.lengthOf, Array(50).fill([1]))]);
    expect(results).toEqual([2, Array(50).fill(1)]);
    await until(() => marks.mock.calls.at(-1)![0] === false);
    expect(await pool.run(tasks.add, 2, 2)).toBe(4);
  });

  test("the host stops polling for a worker that has exited", async () => {
    using _endless = ownTimeouts({ pollMs: FOREVER_MS });
    const pool = await openPool();
    const marks = await addUntilPolled(pool);
    await pool.close();
    await until(() => marks.mock.calls.at(-1)![0] === false);
  });

  test("a worker polls for its next call", async () => {
    await using pool = await openPool();
    await until(async () => {
      const before = await pool.run(tasks.channelMessageCount);
      for (let i = 0; i < 50; i++) await pool.run(tasks.add, i, 1);
      return (await pool.run(tasks.channelMessageCount)) - before < 25;
    });
  });

  test.each(["value", "ref"])("a caller polls for the %s from an actor, whose calls stay in order", async form => {
    await using pool = await openPool();
    await using counter = await tasks.Counter.create();
    let count = 0;
    const add = () => (form === "ref" ? pool.get(counter.call.add(1)) : counter.add(1));
    await callUntilPolled(form === "ref" ? WakeLoop : MessageLink, async () => expect(await add()).toBe(++count));
    const later = Array.from({ length: 200 }, async (_, i) => Bun.sleep(i % 2).then(() => [++count, counter.add(1)]));
    for (const [expected, result] of await Promise.all(later)) expect(await result).toBe(expected as number);
  });

  test("a worker that is stopped gets its calls later, and one that is killed is replaced", async () => {
    await using pool = await openPool();
    const pid = await pool.run(tasks.pidOf);
    await addUntilPolled(pool);
    pauseOutsideLock(pid, pool.store);
    const sums: Promise<number>[] = [];
    for (let i = 0; i < 20; i++) await Bun.sleep(sums.push(pool.run(tasks.add, i, 0)) % 2);
    process.kill(pid, "SIGCONT");
    expect(await Promise.all(sums)).toEqual(sums.map((_, i) => i));
    await addUntilPolled(pool);
    await expect(pool.run(tasks.die)).rejects.toThrow(WorkerDiedError);
    expect(await pool.run(tasks.pidOf)).not.toBe(pid);
  });

  test("the other Stores of the thread miss no wake-up, even if the polled one is closed", async () => {
    const other = freshStore({ polling: false });
    const [polled, writer] = [sameStore(other), sameStore(other)];
    const handOver = async (reader: Store, name: string) => {
      const value = reader.get(name, { timeout: 30_000 });
      writer.put(1, { name, pin: true });
      expect(await value).toBe(1);
    };
    let count = 0;
    await callUntilPolled(WakeLoop, () => handOver(polled, `${count++}`));
    const [beside, after] = ["beside", "after"].map(name => other.get(name, { timeout: 30_000 }));
    writer.put(2, { name: "beside", pin: true });
    polled.close();
    expect(await beside).toBe(2);
    writer.put(3, { name: "after", pin: true });
    expect(await after).toBe(3);
  });
});

test("a wake-up is found even if it was counted just before polling began", async () => {
  const store = freshStore({ polling: false });
  const holds = spyOn(WakeLoop.prototype, "hold");
  const value = store.get("name", { timeout: 30_000 });
  const loop = holds.mock.contexts[0] as WakeLoop;
  store.put(1, { name: "name", pin: true });
  loop.setPolled(true);
  expect(loop.poll()).toBe(true);
  loop.setPolled(false);
  expect(await value).toBe(1);
});

test("with polling: false, neither the host nor its workers poll", async () => {
  await using pool = await openPool({ polling: false });
  const marks = [MessageLink, WakeLoop].map(type => spyOn(type.prototype, "setPolled"));
  for (let i = 0; i < 100; i++)
    expect([await pool.run(tasks.add, i, 0), await pool.get(tasks.add.submit(i, 0))]).toEqual([i, i]);
  // The polling for an earlier test's pool may end meanwhile, but none begins.
  expect(marks.flatMap(mark => mark.mock.calls).filter(([isPolled]) => isPolled)).toEqual([]);
  expect(await pool.run(tasks.pollingModes)).toEqual([false, "0"]);
  await expect(openPool({ polling: "off" as never })).rejects.toThrow(InvalidArgumentError);
});
