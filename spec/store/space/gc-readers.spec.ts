import { expect, test } from "bun:test";
import { type Store, StoreFullError, TableFullError } from "../../../src/index.ts";
import { HeldBy } from "../../../src/native/code.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { forcedCollectionsOf } from "../../../src/store/admin/forced-collections.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";
import { type Body, type Child, startProcess } from "../process.ts";

cleanUpAfterEach();

const BYTES = 2 ** 20;

// Holds two versions. Its full collections take longer than a put's usual timeout, like those of a large heap.
const slowReader: Body<[string, string, boolean]> = async ({ plasmid, say, hear }, name, directory, keeps) => {
  // `using` keeps the Store reachable. A collected one serves no requests.
  using store = plasmid.Store.open(name, { directory });
  const views: unknown[] = [];
  for (const _ of [1, 2]) {
    await hear();
    say(views.push(store.peek("model")));
  }
  const { gc } = Bun;
  Bun.gc = force => {
    Bun.sleepSync(250);
    if (!keeps) views.length = 0;
    return gc(force);
  };
  say("ready");
  await hear();
  say(views.length);
};

function publish(store: Store): void {
  store.put(new Uint8Array(BYTES), { name: "model", replace: true, pin: "name" })[Symbol.dispose]();
}

/** Returns a store with room for three versions, which holds the current one and the reader's two. */
async function fullStore(keeps: boolean): Promise<{ store: Store; reader: Child }> {
  const store = freshStore({ capacity: 3.75 * BYTES, gc: "never" });
  const reader = startProcess(slowReader, store.name, directory, keeps);
  for (const _ of [1, 2]) {
    publish(store);
    reader.send("read");
    await reader.line();
  }
  await reader.line();
  publish(store);
  return { store, reader };
}

/** Returns how long a put waits until it fails, on a clock that advances only while the put waits. */
function failureMs(
  store: Store,
  error: typeof StoreFullError | typeof TableFullError = StoreFullError,
  onWait = () => {},
): number {
  const { segment } = store.internals;
  const { core } = segment;
  let time = realClock.now();
  const begin = time;
  const plasmid_wait_space = (_: unknown, ms: number) => {
    onWait();
    time += ms;
    return -1;
  };
  Object.assign(segment, { core: Object.create(core, { plasmid_wait_space: { value: plasmid_wait_space } }) });
  using _clock = useClock({ ...realClock, now: () => time });
  try {
    expect(() => publish(store)).toThrow(error);
  } finally {
    Object.assign(segment, { core });
  }
  return time - begin;
}

test("a synchronous put waits for a reader whose collection is slow", async () => {
  const { store } = await fullStore(false);
  expect(() => publish(store)).not.toThrow();
  store.check();
});

test("a put waits once for a reader that keeps its versions, and never beyond fullTimeout", async () => {
  const { store } = await fullStore(true);
  expect(failureMs(sameStore(store, { fullTimeout: 50, gc: "never" }))).toBeWithin(49, 52);
  expect(failureMs(store)).toBeWithin(2999, 3200);
  expect(failureMs(store)).toBeWithin(99, 102);
});

test("a put does not wait for a stopped reader", async () => {
  const { store, reader } = await fullStore(false);
  pauseOutsideLock(reader.pid, store);
  await until(() => store.internals.gc.bytesHeld(HeldBy.RUNNING) === 0);
  expect(failureMs(store)).toBeWithin(99, 102);
});

// Fills the table with refs. It is then busy for `busyMs`, or until it is killed, before it can serve a request.
const refHolder: Body<[string, string, boolean, number]> = async (io, name, directory, keeps, busyMs) => {
  using store = io.plasmid.Store.open(name, { directory, fullTimeout: 0 });
  const refs: unknown[] = [];
  try {
    for (;;) refs.push(store.put(0));
  } catch {
    io.say("full");
  }
  Bun.sleepSync(busyMs);
  if (!keeps) refs.length = 0;
  await io.hear();
  io.say(refs.length);
};

async function fullTable(keeps: boolean, busyMs: number): Promise<Store> {
  const store = freshStore({ maxObjects: 100, gc: "never" });
  await startProcess(refHolder, store.name, directory, keeps, busyMs).line();
  return store;
}

test("a synchronous put waits for a busy process whose dropped refs fill the table", async () => {
  const store = await fullTable(false, 400);
  expect(() => store.put(1)).not.toThrow();
});

test("a put into a table of live objects fails once their holder has collected", async () => {
  const store = await fullTable(true, 0);
  const collections = () =>
    forcedCollectionsOf(store.internals.segment)
      .map(row => row.forcedCollections)
      .join();
  const before = collections();
  const awaitCollection = () => {
    for (; collections() === before; Bun.sleepSync(10)) store.internals.gc.requestFromOthers(true);
  };
  expect(failureMs(store, TableFullError, awaitCollection)).toBeWithin(99, 102);
});

test("a put waits once for a holder of refs that does not collect, and never beyond fullTimeout", async () => {
  const store = await fullTable(true, FOREVER_MS);
  expect(failureMs(sameStore(store, { fullTimeout: 50, gc: "never" }), TableFullError)).toBeWithin(49, 52);
  expect(failureMs(store, TableFullError)).toBeWithin(2999, 3200);
  expect(failureMs(store, TableFullError)).toBeWithin(99, 102);
});
