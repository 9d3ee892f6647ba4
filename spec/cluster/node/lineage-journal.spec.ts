import { expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Journal } from "../../../src/cluster/lineage/journal.ts";
import type { Recipe } from "../../../src/cluster/lineage/recipe.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";

function recipe(number: number, bytes = 10): Recipe {
  const call = { module: "/m.ts", code: false, each: false, options: { idempotent: true, retries: 3 } };
  const list = { inband: new Uint8Array(bytes).fill(number), buffers: [], inputs: [], refs: [], needs: [], bytes };
  const results = [String(number).padStart(32, "0")];
  return { ...call, ...list, task: "t", results, maxLosses: 3, losses: 0, file: undefined, near: undefined };
}

function open(path: string, node = "a") {
  const recipes = new Set<Recipe>();
  const errors: string[] = [];
  const lineage = {
    derivations: () => recipes,
    get size() {
      return recipes.size;
    },
    get bytes() {
      return recipes.values().reduce((sum, { bytes }) => sum + bytes, 0);
    },
  };
  const journal = new Journal(path, node, lineage, event => errors.push(event));
  const add = (added: Recipe) => recipes.add(added) && journal.add(added);
  const drop = (dropped: Recipe) => recipes.delete(dropped) && journal.drop(dropped);
  return { journal, recipes, errors, add, drop };
}

const read = (path: string, node?: string) => [...open(path, node).journal.read()];

test("the next server reads what was added and not dropped, up to any damage, if the store is the same", () => {
  using folder = temporaryFolder("journal");
  const path = join(folder.path, "lineage");
  const { journal, add, drop } = open(path);
  const all = [recipe(1), recipe(2), recipe(3, 1_000_000), recipe(4)];
  for (const one of all.slice(0, 3)) add(one);
  drop(all[1]!);
  add(all[3]!);
  journal.close();
  expect(read(path)).toEqual([all[0]!, all[2]!, all[3]!]);
  expect(read(path, "another store")).toEqual([]);
  const file = readFileSync(path);
  for (const damaged of [file.subarray(0, -1), file.with(-1, file.at(-1)! ^ 1)]) {
    writeFileSync(path, damaged);
    expect(read(path)).toEqual([all[0]!, all[2]!]);
  }
});

test("the file shrinks with the lineage, and keeps the changes made meanwhile", async () => {
  using folder = temporaryFolder("journal");
  const path = join(folder.path, "lineage");
  const { journal, recipes, add, drop } = open(path);
  for (let i = 0; i < 5000; i++) add(recipe(i, i < 10 ? 1_000_000 : 10));
  for (const large of [...recipes].slice(0, 10)) drop(large);
  journal.update();
  drop(recipes.values().next().value!);
  add(recipe(5000));
  await until(() => statSync(path).size < 5_000_000 && read(path).length === recipes.size);
  expect(read(path)).toEqual([...recipes]);
  for (const one of recipes) drop(one);
  journal.update();
  expect(existsSync(path)).toBe(false);
});

test("a file that cannot be written is reported once, and written later", () => {
  using folder = temporaryFolder("journal");
  const path = join(folder.path, "missing", "lineage");
  const { journal, errors, add } = open(path);
  add(recipe(1));
  add(recipe(2));
  journal.update();
  expect(errors).toHaveLength(1);
  mkdirSync(join(folder.path, "missing"));
  journal.update();
  journal.close();
  expect(read(path)).toHaveLength(2);
});
