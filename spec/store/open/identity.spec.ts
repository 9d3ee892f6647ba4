import { describe, expect, test } from "bun:test";
import { Channel } from "../../../src/channel/index.ts";
import { EncodeError, type ObjectRef, type PutOptions, type Store } from "../../../src/index.ts";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

type Put = (store: Store, value: unknown, options?: PutOptions) => ObjectRef | Promise<ObjectRef>;

const PUTS: Record<string, Put> = {
  put: (store, value, options) => store.put(value, options),
  putAsync: (store, value, options) => store.putAsync(value, options),
  "putMany of one value": (store, value, options) => store.putMany([value], options)[0]!,
  putMany: (store, value, options) => store.putMany([1, value], options)[1]!,
};

function twice(padding = ""): [object, object, string] {
  const shared = { id: 1 };
  return [shared, shared, padding];
}

function isShared(store: Store, ref: ObjectRef): boolean {
  const [first, second] = store.peek(ref) as [object, object];
  expect([first, second]).toEqual([{ id: 1 }, { id: 1 }]);
  return first === second;
}

describe("the option identity", () => {
  describe.each(Object.entries(PUTS))("of %s", (_, put) => {
    test.each([0, 100_000])("overrides that of the store for one call, with %d more bytes", async bytes => {
      for (const identity of [true, false]) {
        const store = freshStore({ identity });
        const results = [];
        for (const options of [undefined, { identity: !identity }, {}])
          results.push(isShared(store, await put(store, twice("x".repeat(bytes)), options)));
        expect(results).toEqual([identity, !identity, identity]);
      }
    });

    test("refuses a cycle, and leaves the store usable", async () => {
      const store = freshStore();
      const ring: unknown[] = [];
      ring.push({ ring });
      await expect((async () => await put(store, ring, { identity: false }))()).rejects.toThrow(EncodeError);
      expect(isShared(store, store.put(twice()))).toBe(true);
    });
  });

  test("of a put in a getter is independent of the outer put", () => {
    const store = freshStore();
    const value = {
      get inner() {
        return store.put(twice());
      },
      outer: twice(),
    };
    const { inner, outer } = store.peek(store.put(value, { identity: false }))!;
    expect([isShared(store, inner), outer[0] === outer[1]]).toEqual([true, false]);
  });

  test("keeps refs and in-place arrays", () => {
    const store = freshStore({ identity: false });
    const [ref, rows] = [store.put("inner"), new Float64Array(10_000).fill(2)];
    const value = store.peek(store.put({ refs: [ref, ref], rows: [rows, rows] }))!;
    expect([value.refs.map(each => store.peek(each)), value.rows]).toEqual([
      ["inner", "inner"],
      [rows, rows],
    ]);
  });

  test("of the store applies to its channels", async () => {
    using channel = Channel.open<object[]>(freshStore({ identity: false }), "pairs");
    await channel.send(twice() as object[]);
    await channel.end();
    const [[first, second] = []] = await Array.fromAsync(channel);
    expect(first).toEqual(second!);
    expect(first).not.toBe(second!);
  });
});
