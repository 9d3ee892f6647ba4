import { describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { benchLines, UNANCHORED } from "../../../perf/history/bench-lines.ts";
import type { RecordedRow } from "../../../perf/history/recording.ts";
import { exactly } from "../../../perf/stats/sample.ts";
import { root } from "../../../scripts/paths.ts";

const SETTING = { at: "now", revision: "r", dirty: false, machine: "m", bun: "b", compiler: "c", load: [] };
const row = (bench: string, unit: string, value: number, limit: number): RecordedRow => ({
  bench,
  what: "  what it does",
  unit,
  measured: exactly(value),
  limit: { what: "the peer", measured: exactly(limit) },
});

describe("history records of benchmarks", () => {
  test("hold the ratio of the time to the limit's time in the same run, also for rates", () => {
    const runs = [2, 3, 10].map(slow => [
      row("wake", "µs", 20 * slow, 10 * slow),
      row("two-processes", "/s", 1e6 * slow, 2e6 * slow),
    ]);
    expect(benchLines(SETTING, "art", runs)).toMatchObject([
      { probe: "wake: what it does", anchor: "the peer", ns: 60_000, nsLow: 40_000, ratio: 2, ratioHigh: 2, pairs: 3 },
      { probe: "two-processes: what it does", ns: 333.33, ratio: 2, artifact: "art", revision: "r", noise: 0 },
    ]);
  });

  test("exist only for rows with a time or rate and a measured limit in every run", () => {
    const whole = [row("wake", "µs", 2, 1)];
    expect(benchLines(SETTING, "art", [whole, []])).toEqual([]);
    expect(benchLines(SETTING, "art", [[row("wake", "µs", 2, Number.NaN)]])).toEqual([]);
    expect(benchLines(SETTING, "art", [[row("wake", "bytes", 2, 1)]])).toEqual([]);
    const { limit: _, ...alone } = whole[0]!;
    expect(benchLines(SETTING, "art", [[alone]])).toEqual([]);
  });

  test("every bench without an anchor has a file in perf/benches", () => {
    const files = readdirSync(join(root, "perf/benches"));
    for (const bench of UNANCHORED) expect(files).toContain(`${bench}.ts`);
  });
});
