/** Disposal waits for the calls whatever has failed before, and warns if it may be delaying an error. */
import { afterAll, beforeEach, describe, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { AbortedError, EncodeError, type ObjectRef, TimedOutError } from "../../../src/index.ts";
import { type ConnectedPool, Pool, TaskError } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import { Clerks, failing, failingStream, failsOrHangs, noteLater } from "../closing-tasks.ts";
import { add, gated } from "../defined.ts";
import { errorOf } from "../pool-kinds.ts";

type AnyPool = Pool | ConnectedPool;

const stores = new TestFolder();
const files = temporaryFolder("failed-waits");
const directory = stores.path;
const modules = join(import.meta.dir, "..");
const flags = ["--capacity=16MiB", "--workers=1", "--modules", modules];
const server = await ServeProcess.start(directory, flags);
const patience = ownTimeouts({ closeMs: FOREVER_MS, slowCloseMs: 20 });
const warnings: string[] = [];
const listener = ({ code, message }: NodeJS.ErrnoException) => code === "PLASMID_SLOW_CLOSE" && warnings.push(message);
process.on("warning", listener);

afterAll(async () => {
  process.off("warning", listener);
  patience[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
  stores[Symbol.dispose]();
  files[Symbol.dispose]();
});

beforeEach(() => void warnings.splice(0));

let fileCount = 0;
const newFile = () => join(files.path, `file-${fileCount++}`);
const notesIn = (file: string) => (existsSync(file) ? readFileSync(file, "utf8").length : 0);
const own = { directory, capacity: "16MiB", lifetime: "last-close" } as const;

const POOLS: [string, () => Promise<AnyPool>][] = [
  ["a pool with workers", () => Pool.open("own", { ...own, workers: 1 })],
  ["a pool without workers", () => Pool.open("own", { ...own, workers: 0 })],
  ["a server's pool", () => Pool.connect("main", { directory })],
];

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);
const ADVICE = "catch (error) { await pool.close({ drain: false }); throw error; }";

/** Each gets the result of a call that runs only after the warning. */
const FAILURES: [string, new (...args: never[]) => Error, (pool: AnyPool, late: ObjectRef) => unknown][] = [
  ["a get of a list", TaskError, (pool, late) => pool.get([failing.submit(), late])],
  ["a get that times out", TimedOutError, (pool, late) => pool.get(late, { timeout: 1 })],
  ["a get of the store", TaskError, pool => pool.store.get(failing.submit())],
  ["an aborted wait", AbortedError, (pool, late) => pool.store.wait([late], { signal: AbortSignal.timeout(1) })],
  ["a run", TaskError, pool => pool.run(failing)],
  ["a run that is refused", EncodeError, pool => pool.run(failing, new WeakMap())],
  ["a submit that is refused", EncodeError, () => failing.submit(new WeakMap())],
  ["a map", TaskError, pool => pool.map(failing, [1])],
  ["a mapIterable", TaskError, pool => Array.fromAsync(pool.mapIterable(failing, [1]))],
  ["asCompleted", TimedOutError, (pool, late) => Array.fromAsync(pool.asCompleted([late], { timeout: 1 }))],
  ["a method", TaskError, async () => (await Clerks.create()).fail()],
  ["a stream", TaskError, () => Array.fromAsync(failingStream.submit())],
];

describe.each(POOLS)("%s", (_, open) => {
  /** Submits two calls that end only after a warning. */
  const submitLate = (log: string) => {
    const gate = newFile();
    void until(() => warnings.length > 0).then(() => writeFileSync(gate, ""));
    return noteLater.submit(log, 0, gated.with({ cpus: 0 }).submit(gate, ""));
  };

  test.each(FAILURES)(
    "finishes its calls after the error of %s, and shows that meanwhile",
    async (_, type, fail) => {
      const log = newFile();
      const work = async () => {
        await using pool = await open();
        await fail(pool, submitLate(log));
      };
      const error = await errorOf(work());
      expect([error, notesIn(log)]).toEqual([expect.any(type), 1]);
      expect(warnings).toEqual([expect.stringContaining(`waiting for 2 calls, after this error: ${error}`)]);
      expect(warnings[0]).toContain(ADVICE);
    },
    60_000,
  );

  test("shows a failure that nothing has read", async () => {
    const log = newFile();
    {
      await using pool = await open();
      const failed = failing.submit();
      submitLate(log);
      await pool.store.wait([failed]);
      await pool.close();
      failed[Symbol.dispose]();
    }
    expect([warnings, notesIn(log)]).toEqual([[expect.stringContaining("broken")], 1]);
  }, 60_000);

  test("does not warn without a failure", async () => {
    const log = newFile();
    {
      await using _pool = await open();
      noteLater.submit(log, 200);
    }
    expect([warnings, notesIn(log)]).toEqual([[], 1]);
  }, 60_000);

  test("a handled error cancels neither the other calls of its wait nor pending promises", async () => {
    const log = newFile();
    let other: Promise<unknown>;
    {
      await using pool = await open();
      const refs = [failing.submit(), ...upTo(10).map(() => noteLater.submit(log, 5))];
      other = pool.run(add, 1, 2);
      await errorOf(pool.get(refs));
    }
    expect([notesIn(log), await other]).toEqual([10, 3]);
  }, 60_000);

  describe.each([
    ["an actor", () => Clerks.create()],
    ["a group", () => Clerks.createGroup({ size: 2 })],
  ])("%s", (_, create) => {
    test("finishes its calls after an error, and shows that meanwhile", async () => {
      await using _pool = await open();
      const log = newFile();
      const work = async () => {
        await using clerk = await create();
        await Promise.all([clerk.fail(), ...upTo(3).map(() => clerk.note(log, 0, submitLate(newFile())))]);
      };
      expect([await errorOf(work()), notesIn(log)]).toEqual([expect.any(TaskError), 3]);
      expect(warnings).toEqual([expect.stringMatching(/disposal of an actor .* waiting for 3 calls, .*broken/)]);
    }, 60_000);

    test("lets the error out at once with the warning's advice", async () => {
      const work = async () => {
        await using pool = await open();
        await using clerk = await create();
        try {
          const refs = upTo(20).map(i => failsOrHangs.submit(i));
          await Promise.all([pool.get(refs), clerk.waitForAbort(), clerk.waitForAbort(), pool.run(failsOrHangs, 4)]);
        } catch (error) {
          await pool.close({ drain: false });
          throw error;
        }
      };
      expect([await errorOf(work()), warnings]).toEqual([expect.any(TaskError), []]);
    }, 60_000);
  });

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
});
