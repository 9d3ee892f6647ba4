import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../scripts/paths.ts";

const text = readFileSync(join(root, "docs/internals/failure-handling.md"), "utf8");

/** Returns whether a test exists. The page may omit the most common directories. */
function isThere(name: string): boolean {
  const folders = name.endsWith(".c") ? ["csrc"] : ["store", "server"];
  if (name.includes("/")) return existsSync(join(root, name));
  return folders.some(folder => [...new Bun.Glob(`spec/${folder}/**/${name}`).scanSync(root)].length > 0);
}

const rows = text
  .split("\n")
  .filter(line => line.startsWith("| ") && !line.startsWith("| ---") && line.split("|").length === 5)
  .map(line => line.split("|").map(cell => cell.trim()));
const faults = rows.filter(([, fault]) => fault !== "Fault");

test("every fault in docs/internals/failure-handling.md names an existing test", () => {
  expect(faults.length).toBeGreaterThan(0);
  for (const [, fault, , shownBy] of faults) {
    const tests = [...shownBy!.matchAll(/`([^`]+)`/g)].map(match => match[1]!);
    expect({ fault, tests: tests.length }).not.toEqual({ fault, tests: 0 });
    for (const name of tests) {
      expect({ fault, name, there: isThere(name) }).toEqual({ fault, name, there: true });
    }
  }
});

test("docs/internals/runtime-reliances.md names existing files, and a test for each reliance", () => {
  const page = readFileSync(join(root, "docs/internals/runtime-reliances.md"), "utf8");
  const reliances = page.split("\n").filter(line => /^\| (?!---|Behaviour)/.test(line));
  expect(reliances.length).toBeGreaterThan(0);
  expect(reliances.filter(row => !row.includes("`spec/"))).toEqual([]);
  const paths = [...page.matchAll(/`([\w/.-]+\.(?:ts|js|c))`/g)].map(([, path]) => path!);
  expect(paths.filter(path => ![".", "src/runtime"].some(base => existsSync(join(root, base, path))))).toEqual([]);
});
