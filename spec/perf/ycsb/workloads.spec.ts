import { expect, test } from "bun:test";
import { randomFrom } from "../../../perf/stats/random.ts";
import { fnvHash, Operations, RECORDS, WORKLOADS, zipfian } from "../../../perf/ycsb/workloads.ts";

const operations = new Operations(0);
const COUNT = 20_000;

test("the keys are those of YCSB", () => {
  expect(operations.keys.slice(0, 2)).toEqual(["user6284781860667377211", "user8517097267634966620"]);
  expect(new Set(operations.keys).size).toBe(RECORDS);
});

test("ranks follow Zipf's law with the exponent 0.99", () => {
  const ranks = Array.from({ length: 200_000 }, zipfian(randomFrom(1), 1000));
  const countOf = (rank: number) => ranks.filter(one => one === rank).length;
  expect(countOf(0) / countOf(1)).toBeCloseTo(2 ** 0.99, 1);
  expect(countOf(0) / ranks.length).toBeCloseTo(0.129, 2);
  expect(ranks.every(rank => rank >= 0 && rank < 1000)).toBe(true);
});

test.each(Object.keys(WORKLOADS) as (keyof typeof WORKLOADS)[])("workload %s has its mix of operations", name => {
  const { reads, write } = WORKLOADS[name];
  const kinds = operations.next(name, COUNT, [...operations.keys]).map(({ kind }) => kind);
  expect(kinds.filter(kind => kind === "read").length / COUNT).toBeCloseTo(reads, 1);
  expect(kinds.every(kind => kind === "read" || kind === write)).toBe(true);
});

test("the hottest key is scrambled, and in workload D it is the latest one before the batch", () => {
  const keys = [...operations.keys];
  const hottest = (name: "C" | "D") =>
    [...Map.groupBy(operations.next(name, COUNT, keys), ({ key }) => key)].sort(
      (a, b) => b[1].length - a[1].length,
    )[0]![0];
  expect(hottest("C")).toBe(keys[Number(fnvHash(0) % BigInt(RECORDS))]!);
  expect(hottest("D")).toBe(operations.keys.at(-1)!);
  const latest = keys.at(-1)!;
  expect(keys.length).toBeGreaterThan(RECORDS);
  expect(hottest("D")).toBe(latest);
});
