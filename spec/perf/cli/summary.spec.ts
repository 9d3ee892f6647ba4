import { describe, expect, test } from "bun:test";
import { summaryOf } from "../../../perf/cli/summary.ts";
import { HEADLINES } from "../../../perf/history/overview.ts";
import type { RecordedRow, Recording } from "../../../perf/history/recording.ts";
import type { Trend } from "../../../perf/history/trend.ts";
import { exactly, sampleOf } from "../../../perf/stats/sample.ts";

const SETTING = {
  at: "2026-11-22T10:30:00.000Z",
  revision: "1234567890abcdef",
  dirty: false,
  machine: "2 x a processor with quite a long name, Linux 6.18.44",
  bun: "1.4.5",
  compiler: "cc 12",
  load: [0.5, 0, 0],
  quick: true,
  failed: [],
};

/** A value with three equal measurements. */
const often = (value: number) => sampleOf([value, value, value]);

const row = (bench: string, what: string, ratio: number, more: Partial<RecordedRow> = {}): RecordedRow => ({
  bench,
  what,
  unit: "µs",
  measured: exactly(2),
  limit: { what: "one process", measured: exactly(1) },
  ratio: often(ratio),
  ...more,
});

const summary = (rows: RecordedRow[], before?: RecordedRow[], more: Partial<Recording> = {}) =>
  summaryOf({
    recording: { ...SETTING, rows, ...more },
    before: before && { ...SETTING, revision: "fedcba9876", rows: before },
    dashboard: `${process.cwd()}/build/perf/dashboard.html`,
  });

describe("the summary of a run", () => {
  test("contains the headline results, the verdict, the changes and the dashboard", () => {
    const rows = [
      row("peek", "peek of 10 bytes: an object of 2 fields", 0.1),
      row("put-warm", "put of 256 MiB, warm pages", 1),
      row("wait", "wait on 1,000 refs", 2),
      row("ycsb", "YCSB A, 4 clients", 0.1),
      row("ycsb", "YCSB C, 4 clients", 3),
    ];
    const before = [
      row("wait", "wait on 1,000 refs", 1),
      row("peek", "peek of 10 bytes: an object of 2 fields", 0.101),
      row("ycsb", "YCSB A, 4 clients", 0.101),
      row("ycsb", "YCSB C, 4 clients", 2),
    ];
    const lines = summary(rows, before)
      .split("\n")
      .map(line => line.trim().split(/ {2,}/));
    expect(lines).toEqual([
      ["2 x a processor with quite a long name, Linux 6.18.44, Bun 1.4.5, 1234567, load 0.5, quick run"],
      ["YCSB A, 4 clients", "2.00 µs", "10.0 times slower than one process", "no clear change"],
      ["YCSB C, 4 clients", "2.00 µs", "3.00 times faster than one process", "1.50 times better"],
      ["put of 256 MiB", "2.00 µs", "as fast as one process"],
      [""],
      ["no row has a verdict"],
      [""],
      ["2 rows differ from the run of 2026-11-22 10:30 UTC (fedcba9); to test the code: bun perf compare"],
      ["2.00 times better", "wait: wait on 1,000 refs"],
      ["1.50 times better", "ycsb: YCSB C, 4 clients"],
      [""],
      ["all rows: build/perf/dashboard.html, or bun perf --all"],
    ]);
  });

  test("of a first run draws the recorded history", () => {
    const trendOf = (probe: string, ...ratios: number[]) =>
      ({ probe, lines: ratios.map(ratio => ({ ratio, at: SETTING.at, revision: "abcdef0123" })) }) as Trend;
    const trends = [trendOf("put", 2, 2, 1), trendOf("once", 1), trendOf("peek", 1, 7), trendOf("seal", 1, 1)];
    const text = summaryOf({ recording: { ...SETTING, rows: [] }, before: undefined, trends, dashboard: "" });
    expect(text).toContain("history up to abcdef0:");
    expect(text.replace(/ +/g, " ")).toContain("bun perf trend\n put ██▅ 0.500 peek ▂█ 7.00\n seal ██ 1.00\n");
  });

  test("fits on a screen of 40 lines and 100 columns, however many rows there are", () => {
    const headlines = HEADLINES.map(({ bench, what }) => row(bench, what, 1));
    const many = Array.from({ length: 30 }, (_, i) =>
      row(`bench-${i}`, `a row whose description is longer than any screen is wide, or nearly so: ${i}`, 1, {
        standing: "below",
        baseline: 3,
      }),
    );
    const before = many.map(old => ({ ...old, ratio: often(3) }));
    const failed = many.map(({ bench }) => `other-${bench}`);
    const lines = summary([...headlines, ...many], before, { failed, partial: [...failed, "a", "b"] }).split("\n");
    // The blank line before it, the command and the prompt also need space.
    expect(lines.length).toBeLessThanOrEqual(36);
    expect(Math.max(...lines.map(line => line.length))).toBe(100);
    const others = lines.filter(line => line.startsWith("  and")).map(line => line.split(", ")[0]!);
    expect(others).toEqual(["  and 22 more: bench-8", "  and 26 more: bench-4"]);
  });

  test("states the verdict, and lists the regressions", () => {
    const held = row("wait", "a wait", 1.1, { baseline: 1, standing: "above" });
    expect(summary([held])).toContain("no regression; rows: 1 held\n");
    const text = summary([held, row("peek", "a peek", 0.5, { baseline: 1, standing: "below" })]);
    expect(text).toMatch(/FAILED: 1 row regressed.*\n +peek +a peek +0\.500 +baseline: 1\.00, BELOW\n\n/);
  });

  test("says that the machine has changed if the same code is slower than before", () => {
    const put = (ratio: number) => row("put-warm", "put of 256 MiB", ratio, { standing: "machine", baseline: 2.5 });
    const run = (ratio: number) => ({ ...SETTING, code: "a", rows: [put(ratio)] });
    const text = summaryOf({ recording: run(1.47), before: run(2.5), dashboard: "" });
    expect(text).toMatch(/^put of 256 MiB .* machine changed$/m);
    expect(text).toContain("no regression, but the machine has changed; rows: 1 worse for that reason");
    expect(text).toContain("the machine has changed: 1 row differs from the run of");
    expect(text).not.toContain("times worse");
  });

  test("reports that there is no earlier run", () => {
    expect(summary([row("wait", "wait on 1,000 refs", 2)])).toContain("no earlier run to compare with");
  });

  test("names the failed benches, and counts the benches that an interrupted run did not complete", () => {
    const lines = summary([], undefined, { failed: ["peek"], partial: ["peek", "wake", "wait"] }).split("\n");
    expect(lines).toContain("failed: peek");
    expect(lines).toContain("FAILED: 1 benchmark did not complete");
    expect(lines).toContain("interrupted: 2 benchmarks did not complete");
  });

  test("compares headlines only with measured peers", () => {
    const text = summary([
      row("tasks-calls", "null task by pool.run, many", 1, {
        limit: { what: "piscina: not installed", measured: exactly(Number.NaN) },
      }),
      row("tasks-calls", "null task by pool.run, many", 3, { limit: { what: "BullMQ", measured: exactly(6) } }),
      // JSON turns NaN into null.
      row("put-warm", "put of 256 MiB", 1, { measured: JSON.parse(JSON.stringify(exactly(Number.NaN))) }),
    ]);
    expect(text).toContain("3.00 times faster than BullMQ");
    expect(text).toMatch(/put of 256 MiB +not measured$/m);
  });
});
