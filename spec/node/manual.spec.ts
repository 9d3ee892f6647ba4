/** Runs the manual and the examples without Bun. install.spec.ts does that for the README and the tutorial. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { root } from "../../scripts/paths.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { copyForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { lacksProgram, linkPackages, runExample } from "../support/sandbox.ts";
import { examplesOf, FRAMEWORKS_PAGE, manualPages, withoutBun } from "../support/snippets.ts";

const node = await installNode();
const folder = temporaryFolder("manual");
const copy = join(folder.path, "plasmid-store");
// For node:sqlite.
const env = { ...process.env, NODE_OPTIONS: "--disable-warning=ExperimentalWarning" };

beforeAll(() => copyForNode(copy), 120_000);
afterAll(() => folder[Symbol.dispose](), 60_000);

const pages = manualPages().filter(page => page !== FRAMEWORKS_PAGE && !/README|tutorial|internals/.test(page));

for (const example of pages.flatMap(page => examplesOf(page)).map(withoutBun)) {
  if (lacksProgram(example) || example.sections.length === 0) continue;
  test(example.title, async () => {
    using project = temporaryFolder("example");
    writeFileSync(join(project.path, "package.json"), '{ "type": "module" }');
    linkPackages(project.path, copy);
    // docs.spec.ts sends SIGTERM.
    await runExample(example, { project: project.path, env, node, signal: "SIGINT" });
  }, 120_000);
}

for (const example of [...new Bun.Glob("examples/*.ts").scanSync(root)].sort())
  test(`${example} runs`, async () => {
    using stores = new SharedDirectory(`plasmid-examples-${process.pid}`);
    const { code, output } = await run([node, example], { cwd: copy, env: { ...env, ...stores.env } });
    const promised = /^\/\/ Output:\n((?:\/\/ {3}.*\n)+)/m.exec(readFileSync(join(root, example), "utf8"))?.[1];
    expect({ code, output }).toEqual({ code: 0, output: promised?.replaceAll(/^\/\/ {3}/gm, "") ?? output });
  }, 120_000);
