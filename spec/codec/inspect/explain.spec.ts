import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import {
  capture,
  DecodeError,
  decode,
  deregisterSerializer,
  encode,
  explain,
  registerSerializer,
} from "../../../src/codec/index.ts";
import { treeLines } from "../../../src/codec/inspect/print-tree.ts";
import { readTree, type TreeNode } from "../../../src/codec/inspect/tree.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { encodeIn } from "../in-format.ts";
import { overflowingValues, repetitiveSamples } from "../repetitive-samples.ts";

const whole = { depth: Number.POSITIVE_INFINITY, items: Number.POSITIVE_INFINITY };

describe("explain", () => {
  class Money {
    constructor(readonly cents: number) {}
  }

  test("reports the bytes of each part, and whether it is shared, copied, reduced, code or a repetition", () => {
    registerSerializer(Money, { serialize: money => money.cents, deserialize: cents => new Money(cents as number) });
    const twice = { a: 1 };
    const value = {
      rows: new Float64Array(1000),
      small: new Uint8Array(10),
      price: new Money(5),
      first: twice,
      again: twice,
      fn: capture(
        () => twice,
        () => ({ twice }),
      ),
      buffer: [new ArrayBuffer(600)],
    };
    const explained = explain(value, { code: true });
    deregisterSerializer(Money);
    const how = Object.fromEntries(explained.parts.map(part => [part.path, part.how]));
    expect(how).toMatchObject({
      $: "copied",
      "$.rows": "shared",
      "$.small": "copied",
      "$.price": "reducer",
      "$.first": "copied",
      "$.again": "again",
      "$.fn": "code",
      "$.buffer": "copied",
      "$.buffer[0]": "shared",
    });
    const part = (path: string) => explained.parts.find(one => one.path === path)!;
    expect([part("$.rows").shared, part("$.rows").type, part("$.buffer").shared]).toEqual([
      8000,
      "Float64Array(1000)",
      600,
    ]);
    expect([part("$.small").bytes, part("$").shared, explained.shared]).toEqual([12, 8600, 8600]);
    expect(explained.bytes).toBe(encode(value.small).length + explained.bytes - 12);
    expect(String(explained)).toContain(".rows Float64Array(1000), shared: ");
    expect(Bun.inspect(explained)).toBe(String(explained));
  });

  test("reports a buffer as shared only if it has at least `bufferThreshold` bytes", () => {
    expect(explain(new Uint8Array(600)).shared).toBe(600);
    expect(explain(new Uint8Array(600), { bufferThreshold: 1000 }).shared).toBe(0);
  });

  test("prints fewer than 40 lines for an array of 100,000 elements", () => {
    const text = String(explain(Array.from({ length: 100_000 }, (_, i) => (i % 2 ? [i] : `${i}`))));
    expect(text.split("\n").length).toBeLessThan(40);
    expect(text).toContain("… 49,990 more");
  });
});

