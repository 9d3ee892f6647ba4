import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { VERSION_INFO } from "../../src/server/process/version.ts";
import { RELEASES } from "./releases.ts";

// Users know releases by their numbers. The table in the upgrade guide maps those to commits.

const GUIDE = "docs/operate/upgrading.md";
const { version } = VERSION_INFO;

const read = (path: string) => readFileSync(join(root, path), "utf8");
const filesIn = (...patterns: string[]) => patterns.flatMap(pattern => [...new Bun.Glob(pattern).scanSync(root)]);

test("the upgrade guide has a row for each release, with its commit, layout and message format", () => {
  const rows = [...read(GUIDE).matchAll(/^\| \d+\.\d+ \|.*/gm)].map(([row]) =>
    row
      .split("|")
      .slice(1, -1)
      .map(cell => cell.trim()),
  );
  const { layout, messageFormat } = VERSION_INFO;
  const current = {
    name: version.replace(/\.\d+$/, ""),
    commit: "",
    packageName: "plasmid-store",
    layout,
    messageFormat,
  };
  expect(
    rows.map(([name, commit, packageName, , layout, format]) => [name, commit, packageName, +layout!, +format!]),
  ).toEqual(
    [...RELEASES, current].map(each => [
      each.name,
      each.commit,
      `\`${each.packageName}\``,
      each.layout,
      each.messageFormat,
    ]),
  );
  expect([rows.at(-1)![3], rows.at(-1)![6]]).toEqual([version, String(VERSION_INFO.sharing)]);
});

test("the changelog has a heading for each release, the newest first", () => {
  const headings = [...read("CHANGELOG.md").matchAll(/^## (.*)/gm)].map(([, heading]) => heading);
  expect(headings).toEqual([version, ...RELEASES.map(({ name }) => name).reverse()]);
});

test("the Python package, the image tags and the install commands have the version of package.json", () => {
  const pattern = /(?:^VERSION = "|\/plasmid:|plasmid-store[-@])(\d+\.\d+\.\d+)/gm;
  const files = filesIn("README.md", "docs/**/*.md", "deploy/**", "python/*.{md,py}");
  const found = files.flatMap(path => [...read(path).matchAll(pattern)].map(([, given]) => ({ path, given })));
  expect(found.map(({ path }) => path)).toContainValues(["python/backend.py", "deploy/kubernetes/cluster.yaml"]);
  expect(found.filter(({ given }) => given !== version)).toEqual([]);
});
