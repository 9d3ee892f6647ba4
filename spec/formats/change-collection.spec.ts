import { expect, test } from "bun:test";
import { type Key, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { merged, withoutSpelled } from "../../src/formats/change-collection.ts";
import { keyToSet } from "../../src/formats/entry.ts";

const NAMED = { store: "shop", name: "users" };
const LARGE = 2n ** 60n + 1n;

const mapOf = (keys: Key[], value: string, sorted = false) =>
  SharedMap.from(
    keys.map((key): [Key, string] => [key, value]),
    { sorted },
  );

test.each<[string, Key[], Key[], Key[]]>([
  ["strings among numbers", [17, 1.5], ["17", "1.5", "18", "19.0", "007", "x"], [17, 1.5, 18, 19, "007", "x"]],
  ["numbers among strings", ["17", "x"], [17, 18, LARGE], ["17", "18", `${LARGE}`]],
  ["BigInts", [17n, LARGE], [17, `${LARGE}`, "18", 19, 1.5], [17n, LARGE, 18n, 19n, 1.5]],
  ["large integers among numbers", [1, LARGE], [`${LARGE}`, `${LARGE + 1n}`, 1n], [LARGE, LARGE + 1n, 1]],
  ["mixed types", ["x", 17, 5, "5"], ["17", "5", 5, 18, "19"], [17, "5", 5, 18, "19"]],
  [
    "arrays",
    [["1", 2, 3n]],
    [[1, "2", 3], ["4", "5", "6"], '["7",8,9]'],
    [
      ["1", 2, 3n],
      ["4", 5, 6n],
      ["7", 8, 9n],
    ],
  ],
  [
    "arrays unlike the first key",
    ["x", ["DE", 17], ["FR", 1]],
    [["DE", "17"], '["FR",1]'],
    [
      ["DE", 17],
      ["FR", 1],
    ],
  ],
  ["new keys that the input distinguishes", [1], [2, "2"], [2, "2"]],
  ["an empty collection", [], ["17", 18], ["17", 18]],
])("a merge matches the keys of %s", async (_, before, input, set) => {
  for (const sorted of [false, true]) {
    const old = mapOf(before, "old", sorted);
    const expected = old.with(mapOf(set, "new"));
    expect([...((await merged(old, mapOf(input, "new"), NAMED)) as SharedMap)]).toEqual([...expected]);
    const members = await merged(SharedSet.from(before, { sorted }), SharedSet.from(input), NAMED);
    expect([...(members as SharedSet)]).toEqual([...expected.keys()]);
  }
});

test("a merge refuses input that has an existing key with two types", async () => {
  expect(await merged(mapOf([17], "old"), mapOf([17, "17"], "new"), NAMED).catch(error => error)).toMatchObject({
    code: "ERR_PLASMID_INVALID",
    message: expect.stringContaining('the input has both "17" and 17'),
  });
});

test.each<[Key, string]>([
  [["DE", 17], '["DE","17"]'],
  [["DE", "17"], '["DE",17]'],
  [[1, 2n, "3"], "[1,2,3]"],
])("the key %p is set and removed as %s", (key, text) => {
  const map = mapOf([key], "old");
  expect([keyToSet(map, text), withoutSpelled(map, [text], NAMED).size]).toEqual([key, 0]);
});
