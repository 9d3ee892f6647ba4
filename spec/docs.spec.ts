import { afterAll, describe, expect, test } from "bun:test";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { incompleteOptions } from "../scripts/api/docstrings.ts";
import { packageEntries } from "../scripts/api/emit.ts";
import { examplesIn } from "../scripts/api/examples.ts";
import { run } from "../scripts/command.ts";
import { root } from "../scripts/paths.ts";
import { SharedDirectory } from "../scripts/support/leftovers.ts";
import { startDirectory, withoutDirectory } from "./support/directory.ts";
import { exampleProgram } from "./support/doc-examples.ts";
import { NodeServer } from "./support/node.ts";
import { type Companion, isSuite, runProgram, runText, temporaryFolder, well } from "./support/program.ts";
import { snippetsOf, tour } from "./support/snippets.ts";

const documents = ["README.md", ...[...new Bun.Glob("docs/*.md").scanSync(root)].sort()];

test("the README has a tour", () => {
  expect(tour()).toBeDefined();
});

/** The programs of this page belong together and run on two nodes. */
const CLUSTER = "docs/cluster.md";

for (const { place, info, text } of documents.filter(document => document !== CLUSTER).flatMap(snippetsOf)) {
  test(`the program at ${place} runs`, async () => {
    // Other words after the fence would exempt an example from this test.
    expect(info).toBe("ts");
    const { stdout: _, ...ended } = await runText(text);
    expect({ ...ended, ...(isSuite(text) && ended.code === 0 && { stderr: "" }) }).toEqual(well);
  }, 90_000);
}

test.skipIf(withoutDirectory)(
  `all programs of ${CLUSTER} run, each on its node`,
  async () => {
    await using directory = await startDirectory();
    using folder = new SharedDirectory(`plasmid-docs-${process.pid}`);
    const [first, second] = [join(folder.path, "first"), join(folder.path, "second")];
    await using _first = await NodeServer.join(first, directory.url);
    await using _second = await NodeServer.join(second, directory.url);
    const machines: Record<string, string> = { "// The first machine": first, "// The second machine": second };
    const snippets = snippetsOf(CLUSTER);
    expect(snippets.length).toBeGreaterThan(3);
    for (const { place, info, text } of snippets) {
      const env = { PLASMID_DIRECTORY: machines[text.split("\n")[0]!]! };
      const { stdout: _, ...ended } = await runText(text, async () => ({ env, async [Symbol.asyncDispose]() {} }));
      expect({ place, info, ...ended }).toEqual({ place, info: "ts", ...well });
    }
  },
  60_000,
);

describe("docstrings of the public API", () => {
  const entries = packageEntries().map(({ specifier, name }) => {
    const declarations = readFileSync(join(root, "types", `${name}.d.ts`), "utf8");
    return { specifier, declarations, ...examplesIn(declarations) };
  });

  test("each function, class, method and type has an example", () => {
    expect(entries.flatMap(({ missing }) => missing)).toEqual([]);
    expect(entries.flatMap(({ examples }) => examples).length).toBeGreaterThan(150);
  });

  test("each option names its default, and each time or size names its unit", () => {
    expect(entries.flatMap(({ declarations }) => incompleteOptions(declarations))).toEqual([]);
    const bad = `export declare class A { get(options?: { timeoutMs?: number }): void; }
      export interface BOptions {
        /** Default: 5. */
        most?: Size;
      }`;
    expect(incompleteOptions(bad)).toEqual([
      "A.get.options.timeoutMs: no default",
      "A.get.options.timeoutMs: no unit",
      "BOptions.most: no unit",
    ]);
  });

  const isOfCluster = ({ specifier }: (typeof entries)[0]) => specifier.endsWith("/cluster");
  const isOfTasks = ({ specifier }: (typeof entries)[0]) => specifier.endsWith("/tasks");

  const groups = {
    others: entries.filter(entry => !isOfCluster(entry) && !isOfTasks(entry)),
    tasks: entries.filter(isOfTasks),
    cluster: entries.filter(isOfCluster),
  };
  // In the checkout, the programs find this package and the libraries of Arrow.
  const scriptOf = (group: string) => join(root, "build", `examples-${process.pid}-${group}.ts`);
  const scripts = Object.keys(groups).map(scriptOf);
  let compilerOutput: Promise<string> | undefined;

  afterAll(() => {
    for (const script of scripts) rmSync(script, { force: true });
  });

  test("all examples compile and run", () => runExamples("others"), 60_000);

  test("all examples for tasks compile and run", () => runExamples("tasks"), 120_000);

  test.skipIf(withoutDirectory)(
    "all examples for clusters compile and run",
    () => runExamples("cluster", NodeServer.start),
    60_000,
  );

  /** Checks all programs in one run, because most of the compiler's time goes into the declarations that they share. */
  async function compile(): Promise<string> {
    for (const [group, examples] of Object.entries(groups)) await Bun.write(scriptOf(group), exampleProgram(examples));
    const tsc = join(root, "node_modules", "typescript", "bin", "tsc");
    const options = "--ignoreConfig --noEmit --strict --skipLibCheck --target esnext --module preserve --types bun";
    return (await run([process.execPath, tsc, ...options.split(" "), ...scripts])).output;
  }

  async function runExamples(group: keyof typeof groups, companion?: Companion): Promise<void> {
    compilerOutput ??= compile();
    expect(await compilerOutput).toBe("");
    using folder = temporaryFolder("examples");
    const { stdout: _, ...ended } = await runProgram(scriptOf(group), folder.path, process.env, companion);
    expect(ended).toEqual(well);
  }
});
