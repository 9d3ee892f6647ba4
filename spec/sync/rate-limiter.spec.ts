import { expect, test } from "bun:test";
import { RateLimiter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, freshStore, repetitions, sameStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";

cleanUpAfterEach();

test("each key has its own limit, counted over all users of the store", async () => {
  const store = freshStore();
  let made = 0;
  // The window is so long that no use expires during the test.
  const uses = fc.record({
    key: fc.constantFrom("a", "b", "é".repeat(300), ""),
    uses: fc.integer({ min: 1, max: 5 }),
    resets: fc.nat(7).map(n => n === 7),
  });
  await fc.assert(
    fc.property(fc.array(uses, { maxLength: 40 }), fc.integer({ min: 5, max: 30 }), (steps, limit) => {
      const name = `api${made++}`;
      const options = { limit, window: "7d", keys: 16 };
      const limiters = [new RateLimiter(store, name, options), new RateLimiter(sameStore(store), name, options)];
      const truth = new Map<string, number>();
      for (const [i, { key, uses, resets }] of steps.entries()) {
        const other = limiters[(i + 1) % 2]!;
        if (resets && truth.delete(key)) other.reset(key);
        const used = truth.get(key) ?? 0;
        const ok = used + uses <= limit;
        const peeked = other.peek(key, uses);
        expect([peeked.ok, peeked.remaining, peeked.retryAfterMs > 0]).toEqual([ok, limit - used, !ok]);
        const { retryAfterMs, ...answer } = limiters[i % 2]!.take(key, uses);
        expect(answer).toEqual({ ok, remaining: limit - used - (ok ? uses : 0) });
        expect(retryAfterMs > 0 && retryAfterMs <= 7 * 86_400_000).toBe(!ok);
        if (ok) truth.set(key, used + uses);
      }
    }),
    { numRuns: repetitions(100) },
  );
});

test("a refused request is accepted after the reported retry delay", async () => {
  const limiter = new RateLimiter(freshStore(), "api", { limit: 3, window: "30ms" });
  for (let round = 0; round < 5; round++) {
    let answer = limiter.take("x");
    while (answer.ok) answer = limiter.take("x");
    expect(answer.retryAfterMs).toBeLessThanOrEqual(30);
    await Bun.sleep(answer.retryAfterMs + 1);
    expect(limiter.take("x").ok).toBe(true);
  }
});

test("with more keys than a limiter has room for, keys get fewer requests, never more than the limit", () => {
  const limiter = new RateLimiter(freshStore(), "api", { limit: 20, window: "1h", keys: 160 });
  const keys = 1000;
  const used = new Array<number>(keys).fill(0);
  for (let round = 0; round < 30; round++) {
    for (let key = 0; key < keys; key++) if (limiter.take(`user ${key}`).ok) used[key]!++;
  }
  expect(Math.max(...used)).toBeLessThanOrEqual(20);
  expect(Math.min(...used)).toBeGreaterThan(0);
  // The limiter remembers a heavy user, whatever the others do.
  const heavy = new RateLimiter(freshStore(), "api", { limit: 20, window: "1h", keys: 16 });
  for (let i = 0; i < 20; i++) expect(heavy.take("heavy").ok).toBe(true);
  for (let key = 0; key < 200; key++) expect(heavy.take(`user ${key}`).ok).toBe(true);
  expect(heavy.take("heavy").ok).toBe(false);
});

test("peek takes no room from other keys, and peek and reset are right for keys that the table has no room for", () => {
  const limiter = new RateLimiter(freshStore(), "api", { limit: 2, window: "1h", keys: 16 });
  for (let key = 0; key < 31; key++) limiter.take(`user ${key}`, 2);
  for (let key = 0; key < 100; key++)
    expect(limiter.peek(`new ${key}`)).toEqual({ ok: true, remaining: 2, retryAfterMs: 0 });
  // From here on, unknown keys start with the uses of the evicted ones.
  limiter.take("one too many");
  expect(limiter.peek("unknown")).toMatchObject({ ok: false, remaining: 0 });
  limiter.reset("unknown");
  expect([limiter.take("unknown", 2).ok, limiter.take("unknown").ok]).toEqual([true, false]);
  for (let key = 0; key < 31; key++) expect(limiter.peek(`user ${key}`).ok).toBe(false);
});

test("a limiter with another window counts separately, and a freed limiter restarts", () => {
  const store = freshStore();
  const limiter = new RateLimiter(store, "api", { limit: 1, window: "1h" });
  expect([limiter.take("x").ok, limiter.take("x").ok]).toEqual([true, false]);
  expect(new RateLimiter(store, "api", { limit: 1, window: 60_000 }).take("x").ok).toBe(true);
  expect(new RateLimiter(store, "api", { limit: 2, window: "60m" }).take("x")).toMatchObject({
    ok: true,
    remaining: 0,
  });
  for (const { ref, state } of store.objects()) if (state === "sealed") store.free(store.parse(ref));
  expect(limiter.take("x").ok).toBe(true);
  store.close();
  expect(() => limiter.take("x")).toThrow("closed");
});

test("invalid arguments cause errors that name them", () => {
  const store = freshStore();
  const options = { limit: 5, window: "1m" };
  for (const [wrong, message] of [
    [{ limit: 0 }, "limit is 0"],
    [{ limit: 1.5 }, "limit is 1.5"],
    [{ window: 0 }, "window is 0"],
    [{ window: "soon" }, "window is"],
    [{ window: "25d" }, "window is"],
    [{ window: Number.POSITIVE_INFINITY }, "window is"],
    [{ keys: 0 }, "keys is 0"],
    [{ keys: 1e8 }, "at most 25000000"],
  ] as const) {
    expect(() => new RateLimiter(store, "api", { ...options, ...wrong })).toThrow(message);
  }
  const limiter = new RateLimiter(store, "api", options);
  expect(() => limiter.take(5 as never)).toThrow("key is 5");
  expect(() => limiter.peek(5 as never)).toThrow("key is 5");
  expect(() => limiter.reset(5 as never)).toThrow("key is 5");
  expect(() => limiter.peek("x", 6)).toThrow("limit is 5");
  expect(() => limiter.take("x", 6)).toThrow("limit is 5");
  expect(() => limiter.take("x", 0)).toThrow("uses is 0");
  expect(limiter.take("x")).toEqual({ ok: true, remaining: 4, retryAfterMs: 0 });
});
