import { beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { updateMemoryCore } from "../scripts/build/memory-core.ts";
import { root } from "../scripts/paths.ts";
import { runProgram, well } from "./support/program.ts";
import { runExample } from "./support/sandbox.ts";
import { tourInOneProcess } from "./support/snippets.ts";

const examples = [...new Bun.Glob("examples/*.ts").scanSync(root)].sort();
if (examples.length === 0) throw new Error(`found no examples in ${root}`);
const { PLASMID_BACKEND: _, ...shared } = process.env;
const inProcess = { ...shared, PLASMID_BACKEND: "memory" };

test("no example needs Bun", () => {
  const files = [...new Bun.Glob("examples/{service,support}/*.ts").scanSync(root), ...examples];
  const needsBun = (file: string) => /\bBun\.\w|"bun:|meta\.(dir|path)\b/.test(readFileSync(join(root, file), "utf8"));
  expect(files.filter(needsBun)).toEqual([]);
});

/** Returns the comment lines below a title in the example; undefined if it has none. */
function outputIn(example: string, title: string): string | undefined {
  const lines = new RegExp(`^// ${title}:\\n((?://   .*\\n)+)`, "m").exec(
    readFileSync(join(root, example), "utf8"),
  )?.[1];
  return lines?.replaceAll(/^\/\/ {3}/gm, "");
}

async function check(example: string, env: typeof process.env, promised: string | undefined): Promise<void> {
  const { stdout, ...ended } = await runProgram(join(root, example), root, env);
  expect(ended).toEqual(well);
  expect(stdout.trim()).not.toBe("");
  if (promised !== undefined) expect(stdout).toBe(promised);
}

describe("with stores in shared memory", () => {
  for (const example of examples) {
    test(`${example} runs`, () => check(example, shared, outputIn(example, "Output")), 90_000);
  }
});

// Stores work this way on macOS and Windows. An example leaves out parts that cannot run there, and says so.
describe("with stores within one process", () => {
  beforeAll(updateMemoryCore, 300_000);

  for (const example of examples) {
    const promised = outputIn(example, "Output within one process") ?? outputIn(example, "Output");
    test(`${example} runs`, () => check(example, inProcess, promised), 90_000);
  }

  test("the README's tour runs", () => runExample(tourInOneProcess(), { env: inProcess }), 90_000);
});

describe("the demo", () => {
  const demo = join(root, "examples", "demo", "main.ts");

  // The demo has a fixed size of more than a gigabyte.
  test("runs with several processes", async () => {
    const { stdout, code } = await runProgram(demo, root, shared);
    expect(stdout).toContain("read in place by 5 others");
    expect({ code, end: stdout.match(/^(Checked|WRONG).*$/m)?.[1] }).toEqual({ code: 0, end: "Checked" });
  }, 90_000);

  test("runs within one process", async () => {
    await updateMemoryCore();
    const { stdout, code } = await runProgram(demo, root, inProcess);
    expect(stdout).toContain("other parts of the same process");
    expect({ code, end: stdout.match(/^(Checked|WRONG).*$/m)?.[1] }).toEqual({ code: 0, end: "Checked" });
  }, 90_000);
});
