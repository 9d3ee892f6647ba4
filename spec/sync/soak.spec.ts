import { expect, test } from "bun:test";
import { join } from "node:path";
import { Counter, Lock, listLocks } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { type Body, type Child, startProcess } from "../store/process.ts";
import { randomFrom, SEED } from "../support/random.ts";

/** The seconds that the test lasts. `verify:soak` sets 300. */
const SECONDS = Number(process.env.PLASMID_SYNC_SOAK_SECONDS ?? 7);

const PROCESSES = 4;
const PERMITS = 2;
const SYNC = join(import.meta.dir, "..", "..", "src", "sync", "index.ts");

cleanUpAfterEach();

/** Uses a lock and a semaphore until the test ends, and reports each fault that it finds. */
const worker: Body<[string, string, string, number]> = async (
  { plasmid, say, hear },
  sync,
  directory,
  name,
  permits,
) => {
  const { Counter, Lock, Semaphore } = (await import(sync)) as typeof import("../../src/sync/index.ts");
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const tokens = new Counter(store, "last token");
  const counted = new Counter(store, "counted");
  const slots = new Semaphore(store, "slots", { permits });
  let isOver = false;
  void hear().then(() => {
    isOver = true;
  });
  let uses = 0;
  const useLock = async () => {
    using lock = await Lock.acquire(store, "job");
    // Each step relies on the fact that no other process has the lock.
    const last = tokens.value;
    if (last >= BigInt(lock.token)) say(`the token ${lock.token} comes after ${last}`);
    if (!tokens.compareAndSet(last, BigInt(lock.token))) say("another process changed the token");
    const count = counted.value;
    if (uses++ % 50 === 0) await Bun.sleep(1);
    if (!counted.compareAndSet(count, count + 1n)) say("another process counted");
  };
  const useSlot = async () => {
    using _ = await slots.acquire();
    await Bun.sleep(0);
  };
  const repeat = async (work: () => Promise<void>) => {
    while (!isOver) await work();
  };
  say("here");
  await Promise.all([repeat(useLock), repeat(useLock), repeat(useSlot), repeat(useSlot)]);
  say(`uses ${uses}`);
  process.exit(0);
};

test(
  `a lock never has two owners in ${SECONDS} s of kills and stops (PLASMID_TEST_SEED=${SEED})`,
  async () => {
    const store = freshStore();
    const random = randomFrom(SEED);
    const said: string[] = [];
    const start = async (): Promise<Child> => {
      const child = startProcess(worker, SYNC, directory, store.name, PERMITS);
      expect(await child.line()).toBe("here");
      return child;
    };
    const listen = async (child: Child) => {
      for (;;) {
        const line = await child.line().catch(() => undefined);
        if (line === undefined) return;
        said.push(line);
      }
    };
    const children = await Promise.all(Array.from({ length: PROCESSES }, start));
    const ends = children.map(listen);
    const counted = new Counter(store, "counted");
    let kills = 0;
    for (const end = performance.now() + SECONDS * 1000; performance.now() < end;) {
      await Bun.sleep(random(200));
      const i = random(PROCESSES);
      const before = counted.value;
      if (random(3) === 0) {
        children[i]!.signal("SIGSTOP");
        await Bun.sleep(random(150));
        children[i]!.signal("SIGCONT");
      } else {
        await children[i]!.kill();
        children[i] = await start();
        ends.push(listen(children[i]!));
        kills++;
      }
      for (const { owners, name } of listLocks(store)) {
        const permits = owners.reduce((sum, owner) => sum + owner.permits, 0);
        expect({ name, isTooMany: permits > (name === "slots" ? PERMITS : 1) }).toEqual({ name, isTooMany: false });
      }
      // The other processes must continue.
      while (counted.value === before) await Bun.sleep(1);
    }
    for (const child of children) child.send("end");
    await Promise.all(ends);
    expect(said.filter(line => !line.startsWith("uses "))).toEqual([]);
    expect(said).toHaveLength(PROCESSES);
    expect(kills).toBeGreaterThan(0);
    expect(listLocks(store)).toEqual([]);
    expect(Lock.tryAcquire(store, "job")?.held).toBe(true);
    store.check();
  },
  (SECONDS + 60) * 1000,
);
