import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import * as forNode from "../../src/runtime/values/hash.node.ts";
import * as forBun from "../../src/runtime/values/hash.ts";
import fc from "../support/fast-check.ts";

const hex = (hash: number | bigint) => hash.toString(16).padStart(typeof hash === "number" ? 8 : 16, "0");

function hashesOf({ xxHash32, xxHash64, wyhash, crc32, sha256 }: typeof forBun, data: forBun.Hashable) {
  const numbers = [xxHash32(data), xxHash32(data, 1), xxHash64(data), wyhash(data), crc32(data)];
  return [...numbers.map(hex), sha256(data).slice(0, 32)];
}

test.each([
  ["Bun", forBun],
  ["Node.js", forNode],
])("the hashes for %s match the documented vectors", (_, hashes) => {
  const [, section] = readFileSync(join(root, "docs/internals/format.md"), "utf8").split("\n## Hashes\n");
  const rows = [...section!.split("\n## ")[0]!.matchAll(/^\| `(".*")` \| (.*) \|$/gm)];
  expect(rows).toHaveLength(4);
  for (const [, input, expected] of rows) expect(hashesOf(hashes, JSON.parse(input!))).toEqual(expected!.split(" | "));
});

test("both implementations agree on any string, bytes and seed", async () => {
  const units = fc.integer({ min: 0, max: 0xffff }).map(unit => String.fromCharCode(unit));
  const sizes = { maxLength: 400, size: "max" } as const;
  const inputs = fc.oneof(
    fc.string(sizes),
    fc.string({ unit: units, ...sizes }),
    fc.uint8Array(sizes).map(bytes => bytes.subarray(1)),
  );
  await fc.assert(
    fc.property(inputs, fc.bigInt(0n, 2n ** 64n - 1n), (data, seed) => {
      expect(hashesOf(forNode, data)).toEqual(hashesOf(forBun, data));
      expect(forNode.xxHash64(data, seed)).toBe(forBun.xxHash64(data, seed));
      expect(forNode.sha256Hasher().update(data).digest("hex")).toBe(forBun.sha256(data));
    }),
    { numRuns: 1000 },
  );
});
