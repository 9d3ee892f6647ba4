import { expect, test } from "bun:test";
import { ownBytes } from "../../../scripts/support/own-bytes.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { scaled } from "../../support/long.ts";
import { add, busy, Counter, collect, fail } from "../defined.ts";

cleanUpAfterEach();

/** The number of tasks. `verify:soak` sets 1,000,000. */
const TASKS = Number(process.env.PLASMID_TASKS_MEMORY_COUNT ?? scaled(40_000, 100_000));
const AT_ONCE = 1000;
/** This leaves space for garbage that is not collected yet. A leak of 700 bytes in each task exceeds it with 40,000 tasks, and one of 300 bytes with 100,000. */
const MOST_GROWTH = 20_000_000;

test(`${TASKS} tasks do not increase the memory use of the program and its workers`, async () => {
  await using pool = await Pool.open("steady", { workers: 2, capacity: "64MiB", lifetime: "last-close", directory });
  await using counter = await Counter.create();
  const pids = new Set([process.pid]);
  // Successive tasks stay on one worker, so run two at a time.
  while (pids.size < 3) for (const pid of await pool.store.get([busy.submit(50), busy.submit(50)])) pids.add(pid);

  const work = async (count: number) => {
    for (let done = 0; done < count; done += AT_ONCE) {
      const refs = Array.from({ length: AT_ONCE - 20 }, (_, i) => add.submit(i, done));
      const others = Array.from({ length: 10 }, () => [pool.get(fail.submit("x")), counter.add(1)]).flat();
      const ended = Promise.allSettled(others);
      expect((await pool.store.get(refs)).at(-1)).toBe(done + AT_ONCE - 21);
      await ended;
    }
  };
  // The allocator returns pages to the system some time after a collection.
  const measure = async () => {
    const rounds: number[][] = [];
    for (let i = 0; i < 6; i++) {
      await Promise.all(Array.from({ length: 8 }, () => pool.get(collect.submit())));
      Bun.gc(true);
      await Bun.sleep(100);
      rounds.push([...pids].map(pid => ownBytes(pid)));
    }
    return [...pids].map((_, i) => Math.min(...rounds.map(bytes => bytes[i]!)));
  };
  await work(TASKS / 4);
  const before = await measure();
  await work((TASKS * 3) / 4);
  const growth = (await measure()).map((bytes, i) => bytes - before[i]!);
  expect(Math.max(...growth)).toBeLessThan(MOST_GROWTH);
  pool.store.check();
}, 600_000);
