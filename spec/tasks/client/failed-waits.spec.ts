/** An error leaves the block of a pool or an actor at once and as itself, and calls that nothing waits for still run. */
import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { AbortedError, EncodeError, TimedOutError } from "../../../src/index.ts";
import { pendingOf } from "../../../src/store/access.ts";
import { type ConnectedPool, Pool, TaskCancelledError, TaskError } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ownTimeouts, timeoutsEnv } from "../../support/timeouts.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import {
  Blockers,
  Clerks,
  failing,
  failingStream,
  failsOrHangs,
  fansOut,
  noteLater,
  supervise,
} from "../closing-tasks.ts";
import { add, gated } from "../defined.ts";
import { errorOf } from "../pool-kinds.ts";

type AnyPool = Pool | ConnectedPool;

const stores = new TestFolder();
const files = temporaryFolder("failed-waits");
const directory = stores.path;
const modules = join(import.meta.dir, "..");
const flags = ["--capacity=16MiB", "--workers=1", "--modules", modules];
const server = await ServeProcess.start(directory, flags, timeoutsEnv({ actorDisposeMs: 50 }));
// A disposal that waits for too much makes its test hang.
const patience = ownTimeouts({ closeMs: FOREVER_MS, actorDisposeMs: 50 });

afterAll(async () => {
  patience[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
  stores[Symbol.dispose]();
  files[Symbol.dispose]();
});

let fileCount = 0;
const newFile = () => join(files.path, `file-${fileCount++}`);
const notesIn = (file: string) => (existsSync(file) ? readFileSync(file, "utf8").length : 0);
const own = { directory, capacity: "16MiB", lifetime: "last-close" } as const;

const POOLS: [string, (options?: { queue: number }) => Promise<AnyPool>][] = [
  ["a pool with workers", options => Pool.open("own", { ...own, workers: 1, ...options })],
  ["a pool without workers", options => Pool.open("own", { ...own, workers: 0, ...options })],
  ["a server's pool", options => Pool.connect("main", { directory, ...options })],
];

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);
/** The fourth call fails, and the later ones never end. */
const batch = (count = 20) => upTo(count).map(i => failsOrHangs.submit(i));
const hanging = () => failsOrHangs.submit(4);
/** Never starts, and so holds no worker. */
const blocked = (pool: AnyPool) => failing.submit(pendingOf(pool.store).promise());
const large = new Uint8Array(3_000_000);

const WAITS: [string, new (...args: never[]) => Error, (pool: AnyPool) => Promise<unknown>, number?][] = [
  ["a get of a list with packed calls", TaskError, pool => pool.get(batch(1500))],
  ["a get that times out", TimedOutError, pool => pool.get([hanging(), hanging()], { timeout: 1 })],
  [
    "a get of refs that are disposed of before the pool",
    TaskError,
    async pool => {
      using refs = new DisposableStack();
      await pool.get(batch().map(ref => refs.use(ref)));
    },
  ],
  [
    "a get of a disposed ref of an actor's call",
    TimedOutError,
    async pool => {
      using ref = (await Clerks.create()).call.waitForAbort();
      await pool.get(ref, { timeout: 1 });
    },
  ],
  ["a get of the store", TaskError, pool => pool.store.get(batch())],
  ["an aborted wait", AbortedError, pool => pool.store.wait([hanging()], { signal: AbortSignal.timeout(1) })],
  ["one of many gets", TaskError, pool => Promise.all(batch().map(ref => pool.get(ref)))],
  ["one of many runs", TaskError, pool => Promise.all(upTo(20).map(i => pool.run(failsOrHangs, i))), 5],
  ["one of many deferred runs", TaskError, pool => Promise.all(upTo(12).map(i => pool.run(failsOrHangs, i, large)))],
  [
    "a run that is refused",
    EncodeError,
    pool => Promise.all([new WeakMap(), 0].map(x => pool.run(failsOrHangs, 4, x))),
  ],
  ["a run beside a map", TaskError, pool => Promise.all([pool.run(failing), pool.map(failsOrHangs as never, [4, 5])])],
  [
    "a get of the root of a graph",
    TimedOutError,
    pool => pool.get(failing.submit({ of: [failing.submit(hanging())] }), { timeout: 1 }),
  ],
  [
    "a run whose input has failed",
    TaskError,
    pool => pool.run(failing, failing.submit(failing.submit()), blocked(pool)),
  ],
  [
    "a get of the arguments of a call that nothing waits for",
    TaskError,
    pool => {
      const refs = batch();
      // Its own failure is expected.
      String(failing.submit(...refs));
      return pool.get(refs);
    },
  ],
  ["asCompleted", TimedOutError, pool => Array.fromAsync(pool.asCompleted([hanging(), hanging()], { timeout: 1 }))],
  [
    "a get in a loop of asCompleted",
    TaskError,
    pool => Array.fromAsync(pool.asCompleted(batch()), ref => pool.get(ref)),
  ],
  ["a task that waits for subtasks", TaskError, pool => pool.get(fansOut.submit(1))],
  ["a method that waits for subtasks", TaskError, async () => (await Clerks.create()).fanOut()],
  ["a stream", TaskError, pool => Promise.all([Array.fromAsync(failingStream.submit()), pool.run(failsOrHangs, 4)])],
];

