import { afterAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HistoryError, type HistoryLine, readHistory } from "../../../perf/history/line.ts";
import { addMark, readMarks } from "../../../perf/history/marks.ts";
import { append, linesOf } from "../../../perf/history/record.ts";
import { MIN_TREND_LINES, trendsOf } from "../../../perf/history/trend.ts";
import { root } from "../../../scripts/paths.ts";
import { temporaryFolder } from "../../support/program.ts";
import { fixtureHistory, revisionOf } from "../dashboard/fixture.ts";

const directory = temporaryFolder("history");
afterAll(() => directory[Symbol.dispose]());
const fileOf = (name: string) => join(directory.path, name);

async function perf(...args: string[]) {
  const child = Bun.spawn([process.execPath, join(root, "perf/cli/main.ts"), ...args], {
    env: { ...process.env, PLASMID_PERF_KEPT: fileOf("kept") },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const [out, err, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  return { out, err, code };
}

describe("trends", () => {
  test("a shift is found at the right history line, and a constant level has no shift", () => {
    const [peek, put] = trendsOf(fixtureHistory(), []) as [
      ReturnType<typeof trendsOf>[0],
      ReturnType<typeof trendsOf>[0],
    ];
    expect(peek).toMatchObject({
      probe: "peek",
      shifts: [{ at: 12, since: revisionOf(11), revision: revisionOf(12) }],
    });
    expect(peek.shifts[0]!.change).toBeWithin(0.17, 0.23);
    expect(peek.shifts[0]!.why).toBeUndefined();
    expect(put.shifts).toEqual([]);
  });

  test("lines of different machines belong to different trends", () => {
    const lines = fixtureHistory().filter(({ probe }) => probe === "peek");
    lines.forEach((line, i) => {
      if (i >= 12) line.machine = "another";
    });
    expect(trendsOf(lines, []).map(({ lines, shifts }) => [lines.length, shifts.length])).toEqual([
      [12, 0],
      [12, 0],
    ]);
  });

  test("lines of different kernels belong to one trend, and each line keeps its kernel", () => {
    const lines = fixtureHistory().filter(({ probe }) => probe === "peek");
    lines.forEach((line, i) => {
      line.machine = `2 x CPU, Linux 6.${i}.0-a`;
    });
    const [peek, ...others] = trendsOf(lines, []) as [ReturnType<typeof trendsOf>[0]];
    expect(others).toEqual([]);
    expect(peek).toMatchObject({ machine: "2 x CPU", anchor: lines[0]!.anchor, shifts: [{ at: 12 }] });
    expect(peek.lines.at(-1)!.machine).toBe("2 x CPU, Linux 6.23.0-a");
  });

  test(`fewer than ${MIN_TREND_LINES} lines give no shift`, () => {
    const few = fixtureHistory().slice(24 - MIN_TREND_LINES + 1, 24 + MIN_TREND_LINES - 1);
    expect(trendsOf(few, []).map(({ lines, shifts }) => [lines.length, shifts.length])).toEqual([
      [MIN_TREND_LINES - 1, 0],
      [MIN_TREND_LINES - 1, 0],
    ]);
  });

  test(`a clear step is found in ${MIN_TREND_LINES} lines if it has at least four lines on each side`, () => {
    const of = (name: string) => fixtureHistory().filter(({ probe }) => probe === name);
    const [peek, put] = [of("peek"), of("put")];
    for (let before = 4; before <= MIN_TREND_LINES - 4; before++) {
      const lines = [...peek.slice(12 - before, 12), ...peek.slice(12, 12 + MIN_TREND_LINES - before)];
      expect(trendsOf(lines, [])[0]!.shifts.map(({ at }) => at)).toEqual([before]);
    }
    expect(trendsOf(put.slice(0, MIN_TREND_LINES), [])[0]!.shifts).toEqual([]);
  });

  test("a mark explains the shift of its probe at its revision", () => {
    const marks = [{ probe: "peek", revision: revisionOf(12), why: "a check was added" }];
    expect(trendsOf(fixtureHistory(), marks)[0]!.shifts[0]!.why).toBe("a check was added");
    expect(trendsOf(fixtureHistory(), [{ ...marks[0]!, probe: "put" }])[0]!.shifts[0]!.why).toBeUndefined();
  });
});

describe("the history files", () => {
  test("a malformed history is refused, and the error names the line", () => {
    const file = fileOf("broken.jsonl");
    writeFileSync(file, `${JSON.stringify(fixtureHistory()[0])}\n{"schema":`);
    expect(() => readHistory(file)).toThrow(new HistoryError(`${file}:2 is not valid JSON: fix or remove the line`));
    writeFileSync(file, '{"schema":99}\n');
    expect(() => readHistory(file)).toThrow(HistoryError);
    expect(readHistory(fileOf("none"))).toEqual([]);
    for (const field of Object.keys(JSON.parse(JSON.stringify(fixtureHistory()[0]))).filter(name => name !== "load")) {
      writeFileSync(file, JSON.stringify({ ...fixtureHistory()[0], [field]: null }));
      expect(() => readHistory(file)).toThrow(new RegExp(`^${file}:1 has .*${field}`));
    }
  });

  test("a new mark replaces the mark of the same shift", () => {
    const file = fileOf("marks.json");
    addMark({ probe: "peek", revision: "abc", why: "one" }, file);
    addMark({ probe: "put", revision: "abc", why: "two" }, file);
    addMark({ probe: "peek", revision: "abc", why: "three" }, file);
    expect(readMarks(file).map(({ why }) => why)).toEqual(["two", "three"]);
  });

  test("docs/internals/benchmark-harness.md documents every field of a history line", () => {
    const text = readFileSync(join(root, "docs/internals/benchmark-harness.md"), "utf8");
    for (const field of Object.keys(fixtureHistory()[0]!).filter(name => name !== "load"))
      expect(text).toContain(`\`${field}\``);
  });

  test("the history and the marks of this checkout can be read", () => {
    expect(() => trendsOf(readHistory(), readMarks())).not.toThrow();
  });
});

describe("bun perf record and trend", () => {
  test("record adds a line for the selected probe, with every documented field", async () => {
    const file = fileOf("recorded.jsonl");
    append([], file);
    const tiny = ["--pairs", "1", "--most", "1", "--slices", "1", "--slice-ms", "1", "--warm-up-ms", "1"];
    const { code, err } = await perf("record", "--anchor", "HEAD", "--only", "peek-held", "--file", file, ...tiny);
    expect(err).toBe("");
    expect(code).toBe(0);
    const [line] = readHistory(file) as [HistoryLine];
    expect(line).toMatchObject({
      probe: "peek-held",
      pairs: 1,
      noise: 0,
      artifact: expect.stringMatching(/^[0-9a-f]{16}$/),
    });
    expect(line.ratioLow).toBeLessThanOrEqual(line.ratio);
    const fixture = { ...fixtureHistory()[0]!, load: undefined };
    expect(Object.keys(line).sort()).toEqual(Object.keys(JSON.parse(JSON.stringify(fixture))).sort());
  }, 240_000);

  test("record --benches adds the line of a bench, and refuses an unknown bench", async () => {
    const file = fileOf("benches.jsonl");
    expect(await perf("record", "--benches", "nothing")).toMatchObject({ code: 2 });
    const { code } = await perf("record", "--benches", "spill", "--pairs", "2", "--file", file);
    expect(code).toBe(0);
    expect(readHistory(file)).toMatchObject([{ anchor: "plain reads and writes", pairs: 2, noise: 0 }]);
    expect(readHistory(file)[0]!.probe).toStartWith("spill: ");
    expect((await perf("trend", "--file", file)).out).toContain("plain reads and writes");
  }, 240_000);

  test("trend reports shifts, and --mark records their cause", async () => {
    const [file, marks] = [fileOf("fixture.jsonl"), fileOf("trend-marks.json")];
    const commitOf = (name: string) =>
      Bun.spawnSync(["git", "rev-parse", name], { cwd: root }).stdout.toString().trim();
    const [since, head, end] = [commitOf("HEAD~3"), commitOf("HEAD"), commitOf("HEAD~2")];
    const real = { [revisionOf(11)]: since, [revisionOf(12)]: head, [revisionOf(23)]: end };
    append(
      fixtureHistory().map(line => ({ ...line, revision: real[line.revision] ?? line.revision })),
      file,
    );
    const where = ["--file", file, "--marks", marks];
    const few = fileOf("few.jsonl");
    append(fixtureHistory().slice(0, 2 * (MIN_TREND_LINES - 1)), few);
    expect((await perf("trend", "--file", few)).out.match(/not enough lines yet/g)).toHaveLength(2);
    const { out } = await perf("trend", ...where);
    expect(out).toContain(fixtureHistory()[0]!.machine);
    expect(out).toContain(fixtureHistory()[0]!.anchor.slice(0, 10));
    const [good, bad] = [since.slice(0, 10), head.slice(0, 10)];
    expect(out).toContain(
      `in ${good}..${bad} (3 commits): p 0.001, not marked\n  bun perf bisect peek --good ${good} --bad ${bad}\n`,
    );
    expect(out).toContain(`ends at ${end.slice(0, 10)}, 2 commits before this checkout`);
    const marked = await perf("trend", "--mark", "peek@HEAD", "--why", "a check was added", ...where);
    expect(marked.out).toContain(`${bad} (3 commits): a check was added`);
    expect(JSON.parse((await perf("trend", "put", "--json", ...where)).out)).toMatchObject([
      { probe: "put", shifts: [] },
    ]);
    expect(await perf("trend", "--mark", "peek", ...where)).toMatchObject({ code: 2 });
  });

  test("a probe's verdict is converted to a history line", () => {
    const found = {
      probe: "x",
      verdict: "same",
      change: 0.1,
      low: 0,
      high: 0.2,
      ns: 123.456789,
      nsLow: 1,
      nsHigh: 2,
      pairs: 3,
    } as never;
    const environment = { at: "", revision: "r", dirty: true, machine: "m", bun: "b", compiler: "c", load: [] };
    expect(linesOf(environment, "anchor", "artifact", [found], () => 0.04)).toMatchObject([
      { ns: 123.46, ratio: 1.1, ratioLow: 1, ratioHigh: 1.2, noise: 0.04, dirty: true, anchor: "anchor" },
    ]);
  });
});
