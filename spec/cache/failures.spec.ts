import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { register, TimedOutError, unregister } from "../../src/index.ts";
import { KeyvPlasmid } from "../../src/keyv/index.ts";
import { plasmidDriver } from "../../src/unstorage/index.ts";
import { cleanUpAfterEach, directory, freshCache, freshName, sameCache, startUser } from "./caches.ts";
import { NotFoundError } from "./not-found.ts";

cleanUpAfterEach();
afterEach(() => void mock.restore());

const spyOnWarnings = () => spyOn(process, "emitWarning").mockImplementation(() => {});

class HttpError extends Error {
  readonly code = "E_HTTP";
  readonly retry = () => {};
  readonly #status: number;

  constructor(status: number, options?: ErrorOptions) {
    super("not found", options);
    this.#status = status;
  }

  get status(): number {
    return this.#status;
  }
}

class Local extends NotFoundError {}

describe("errors", () => {
  const unique = Symbol("unique");
  const THROWN: [name: string, create: () => unknown, isShared: boolean][] = [
    ["a built-in error", () => Object.assign(new TypeError("a", { cause: new Error("b") }), { at: new Date(0) }), true],
    ["an error of an exported class", () => new NotFoundError({ ids: new Set([1]) }), true],
    ["an error of this package", () => new TimedOutError("late", {}), true],
    ["an AggregateError", () => new AggregateError([new NotFoundError(1), "text"]), true],
    ["a DOMException", () => new DOMException("late", "TimeoutError"), true],
    ["plain data", () => ({ status: 404 }), true],
    ["undefined", () => undefined, true],
    ["an error with private fields", () => new HttpError(404), false],
    ["an error whose class is not exported", () => new Local(1), false],
    ["an error with such a cause", () => new Error("a", { cause: new Local(1) }), false],
    ["an object with a method", () => ({ status: 404, retry: mock }), false],
    ["a Response", () => new Response(null, { status: 404 }), false],
    ["a symbol", () => unique, false],
  ];

  test.each(THROWN)("waiting and later callers get an equivalent of %s, or their own", async (_, create, isShared) => {
    const cache = freshCache({ errorTtl: "1h" });
    const other = sameCache(cache, { errorTtl: "1h" });
    const { promise, resolve } = Promise.withResolvers<void>();
    const thrown: unknown[] = [];
    const compute = () => promise.then(() => Promise.reject(thrown[thrown.push(create()) - 1]));
    const get = (from: typeof cache) => from.getOrSet("key", compute).then(String, error => error);
    const [first, waiting] = [get(cache), get(other)];
    resolve();
    expect(await first).toBe(thrown[0]);
    const errors = [await get(cache), await waiting, await get(other)];
    expect(thrown).toHaveLength(isShared ? 1 : 2);
    for (const [i, error] of errors.entries()) {
      if (isShared)
        expect([error, error?.constructor]).toEqual([thrown[0], Object(thrown[0] ?? Object.create(null)).constructor]);
      else expect(error).toBe(thrown[Math.min(i, 1)]);
    }
    cache.delete("key");
    expect(await other.getOrSet("key", () => "value")).toBe("value");
  });

  test("a process that has not loaded the class of the error runs its own function", async () => {
    const cache = freshCache({ errorTtl: "1h" });
    await expect(cache.getOrSet("key", () => Promise.reject(new NotFoundError(1)))).rejects.toThrow(NotFoundError);
    const child = startUser(async ({ say }, module, name, directory) => {
      const { Cache } = await import(module);
      say(
        await Cache.open(name, { directory })
          .getOrSet("key", () => "own")
          .catch(String),
      );
    }, cache);
    expect(await child.line()).toBe("own");
  });

  test("a caller that cannot decode the stored error runs its own function", async () => {
    class Known extends Error {}
    const cache = freshCache({ errorTtl: "1h" });
    const get = () => cache.getOrSet("key", () => Promise.reject(new Known())).catch(error => error);
    register("failures.Known", Known);
    await get();
    unregister("failures.Known");
    expect(await get()).toBeInstanceOf(Known);
  });

  test("refreshes that fail are counted, and cause one warning", async () => {
    const warn = spyOnWarnings();
    const cache = freshCache({ grace: "1h", timeout: Infinity });
    cache.set("key", "old", { ttl: 0 });
    for (let i = 0; i < 5; i++)
      expect(await cache.getOrSet("key", () => Promise.reject(new Error("down")))).toBe("old");
    expect(cache.stats().total.errors).toBe(5);
    expect(warn.mock.calls).toEqual([
      [expect.stringMatching(/"key".* Error: down/), "PlasmidWarning", "PLASMID_REFRESH_FAILED"],
    ] as never);
  });
});

describe("a value is snapshotted when it is passed to the cache", () => {
  const IDS = [1, 2, 3];

  for (const bytes of [10, 100_000]) {
    test.each(["fresh", "shared"] as const)(`functions that reuse ${bytes} bytes, with %s values`, async decoded => {
      const scratch = new Uint8Array(bytes);
      for (const wrap of [(value: Uint8Array) => value, async (value: Uint8Array) => value]) {
        const cache = freshCache<Uint8Array>({ decoded });
        const get = (id: number) => cache.getOrSet(`${id}`, () => wrap(scratch.fill(id))).then(value => value[0]);
        expect(await Promise.all([...IDS, ...IDS].map(get))).toEqual([...IDS, ...IDS]);
        expect(IDS.map(id => cache.get(`${id}`)![0])).toEqual(IDS);
      }
    });
  }

  test("callers that share a value that does not fit get it as the function returned it", async () => {
    const cache = freshCache<Uint8Array>({ capacity: "1MiB" });
    const scratch = new Uint8Array(2 << 20);
    const values = await Promise.all([...IDS, ...IDS].map(id => cache.getOrSet(`${id}`, () => scratch.fill(id))));
    expect(values.map(value => value[0])).toEqual([...IDS, ...IDS]);
  });

  test("the adapters snapshot values at call time, even without await", async () => {
    const keyv = new KeyvPlasmid({ name: freshName(), capacity: "4MiB", directory });
    const driver = plasmidDriver({ name: freshName(), capacity: "4MiB", directory });
    const scratch = new Uint8Array(100_000);
    for (const id of IDS) {
      void keyv.setMany([{ key: `${id}`, value: scratch.fill(id) }]);
      driver.setItemRaw(`${id}`, scratch);
    }
    const values = [...(await keyv.getMany(IDS.map(String))), ...IDS.map(id => driver.getItemRaw(`${id}`))];
    expect(values.map(value => (value as Uint8Array)[0])).toEqual([...IDS, ...IDS]);
    await keyv.disconnect();
    driver.dispose();
  });
});
