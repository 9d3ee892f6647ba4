import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { checkPythonTypes } from "../../scripts/lint/pyright.ts";
import { slowRegexesIn } from "../../scripts/lint/slow-regexes.ts";
import { root } from "../../scripts/paths.ts";
import { temporaryTree } from "./tree.ts";

const copies = (...paths: string[]) =>
  Object.fromEntries(paths.map(path => [path, readFileSync(join(root, path), "utf8")]));

test("the linter reports .rejects and .resolves without await", async () => {
  const lines = [
    "expect(p).rejects.toThrow();",
    "await expect(p).rejects.toThrow();",
    'expect(p, "why").resolves.not.toBe(1);',
    "await expect(p).resolves.not.toBe(1);",
    "await run(() => { expect(p).resolves.toBe(1); });",
    "expect(p).not.rejects.toThrow();",
    "expect(p).toBe(1);",
  ];
  using tree = temporaryTree({
    ...copies("biome.json", ".gitignore", "scripts/lint/await-promise-assertions.grit"),
    "spec/a.spec.ts": lines.join("\n"),
  });
  const biome = join(root, "node_modules/@biomejs/biome/bin/biome");
  const { output } = await run([process.execPath, biome, "lint", "--colors=off", "spec"], { cwd: tree.path });
  const reported = [...output.matchAll(/a\.spec\.ts:(\d+):\d+ plugin/g)].map(([, line]) => Number(line));
  expect(reported.sort()).toEqual([1, 3, 5, 6]);
});

test("the linter reports regular expressions that take more than linear time", () => {
  const lines = ["/^(?:a+,?)*$/.test(text);", "/^a+,?$/.test(text); // /(a+)+$/", 'text.replace(/ +$/, "");'];
  expect(slowRegexesIn("a.ts", lines.join("\n"))).toEqual([
    'a.ts:1 /^(?:a+,?)*$/ takes exponential time on a run of "a"',
    'a.ts:3 / +$/ takes quadratic time on a run of " "',
  ]);
});

test("pyright checks new Python files, and leaves out the excluded ones", async () => {
  const wrong = 'count: int = "three"\n';
  using tree = temporaryTree({
    ...copies("pyrightconfig.json"),
    "python/backend.py": wrong,
    "python/plasmid_store/added.py": wrong,
  });
  const { code, output } = await checkPythonTypes(tree.path);
  expect(code).toBe(1);
  expect(output).toContain("added.py:1");
  expect(output).not.toContain("backend.py");
});