describe.each(POOLS)("%s", (_, open) => {
  /** Returns what leaves a block that disposes of the pool. */
  const leave = (work: (pool: AnyPool) => Promise<unknown>, queue?: number) =>
    errorOf(
      Promise.try(async () => {
        await using pool = await open(queue === undefined ? undefined : { queue });
        await work(pool);
      }),
    );

  for (const [name, type, wait, queue] of WAITS)
    test(`lets the error of ${name} out`, async () => {
      expect(await leave(wait, queue)).toBeInstanceOf(type);
    }, 60_000);

  test("lets an error out that arrives together with values that lead to further calls", async () => {
    const error = await leave(async pool => {
      const [bad, good, last] = [failing.submit(), add.submit(1, 2), hanging()];
      await pool.store.wait([bad, good]);
      await Promise.all([pool.get([bad, last]), pool.store.get([good]).then(() => pool.run(add, 1, 2))]);
    });
    expect(error).toBeInstanceOf(TaskError);
  }, 60_000);

  test("a signal cancels a call whose result was released, and whose slot has been reused", async () => {
    await using pool = await open();
    const controller = new AbortController();
    failsOrHangs.with({ signal: controller.signal }).submit(4)[Symbol.dispose]();
    const later = upTo(20).map(i => add.submit(i, 0));
    controller.abort();
    expect(await pool.get(later)).toEqual(upTo(20));
  }, 60_000);

  test("rejects the calls that fail together in one turn, so that they can be awaited in any order", async () => {
    await using pool = await open();
    const result = failing.submit();
    const [first, second] = [pool.get(result), pool.get(result)];
    expect([await errorOf(second), await errorOf(first)]).toEqual([expect.any(TaskError), expect.any(TaskError)]);
  }, 60_000);

  test("cancels the subtasks that failed tasks were waiting for at any depth, and no others", async () => {
    const log = newFile();
    expect([await leave(pool => pool.run(fansOut, 2, log)), notesIn(log)]).toEqual([expect.any(TaskError), 2]);
  }, 60_000);

  test("still runs the calls that nothing waits for, and their inputs", async () => {
    const log = newFile();
    let promise: PromiseLike<unknown> | undefined;
    const error = await leave(async pool => {
      const [bad, input] = [failing.submit(), noteLater.submit(log, 100)];
      promise = errorOf(pool.run(failsOrHangs, 4));
      noteLater.submit(log);
      noteLater.submit(log, 0, { input });
      await pool.get([bad, input, hanging()]);
    });
    expect([error, await promise, notesIn(log)]).toEqual([expect.any(TaskError), expect.any(TaskCancelledError), 3]);
  }, 60_000);

  test.each<[string, (pool: AnyPool) => unknown]>([
    ["another call", () => add.submit(1, 2)],
    ["another get", pool => pool.get(pool.store.put(1))],
    ["an explicit close", pool => pool.close()],
  ])(
    "cancels nothing after %s",
    async (_, goOn) => {
      const [log, gate] = [newFile(), newFile()];
      await leave(async pool => {
        const refs = [gated.submit(gate, ""), noteLater.submit(log, 50)];
        void pool.run(noteLater, log);
        await errorOf(pool.get(refs, { timeout: 1 }));
        writeFileSync(gate, "");
        await goOn(pool);
      });
      expect(notesIn(log)).toBe(2);
    },
    60_000,
  );

  test("an actor's disposal cancels only its own calls that are waited for, also in a task", async () => {
    await using pool = await open();
    const log = newFile();
    const other = pool.run(noteLater, log, 200);
    const work = async () => {
      await using clerk = await Clerks.create();
      const calls = [clerk.fail(), clerk.waitForAbort(), pool.get(clerk.call.hang()), clerk.note(log, 0, large)];
      clerk.call.note(log);
      await Promise.all(calls);
    };
    expect(await errorOf(work())).toBeInstanceOf(TaskError);
    await other;
    expect(notesIn(log)).toBe(2);
    expect(await pool.run(supervise)).toBe("TaskError");
  }, 60_000);
});

test.each([POOLS[0]!, POOLS[2]!])(
  "in %s, a blocked actor's dispose method does not hide the error",
  async (_, open) => {
    await using pool = await open();
    const work = async () => {
      await using blocker = await Blockers.create();
      const started = newFile();
      const result = blocker.call.block(started);
      await until(() => existsSync(started));
      await pool.get(result, { timeout: 1 });
    };
    expect(await errorOf(work())).toBeInstanceOf(TimedOutError);
  },
  60_000,
);
