import { expect, test } from "bun:test";
import { join } from "node:path";
import { outputOf } from "../support/child-output.ts";
import { runProgram, well } from "../support/program.ts";

const RIGHT = [
  [77, true, 69],
  [true, 78],
  ["1", true],
  [7, "text/plain", true],
  ["http://a/b", true],
  ["AbortError", "no", true],
];

for (const [program, what] of [
  ["extended", "the codec works when subclasses replace built-in classes"],
  ["renamed", "the codec works when subclasses with other names replace built-in classes"],
  ["frozen", "the codec works with frozen prototypes"],
] as const) {
  test(what, async () => {
    expect(await runProgram(join(import.meta.dir, `replaced/${program}.ts`), import.meta.dir)).toEqual({
      ...well,
      stdout: "",
    });
  }, 70_000);
}

for (const when of ["before", "after"]) {
  test(`the codec works when globals are replaced ${when} it loads`, async () => {
    const command = [process.execPath, join(import.meta.dir, "replaced/round.ts"), when];
    const child = Bun.spawn(command, { stdio: ["ignore", "pipe", "pipe"] });
    const { stdout: out, stderr: errors } = await outputOf(child);
    expect(errors).toBe("");
    expect(
      out
        .trim()
        .split("\n")
        .map(line => JSON.parse(line) as unknown),
    ).toEqual([RIGHT, RIGHT]);
  }, 70_000);
}
