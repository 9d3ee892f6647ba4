// Collections, as test runners, lodash, JSON and structured clone see them.
import { jscDescribe } from "bun:jsc";
import { describe, expect, test } from "bun:test";
import { REDUCE } from "../../src/codec/classes/serializers.ts";
import { decode, inspectSerializability, register } from "../../src/codec/index.ts";
import { SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { toJson } from "../../src/formats/to-json.ts";
import { InvalidArgumentError } from "../../src/index.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { encodeIn } from "../codec/in-format.ts";
import { ALWAYS, comparisons, lodash, NEVER } from "../support/comparisons.ts";
import fc from "../support/fast-check.ts";
import { copyOf, key, products } from "./support.ts";

const oneOfEach = () => [SharedMap.from({ a: 1 }), SharedSet.from([1]), SharedList.from([1])];

describe("deep comparisons", () => {
  test("tell different contents apart", () => {
    const large = (last: number) => new Float64Array(5000).fill(last, -1);
    const all = [
      ...[{}, { a: 1 }, { a: 2 }, { b: 1 }, { a: undefined }, { b: undefined }, { 1: 2 }].map(o =>
        SharedMap.from(Object.entries(o)),
      ),
      ...[[1, 2], [2, 1], large(1), large(2), SharedSet.from([1]), SharedSet.from([2])].map(a => SharedMap.from({ a })),
      SharedMap.from([[1, 2]]),
      SharedMap.from([[2, 1]]),
      SharedMap.from([[1n, 2]]),
      ...[[], [1], [1n], ["1"], [Number.NaN], [1, 2]].map(members => SharedSet.from<unknown>(members)),
      ...[[], [1], [undefined], [1, 2], [2, 1], [[1, 2]]].map(elements => SharedList.from<unknown>(elements)),
      new Map([["a", 1]]),
      { size: 1 },
    ];
    for (const [i, a] of all.entries()) {
      expect(all.filter(b => Bun.deepEquals(a, b) || lodash.isEqual(a, b))).toHaveLength(1);
      // Failing assertions are slow, because they format a diff.
      expect({ i, ...comparisons(a, all[i + 1]) }).toMatchObject(NEVER);
    }
  });

  test("find equal contents equal, however they were built", () => {
    const entries: [string | number | bigint, unknown][] = [
      ...products(80),
      [1, SharedList.from([SharedSet.from([1, 2])])],
      [1n, new Map([["a", Uint8Array.of(1)]])],
      [Number.NaN, undefined],
    ];
    const keys = entries.map(([key]) => key);
    const groups = [
      [
        SharedMap.from(entries),
        SharedMap.from(entries.toReversed()),
        SharedMap.from(entries.toReversed(), { sorted: true }),
        SharedMap.from([[1, "replaced"], ...entries]),
      ],
      [SharedSet.from(keys), SharedSet.from(keys.toReversed(), { sorted: true })],
      [SharedList.from(entries)],
    ];
    for (const [first, ...others] of groups) {
      for (const other of [...others, copyOf(first), decode(encodeIn(1, first))]) {
        expect(comparisons({ nested: [first] }, { nested: [other] })).toEqual(ALWAYS);
      }
    }
  });
});

test("structured clone throws, and neither it nor the codec, a spread or console.log decodes the entries", () => {
  let decoded = 0;
  class Counted {
    [REDUCE] = () => [count, []];
  }
  const count = () => ({ number: ++decoded });
  register("other-tools count", count);
  const { port1 } = new MessageChannel();
  const values = Array.from({ length: 21 }, (_, i) => (i < 20 ? i : new Counted()));
  for (const shared of [SharedList.from(values), SharedMap.from(values.entries()), SharedSet.from([])]) {
    expect(() => structuredClone({ shared })).toThrow(expect.objectContaining({ name: "DataCloneError" }));
    expect(() => port1.postMessage(shared)).toThrow(expect.objectContaining({ name: "DataCloneError" }));
    expect(Bun.inspect(copyOf(shared))).toStartWith(shared.constructor.name);
    expect(Object.keys({ ...shared })).toHaveLength(2);
    inspectSerializability(shared, { stream: null });
  }
  port1.close();
  expect(decoded).toBe(0);
});

test("code that mistakes a list for an array gets an error", () => {
  const list = SharedList.from([1, 2]);
  const reads = [
    () => Reflect.get(list, 0),
    () => Reflect.get(list, list.length - 1),
    () => Reflect.get(SharedList.from([1, 2, 3]), 1),
    () => Array.prototype.map.call(list, String),
    () => lodash.map(list),
    () => lodash.toArray(list),
    () => Array.prototype.slice.call(list),
  ];
  for (const read of reads) {
    expect(read).toThrow(InvalidArgumentError);
    expect(read).toThrow("list.at(index)");
  }
  expect([Array.from(list), lodash.toArray(SharedList.from([]))]).toEqual([[1, 2], []]);
  expect(oneOfEach().slice(0, 2).map(lodash.toArray)).toEqual([[["a", 1]], [1]]);
  // An indexed getter on a prototype would give every array in the process the shape SlowPutArrayStorage.
  expect(jscDescribe([1, 2].map(n => n + 1))).not.toContain("SlowPut");
});

describe("JSON", () => {
  test("includes the entries of maps, sets and lists", async () => {
    expect(await Response.json(oneOfEach()).text()).toBe('[{"a":1},[1],[1]]');
    expect(JSON.stringify(SharedMap.from([[1, 2n ** 64n]]))).toBe("[[1,18446744073709551616]]");
    expect(JSON.stringify(SharedMap.from([["__proto__", new Set([1n])]]))).toBe('{"__proto__":[1]}');
  });

  test("is what the command line prints", async () => {
    const error = new AggregateError([new Error("a")], "b", { cause: 1n });
    const special = fc.constantFrom<unknown>(
      ...[error, /a/g, new Date(0), new Date(Number.NaN), new URL("a:b"), Symbol.for("a"), Object(1n), undefined],
      ...[Buffer.of(1), Float64Array.of(-0, 2 ** 60), BigInt64Array.of(1n, 2n ** 60n), new ArrayBuffer(1)],
      ...[new DataView(new ArrayBuffer(2), 1), new Tensor(BigInt64Array.of(1n, 2n ** 60n), [1, 2]).transpose()],
    );
    const { value } = fc.letrec(tie => ({
      value: fc.oneof({ maxDepth: 2 }, key, special, tie("shared"), tie("builtIn")),
      shared: fc.oneof(
        fc.array(fc.tuple(key, tie("value")), { maxLength: 3 }).map(entries => SharedMap.from(entries)),
        fc.array(key, { maxLength: 3 }).map(members => SharedSet.from(members)),
      ),
      builtIn: fc.oneof(
        fc.array(fc.tuple(fc.oneof(key, special), tie("value")), { maxLength: 2 }).map(entries => new Map(entries)),
        fc.array(tie("value"), { maxLength: 2 }).map(members => new Set(members)),
        fc.record({ part: tie("value") }),
      ),
    }));
    // An object lists integer names first, so the order of names can differ. So can the notation of doubles.
    const parse = (json: string) =>
      JSON.parse(json, (_, part, context?: { source: string }) => {
        if (typeof part !== "number") return part;
        return /^-?\d+$/.test(context!.source) && context!.source !== String(part) ? BigInt(context!.source) : part + 0;
      });
    await fc.assert(
      fc.property(value, value => {
        const list = SharedList.from([value]);
        expect(parse(JSON.stringify(list))).toEqual(parse(toJson(list)));
      }),
      { numRuns: 400 },
    );
  });

  test("converts the result of a value's own toJSON", () => {
    class Account {
      toJSON() {
        return { id: 2n ** 60n };
      }
    }
    register("other-tools Account", Account);
    expect(JSON.stringify(SharedList.from([new Account()]))).toBe('[{"id":1152921504606846976}]');
  });

  test("refuses a cycle, and a list's toJSON() still returns its elements", () => {
    const cycle = new Set<unknown>();
    expect(() => JSON.stringify(SharedMap.from({ cycle: cycle.add(cycle) }))).toThrow("contains itself");
    expect(SharedList.from([1n]).toJSON()).toEqual([1n]);
  });
});
