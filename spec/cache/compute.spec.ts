import { describe, expect, test } from "bun:test";
import type { Cache } from "../../src/cache/index.ts";
import { AbortedError, DeadlockError, registerSerializer, TimedOutError } from "../../src/index.ts";
import type { Child } from "../store/process.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";
import { cleanUpAfterEach, directory, freshCache, sameCache, startUser } from "./caches.ts";

cleanUpAfterEach();

const never = new Promise<never>(() => {});

describe("a missing value", () => {
  test("is computed once for all callers, and each caller gets its own copy", async () => {
    const cache = freshCache<{ n: number }>();
    const other = sameCache(cache);
    let runs = 0;
    const compute = async () => {
      await Bun.sleep(10);
      return { n: ++runs };
    };
    const values = await Promise.all(
      [cache, other].flatMap(one => Array.from({ length: 50 }, () => one.getOrSet("key", compute))),
    );
    expect(values.map(({ n }) => n)).toEqual(new Array(100).fill(1));
    expect(new Set(values).size).toBe(100);
    expect(cache.stats().total).toEqual({ hits: 0, misses: 100, stale: 0, runs: 1, waits: 1, errors: 0 });
  });

  test("is computed once, however many other values are computed at the same time", async () => {
    const cache = freshCache<number>();
    const other = sameCache(cache);
    const keys = Array.from({ length: 600 }, (_, i) => `${i}`);
    const { promise, resolve } = Promise.withResolvers<number>();
    const values = [cache, other].flatMap(one => keys.map(key => one.getOrSet(key, () => promise)));
    resolve(5);
    await Promise.all(values);
    expect(cache.stats().total.runs).toBe(keys.length);
  });

  test("is a separate copy for each caller even if it is not stored", async () => {
    const cache = freshCache<{ n: number }>({ capacity: "4MiB" });
    const slow = async <T>(value: T) => {
      await Bun.sleep(1);
      return value;
    };
    const ways: [compute: () => Promise<{ n: number }>, options?: { ttl: number }][] = [
      [() => slow({ n: 1 }), { ttl: 0 }],
      [() => slow({ n: 1, large: new Uint8Array(2 ** 23) })],
      [() => slow({ n: 1 }).finally(() => cache.delete("key"))],
      [() => slow({ n: 1 }).finally(() => cache.set("key", { n: 2 }))],
    ];
    for (const [compute, options] of ways) {
      cache.delete("key");
      const values = await Promise.all([1, 2, 3].map(() => cache.getOrSet("key", compute, options)));
      expect(values.map(({ n }) => n)).toEqual([1, 1, 1]);
      expect(new Set(values).size).toBe(3);
    }
  });

  test("rejects for all waiting callers when its computation fails, and is computed again later", async () => {
    const cache = freshCache<number>();
    const other = sameCache(cache);
    let runs = 0;
    const fail = async () => {
      await Bun.sleep(10);
      throw new RangeError(`run ${++runs}`);
    };
    const outcomes = await Promise.allSettled([cache, other, cache, other].map(one => one.getOrSet("key", fail)));
    expect(outcomes.map(one => String((one as PromiseRejectedResult).reason))).toEqual(
      new Array(4).fill("RangeError: run 1"),
    );
    expect(await other.getOrSet("key", () => 5)).toBe(5);
  });

  test("is not computed again after a failure until errorTtl has passed", async () => {
    using timers = FAKE_TIMERS["bun:test"]!();
    const cache = freshCache<number>({ errorTtl: 60 });
    let runs = 0;
    const fail = () => {
      runs++;
      throw new Error("no");
    };
    for (let i = 0; i < 3; i++) await expect(cache.getOrSet("key", fail)).rejects.toThrow("no");
    expect(runs).toBe(1);
    timers.advance(80);
    expect(await cache.getOrSet("key", () => 5)).toBe(5);
  });

  test("is computed again after a deletion or a newer value, despite errorTtl", async () => {
    const cache = freshCache<number>({ errorTtl: "1h" });
    const fail = () => Promise.reject(new Error("no"));
    for (const change of [
      () => cache.delete("key"),
      () => cache.deleteByTag("tag"),
      () => cache.clear(),
      () => cache.set("key", 1, { ttl: 1 }),
    ]) {
      await expect(cache.getOrSet("key", fail, { tags: ["tag"] })).rejects.toThrow("no");
      await expect(cache.getOrSet("key", () => 5)).rejects.toThrow("no");
      change();
      while (cache.has("key")) await Bun.sleep(1);
      expect(await cache.getOrSet("key", () => 5)).toBe(5);
      cache.delete("key");
    }
  });

  test("is computed by a waiting thread if the error of another cannot be stored", async () => {
    const cache = freshCache<number>();
    class Odd extends Error {
      override name = "Odd";
      socket = new WeakRef({});
    }
    const failing = cache.getOrSet("key", async () => {
      await Bun.sleep(10);
      throw new Odd("no");
    });
    const waiting = sameCache(cache).getOrSet("key", () => 5);
    await expect(failing).rejects.toBeInstanceOf(Odd);
    expect(await waiting).toBe(5);
  });

  test("rejects with the error of its function, even if the cache was closed meanwhile", async () => {
    const cache = freshCache<number>();
    const compute = () => {
      cache.close();
      throw new Error("its own");
    };
    await expect(cache.getOrSet("key", compute)).rejects.toThrow("its own");
  });

  test("cannot wait for its own computation, not even through another key", async () => {
    const cache = freshCache<number>();
    const itself: () => Promise<number> = () => cache.getOrSet("a", () => cache.getOrSet("b", itself));
    await expect(itself()).rejects.toThrow(DeadlockError);
    expect(await cache.getOrSet("a", () => cache.getOrSet("b", () => 5))).toBe(5);
  });

  test("fails if functions wait for one another, in one thread or several, and in one cache or two", async () => {
    /** The function of each cache waits for the value of the next one. */
    const ring = (caches: Cache<number>[], last: string) => {
      const next = async (i: number) => {
        await Bun.sleep(1);
        return (caches[i + 1] ?? caches[0]!).getOrSet(i + 1 < caches.length ? `${i + 1}` : last, () => 5);
      };
      return Promise.all(caches.map((cache, i) => cache.getOrSet(`${i}`, () => next(i)).catch(error => error.code)));
    };
    const [one, shared, chain] = [freshCache<number>(), freshCache<number>(), freshCache<number>()];
    const cycles = Promise.all([
      ring([one, one], "0"),
      ring([shared, sameCache(shared), sameCache(shared)], "0"),
      ring([freshCache(), freshCache()], "0"),
    ]);
    // A long wait without a cycle goes on.
    const slow = chain.getOrSet("slow", () => cycles.then(() => Bun.sleep(20)).then(() => 7));
    expect(await ring([chain, sameCache(chain)], "slow")).toEqual([7, 7]);
    expect((await cycles).flat()).toEqual(Array(7).fill("ERR_PLASMID_DEADLOCK"));
    expect([await slow, await one.getOrSet("0", () => 5)]).toEqual([7, 5]);
  });

  test("can be computed from the same key of a cache with the same name in another directory", async () => {
    const near = freshCache<number>();
    const far = freshCache<number>({ directory: `${directory}/far` }, near.name);
    expect(await near.getOrSet("key", () => far.getOrSet("key", () => 5))).toBe(5);
  });

  test("can be requested by the refresh of a stale value that its function uses", async () => {
    const cache = freshCache<number>({ grace: "1h" });
    cache.set("old", 1);
    cache.expire("old");
    const refreshed = Promise.withResolvers<number>();
    const refresh = () => {
      refreshed.resolve(cache.getOrSet("key", () => 0));
      return refreshed.promise;
    };
    expect(await cache.getOrSet("key", async () => (await cache.getOrSet("old", refresh)) + 1)).toBe(2);
    expect(await refreshed.promise).toBe(2);
  });

  test("can be requested by code that its finished function started", async () => {
    const cache = freshCache<number>();
    const later = Promise.withResolvers<number>();
    const compute = () => {
      // A client that the function opens may do this: it calls back forever.
      setTimeout(() => cache.getOrSet("key", () => 2).then(later.resolve, later.reject), 1);
      return 1;
    };
    expect(await cache.getOrSet("key", compute, { ttl: 0 })).toBe(1);
    expect(await later.promise).toBe(2);
  });

  test("is not stored if its key is deleted, expired or set during the computation", async () => {
    const cache = freshCache<string>();
    for (const [change, later] of [
      [() => cache.delete("key"), undefined],
      [() => cache.expire("key"), undefined],
      [() => cache.set("key", "newer"), "newer"],
      [() => cache.deleteByTag("tag"), undefined],
      [() => cache.clear(), undefined],
    ] as const) {
      const result = cache.getOrSet(
        "key",
        async () => {
          await Bun.sleep(5);
          return "old";
        },
        { tags: ["tag"] },
      );
      await Bun.sleep(1);
      change();
      expect(await result).toBe("old");
      expect(cache.get("key")).toBe(later as never);
      cache.delete("key");
    }
  });
});