describe("the tree of a message", () => {
  const records = Array.from({ length: 100 }, (_, i) => ({ id: i, name: `n${i}`, when: new Date(i * 1000), x: i / 3 }));
  const ring: unknown[] = [1, "é", -0, 2n ** 70n, undefined, null, true];
  ring.push(ring, new Map([[1, ring]]), new Set(["a"]));
  const samples: unknown[] = [
    null,
    ring,
    records,
    new Map(records.map(one => [one.name, one])),
    new Set(records.map(one => one.id)),
    [new Error("e"), /x/g, new URL("https://a.b"), Object(1), Symbol.for("x"), new Date(Number.NaN), "\ud800"],
    [new Float32Array(2), new Uint8Array(9).subarray(3), new DataView(new ArrayBuffer(8)), Buffer.from("x")],
    Object.assign([1, 2], { extra: Object.freeze({ [Symbol.iterator]: 1 }) }),
    new Array(200_000),
  ];

  test("attributes to each node at least the total bytes of its children, for any value", async () => {
    const check = (value: unknown) => {
      const message = encode(value, { code: true });
      const { root } = readTree(message, whole);
      expect(sumFits(root)).toBe(true);
      expect(message.length - root.bytes).toBeLessThan(8);
    };
    for (const sample of samples) check(sample);
    await fc.assert(
      fc.property(
        fc.anything({
          withBigInt: true,
          withDate: true,
          withMap: true,
          withSet: true,
          withTypedArray: true,
          withNullPrototype: true,
          withSparseArray: true,
        }),
        check,
      ),
    );
  });

  function sumFits(part: TreeNode): boolean {
    return part.bytes >= part.parts.reduce((sum, one) => sum + one.bytes, 0) && part.parts.every(sumFits);
  }

  test("names each packed property with its type and number of elements", () => {
    const message = encodeIn(1, records);
    const lines = [...treeLines(readTree(message, { depth: 3, items: 9 }))];
    expect(lines[0]).toBe(`$ array: ${message.length} bytes`.replace(/(\d)(\d{3}) /, "$1,$2 "));
    expect(lines.filter(line => line.includes("packed")).map(line => line.trim().split(":")[0])).toEqual([
      "[].name strings, packed, 100 elements",
      "[].when Dates, packed, 100 elements Uint32Array",
      "[].x numbers, packed, 100 elements Float64Array",
    ]);
  });

  test("has the same paths and previews in both formats, however shapes and strings are referred to", () => {
    const leaves = (part: TreeNode, path: string): string[] =>
      part.parts.length === 0
        ? [`${path} ${part.preview}`]
        : part.parts.flatMap(child => leaves(child, path + child.step));
    const isPacked = (bytes: Uint8Array) =>
      /by column|dictionary|packed|split/.test([...treeLines(readTree(bytes, whole))].join());
    // An instance's class is written only with its keys.
    const listed = (bytes: Uint8Array) =>
      leaves(readTree(bytes, whole).root, "$").filter(line => !line.includes(".constructor"));
    let compared = 0;
    for (const { name, make } of repetitiveSamples) {
      const message = encode(make());
      expect([name, formatOf(message), sumFits(readTree(message, whole).root)]).toEqual([name, 2, true]);
      if (isPacked(message)) continue;
      expect(listed(message)).toEqual(listed(encodeIn(1, make())));
      compared++;
    }
    expect(compared).toBeGreaterThan(6);
  });

  test("follows the numbers of shapes and strings when they start again", () => {
    const [shapes, strings] = overflowingValues() as unknown[][];
    const tail = [{ "a key of the last object": "the last string" }, { "a key of the last object": "the last string" }];
    const { root } = readTree(encode([shapes, strings, ...tail, ...structuredClone(tail)]), { depth: 2, items: 9 });
    for (const { parts } of root.parts.slice(2))
      expect(parts).toMatchObject([{ step: '["a key of the last object"]', preview: '"the last string"' }]);
  });

  test("causes only DecodeErrors for invalid bytes of format 2", async () => {
    const messages = repetitiveSamples.map(({ make }) => encode(make()));
    const property = fc.property(fc.constantFrom(...messages), fc.nat(), fc.nat(255), (bytes, at, byte) => {
      try {
        readTree(bytes.with(at % bytes.length, byte), whole);
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError);
      }
    });
    await fc.assert(property, { numRuns: scaled(300, 5000) });
  });

  test("can be printed for a value of 100,000 levels", () => {
    let deep: unknown = 1;
    for (let i = 0; i < 100_000; i++) deep = [deep];
    expect([...treeLines(readTree(encode(deep), whole))].length).toBeGreaterThan(1000);
  });

  test("causes only DecodeErrors for invalid bytes", async () => {
    const bytes = encode(samples.slice(0, 7), { code: true });
    for (let end = 0; end < bytes.length; end += end < 500 ? 1 : 97) {
      expect(() => readTree(bytes.subarray(0, end), whole)).toThrow(DecodeError);
    }
    await fc.assert(
      fc.property(fc.nat(bytes.length - 1), fc.nat(255), (at, byte) => {
        const changed = bytes.slice();
        changed[at] = byte;
        try {
          readTree(changed, whole);
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError);
        }
      }),
      { numRuns: scaled(300, 2000) },
    );
    expect(() => readTree(Uint8Array.fromHex("82a16101a16293c0"), whole)).toThrow("(byte 8, at $.b[1])");
  });
});

describe("PLASMID_CODEC_DEBUG", () => {
  function stderrOf(level: string): string {
    const program = `import { encode } from ${JSON.stringify(join(root, "src/codec/index.ts"))};
      encode({ a: [1], big: new Uint8Array(600) }, { buffers: [] });
      try { encode([new WeakMap()]) } catch {}`;
    const env = { ...process.env, PLASMID_CODEC_DEBUG: level };
    return Bun.spawnSync([process.execPath, "-e", program], { env }).stderr.toString();
  }

  test("level 2 prints parts and failures, level 1 prints two lines per message, and an empty level prints nothing", () => {
    const told = stderrOf("2");
    expect(told).toContain("plasmid codec: encoding { a: [Array], big: [Uint8Array] }");
    expect(told).toContain("plasmid codec:     .a array, 1 element: 2 bytes");
    expect(told).toContain("600 shared");
    expect(told).toContain("plasmid codec: failed: $[0]: WeakMap");
    expect(stderrOf("1").trim().split("\n")).toHaveLength(4);
    expect(stderrOf("")).toBe("");
  });
});

test("explain and the decoder's errors name a key as the encoder's errors do", () => {
  const paths = ["$.get(true)", "$.get(1000)", '$.get("\\ud800")'];
  for (const [i, key] of [true, 1000, "\ud800"].entries()) {
    const value = new Map([[key, "text"]]);
    expect(explain(value).parts.map(({ path }) => path)).toContain(paths[i]!);
    expect(() => decode(encode(value).fill(0xff, -1))).toThrow(`at ${paths[i]})`);
  }
  expect(explain({ [Symbol.for("id")]: 1 }).parts.map(({ path }) => path)).toContain("$[Symbol(id)]");
});
