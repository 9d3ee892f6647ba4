import { expect, test } from "bun:test";
import { InvalidArgumentError } from "../src/base/errors.ts";
import { type Duration, parseDuration, parseTime, parseWholeMs } from "../src/base/units/duration.ts";

test("a duration is a number of milliseconds, or text with a unit", () => {
  const cases: [Duration, number][] = [
    [0, 0],
    [1.5, 1.5],
    [Infinity, Infinity],
    ["250ms", 250],
    ["30s", 30_000],
    [" 1.5 m ", 90_000],
    ["5 min", 300_000],
    ["2h", 7_200_000],
    ["7d", 604_800_000],
  ];
  for (const [duration, ms] of cases) expect(parseDuration(duration, "ttl")).toBe(ms);
});

test("an invalid duration is refused with the name of its option", () => {
  for (const wrong of [-1, Number.NaN, "", "5", "s", "-1s", "1 week", "1constructor", null, undefined, {}, 5n]) {
    const parse = () => parseDuration(wrong as Duration, "ttl");
    expect(parse).toThrow(InvalidArgumentError);
    expect(parse).toThrow(/^ttl is .* Use a number of ms, or a string like "30s"/);
  }
});

test("a number without a unit means seconds on the command line, in files and in URLs", () => {
  expect(["5", " 1.5 ", "200ms", "2m", "1h"].map(parseTime)).toEqual([5000, 1500, 200, 120_000, 3_600_000]);
  for (const wrong of ["", " ", ".", "-1", "1.2.3", "5 x", "80%"]) expect(parseTime(wrong)).toBeUndefined();
});

test("parseWholeMs rounds a string up, and checks the range of both forms", () => {
  expect([20, "1.1s", "0.2ms", "2s"].map(time => parseWholeMs(time, "delayMs", 1, 2000))).toEqual([20, 1100, 1, 2000]);
  for (const bad of [0, "0s", 2001, "3s", 1.5, Infinity, "5", "soon", null])
    expect(() => parseWholeMs(bad as number, "delayMs", 1, 2000)).toThrow(/delayMs is .*from 1 to 2000.*"30s"/);
});