/** A value that runs a function while it is encoded. */
class Encoded {
  static meanwhile: (() => void) | undefined;
  constructor(readonly n: number) {}
}

registerSerializer(Encoded, {
  serialize: ({ n }) => {
    const change = Encoded.meanwhile;
    Encoded.meanwhile = undefined;
    change?.();
    return n;
  },
  deserialize: n => new Encoded(n),
});

test.each([0, 100_000])(
  "a key that is set or deleted while an older value (%i bytes) is stored keeps the change",
  async bytes => {
    const cache = freshCache<unknown>({ grace: "1h" });
    const other = sameCache(cache);
    const older = [new Encoded(1), new Uint8Array(bytes)];
    const changes = [() => other.set("key", "newer"), () => other.delete("key")];
    for (const [i, change] of changes.entries()) {
      const later = ["newer", undefined][i];
      Encoded.meanwhile = change;
      expect(await cache.getOrSet("key", () => older)).toBe(older);
      expect(cache.get("key")).toBe(later);
      cache.set("key", older);
      Encoded.meanwhile = change;
      expect(cache.expire("key")).toBe(true);
      expect(cache.entry("key")?.value).toBe(later);
      cache.delete("key");
    }
  },
);

describe("limits", () => {
  test("a caller can abort its wait, and the function's signal is aborted after the last caller has left", async () => {
    const cache = freshCache<number>();
    const [first, second] = [new AbortController(), new AbortController()];
    let seen: AbortSignal | undefined;
    const compute = ({ signal }: { signal: AbortSignal }) => {
      seen = signal;
      return never;
    };
    const calls = [first, second].map(({ signal }) => cache.getOrSet("key", compute, { signal }));
    first.abort();
    await expect(calls[0]!).rejects.toThrow(AbortedError);
    expect(seen!.aborted).toBe(false);
    second.abort();
    await expect(calls[1]!).rejects.toThrow(AbortedError);
    expect(seen!.aborted).toBe(true);
    // The function ignores its signal. The next computation need not wait for it.
    expect(await cache.getOrSet("key", () => 5)).toBe(5);
  });

  test("the function's signal is aborted if the last caller to leave is in another thread", async () => {
    const cache = freshCache<number>();
    const [here, there] = [new AbortController(), new AbortController()];
    const started = Promise.withResolvers<AbortSignal>();
    const compute = ({ signal }: { signal: AbortSignal }) => {
      started.resolve(signal);
      return never;
    };
    const first = cache.getOrSet("key", compute, { signal: here.signal });
    const seen = await started.promise;
    const second = sameCache(cache).getOrSet("key", () => 5, { signal: there.signal });
    here.abort();
    await expect(first).rejects.toThrow(AbortedError);
    expect(seen.aborted).toBe(false);
    there.abort();
    await expect(second).rejects.toThrow(AbortedError);
    while (!seen.aborted) await Bun.sleep(5);
    expect(await cache.getOrSet("key", () => 5)).toBe(5);
  });

  test("a value is not stored if the function returns it after its signal was aborted", async () => {
    const cache = freshCache<string>();
    const compute = ({ signal }: { signal: AbortSignal }) =>
      new Promise<string>(resolve => signal.addEventListener("abort", () => resolve("a part")));
    await expect(cache.getOrSet("key", compute, { hardTimeout: 1 })).rejects.toThrow(TimedOutError);
    await Bun.sleep(1);
    expect(cache.entry("key")).toBeUndefined();
  });

  test("the error of hardTimeout names the option to change", async () => {
    const endless = freshCache().getOrSet("key", () => new Promise(() => {}), { hardTimeout: 1 });
    await expect(endless).rejects.toThrow("Use a longer hardTimeout");
  });

  test("hardTimeout also applies when joining a computation that was started without one", async () => {
    const cache = freshCache<number>();
    const { promise, resolve } = Promise.withResolvers<number>();
    const patient = cache.getOrSet("key", () => promise);
    expect(await cache.getOrSet("key", () => 5, { hardTimeout: 1 }).catch(error => error)).toBeInstanceOf(
      TimedOutError,
    );
    resolve(7);
    expect(await patient).toBe(7);
  });

  test("hardTimeout also applies when waiting for another thread's computation", async () => {
    const cache = freshCache<number>();
    const first = new AbortController();
    const slow = cache.getOrSet("key", () => never, { signal: first.signal });
    await expect(sameCache(cache).getOrSet("key", () => 5, { hardTimeout: 20 })).rejects.toThrow(TimedOutError);
    first.abort();
    await expect(slow).rejects.toThrow(AbortedError);
  });

  test("hardTimeout aborts the function and rejects for all callers", async () => {
    const cache = freshCache<number>();
    let seen: AbortSignal | undefined;
    const compute = ({ signal }: { signal: AbortSignal }) => {
      seen = signal;
      return never;
    };
    const calls = [cache, sameCache(cache)].map(one => one.getOrSet("key", compute, { hardTimeout: 20 }));
    for (const outcome of await Promise.allSettled(calls)) {
      expect((outcome as PromiseRejectedResult).reason).toBeInstanceOf(TimedOutError);
    }
    expect(seen!.aborted).toBe(true);
    expect(await cache.getOrSet("key", () => 5)).toBe(5);
  });
});

