import { expect, test } from "bun:test";
import { totalmem } from "node:os";
import { scaled } from "../../support/long.ts";
import { runText } from "../../support/program.ts";

// Each test runs in a process of its own, because the garbage collector lets garbage grow in a process that has held so much.

const GIB = 2 ** 30;
const STRING_MB = scaled(50, 500);

const programs: [string, number, string][] = [
  [
    "an array of ten million elements survives a round trip",
    2,
    `const value = Array.from({ length: 10_000_000 }, (_, i) => (i % 3 === 0 ? null : i));
     const back = decode(encode(value));
     if (back.length !== value.length || !back.every((one, i) => one === value[i])) throw new Error("another array");`,
  ],
  [
    `a string of ${STRING_MB} MB survives a round trip`,
    scaled(1, 6),
    `const value = "0123456789".repeat(${STRING_MB * 100_000});
     const bytes = encode(value);
     if (bytes.length !== ${STRING_MB * 1e6 + 5} || decode(bytes) !== value) throw new Error("another text");`,
  ],
];

for (const [name, gib, text] of programs) {
  test.if(totalmem() > 2 * gib * GIB)(
    name,
    async () => {
      const { code, stderr } = await runText(`import { decode, encode } from "plasmid-store/codec";\n${text}`);
      expect([code, stderr]).toEqual([0, ""]);
    },
    60_000,
  );
}
