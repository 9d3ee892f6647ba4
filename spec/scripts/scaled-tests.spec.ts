import { expect, test } from "bun:test";
import { LONG_GROUP } from "../../scripts/test/environment.ts";
import { scaledTestsOf } from "../../scripts/test/scaled-tests.ts";

const SLOW = `${LONG_GROUP} slow`;

test.each([
  ["a size", 'test("a (1)", () => f(scaled(1, 2)));', ["a (1)"]],
  ["constants and functions", 'function f() { return N; } const N = isLong; test("a (1)", f);', ["a (1)"]],
  ["a table", 'test.each(scaled([1], [1, 2]))("a (%d)", f);', ["a (1)"]],
  ["a loop", `for (const i of all) pythonTest(\`a (\${i})\`, () => f(isLong));`, ["a (1)"]],
  ["a test of a group", 'describe("group", () => { test("x", () => f(isLong)); test("y", f); });', ["group x"]],
  ["a hook of a group", 'describe("group", () => { beforeAll(() => f(isLong)); });', ["group x", "group y"]],
  ["longOnly", 'longOnly(test)("slow", f);', []],
  ["a hook of the file", "beforeAll(() => f(isLong));", ["a (1)", "group x", "group y", "plain"]],
  ["a computed title", "test(title, () => f(isLong));", ["a (1)", "group x", "group y", "plain"]],
])("the stage long finds the tests that are scaled through %s", (_, source, expected) => {
  const pattern = new RegExp(scaledTestsOf(`${source} test("plain", () => {});`) ?? "");
  const names = ["a (1)", "group x", "group y", "plain", SLOW];
  expect(names.filter(name => pattern.test(name))).toEqual([...expected, SLOW]);
});
