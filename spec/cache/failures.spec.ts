import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { register, unregister } from "../../src/index.ts";
import { KeyvPlasmid } from "../../src/keyv/index.ts";
import { plasmidDriver } from "../../src/unstorage/index.ts";
import { cleanUpAfterEach, directory, freshCache, freshName, sameCache } from "./caches.ts";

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

describe("errors", () => {
  test("later and waiting callers get the properties of the error, and its class in the same thread", async () => {
    const cache = freshCache({ errorTtl: "1h" });
    const other = sameCache(cache);
    const { promise, reject } = Promise.withResolvers<never>();
    const get = (from: typeof cache) => from.getOrSet("key", () => promise).then(String, error => error);
    const [first, waiting] = [get(cache), get(other)];
    await Bun.sleep(0);
    reject(new HttpError(404, { cause: new AggregateError([new HttpError(500), "text"]) }));
    expect((await first).status).toBe(404);
    for (const error of [await waiting, await get(cache), await get(other)]) {
      const { message, status, code, cause } = error;
      expect([message, status, code, cause.errors[0].status, cause.errors[1]]).toEqual([
        "not found",
        404,
        "E_HTTP",
        500,
        "text",
      ]);
    }
    expect(await get(cache)).toBeInstanceOf(HttpError);
    expect(cache.stats().total).toMatchObject({ runs: 1, errors: 1 });
  });

  test("a thrown non-error object keeps its storable properties", async () => {
    const cache = freshCache({ errorTtl: "1h" });
    const get = () => cache.getOrSet("key", () => Promise.reject({ status: 404, retry() {} })).catch(error => error);
    await get();
    expect(await get()).toEqual({ status: 404 });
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
    expect(warn.mock.calls).toEqual([[expect.stringMatching(/"key".* Error: down/), expect.anything()]]);
  });

  test("unstorage warns once about values that do not fit", () => {
    const warn = spyOnWarnings();
    const driver = plasmidDriver({ name: freshName(), capacity: "1MiB", directory });
    for (const key of ["a", "b"]) driver.setItemRaw(key, new Uint8Array(2 << 20));
    driver.dispose();
    expect(warn.mock.calls).toEqual([[expect.stringContaining('no space for "a"'), expect.anything()]]);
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
