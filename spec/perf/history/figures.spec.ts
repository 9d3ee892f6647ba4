import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { allBenches } from "../../../perf/cli/suite.ts";
import { BEGIN, benchesNamed, END, figuresOf, withFigures } from "../../../perf/history/figures.ts";
import { publishBlocker } from "../../../perf/history/published.ts";
import { environmentOf, mergeRuns, type RecordedRow, type Recording } from "../../../perf/history/recording.ts";
import { exactly } from "../../../perf/stats/sample.ts";
import { root } from "../../../scripts/paths.ts";

const row = (bench: string, what: string, more: Partial<RecordedRow> = {}): RecordedRow => ({
  bench,
  what,
  unit: "µs",
  measured: exactly(2),
  ...more,
});
const recording: Recording = {
  at: "2026-11-22T10:30:00.000Z",
  revision: "1234567890abcdef",
  dirty: false,
  machine: "a machine",
  bun: "1.4.5",
  compiler: "cc 12",
  load: [0.5, 0, 0],
  quick: false,
  failed: [],
  rows: [
    row("wake", "seal to get", { goal: "under 60 µs", reached: false, limit: { what: "IPC", measured: exactly(1) } }),
    row("wake", "nothing to hold it against"),
    row("peers", "64 MiB", { limit: { what: "Redis: not installed", measured: exactly(Number.NaN) } }),
    row("codec:a", "a: an object, encode", { limit: { what: "JSON", measured: exactly(1) }, ratio: exactly(0.5) }),
  ],
};

describe("the documented results", () => {
  test("show the environment, the rows with a goal and the ratios of the codec, and nothing else", () => {
    const text = figuresOf({ ...recording, versions: { msgpackr: "2.1.3" } });
    expect(text).toContain("2026-11-22, 1234567890: a machine; Bun 1.4.5, cc 12;");
    expect(text).toContain("msgpackr 2.1.3");
    expect(text).toContain("| `wake` | seal to get | 2.00 µs | IPC: 1.00 µs | under 60 µs | not reached |");
    expect(text).toContain("| `codec:a` | an object | - / - / 0.500 | - / - / - |");
    expect(text).not.toContain("nothing to hold it against");
    expect(text).not.toContain("not installed");
  });

  test("are not taken from several runs, whose rows keep their own date and environment", () => {
    const again = {
      ...recording,
      at: "2026-11-24T10:30:00.000Z",
      revision: "fedcba9876543210",
      machine: "another machine",
      rows: [row("wake", "seal to get", { goal: "x" })],
    };
    const both = mergeRuns(recording, again);
    expect(both.rows.map(({ bench }) => bench)).toEqual(["peers", "codec:a", "wake"]);
    expect(publishBlocker(both)).toContain("several runs");
    const third = mergeRuns(both, { ...again, at: "2026-11-25T10:30:00.000Z", rows: [row("peers", "1 MiB")] });
    expect(third.settings).toMatchObject({
      "codec:a": { at: recording.at, machine: "a machine" },
      wake: { at: again.at, machine: "another machine" },
    });
    expect(third.settings).not.toHaveProperty("peers");
    expect(Object.keys(third.settings!.wake!)).not.toContain("rows");
    expect(environmentOf(third, "peers")).toMatchObject({ at: "2026-11-25T10:30:00.000Z" });
    expect(publishBlocker(mergeRuns(both, { ...recording, rows: both.rows }))).toBeUndefined();
    expect(publishBlocker(mergeRuns(undefined, again))).toBeUndefined();
  });

  test("an interrupted run is merged with the last run, and is partial until every bench has completed", () => {
    const late = { ...recording, revision: "fedcba9876543210" };
    const broken: Recording = {
      ...late,
      rows: [row("wake", "seal to get", { goal: "later" }), row("peers", "half of it"), row("new", "half of it")],
      partial: ["peers", "new", "codec:a"],
    };
    const both = mergeRuns(recording, broken);
    expect(both.rows.map(({ bench, what }) => `${bench} ${what}`)).toEqual([
      "peers 64 MiB",
      "codec:a a: an object, encode",
      "wake seal to get",
      "new half of it",
    ]);
    expect(both).toMatchObject({ earlier: ["peers", "codec:a"], partial: ["peers", "new", "codec:a"] });
    const mended = mergeRuns(both, { ...late, rows: [row("peers", "64 MiB"), row("new", "all of it")] });
    expect(mended.partial).toEqual(["codec:a"]);
    expect(mergeRuns(mended, { ...late, rows: [row("codec:a", "a: an object, encode")] }).partial).toBeUndefined();
  });

  test("replace the old results, and leave the other text unchanged", () => {
    const readme = `# x\n\n${BEGIN}\nold\n${END}\n\nmore\n`;
    expect(withFigures(readme, "new")).toBe(`# x\n\n${BEGIN}\n\nnew\n\n${END}\n\nmore\n`);
    expect(withFigures(withFigures(readme, "new"), "new")).toBe(withFigures(readme, "new"));
    expect(() => withFigures("# x", "new")).toThrow("no");
  });

  test("every row without a unit declares whether higher or lower is better", () => {
    const directory = join(root, "perf/benches");
    const unitless = [...new Bun.Glob("*.ts").scanSync(directory)].flatMap(file =>
      readFileSync(join(directory, file), "utf8")
        .split("report({")
        .filter(part => /^\s+unit: "",$/m.test(part)),
    );
    expect(unitless.length).toBeGreaterThan(0);
    for (const part of unitless) expect(part).toMatch(/^\s+better: "(more|less)",$/m);
  });

  test("name only benches that exist", () => {
    const readme = readFileSync(join(root, "docs/performance.md"), "utf8");
    const named = benchesNamed(readme);
    expect(named.length).toBeGreaterThan(5);
    const all = allBenches();
    expect(named.filter(bench => !all.includes(bench))).toEqual([]);
    const gone = withFigures(readme, figuresOf({ ...recording, rows: [row("gone", "x", { goal: "y" })] }));
    expect(benchesNamed(gone)).toEqual(["gone"]);
  });
});
