// In more than linear time, each of these inputs takes minutes, or makes the regex engine give up and report no match.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { parseSize } from "../src/base/units/size.ts";
import { stripDocComments } from "../src/capture/output.ts";
import { attributedImports, rewrite } from "../src/capture/rewrite.ts";
import { collectSettings, resolveSettings } from "../src/server/settings/resolve.ts";
import { temporaryFolder } from "./support/program.ts";

const SPACES = " ".repeat(1_000_000);

test("a size or a percentage with a long run of spaces is refused", () => {
  expect(parseSize(`${SPACES}1${SPACES}KiB${SPACES}`)).toBe(1024);
  expect(() => parseSize(`1${SPACES}!`)).toThrow("Not a size");
  const given = collectSettings({ stores: ["main"], "spill-from": `1${SPACES}!` }, undefined, {});
  expect(() => resolveSettings(given)).toThrow("expected a percentage");
});

test("a configuration file with many unknown keys is refused", async () => {
  using folder = temporaryFolder("config");
  const file = join(folder.path, "other.toml");
  await Bun.write(file, Array.from({ length: 50_000 }, (_, i) => `key${i} = 1\n`).join(""));
  expect(() => collectSettings({}, file, {})).toThrow(':1:1: unknown key "key0"');
});

test("modules with long runs of one token are scanned", () => {
  expect(rewrite(`f("${")".repeat(1_000_000)}")`, "/module.ts", "/runtime.ts")).toBeNull();
  expect(attributedImports(`"a" with${SPACES}; import b from "b" with { type: "text" };`)).toEqual(["b"]);
  const unclosed = `export const text = \`\n${"/** \n".repeat(200_000)}\`;`;
  expect(stripDocComments(unclosed, new Bun.Transpiler({ loader: "ts" }))).toBe(unclosed);
});

test.each([
  ["a line of slashes", `\n${"/".repeat(120)}\n[a].map(f);`, true],
  ["a comment with a line break", "/*\n*/ [a].map(f);", true],
  ["many comments on its line", `${" /* a */".repeat(60)};`, false],
  ["a line of slashes at the end of the module", ` ${"/".repeat(120)}`, false],
])("an arrow function before %s still ends its statement", (_, rest, addsSemicolon) => {
  const result = rewrite(`export const a = 1; let f; f = () => { a }${rest}`, "/module.ts", "/runtime.ts");
  expect(result).toEndWith(`() => ({ a }))${addsSemicolon ? ";" : ""}${rest}`);
});
