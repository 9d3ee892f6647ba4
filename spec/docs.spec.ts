// Tests the examples of the manual. support/snippets.ts describes how to write them.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { run } from "../scripts/command.ts";
import { root } from "../scripts/paths.ts";
import { program } from "../src/cli/program.ts";
import { temporaryFolder } from "./support/program.ts";
import { lacksProgram, linkPackages, runExample, writeFile } from "./support/sandbox.ts";
import { examplesOf, FRAMEWORKS_PAGE, isExempt, manualPages, type Snippet, snippetsOf } from "./support/snippets.ts";

const usesBunApi = ({ text }: Snippet) => /\bBun\.\w|"bun:/.test(text);

const pages = manualPages().filter(page => page !== FRAMEWORKS_PAGE);
const examples = pages.flatMap(page => examplesOf(page));
const snippets = pages.flatMap(page => snippetsOf(page));

for (const example of examples) test.skipIf(lacksProgram(example))(example.title, () => runExample(example), 120_000);

test("no block is exempt from the tests", () => {
  expect(examples.length).toBeGreaterThan(0);
  expect(snippets.filter(isExempt).map(({ place }) => place)).toEqual([]);
});

test("every recipe that handles SIGTERM also handles SIGINT, and none relies on import.meta.main", () => {
  const isWrong = (text: string) => text.includes('"SIGTERM"') !== text.includes('"SIGINT"') || /\.main\b/.test(text);
  expect(snippets.filter(({ text }) => isWrong(text)).map(({ place }) => place)).toEqual([]);
});

test("only the recipes about Bun use its API", () => {
  expect(snippets.filter(usesBunApi).map(({ place, file }) => `${place.split(":")[0]} ${file}`)).toEqual([
    "docs/guides/testing.md cache.test.ts",
    "docs/operate/deployment.md server.ts",
  ]);
});

test("every program type-checks", async () => {
  using project = temporaryFolder("docs-types");
  linkPackages(project.path);
  const paths: string[] = [];
  for (const { files, steps } of examples.flatMap(({ sections }) => sections)) {
    if (steps.length === 0) continue;
    const directory = steps[0]!.place.replace(":", "/");
    for (const { place, language, text, file } of new Set([...files.values(), ...steps])) {
      const path = join(directory, file ?? `line-${place.split(":")[1]}.ts`);
      if (language !== "ts") continue;
      writeFile(join(project.path, path), text);
      paths.push(path);
    }
  }
  const tsc = join(root, "node_modules", "typescript", "bin", "tsc");
  const flags = `--noEmit --declaration --strict --skipLibCheck --target esnext --lib esnext --module preserve --types bun
    --moduleDetection force --allowImportingTsExtensions`;
  const { output } = await run([process.execPath, tsc, ...flags.split(/\s+/), ...paths], { cwd: project.path });
  expect(output).toBe("");
}, 60_000);

test("the shell commands that cannot run are well-formed, and use existing commands and flags", async () => {
  const { commands } = await program();
  const problems = snippets
    .filter(({ language }) => language === "sh")
    .flatMap(({ place, text }) => {
      const syntax = Bun.spawnSync(["bash", "-n", "-c", text]).stderr.toString();
      const calls = text
        .replaceAll("\\\n", " ")
        .matchAll(/(?:^|[|&;] |bunx? )\s*plasmid(?:-store)? (\w+)([^|&;#\n]*)/gm);
      const unknown = [...calls].flatMap(([, name, rest]) => {
        const known = commands.find(command => command.name() === name)?.options.map(({ long }) => long);
        if (known === undefined) return [`plasmid ${name}`];
        return (rest!.match(/(?<= )--[\w-]+/g) ?? []).filter(flag => flag !== "--help" && !known.includes(flag));
      });
      return [...(syntax ? [syntax] : []), ...unknown].map(problem => `${place}: ${problem}`);
    });
  expect(problems).toEqual([]);
});

describe("the runner", () => {
  const block = (language: string, ...lines: string[]) => `\`\`\`${language}\n${lines.join("\n")}\n\`\`\`\n`;
  const runPage = async (...blocks: string[]) => runExample(examplesOf("page.md", blocks.join("\n"))[0]!);

  test.each([
    ["exited with 3", block("ts", "// unused.ts", "process.exit(3);")],
    ["wrote to stderr", block("ts", "console.error(1);")],
    ['did not print "4"', block("ts", "console.log(42); // => 4")],
    ['did not print "a"', block("console", "$ echo a; echo b", "b", "a")],
    ['did not print "ready"', block("console", "$ echo failed &", "ready")],
    ["exited with 1", block("console", "$ false | cat")],
    ["nothing runs a.ts", block("ts", "// a.ts", 'import "./b.ts";') + block("ts", "// b.ts", 'import "./a.ts";')],
  ])("reports: %s", async (message, page) => {
    await expect(runPage(page)).rejects.toThrow(message);
  });

  test("finds blocks in lists and quotes", () => {
    const found = snippetsOf("page.md", "1. Run:\n\n   ```js\n   a\n   ```\n> ~~~ts\n> b\n> ~~~\n");
    expect(found.map(({ language, text }) => `${language} ${text}`)).toEqual(["js a", "ts b"]);
  });
});