describe("a stale value", () => {
  async function staleCache(): Promise<Cache<number>> {
    const cache = freshCache<number>({ grace: "1m" });
    cache.set("key", 1);
    cache.expire("key");
    return cache;
  }

  test("is returned while its replacement is computed, and the function receives it", async () => {
    const cache = await staleCache();
    const gate = Promise.withResolvers<void>();
    const compute = async ({ stale }: { stale: number | undefined }) => {
      await gate.promise;
      return stale! + 1;
    };
    expect(await Promise.all([cache, sameCache(cache)].map(one => one.getOrSet("key", compute)))).toEqual([1, 1]);
    gate.resolve();
    // Leaves time for a second run, which must not happen.
    await Bun.sleep(40);
    expect(cache.get("key")).toBe(2);
    expect(cache.stats().total.runs).toBe(1);
  });

  test("is returned after the timeout, or if the function fails", async () => {
    const cache = await staleCache();
    const slow = async () => {
      await Bun.sleep(60);
      return 2;
    };
    expect(await cache.getOrSet("key", slow, { timeout: 5 })).toBe(1);
    expect(await cache.getOrSet("key", slow, { timeout: "10s" })).toBe(2);
    cache.expire("key");
    const fail = () => {
      throw new Error("no");
    };
    expect(await cache.getOrSet("key", fail, { timeout: "10s" })).toBe(2);
  });

  test("is not the object that the function receives", async () => {
    const cache = freshCache<number[]>({ grace: "1m" });
    cache.set("key", [1]);
    cache.expire("key");
    const compute = ({ stale }: { stale: number[] | undefined }) => {
      stale!.push(2);
      throw new Error("no");
    };
    expect(await cache.getOrSet("key", compute)).toEqual([1]);
  });

  test("is returned even though fake timers have replaced the global ones", async () => {
    const cache = await staleCache();
    const { setImmediate } = globalThis;
    globalThis.setImmediate = (() => {}) as never;
    try {
      expect(await cache.getOrSet("key", () => never)).toBe(1);
    } finally {
      globalThis.setImmediate = setImmediate;
    }
  });

  test("is not returned if the function finishes immediately", async () => {
    const cache = await staleCache();
    expect(await cache.getOrSet("key", async () => 2)).toBe(2);
  });
});

