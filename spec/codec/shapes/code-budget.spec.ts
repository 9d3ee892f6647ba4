import { afterAll, beforeEach, expect, test } from "bun:test";
import { decode, encode, register } from "../../../src/codec/index.ts";
import { BUDGET, generated } from "../../../src/codec/jit/code.ts";
import { SIGHTINGS_PER_PERIOD } from "../../../src/codec/shapes/shape-tree.ts";
import { SharedList } from "../../../src/collections/index.ts";

let compiled: string[] = [];
const [original, before] = [Function, { ...generated }];
function compile(_: unknown, args: string[]): object {
  compiled.push(args.at(-1)!);
  return new original(...args);
}
// Bun may turn `new Function` into a call.
globalThis.Function = new Proxy<FunctionConstructor>(Function, {
  construct: compile,
  apply: (target, _, args) => compile(target, args),
});
afterAll(() => {
  globalThis.Function = original;
  Object.assign(generated, before);
});
beforeEach(() => void Object.assign(generated, { characters: 0, requiredUses: 0 }));

class Row {}
register("budget.Row", Row);

let shapes = 0;
const newRecord = () => ({ [`the first key ${shapes++}`]: 1, second: 2 });
const repeat = <T>(count: number, work: () => T) => Array.from({ length: count }, work);
const read = (value: unknown, times: number) => {
  const bytes = encode(value);
  expect(repeat(times, () => decode(bytes)).at(-1)).toEqual(value);
};

/** For each kind of generated code: the uses that earn it at first, a part of its source, and a way to use a shape. */
const KINDS: [string, number, string, (record: object, uses: number) => unknown][] = [
  ["constructors", 14, "v[i + 0]", read],
  ["assignments", 14, "defineOwn", (record, uses) => read(Object.assign(new Row(), record), uses)],
  ["readers of keys", 2200, "d.resume", read],
  ["readers of references", 2600, "d.truncated", (record, uses) => read(pageOf(record), uses / 20)],
  ["readers of graphs", 300, "d.track(", (record, uses) => read(twice(pageOf(record)), uses / 20)],
  ["writers", 800, "writeMembers", (record, uses) => repeat(uses, () => encode(record))],
  ["columns", 600, "gather", (record, uses) => repeat(uses / 600, () => encode(repeat(600, () => ({ ...record }))))],
  ["collections", 60, "reader.read", (record, uses) => readItems(SharedList.from([record, record]), uses)],
];

const pageOf = (record: object) => ["padding".repeat(40), ...repeat(40, () => ({ ...record }))];
const twice = (value: object) => [value, value];
const readItems = (list: SharedList<object>, uses: number) => repeat(uses, () => list.at(1));

test.each(KINDS)(
  "%s are not generated beyond the budget, except for a shape that is used more",
  (_, uses, mark, use) => {
    const getsCode = (count: number) => {
      compiled = [];
      use(newRecord(), count);
      return compiled.some(source => source.includes(mark));
    };
    expect(getsCode(uses)).toBe(true);
    expect(generated.characters).toBe(compiled.join("").length);
    generated.requiredUses = 4 * uses;
    expect([getsCode(uses), getsCode(10 * uses)]).toEqual([false, true]);
  },
);

test("ever new shapes spend the budget only once, and a hot shape gets its code afterwards", () => {
  const wide = () => Object.fromEntries(repeat(20, () => [`${shapes++}`.padEnd(90, "."), 1]));
  compiled = [];
  for (let i = 0; i < BUDGET / 1000; i++) read(wide(), 14);
  expect(compiled.join("").length / BUDGET).toBeCloseTo(1, 1);
  compiled = [];
  // The tree of shapes is full, and needs two periods to notice that they are unused.
  read(newRecord(), 3 * SIGHTINGS_PER_PERIOD);
  expect(compiled.map(source => source.includes("d.resume"))).toEqual([false, true]);
});

test("a list's shape keeps its code while hundreds of others pass", () => {
  const write = (record: object, count: number) => encode(repeat(count, () => ({ ...record })));
  const hot = newRecord();
  compiled = [];
  for (let i = 0; i < 600; i++) {
    write(newRecord(), 70);
    if (i % 100 === 0) write(hot, 600);
  }
  expect(compiled.filter(source => source.includes("gather"))).toHaveLength(1);
});
