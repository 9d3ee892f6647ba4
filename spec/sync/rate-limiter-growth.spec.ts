import { afterEach, beforeEach, expect, type Mock, spyOn, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { type Store, StoreFullError } from "../../src/index.ts";
import { RateLimiter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { startProcess } from "../store/process.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";
import { putFiller } from "../support/filler.ts";
import { scaled } from "../support/long.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const HOUR = 3_600_000;
const MIB = 2 ** 20;
const TABLE_BYTES = 2 * MIB;
const OPTIONS = { limit: 5, window: HOUR };

let warn: Mock<typeof process.emitWarning>;
beforeEach(() => {
  warn = spyOn(process, "emitWarning").mockImplementation(() => {});
});
afterEach(() => warn.mockRestore());

const warnings = () => warn.mock.calls.map(([text]) => String(text)).filter(text => text.includes("rate limiter"));

function outcomeOf(limiter: RateLimiter, key: string): number | string {
  try {
    const { ok, remaining } = limiter.take(key);
    return ok ? remaining : "refused";
  } catch (error) {
    if (error instanceof StoreFullError) return "undecided";
    throw error;
  }
}

/** Takes one use for each user. Returns how many had each number of uses left afterwards, were refused, or threw. */
function takeAll(limiter: RateLimiter, users: number, prefix = "user"): Record<string, number> {
  const outcomes: Record<string, number> = {};
  for (let user = 0; user < users; user++) {
    const outcome = outcomeOf(limiter, `${prefix} ${user}`);
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  }
  return outcomes;
}

const shardsOf = (store: Store) =>
  [...store.objects()].filter(({ structure, bytes }) => structure?.kind === "limiter" && bytes > 40 && bytes < MIB);

test("a limiter without `keys` grows at the documented memory cost, and every key keeps its exact count", () => {
  const users = scaled(50_000, 400_000);
  const store = freshStore({ capacity: "128MiB", checksum: true });
  const limiter = new RateLimiter(store, "api", OPTIONS);
  for (let user = 0; user < 1000; user++) limiter.take(`heavy ${user}`, 5);
  expect(takeAll(limiter, users)).toEqual({ 4: users });
  const other = new RateLimiter(sameStore(store), "api", OPTIONS);
  expect([takeAll(other, users), takeAll(other, 1000, "heavy")]).toEqual([{ 3: users }, { refused: 1000 }]);
  other.reset(`user ${users - 1}`);
  expect([limiter.peek(`user ${users - 1}`).remaining, limiter.peek(`user ${users - 2}`).remaining]).toEqual([5, 3]);
  expect([limiter.stats().overflows, warnings()]).toEqual([0, []]);
  expect(limiter.stats().bytes - TABLE_BYTES).toBeWithin(users * 16, users * 33);
  store.check({ payloads: true });
});

test.each([1000, scaled(20_000, 65_536), 70_000])(
  "%d keys fit if the option keys has that value, also while keys are replaced",
  keys => {
    const limiter = new RateLimiter(freshStore({ capacity: "64MiB" }), "api", { ...OPTIONS, keys });
    using timers = FAKE_TIMERS["bun:test"]!();
    for (const prefix of ["first", "second"]) {
      expect(takeAll(limiter, keys, prefix)).toEqual({ 4: keys });
      timers.advance(HOUR / 10);
      expect(takeAll(limiter, keys / 4, prefix)).toEqual({ 3: Math.ceil(keys / 4) });
      timers.advance(HOUR);
    }
    expect([limiter.stats().overflows, warnings()]).toEqual([0, []]);
  },
);

test("a crowded limiter warns once, reports the crowding to all its users, and recovers", () => {
  const store = freshStore();
  const options = { ...OPTIONS, keys: 1000 };
  const limiter = new RateLimiter(store, "api", options);
  using timers = FAKE_TIMERS["bun:test"]!();
  const { refused } = takeAll(limiter, 20_000);
  const other = new RateLimiter(sameStore(store), "api", options);
  other.take("one more");
  expect(warnings()).toEqual([expect.stringMatching(/"api" of store .* is crowded.*keys \(now 1000\)/)]);
  const { overflows, bytes } = other.stats();
  expect([refused! > 0, overflows >= refused!, bytes < 400 * 1000]).toEqual([true, true, true]);
  timers.advance(HOUR);
  expect([takeAll(limiter, 1000), limiter.stats().overflows]).toEqual([{ 4: 1000 }, overflows]);
});

test("a `keys` option that is too large for the store causes no warning while the keys fit", () => {
  const limiter = new RateLimiter(freshStore(), "api", { ...OPTIONS, keys: 10_000_000 });
  expect([takeAll(limiter, 100), warnings()]).toEqual([{ 4: 100 }, []]);
});

test("a limiter without `keys` that has no room throws rather than reject a key early, and recovers", () => {
  const limiter = new RateLimiter(freshStore({ capacity: "4MiB" }), "api", { limit: 2, window: HOUR });
  using timers = FAKE_TIMERS["bun:test"]!();
  const outcomes = [1, 2].map(() => takeAll(limiter, 70_000));
  expect(outcomes.map(({ refused }) => refused)).toEqual([undefined, undefined]);
  expect(outcomes[1]!.undecided).toBeGreaterThan(0);
  expect(() => Array.from({ length: 100 }, (_, i) => limiter.peek(`new ${i}`))).toThrow("cannot decide");
  timers.advance(1.2 * HOUR);
  expect([1, 2, 3].map(() => takeAll(limiter, 100))).toEqual([{ 1: 100 }, { 0: 100 }, { refused: 100 }]);
});

test("a limiter in a small store leaves room for other objects, and still enforces its limit", () => {
  const store = freshStore({ capacity: "8MiB" });
  const limiter = new RateLimiter(store, "api", OPTIONS);
  store.put(new Uint8Array(4.5 * MIB), { name: "pinned", pin: true });
  for (let user = 0; user < 100; user++) limiter.take(`heavy ${user}`, 5);
  expect(takeAll(limiter, 80_000)[4]).toBeWithin(25_000, 80_000);
  expect(warnings()).toEqual([expect.stringContaining("Raise the store's capacity")]);
  const { refused = 0, undecided = 0 } = takeAll(limiter, 100, "heavy");
  expect([limiter.stats().overflows > 0, refused + undecided]).toEqual([true, 100]);
  for (let i = 0; i < 40; i++) store.put(new Uint8Array(8000), { pin: true });
  expect(store.find("pinned")).toBeDefined();
  store.check();
});

test("a limiter leaves room in the quota of its process", () => {
  const store = freshStore({ quota: "6MiB" });
  const limiter = new RateLimiter(store, "api", OPTIONS);
  takeAll(limiter, 200_000);
  expect(limiter.stats().bytes - TABLE_BYTES).toBeWithin(2 * MIB, 3.1 * MIB);
  expect(store.peek(store.put(new Uint8Array(MIB / 2)))).toHaveLength(MIB / 2);
});

test("a limiter grows at the expense of evictable objects", () => {
  const store = freshStore({ capacity: "8MiB" });
  const limiter = new RateLimiter(store, "api", OPTIONS);
  for (let i = 0; i < 1000; i++) putFiller(store, new Uint8Array(8000));
  expect([takeAll(limiter, 40_000), warnings()]).toEqual([{ 4: 40_000 }, []]);
});

test("memory is released when keys expire", () => {
  const store = freshStore();
  const limiter = new RateLimiter(store, "api", OPTIONS);
  const { used } = store.stats();
  using timers = FAKE_TIMERS["bun:test"]!();
  takeAll(limiter, 100_000);
  const peak = limiter.stats().bytes - TABLE_BYTES;
  // Fewer keys stay active.
  for (let round = 0; round < 3; round++) {
    timers.advance(0.6 * HOUR);
    takeAll(limiter, 10_000, "regular");
  }
  expect(limiter.stats().bytes - TABLE_BYTES).toBeWithin(1, peak / 2);
  expect(takeAll(limiter, 10_000, "regular")).toEqual({ 2: 10_000 });
  timers.advance(HOUR);
  limiter.take("last");
  expect([store.stats().used, limiter.stats()]).toEqual([used, { bytes: TABLE_BYTES, overflows: 0 }]);
});

test.each([16, 1000, 8192, 100_000])("a limiter without `keys` shares counts with `keys: %d`, in any order", keys => {
  for (const order of [
    [undefined, keys],
    [keys, undefined],
  ]) {
    const store = freshStore();
    const take = (keys: number | undefined) =>
      new RateLimiter(store, "api", { ...OPTIONS, keys }).take("ada").remaining;
    expect([...order, ...order].map(take)).toEqual([4, 3, 2, 1]);
    // Two stated sizes count separately, as they always have.
    expect([take(500), take(500), take(undefined)]).toEqual([4, 3, 0]);
  }
});

test("a limiter without `keys` grows beyond the `keys` of another limiter with the same name", () => {
  const store = freshStore();
  new RateLimiter(store, "api", { ...OPTIONS, keys: 16 });
  expect(takeAll(new RateLimiter(store, "api", OPTIONS), 20_000)).toEqual({ 4: 20_000 });
});

test("a limiter can be created with a small `keys` after the default table failed to fit", () => {
  const store = freshStore({ capacity: "1MiB" });
  expect(() => new RateLimiter(store, "api", OPTIONS)).toThrow("is full");
  expect(new RateLimiter(store, "api", { ...OPTIONS, keys: 100 }).take("ada").ok).toBe(true);
});

test("no key exceeds its limit after the limiter's shards have been freed", () => {
  const store = freshStore();
  const limiter = new RateLimiter(store, "api", { limit: 1, window: HOUR });
  takeAll(limiter, 30_000);
  const shards = shardsOf(store);
  expect(shards.length).toBeGreaterThan(400);
  for (const { ref } of shards) store.free(store.parse(ref));
  const { refused = 0, undecided = 0 } = takeAll(limiter, 30_000);
  expect(refused + undecided).toBe(30_000);
  store.check();
});

test("in a store that spills, a limiter spills other objects to grow, and keeps its counts when it is spilled", () => {
  const store = freshStore({ capacity: "8MiB", spill: { directories: spillFolder() }, checksum: true });
  const limiter = new RateLimiter(store, "api", OPTIONS);
  const fill = () => Array.from({ length: 800 }, () => store.put(new Uint8Array(8000)));
  const refs = fill();
  expect(takeAll(limiter, 40_000)).toEqual({ 4: 40_000 });
  for (const remaining of [3, 2]) {
    refs.push(...fill(), ...fill());
    expect(shardsOf(store).some(({ state }) => state === "spilled")).toBe(true);
    expect(takeAll(limiter, 40_000)).toEqual({ [remaining]: 40_000 });
  }
  expect([warnings(), store.peek(refs[0]!)]).toEqual([[], new Uint8Array(8000)]);
  store.check({ payloads: true });
});

test("processes that start together and grow a limiter admit each key exactly to its limit", async () => {
  const store = freshStore();
  const users = scaled(30_000, 100_000);
  const children = [null, 200_000, null].map(keys =>
    startProcess(
      async ({ plasmid, say, hear }, sync, name, directory, users, keys) => {
        const { RateLimiter } = (await import(sync)) as typeof import("../../src/sync/index.ts");
        const store = plasmid.Store.open(name, { directory });
        say("ready");
        await hear();
        const limiter = new RateLimiter(store, "api", { limit: 2, window: "1h", keys: keys ?? undefined });
        let admitted = 0;
        for (let user = 0; user < users; user++) if (limiter.take(`user ${user}`).ok) admitted++;
        say(admitted);
      },
      join(root, "src/sync/index.ts"),
      store.name,
      directory,
      users,
      keys,
    ),
  );
  for (const child of children) await child.line();
  for (const child of children) child.send("go");
  const admitted = await Promise.all(children.map(child => child.json<number>()));
  expect(admitted.reduce((a, b) => a + b)).toBe(2 * users);
  expect(takeAll(new RateLimiter(store, "api", { limit: 2, window: HOUR }), users)).toEqual({ refused: users });
  store.check();
});
