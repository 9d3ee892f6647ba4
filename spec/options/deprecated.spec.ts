/** Deprecated names keep working, but nothing teaches them. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { objectJsonOf } from "../../src/store/admin/object-info.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { publicInputs } from "./declarations.ts";

cleanUpAfterEach();

const read = (path: string) => readFileSync(join(root, path), "utf8");

test("the guides and the docstrings use no deprecated name", () => {
  const options = publicInputs().flatMap(({ name }) => (name.endsWith("Ms") ? [name] : []));
  const fields = [...options, "forGood", "spillFolders", "CacheFigures"].join("|");
  // A quoted name is part of a warning about it.
  const deprecated = new RegExp(`(?<!")\\b(${fields})\\b|\\.(made|mine|crowded)\\b`, "g");
  const patterns = ["README.md", "docs/{start,guides,operate}/*.md", "types/*.d.ts"];
  const found = patterns
    .flatMap(pattern => [...new Bun.Glob(pattern).scanSync(root)])
    .flatMap(path => {
      // The table of replacements has to name them.
      const text = read(path).replace(/@deprecated.*\n.*|^## Deprecated names\n(?:(?!#).*\n)*/gm, "");
      return (text.match(deprecated) ?? []).map(name => `${path}: ${name}`);
    });
  expect(found).toEqual([]);
});

test("editors mark ref.value, which is always undefined", () => {
  expect(freshStore().put(1).value).toBeUndefined();
  expect(read("types/index.d.ts")).toMatch(/@deprecated .*store\.get\(ref\).*\n +readonly value\?: T;/);
});

test("an object's description has the new and the old names, and its JSON only the old ones", () => {
  const store = freshStore();
  store.put(1, { pin: true });
  const [info] = store.objects();
  expect(info).toMatchObject({ createdAt: info!.made, pinned: { permanent: true, forGood: true } });
  expect(info!.mine).toEqual({ leased: false, handled: info!.thisProcess.hasRefs, made: true });
  const json = JSON.stringify(objectJsonOf(info!));
  expect(json).toMatch(/"made".*"forGood":true.*"mine"/);
  expect(json).not.toMatch(/createdAt|permanent|thisProcess/);
});
