/** A generator stops once nobody can read its stream, and not before. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { Pool, type PoolClient, TaskCancelledError } from "../../../src/tasks/index.ts";
import { isPending } from "../../../src/tasks/protocol/arguments.ts";
import { TestCluster } from "../../cluster/cluster.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { directory, freshName } from "../../store/fresh.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { fail, numbers } from "../defined.ts";
import {
  countOnceOpen,
  type Ending,
  Keeper,
  opener,
  peeker,
  sink,
  slowNumbers,
  source,
  submitter,
  unlucky,
} from "../generator-tasks.ts";

const SERVE = ["--capacity", "16MiB", "--workers", "2", "--modules", join(root, "spec")];
const TIMEOUT_MS = 120_000;

const logs = temporaryFolder("unread");
afterAll(() => logs[Symbol.dispose]());

const newLog = () => join(logs.path, crypto.randomUUID());
const textOf = (log: string) => (existsSync(log) ? readFileSync(log, "utf8") : "");
const untilLogged = (log: string, text: string) => until(() => textOf(log).includes(text));
const range = (count: number) => Array.from({ length: count }, (_, i) => i);

const KINDS = ["no workers", "workers", "a server", ...(withoutDirectory ? [] : ["a cluster"])];

describe.each(KINDS)("with %s", kind => {
  const stack = new AsyncDisposableStack();
  const canCrash = kind !== "no workers";
  let pool: PoolClient;
  /** In a cluster, the source, the sink and this process are on three nodes. */
  let places: ({ near: ObjectRef } | undefined)[] = [];

  beforeAll(async () => {
    if (kind === "a cluster") {
      const [own, ...others] = stack.use(await TestCluster.start(3, SERVE)).nodes;
      pool = stack.use(await Pool.connect("main", { directory: own!.folder.path }));
      places = others.map(({ store }) => ({ near: pool.store.parse(String(store.put(0, { pin: true }))) }));
    } else if (kind === "a server") {
      const { path } = stack.use(new TestFolder());
      stack.use(await ServeProcess.start(path, ["main", ...SERVE]));
      pool = stack.use(await Pool.connect("main", { directory: path }));
    } else {
      const options = { capacity: "16MiB", lifetime: "last-close", directory, workers: canCrash ? 2 : 0 } as const;
      pool = stack.use(await Pool.open(freshName(), options));
    }
  }, TIMEOUT_MS);
  afterAll(() => stack.disposeAsync(), TIMEOUT_MS);

  const start = (log: string, count = Infinity) => source.with({ ...places[0] }).submit(log, count);
  const reader = (signal?: AbortSignal) => sink.with({ ...places[1], ...(signal && { signal }) });

  /** Starts a source, and gives its only copy to `use`. Resolves to its log and `done`. */
  async function giveAway(use: (stream: ReturnType<typeof start>) => Promise<unknown>, count?: number) {
    const log = newLog();
    const stream = start(log, count);
    await untilLogged(log, "started");
    await use(stream).catch(() => undefined);
    return { log, done: stream.done };
  }

  test(
    "a generator stops when its last holder is gone",
    async () => {
      const endings: Ending[] = canCrash ? ["return", "throw", "crash"] : ["return", "throw"];
      const cases = [];
      for (const ending of endings)
        for (const count of [0, 3])
          cases.push(await giveAway(stream => pool.run(reader(), stream, count, ending), count || undefined));
      cases.push(await giveAway(stream => pool.run(peeker, stream)));
      // These sinks never start.
      cases.push(await giveAway(stream => pool.run(reader(AbortSignal.abort()), stream, 1, "return")));
      cases.push(await giveAway(stream => pool.run(reader(), stream, fail.submit("no count") as never, "return")));
      for (const count of canCrash ? [0, 3] : []) {
        const [hanging, controller] = [newLog(), new AbortController()];
        void untilLogged(hanging, "hanging").then(() => controller.abort());
        cases.push(await giveAway(stream => pool.run(reader(controller.signal), stream, count, "hang", hanging)));
      }
      const submitted = (canCrash ? (["return", "crash"] as const) : (["return"] as const)).map(ending => {
        const log = newLog();
        return pool.run(submitter, log, ending).then(
          () => log,
          () => log,
        );
      });
      for (const log of [...cases.map(({ log }) => log), ...(await Promise.all(submitted))])
        await untilLogged(log, "stopped");
      const [unread, left] = cases;
      const error = await pool.get(unread!.done).catch(error => error);
      expect(error).toBeInstanceOf(TaskCancelledError);
      expect(error.message).toContain('task "source" was cancelled: nobody can read its stream any more');
      expect(await pool.get(left!.done)).toBe(3);
    },
    TIMEOUT_MS,
  );

  test(
    "a second loop over a stream that the first has stopped fails instead of ending early",
    async () => {
      const stream = numbers.with({ ...places[0] }).submit(100);
      for await (const _ of stream) break;
      const count = await pool.get(stream.done);
      const rest: ObjectRef<number>[] = [];
      const readOn = async () => {
        for await (const ref of stream) rest.push(ref);
      };
      await expect(readOn()).rejects.toThrow("its reader left the loop");
      expect([count < 100, rest.length]).toEqual([true, count - 1]);
    },
    TIMEOUT_MS,
  );

  test(
    "a generator goes on while anything can read it",
    async () => {
      await using keeper = await Keeper.create();
      const gate = newLog();
      const own = start(newLog());
      await pool.run(reader(), own, 0, "throw").catch(() => undefined);
      const returned = opener.submit(newLog());
      await giveAway(stream => keeper.keep(stream));
      // With a priority, even a pool without workers starts other tasks while this one waits.
      const queued = sink
        .with({ ...places[1], priority: 1 })
        .submit(start(newLog()), countOnceOpen.submit(gate, 50), "return");
      // Each of these takes the collections and polls that would also stop the others.
      for (const _ of range(2))
        await untilLogged((await giveAway(s => pool.run(reader(), s, 0, "throw"))).log, "stopped");
      expect(await pool.run(reader(), own, 50, "return")).toEqual(range(50));
      expect(await pool.run(reader(), (await pool.get(returned)).stream, 50, "return")).toEqual(range(50));
      expect(await keeper.read(50)).toEqual(range(50));
      writeFileSync(gate, "");
      expect(await pool.get(queued)).toEqual(range(50));
    },
    TIMEOUT_MS,
  );

  // Another node learns of that only after the start.
  if (kind !== "a cluster")
    test(
      "a generator whose stream is gone before it starts is cancelled, even if it has retries",
      async () => {
        const [log, gate] = [newLog(), newLog()];
        const submit = () => {
          const stream = unlucky.with({ priority: 1 }).submit(log, "throw", countOnceOpen.submit(gate, 0), 0);
          pool.store.put([stream])[Symbol.dispose]();
          return stream.done;
        };
        const done = submit();
        const { cell } = [...pool.streams].at(-1)!;
        await until(() => !isPending(pool.store, cell));
        writeFileSync(gate, "");
        await expect(pool.get(done)).rejects.toThrow(/nobody can read its stream/);
      },
      TIMEOUT_MS,
    );

  test(
    "`done` says why a generator was cancelled whose stream its caller has dropped",
    async () => {
      const { done } = start(newLog());
      const collector = setInterval(() => Bun.gc(true), 100);
      const error = await pool.get(done).catch(error => error);
      clearInterval(collector);
      expect(error.message).toContain("nobody can read its stream any more. Hold the stream");
    },
    TIMEOUT_MS,
  );

  test(
    "a generator stops when an actor drops its stream, or stops",
    async () => {
      const keeper = await Keeper.create();
      const dropped = await giveAway(stream => keeper.keep(stream));
      const kept = await giveAway(stream => keeper.keep(stream));
      await untilLogged(dropped.log, "stopped");
      expect(textOf(kept.log)).toBe("started ");
      await keeper[Symbol.asyncDispose]();
      await untilLogged(kept.log, "stopped");
    },
    TIMEOUT_MS,
  );

  test(
    "the reader that loses a stream to another does not stop its generator",
    async () => {
      for (const _ of range(5)) {
        const stream = slowNumbers.with({ ...places[0] }).submit(60, 1);
        const reads = [reader(), sink].map(one => pool.run(one, stream, Infinity, "return"));
        const outcomes = await Promise.all(reads.map(read => read.catch(error => error.cause.message)));
        expect(outcomes).toContainEqual(range(60));
        // On two nodes, both may get each value before they learn of each other.
        if (kind === "a cluster" && outcomes.every(Array.isArray)) expect(outcomes[0]).toEqual(outcomes[1]);
        else expect(outcomes).toContainEqual(expect.stringMatching(/This stream already has a reader/));
      }
    },
    TIMEOUT_MS,
  );
});