describe("with other processes", () => {
  const user = (cache: Cache): Child =>
    startUser(async ({ say, hear }, module, name, directory) => {
      const { Cache } = (await import(module)) as typeof import("../../src/cache/index.ts");
      const cache = Cache.open<string>(name, { directory });
      say("ready");
      await hear();
      const compute = async () => {
        say("computes");
        await Bun.sleep(Number(await hear()));
        return `by ${process.pid}`;
      };
      const values = await Promise.all(Array.from({ length: 100 }, () => cache.getOrSet("key", compute)));
      say([...new Set(values)]);
      await hear();
    }, cache);

  test("a process whose wait for a value was aborted can exit", async () => {
    const cache = freshCache<number>();
    // The child must not ask for the value before this process computes it.
    const [started, exited] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
    const computing = cache.getOrSet("key", () => {
      started.resolve();
      return exited.promise;
    });
    await started.promise;
    const child = startUser(async ({ say }, module, name, directory) => {
      const { Cache } = (await import(module)) as typeof import("../../src/cache/index.ts");
      const wait = Cache.open<number>(name, { directory }).getOrSet("key", () => 1, {
        signal: AbortSignal.timeout(20),
      });
      await wait.catch(error => say(error.code));
    }, cache);
    exited.resolve(child.exited);
    expect(await computing).toBe(0);
    expect(await child.line()).toBe("ERR_PLASMID_ABORTED");
  });

  test("one process computes a value for all, and another takes over after its death", async () => {
    const cache = freshCache();
    const users = [user(cache), user(cache), user(cache)];
    for (const one of users) expect(await one.line()).toBe("ready");
    const lines = users.map(one => {
      one.send("go");
      return one.line();
    });
    const first = await Promise.race(lines.map((line, i) => line.then(text => ({ i, text }))));
    expect(first.text).toBe("computes");
    await users[first.i]!.kill();
    const left = users.filter((_, i) => i !== first.i);
    const next = await Promise.race(
      lines.flatMap((line, i) => (i === first.i ? [] : [line.then(text => ({ i, text }))])),
    );
    expect(next.text).toBe("computes");
    users[next.i]!.send("5");
    const expected = [`by ${users[next.i]!.pid}`];
    expect(await users[next.i]!.json<string[]>()).toEqual(expected);
    const last = left.find(one => one !== users[next.i])!;
    expect(JSON.parse(await lines[users.indexOf(last)]!)).toEqual(expected);
  });
});
