// One Store's asynchronous writes to a name, called without awaiting each other.

import { describe, expect, test } from "bun:test";
import { AsyncLocalStorage } from "node:async_hooks";
import { SharedMap } from "../../../src/collections/index.ts";
import { AbortedError, type ObjectRef, type Store, StoreClosedError, TimedOutError } from "../../../src/index.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { PUT_ASYNC_TIMEOUT_MS, SLOW_UPDATE_MS } from "../../../src/store/timeouts.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { SimulatedClock } from "../../support/simulated-clock.ts";
import { cleanUpAfterEach, freshStore, repetitions, sameStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const REPLACE = { name: "n", replace: true };
const increment = (count = 0) => count + 1;
const turn = () => new Promise(setImmediate);

/** Starts an update of "n" whose function waits for `finish`. */
function hang(store: Store) {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  return { updating: store.updateAsync("n", () => promise), finish: resolve };
}

describe("random programs give the results of running their calls one by one", () => {
  interface State {
    log: { id: number }[];
    extra?: unknown;
  }
  interface Call {
    readonly store: Store;
    readonly name: string;
    readonly id: number;
    /** Valid only during the call. */
    readonly extra: unknown;
  }

  const rows = SharedMap.from<number, string>(Array.from({ length: 2000 }, (_, i) => [i, `row ${i}`] as const));
  const EXTRAS: Record<string, (store: Store, id: number) => unknown> = {
    none: () => undefined,
    array: (_, id) => new Uint8Array(40_000).fill(id),
    ref: (store, id) => store.put(id),
    map: (_, id) => rows.with([[0, `changed by ${id}`]]),
    symbol: () => Symbol(),
    blob: (_, id) => new Blob([`${id}`]),
  };

  function next(old: State | undefined, id: number, extra?: unknown): State {
    return { log: [...(old?.log ?? []), { id }], extra };
  }

  function damage(old: State | undefined): never {
    for (const entry of old?.log ?? []) entry.id = -1;
    throw new RangeError(`after ${old?.log.length}`);
  }

  const update = ({ store, name }: Call, change: (old?: State) => unknown, options?: object) =>
    store.updateAsync(name, change as never, options);
  const put = ({ store, name, id, extra }: Call, replace: boolean) => {
    const value = next(undefined, id, extra);
    const putting = store.putAsync(value, { name, replace });
    value.log.length = 0;
    return putting.then(() => "stored");
  };

  /** These don't wait, unless they have a Blob. */
  const IMMEDIATE: Record<string, (call: Call) => unknown> = {
    append: call => update(call, old => next(old, call.id)),
    peek: call => update(call, () => next(call.store.peek<State>(call.name), call.id)),
    inPlace: call => update(call, (old = { log: [] }) => Object.assign(old, next(old, call.id, old.extra))),
    damage: call => update(call, damage),
    forget: call => update(call, old => void old?.log.pop()),
    aborted: call => update(call, damage, { signal: AbortSignal.abort() }),
    replace: call => put(call, true),
    create: call => put(call, false),
  };
  const WAITING: typeof IMMEDIATE = {
    async: call => update(call, async old => next(old, call.id)),
    slow: call => update(call, old => turn().then(() => next(old, call.id))),
    slowPeek: call => update(call, () => turn().then(() => next(call.store.peek<State>(call.name), call.id))),
    slowDamage: call => update(call, old => turn().then(() => damage(old))),
    blob: call => update(call, old => next(old, call.id, new Blob([`${call.id}`]))),
  };
  const SYNCHRONOUS: typeof IMMEDIATE = {
    closure: call => update(call, old => next(old, call.id, call.extra)),
    update: ({ store, name, id }) => store.update<State>(name, old => next(old, id)),
    free: ({ store, name }) => store.free(name),
    read: ({ store, name }) => store.peek(name),
  };
  const CALLS = { ...IMMEDIATE, ...WAITING, ...SYNCHRONOUS };

  async function summaryOf(store: Store, value: unknown): Promise<unknown> {
    if (typeof value !== "object") return value;
    const { log, extra } = value as State;
    const ids = log.map(({ id }) => id);
    if (extra instanceof Blob) return [ids, await extra.text()];
    if (extra instanceof Uint8Array) return [ids, extra[0]];
    if (extra instanceof SharedMap) return [ids, extra.get(0), extra.size];
    return [ids, extra && store.peek(extra as ObjectRef)];
  }

  type Step = { call: string; name: string; extra: string; pauses: boolean };

  async function run(program: Step[], isOneByOne: boolean): Promise<unknown[]> {
    using store = freshStore();
    const outcomes: Promise<unknown>[] = [];
    for (const [id, step] of program.entries()) {
      const extra = EXTRAS[step.extra]!(store, id);
      const result = Promise.try(CALLS[step.call]!, { store, name: step.name, id, extra });
      const outcome = result.then(
        value => summaryOf(store, value),
        error => error.code ?? error.message,
      );
      outcomes.push(outcome);
      if (step.extra === "ref") (extra as ObjectRef)[Symbol.dispose]();
      if (extra instanceof Uint8Array) extra.fill(255);
      if (isOneByOne) await outcome;
      else if (step.pauses) await turn();
    }
    const results = await Promise.all(outcomes);
    store.check();
    return [results, await summaryOf(store, store.peek("a")), await summaryOf(store, store.peek("b"))];
  }

  test.each([
    ["whatever they wait for", { ...IMMEDIATE, ...WAITING }, Object.keys(EXTRAS)],
    ["among synchronous calls, if none waits", { ...IMMEDIATE, ...SYNCHRONOUS }, Object.keys(EXTRAS).slice(0, -1)],
  ])("%s", async (_, calls, extras) => {
    const step = fc.record({
      call: fc.constantFrom(...Object.keys(calls)),
      name: fc.constantFrom("a", "a", "a", "b"),
      extra: fc.constantFrom(...extras),
      pauses: fc.constantFrom(false, false, false, false, true),
    });
    const property = fc.asyncProperty(fc.array(step, { minLength: 2, maxLength: 20, size: "max" }), async program =>
      expect(await run(program, false)).toEqual(await run(program, true)),
    );
    await fc.assert(property, { numRuns: repetitions(scaled(40, 150)) });
  });
});

test("changes of a small collection are stored at the call, also on a slow machine", () => {
  const store = freshStore();
  let time = realClock.now();
  using _ = useClock({ ...realClock, now: () => (time += 10) });
  store.put(SharedMap.from(Array.from({ length: 2000 }, (_, i) => [i, `row ${i}`] as const)), REPLACE);
  for (let size = 2000; size < 3000; size += 10) {
    const added = Array.from({ length: 10 }, (_, i) => [size + i, "new"] as const);
    void store.updateAsync<SharedMap<number, string>>("n", map => map!.with(added));
    expect(store.peek<SharedMap>("n")!.size).toBe(size + 10);
  }
});

test("the call after a large put does not wait", async () => {
  const store = freshStore({ capacity: "16MiB" });
  const writes = [
    store.putAsync(new Uint8Array(2 * MIB), REPLACE),
    store.updateAsync<Uint8Array>("n", bytes => bytes!.with(0, 1)),
    store.updateAsync<unknown>("n", bytes => (bytes as Uint8Array)[0]),
  ];
  expect(store.peek("n")).toBe(1);
  await Promise.all(writes);
});

test.each([
  ["putAsync", (store: Store, value: string) => store.putAsync(value, REPLACE)],
  ["updateAsync", (store: Store, value: string) => store.updateAsync("n", () => value)],
])("writes wait behind a %s that waits for room, and those to other names don't", async (_, write) => {
  const store = freshStore({ capacity: "2MiB" });
  const blocker = store.put("x".repeat(1.5 * MIB), { pin: true });
  const writes = [write(store, "y".repeat(MIB)), store.updateAsync<unknown>("n", text => (text as string).length)];
  const allocating = store.allocateAsync(Uint8Array, 1, REPLACE);
  await store.putAsync(1, { name: "other" });
  expect(store.contains("n")).toBe(false);
  store.free(blocker);
  using draft = await allocating;
  expect([store.peek("n"), draft.view.length, (await Promise.all(writes))[1]]).toEqual([MIB, 1, MIB]);
});

test("a put that waits keeps a leased collection, and the ref of an object that is freed meanwhile", async () => {
  const store = freshStore();
  const { updating, finish } = hang(store);
  const ref = store.put(SharedMap.from(Array.from({ length: 50_000 }, (_, i) => [i, i] as const)));
  const lease = store.lease(ref);
  const putting = store.putAsync({ map: lease.value, ref }, REPLACE);
  lease.release();
  store.free(ref);
  finish(1);
  await Promise.all([updating, putting]);
  expect(store.peek<{ map: SharedMap }>("n")!.map.get(49_999)).toBe(49_999);
});

const WRITES: [string, (store: Store, options?: object) => Promise<unknown>][] = [
  ["putAsync", (store, options) => store.putAsync(-1, { ...REPLACE, ...options })],
  ["updateAsync", (store, options) => store.updateAsync("n", () => -1, options)],
  ["allocateAsync", (store, options) => store.allocateAsync(Uint8Array, 1, { ...REPLACE, ...options })],
];

describe.each(WRITES)("%s in the queue", (_, write) => {
  test("leaves at its abort or timeout, and lets no later write overtake an earlier one", async () => {
    const store = freshStore();
    const { updating, finish } = hang(store);
    const controller = new AbortController();
    const failures = [{ signal: controller.signal }, { timeout: 1 }].map(options =>
      write(store, options).catch(error => error),
    );
    const later = store.updateAsync("n", increment);
    controller.abort();
    expect(await Promise.all(failures)).toEqual([expect.any(AbortedError), expect.any(TimedOutError)]);
    await expect(write(store, { timeout: 0 })).rejects.toThrow(/earlier writes to "n"/);
    const last = store.updateAsync("n", increment);
    finish(1);
    expect(await Promise.all([updating, later, last])).toEqual([1, 2, 3]);
  });

  test("outlasts the default timeout for room", async () => {
    const store = freshStore();
    const clock = new SimulatedClock();
    using _ = useClock(clock);
    const { finish } = hang(store);
    const writing = write(store);
    await clock.advance(2 * PUT_ASYNC_TIMEOUT_MS);
    finish(1);
    expect(await writing).toBeDefined();
  });

  test("fails if an earlier function awaits it, also from far behind, while one with a timeout waits on", async () => {
    const store = freshStore();
    const clock = new SimulatedClock();
    using _ = useClock(clock);
    const first = hang(store);
    const second = hang(store);
    const failures = Promise.all([1, 2, 3].map(() => write(store).catch(error => error.message)));
    const patient = write(store, { timeout: Infinity });
    second.finish(failures);
    first.finish(1);
    await clock.advance(SLOW_UPDATE_MS);
    expect(await second.updating).toEqual(Array(3).fill(expect.stringMatching(/must not wait for a later write/)));
    expect(await patient).toBeDefined();
  });

  test("waits for any number of functions that each finish in time", async () => {
    const store = freshStore();
    const clock = new SimulatedClock();
    using _ = useClock(clock);
    const earlier = [hang(store), hang(store), hang(store)];
    const writing = write(store);
    for (const { finish, updating } of earlier) {
      await clock.advance(SLOW_UPDATE_MS - 1);
      finish(1);
      await updating;
    }
    expect(await writing).toBeDefined();
  });

  test("rejects when the store is closed", async () => {
    const store = freshStore();
    const { updating, finish } = hang(store);
    const writes = [write(store), write(store)].map(writing => writing.catch(error => error));
    store.close();
    expect(await Promise.all(writes)).toEqual(Array(2).fill(expect.any(StoreClosedError)));
    await expect(write(store)).rejects.toThrow(StoreClosedError);
    finish(1);
    await expect(updating).rejects.toThrow(StoreClosedError);
  });
});

test("a function that has timed out holds up no later write", async () => {
  const store = freshStore();
  const late = store.updateAsync("n", () => new Promise(() => {}), { timeout: 1 }).catch(error => error);
  expect([await store.updateAsync("n", increment), await late]).toEqual([1, expect.any(TimedOutError)]);
});

test("an update that loses a race runs again at once, and before later ones", async () => {
  const store = freshStore();
  const append = (id: number) =>
    store.updateAsync<number[]>("n", ids => {
      if (ids === undefined) store.put([0], REPLACE);
      return [...(ids ?? []), id];
    });
  const updates = [1, 2].map(append);
  expect(store.peek("n")).toEqual([0, 1, 2]);
  await Promise.all(updates);
});

test("each update keeps its pin option and its asynchronous context", async () => {
  const store = freshStore();
  const context = new AsyncLocalStorage<number>();
  const note = async (list: unknown[] = []) => [...list, context.getStore()];
  await Promise.all(
    [1, 2, 3, 4].map(id => context.run(id, () => store.updateAsync("n", note, { pin: id === 4 ? false : "name" }))),
  );
  expect([store.peek("n"), [...store.objects()]]).toMatchObject([[1, 2, 3, 4], [{ pins: 0 }]]);
});

describe("a function that writes its own name", () => {
  const afterTurn = (write: (store: Store) => unknown) => (store: Store) => turn().then(() => write(store));
  const WAYS: [string, (store: Store, other: Store) => unknown][] = [
    ["with put", store => void store.put(10, REPLACE)],
    ["with update", store => void store.update("n", () => 10)],
    ["with update after an await", afterTurn(store => store.update("n", () => 10))],
    ["with an updateAsync that it doesn't await", store => void store.updateAsync("n", () => 10)],
    ["with updateAsync", store => store.updateAsync("n", async () => 10)],
    ["with updateAsync after an await", afterTurn(store => store.updateAsync("n", () => 10))],
    ["with putAsync", afterTurn(store => store.putAsync(10, REPLACE))],
    ["with two calls", store => Promise.all([store.putAsync(new Blob([]), REPLACE), store.putAsync(10, REPLACE)])],
    ["through another Store", (_, other) => other.updateAsync("n", () => 10)],
    ["through an update of another name", store => store.updateAsync("m", () => store.updateAsync("n", () => 10))],
  ];
  const andThen = (writing: unknown, value: number) => (writing instanceof Promise ? writing.then(() => value) : value);

  test.each(WAYS)("%s gets the error of update, and later calls go on", async (_, write) => {
    const store = freshStore();
    const other = sameStore(store);
    let skippedMs = 0;
    using _clock = useClock({ ...realClock, now: () => realClock.now() + skippedMs });
    const change = () => {
      // Advance the clock, so that the outer turn outlasts the test: a nested update that waited for it would hang.
      skippedMs += 60_000;
      return andThen(write(store, other), 0);
    };
    const updating = store.updateAsync("n", change).catch(error => error.message);
    const later = store.updateAsync("n", increment);
    expect([await updating, await later]).toEqual([expect.stringMatching(/changed during every attempt/), 11]);
  });

  test("through another process, whose update waits for each turn to end, gives up after five attempts", async () => {
    const store = freshStore();
    let skippedMs = 0;
    using _clock = useClock({ ...realClock, now: () => realClock.now() + skippedMs });
    let attempts = 0;
    const updating = store.updateAsync("n", () => {
      skippedMs += 60_000 * 3 ** attempts++;
      return store.put(0, REPLACE) && 1;
    });
    await expect(updating).rejects.toThrow(/changed during every attempt/);
    expect(attempts).toBe(5);
  });

  test.each(WAYS)("%s runs again if it does so only once", async (_, write) => {
    const store = freshStore();
    const other = sameStore(store);
    const change = (count?: number) => (count === undefined ? andThen(write(store, other), 0) : count + 1);
    expect(await Promise.all([store.updateAsync("n", change), store.updateAsync("n", increment)])).toEqual([11, 12]);
  });
});

test("functions that write each other's names don't deadlock", async () => {
  const store = freshStore();
  const names = ["a", "b", "c"];
  const touch = (name: string, i: number) =>
    store.updateAsync<number>(name, async count => {
      await turn();
      await store.updateAsync<number>(names[(i + 1) % 3]!, (other = 0) => other);
      return increment(count);
    });
  await Promise.all([...names.map(touch), ...names.map(touch)]);
  expect(names.map(name => store.peek(name))).toEqual([2, 2, 2]);
});

test("a function's other writes wait like any, also those that it starts after it has finished", async () => {
  const store = freshStore();
  const { finish } = hang(store);
  const nested = store.updateAsync("m", () => store.updateAsync("n", increment));
  finish(1);
  expect(await nested).toBe(2);
  let later!: Promise<number>;
  void store.updateAsync("n", () => {
    later = turn().then(() => store.updateAsync("n", increment));
    return 0;
  });
  const second = hang(store);
  await turn();
  second.finish(10);
  expect(await later).toBe(11);
});
