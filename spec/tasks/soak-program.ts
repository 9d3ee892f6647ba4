/**
 * A program of the soak test: `soak-program.ts open|connect DIRECTORY FOLDER SEED`. It works while its workers are killed, until a line arrives
 * at its standard input or its server has ended. It prints faults, the processes of its workers, and in the end the number of its steps.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type ConnectedPool, Pool, type PoolClient, task } from "../../src/tasks/index.ts";
import { type Random, randomFrom } from "../support/random.ts";
import * as tasks from "./defined.ts";

/** Steps that run at once. */
const LOOPS = 4;
/** A result that takes longer will never arrive. */
const PATIENCE = { timeout: 30_000 };
/** A program that goes on for so long after its end was wanted never ends. */
const END_MS = 60_000;

/** It gives its value whatever happens to the workers. */
const sure = task(import.meta, "sure", (a: number, b: number) => a + b, { idempotent: true, retries: 1000 });
const sureDouble = task(import.meta, "sureDouble", (a: number) => a * 2, { idempotent: true, retries: 1000 });
const once = task(import.meta, "once", (file: string) => {
  appendFileSync(file, "x");
  return 1;
});

type Step = (pool: PoolClient, random: Random, file: string) => Promise<unknown>;

function check(holds: boolean, what: string): void {
  if (!holds) throw new Error(what);
}

/** The first steps use only idempotent tasks, which never fail. */
const SURE_STEPS = 3;

const steps: Step[] = [
  async (pool, random) => {
    let ref = sure.submit(0, 1);
    const length = random(20);
    for (let i = 0; i < length; i++) ref = sure.submit(ref, i % 2 === 0 ? 1 : sure.submit(0, 1));
    check((await pool.get(ref, PATIENCE)) === length + 1, "a chain gives the wrong sum");
  },
  async (pool, random) => {
    const items = Array.from({ length: random(50) }, (_, i) => i);
    const doubled = await pool.map(sureDouble, items, { chunk: 1 + random(5) });
    check(
      Bun.deepEquals(
        doubled,
        items.map(i => i * 2),
      ),
      "map gives the wrong results",
    );
  },
  // Calls in quick succession, which go through shared memory.
  async (pool, random) => {
    for (let i = 0, count = random(200); i < count; i++)
      check((await pool.run(sure, i, 1)) === i + 1, "one of many calls gives the wrong sum");
  },
  async (pool, random) => {
    const length = 1 + random(100_000);
    const sum = await pool.get(tasks.sum.submit(tasks.fill.submit(length, 2)), PATIENCE);
    check(sum === length * 2, "an array has the wrong sum");
  },
  async pool => check((await pool.get(tasks.tree.submit(3), PATIENCE)) === 8, "a tree gives the wrong sum"),
  async (pool, random) => {
    let next = 0;
    const last = random(100);
    for await (const ref of tasks.numbers.submit(100)) {
      check((await pool.get(ref, PATIENCE)) === next++, "a generator gives the wrong value");
      if (next > last) break;
    }
  },
  async (pool, random) => {
    const refs = Array.from({ length: 20 }, () => tasks.sleep.submit(random(3)));
    for (const ref of refs) if (random(2) === 0) pool.cancel(ref);
    await Promise.allSettled(refs.map(ref => pool.get(ref, PATIENCE)));
  },
  async (_, random) => {
    await using counter = await tasks.Counter.create({ restarts: random(3) });
    for (let i = 0; i < 100; i++) check((await counter.add(1)) <= i + 1, "an actor counts too far");
  },
  async (pool, _random, file) => {
    const runs = () => (existsSync(file) ? readFileSync(file, "utf8").length : 0);
    const found = await pool.get(once.submit(file), PATIENCE).catch(error => error);
    check(runs() === 1 || (runs() === 0 && found !== 1), `a task ran ${runs()} times, and gave ${found}`);
    if (found !== 1) throw found;
  },
];

/** The errors that the death of a worker or of the server may cause. */
const EXPECTED = new Set(["WorkerDiedError", "ActorDiedError", "ObjectLostError", "TaskCancelledError"]);

if (import.meta.main) {
  const [how, directory, folder, seed] = process.argv.slice(2) as [string, string, string, string];
  let isOver = false;
  const say = (line: object) => console.log(JSON.stringify(line));
  /** The steps that go on. */
  const running = new Set<string>();
  process.stdin.once("data", () => {
    isOver = true;
    setTimeout(() => {
      say({
        fault: `a program never ends: ${[...running].join(", ")}, ${"progress" in pool ? JSON.stringify(pool.progress()) : "connected"}`,
      });
      process.exit(1);
    }, END_MS).unref();
  });
  const connect = (): Promise<ConnectedPool> =>
    Pool.connect("main", { directory }).catch(error => {
      if (error.name !== "NodeUnavailableError") throw error;
      return Bun.sleep(20).then(connect); // The server has just been killed.
    });
  const pool = how === "open" ? await Pool.open("main", { workers: 2, directory }) : await connect();
  let count = 0;
  const work = async (random: Random, loop: number) => {
    for (let i = 0; !isOver; i++) {
      const at = random(steps.length);
      const step = `step ${at} of loop ${loop}`;
      running.add(step);
      try {
        await steps[at]!(pool, random, join(folder, `${process.pid}-${loop}-${i}`));
        count++;
      } catch (error) {
        const { name, message } = error as Error;
        const isExpected = at >= SURE_STEPS && EXPECTED.has(name);
        if (!isExpected) say({ fault: `step ${at}: ${name}: ${message}` });
      } finally {
        running.delete(step);
      }
    }
  };
  say({ ready: true });
  const loops = Array.from({ length: LOOPS }, (_, loop) => work(randomFrom(Number(seed) * LOOPS + loop), loop));
  while (!isOver && how === "open") {
    running.add("the process of a worker");
    const pid = await pool.get(tasks.pidOf.submit()).catch(() => undefined);
    running.delete("the process of a worker");
    if (pid !== undefined) say({ worker: pid });
    await Bun.sleep(50);
  }
  await Promise.all(loops);
  running.add("the pool's end");
  await pool.close();
  say({ count });
  process.exit();
}
