import { afterEach, describe, expect, spyOn, test } from "bun:test";
import { Channel } from "../../../src/channel/index.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import { EncodeError, type ObjectRef, type PutOptions, type Store } from "../../../src/index.ts";
import type { EncodedValue } from "../../../src/object/item.ts";
import { openMessages } from "../../../src/store/store.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";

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

describe("the option format", () => {
  afterEach(() => delete process.env.PLASMID_MESSAGE_FORMAT);

  function formatIn(store: Store): number {
    const rows = Array.from({ length: 20 }, (_, id) => ({ id, kind: "a repeated string".repeat(8) }));
    // A put in a getter uses another encoder.
    const outer = store.put({
      get inner() {
        return store.put(rows);
      },
      rows,
    });
    using messages = openMessages(store.name, { directory });
    const [first, second] = [outer, store.peek(outer)!.inner].map(ref =>
      messages.lease<unknown>(ref).use(value => formatOf((value as EncodedValue).inband)),
    );
    expect(second).toBe(first!);
    return first!;
  }

  test("defaults to PLASMID_MESSAGE_FORMAT, and then to 2", () => {
    expect([formatIn(freshStore()), formatIn(freshStore({ format: 1 }))]).toEqual([2, 1]);
    process.env.PLASMID_MESSAGE_FORMAT = "1";
    expect([formatIn(freshStore()), formatIn(freshStore({ format: 2 }))]).toEqual([1, 2]);
  });

  test("is ignored with a warning if it is invalid", () => {
    using warning = spyOn(process, "emitWarning").mockImplementation(() => {});
    expect(formatIn(freshStore({ format: "json" as never }))).toBe(2);
    expect(warning.mock.calls[0]![0]).toContain('format is "json", and is ignored');
  });
});
