import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { NodeUnavailableError, ObjectLostError, type ObjectRef } from "../../../src/index.ts";
import { type ConnectedPool, Pool, TaskError, WorkerDiedError } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { type Random, randomFrom, SEED } from "../../support/random.ts";
import * as tasks from "../../tasks/defined.ts";
import { TestCluster, type TestNode } from "../cluster.ts";

/** The seconds that the test lasts. `verify:soak` sets 300. */
const SECONDS = Number(process.env.PLASMID_TASKS_SOAK_SECONDS ?? 10);
/** Every result arrives sooner than this, even though nodes die. */
const LONG_MS = 30_000;
const PROGRAMS = 6;

/** Returns whether the death of a node explains an error. */
function isExpected(error: unknown): boolean {
  if (error instanceof TaskError) return isExpected(error.cause);
  return [WorkerDiedError, ObjectLostError, NodeUnavailableError].some(Kind => error instanceof Kind);
}

/** The work of one caller. Each function returns a fault, or a false value. */
const WORK: ((pool: ConnectedPool, near: ObjectRef, random: Random) => Promise<unknown>)[] = [
  async (pool, near, random) => {
    const count = 1 + random(6);
    let last: ObjectRef<number> = tasks.add.with({ near }).submit(0, 1);
    for (let i = 1; i < count; i++) last = (random(2) === 0 ? tasks.add : tasks.add.with({ near })).submit(last, 1);
    const found = await pool.get(last);
    return found !== count && `a chain of ${count} gives ${found}`;
  },
  async (pool, near, random) => {
    const ms = random(200);
    const found = await pool.get(tasks.patiently.with({ near }).submit(ms));
    return found !== ms && `a patient task of ${ms} gives ${found}`;
  },
  async (pool, near, random) => {
    const value = random(100);
    const found = await pool.get(tasks.sum.submit(tasks.fill.with({ near }).submit(100_000, value)));
    return found !== value * 100_000 && `the sum of ${value} is ${found}`;
  },
  async (pool, near, random) => {
    const count = random(150);
    let next = 0;
    for await (const ref of tasks.numbers.with({ near }).submit(count)) {
      const found = await pool.get(ref);
      if (found !== next++) return `value ${next - 1} of a generator is ${found}`;
    }
    return next !== count && `a generator ends after ${next} of ${count}`;
  },
];

describe.skipIf(withoutDirectory)("tasks of three nodes", () => {
  test(
    `finish while two of the nodes are killed for ${SECONDS} s (PLASMID_TEST_SEED=${SEED})`,
    async () => {
      const options = ["--capacity", "64MiB", "--workers", "1", "--modules", join(root, "spec")];
      await using cluster = await TestCluster.start(3, options, { timeouts: DEFAULT_TIMEOUTS });
      const [home, ...others] = cluster.nodes as [TestNode, TestNode, TestNode];
      await using pool = await Pool.connect("main", { directory: home.folder.path });
      const random = randomFrom(SEED);
      const faults: string[] = [];
      let done = 0;
      const end = performance.now() + SECONDS * 1000;
      const program = async () => {
        while (performance.now() < end && faults.length === 0) {
          const which = random(WORK.length);
          const near = pool.store.parse(String(others[random(2)]!.store.put("here", { pin: true })));
          const late = Promise.withResolvers<string>();
          const timer = setTimeout(() => late.resolve("hangs"), LONG_MS);
          const work = WORK[which]!(pool, near, random).catch(error => !isExpected(error) && String(error));
          const fault = await Promise.race([work, late.promise]);
          clearTimeout(timer);
          if (fault) faults.push(`work ${which}: ${fault}`);
          done++;
        }
      };
      const programs = Array.from({ length: PROGRAMS }, program);
      while (performance.now() < end - 2000) {
        await Bun.sleep(500 + random(1500));
        const node = others[random(2)]!;
        await node.kill();
        await Bun.sleep(random(2) * random(3000));
        await node.start();
      }
      await Promise.all(programs);
      expect(faults).toEqual([]);
      expect(done).toBeGreaterThan(PROGRAMS);
    },
    (SECONDS + 90) * 1000,
  );
});
