import { afterAll, describe, expect, test } from "bun:test";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { packageEntries } from "../scripts/api/emit.ts";
import { examplesIn } from "../scripts/api/examples.ts";
import { run } from "../scripts/command.ts";
import { root } from "../scripts/paths.ts";
import { withoutDirectory } from "./support/directory.ts";
import { exampleProgram } from "./support/doc-examples.ts";
import { NodeServer } from "./support/node.ts";
import { type Companion, preloadIn, runProgram, temporaryFolder, well } from "./support/program.ts";

describe("docstrings of the public API", () => {
  const entries = packageEntries().map(({ specifier, name }) => {
    const declarations = readFileSync(join(root, "types", `${name}.d.ts`), "utf8");
    return { name, specifier, declarations, examples: examplesIn(declarations) };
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

  test("all examples for tasks compile and run", () => runExamples("tasks", NodeServer.withWorker), 120_000);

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
    expect(groups[group].flatMap(({ examples }) => examples)).not.toEqual([]);
    compilerOutput ??= compile();
    expect(await compilerOutput).toBe("");
    using folder = temporaryFolder("examples");
    preloadIn(folder.path);
    const { stdout: _, ...ended } = await runProgram(scriptOf(group), folder.path, process.env, companion);
    expect(ended).toEqual(well);
  }
});
