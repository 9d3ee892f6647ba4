import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { LAST_RELEASE } from "./releases.ts";
import { python, recordedSurface, SECTIONS, type Section } from "./surface/index.ts";
import { quotedNames, removedNames } from "./surface/removed.ts";

const recorded = recordedSurface();
const quoted = quotedNames(readFileSync(join(root, "CHANGELOG.md"), "utf8"));

for (const section of Object.keys(SECTIONS) as Section[]) {
  test.skipIf(section === "python" && python === undefined)(
    `the changelog names each of the ${section} of ${LAST_RELEASE.name} that is gone`,
    async () => {
      expect(recorded[section]).not.toBeEmpty();
      const removed = removedNames(recorded[section], new Set(await SECTIONS[section](root)));
      const missing = removed.filter(name => !quoted.has(name));
      expect(missing, `the first section of CHANGELOG.md needs, in backticks: ${missing.join(", ")}`).toEqual([]);
    },
    60_000,
  );
}

test.each([
  [[". Store#refresh", ". Store#refresh(0)"], ["refresh"]],
  [
    [". Store#get(1)#timeout", ". Store#get(1)#timeoutMs"],
    ["timeout", "timeoutMs"],
  ],
  [["./cache Figures", "./cache Figures#hits", "./cache Cache#stats(): Figures"], ["Figures"]],
  [
    [". Store#trim(0)", '. Options#lifetime = "last-close"'],
    ["trim", "last-close"],
  ],
  [
    ["save --format-1", "ls --sort made", "put --key VALUE"],
    ["--format-1", "made", "--key"],
  ],
  [
    ["GET /v1/hello", "GET /v1/hello status 200", "PUT /v1/objects ?key"],
    ["hello", "key"],
  ],
  [["plasmid_bytes", "plasmid_bytes gauge", 'plasmid_bytes{store="main"}'], ["plasmid_bytes"]],
  [["Store.put(*: pin=False)"], ["pin"]],
])("if %j are gone, the changelog must name %j", (facts, names) => {
  expect(removedNames([...facts, ". Store"], new Set([". Store"]))).toEqual(names);
});

test("only whole names in backticks in the first section count", () => {
  const changelog = "# `title`\n## 2\nplain `store.refresh()`\n### Flags\n`save --format-1`\n## 1\n`old`";
  expect([...quotedNames(changelog)]).toEqual(["store", "refresh", "save", "--format-1"]);
});
