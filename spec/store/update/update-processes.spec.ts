import { expect, test } from "bun:test";
import { SharedMap } from "../../../src/collections/index.ts";
import type { Store } from "../../../src/index.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { scaled } from "../../support/long.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";
import { type Io, startProcess } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

/** How many updates each writer has made. */
type Counts = Record<string, number>;

function count(writer: string) {
  return (counts: Counts = {}) => ({ ...counts, [writer]: (counts[writer] ?? 0) + 1 });
}

/** Counts its updates in "n" until the name "stop" is bound, and then reports how many it made. */
async function updateQuickly({ plasmid, say }: Io, name: string, directory: string, writer: string) {
  const store = plasmid.Store.open(name, { directory });
  const change = (counts: Counts = {}) => ({ ...counts, [writer]: (counts[writer] ?? 0) + 1 });
  say("ready");
  let updates = 0;
  for (; !store.contains("stop"); updates++) {
    if (writer === "async") await store.updateAsync("n", change);
    else store.update("n", change);
  }
  say(updates);
}

function countOf(store: Store, writer: string): number {
  return store.peek<Counts>("n")?.[writer] ?? 0;
}

test("no update is lost, fast updates do not starve slow ones, and killed updaters leak no objects", async () => {
  const store = freshStore();
  store.update("n", count("first"), { pin: true });
  const start = (writer: string) => startProcess(updateQuickly, store.name, directory, writer);
  const survivors = [start("sync"), start("async")];
  for (let round = 0; round < scaled(1, 10); round++) {
    const victim = start(`victim ${round}`);
    // In an emulator, starting takes most of the time that `until` allows.
    for (const child of round === 0 ? [...survivors, victim] : [victim]) await child.line();
    await until(() => ["sync", "async", `victim ${round}`].every(writer => countOf(store, writer) > 100));
    store.update<Counts>("n", counts => {
      Bun.sleepSync(20);
      return count("slow")(counts);
    });
    await store.updateAsync<Counts>("n", counts => Bun.sleep(20).then(() => count("slow")(counts)));
    await victim.kill();
  }
  store.put(1, { name: "stop", pin: true });
  const [sync, async] = await Promise.all(survivors.map(survivor => survivor.json<number>()));
  await Promise.all(survivors.map(survivor => survivor.exited));
  expect(store.peek("n")).toMatchObject({ first: 1, sync, async, slow: 2 * scaled(1, 10) });
  const objects = [...store.objects()].map(({ name, pins }) => [name, pins > 0]);
  expect(Object.fromEntries(objects)).toEqual({ n: true, stop: true });
  store.check();
});

/** Gets a turn of an hour, and hangs in it. */
async function hangInTurn({ plasmid, say }: Io, name: string, directory: string) {
  const store = plasmid.Store.open(name, { directory });
  const { core, at } = store.internals.segment;
  core.plasmid_turn_wait(at, store.internals.refs.writeName("n"), core.plasmid_turn_ticket(at), 3_600_000, 0);
  say("hanging");
  await Bun.sleep(3_600_000);
}

test.each(["SIGKILL", "SIGSTOP"] as const)("updates wait until the process holding the turn gets %s", async signal => {
  const store = freshStore();
  const holder = startProcess(hangInTurn, store.name, directory);
  await holder.line();
  await expect(store.updateAsync("n", count("late"), { timeout: 5 })).rejects.toThrow(/Waiting for other updates/);
  const updating = store.updateAsync("n", count("writer"));
  expect(store.update("other", count("writer"))).toEqual({ writer: 1 });
  if (signal === "SIGSTOP") pauseOutsideLock(holder.pid, store);
  else holder.signal(signal);
  store.update("n", count("writer"));
  expect(await updating).toEqual({ writer: 2 });
});

test("the end of a turn wakes the next asynchronous update, without a timer", async () => {
  const store = freshStore();
  const { segment, refs } = sameStore(store).internals;
  const { core, at } = segment;
  const ticket = core.plasmid_turn_ticket(at);
  core.plasmid_turn_wait(at, refs.writeName("n"), ticket, 3_600_000, 0);
  using _ = useClock({ ...realClock, startTimeout: work => realClock.startTimeout(work, FOREVER_MS) });
  // A waiter that has not polled for 5 ms has lost its place, which a busy machine can cause. Then try again.
  let isStored = false;
  const updating = store.updateAsync("n", count("writer")).then(() => (isStored = true));
  while (!isStored) {
    core.plasmid_turn_wait(at, refs.writeName("n"), ticket, 3_600_000, 0);
    store.internals.waits.poll();
    core.plasmid_turn_end(at, ticket);
    await Bun.sleep(20);
  }
  await updating;
  expect(store.peek("n")).toEqual({ writer: 1 });
});

/** Adds 1 to 8 entries of a map, 25 times each, with a function that fails in between. */
async function updateEntries({ plasmid, say }: Io, name: string, directory: string, isAsync: boolean) {
  const store = plasmid.Store.open(name, { directory });
  type State = { total: number; map: SharedMap<number, number> };
  const totals: number[] = [];
  const work = async (key: number) => {
    for (let i = 0; i < 50; i++) {
      const change = (state?: State) => {
        state!.total++;
        state!.map = state!.map.with([[key, state!.map.get(key)! + 1]]);
        if (i % 2 === 1) throw key;
        return state!;
      };
      try {
        totals.push((isAsync ? await store.updateAsync("n", change) : store.update("n", change)).total);
      } catch (error) {
        if (error !== key) throw error;
      }
    }
  };
  say("ready");
  await store.get("go");
  await Promise.all(Array.from({ length: 8 }, (_, key) => work(key)));
  say(totals);
}

test("each update of many processes gets its own result, and failed ones leave nothing", async () => {
  const store = freshStore();
  const writers = scaled(4, 16);
  store.update("n", () => ({ total: 0, map: SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, 0] as const)) }));
  const children = Array.from({ length: writers }, (_, i) =>
    startProcess(updateEntries, store.name, directory, i % 4 > 0),
  );
  for (const child of children) await child.line();
  store.put(1, { name: "go" });
  const totals = (await Promise.all(children.map(child => child.json<number[]>()))).flat();
  expect(totals.sort((a, b) => a - b)).toEqual(Array.from({ length: 200 * writers }, (_, i) => i + 1));
  const { map } = store.peek<{ map: SharedMap<number, number> }>("n")!;
  expect(map.values().take(9).toArray()).toEqual([...Array(8).fill(25 * writers), 0]);
});

test.each(["update", "updateAsync"] as const)("%s reads and replaces spilled values", async method => {
  const store = freshStore({ capacity: "2MiB", spill: spillFolder() });
  const stateOf = (name: string) => [...store.objects()].find(info => info.name === name)!.state;
  const grow = (text = "x".repeat(1_200_000)) => `${text}!`;
  for (const name of ["a", "b", "a", "b"]) await store[method](name, grow, { pin: "name" });
  expect([stateOf("a"), store.peek<string>("a")!.slice(-3), store.stats().objects]).toEqual(["spilled", "x!!", 2]);
  // This one is larger than the store.
  const increment = (bytes = new Uint8Array(3_000_000)) => bytes.with(0, bytes[0]! + 1);
  await store[method]("large", increment, { pin: "name" });
  expect((await store[method]("large", increment))[0]).toBe(2);
});
