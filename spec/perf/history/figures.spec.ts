import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { allBenches } from "../../../perf/cli/suite.ts";
import { BEGIN, END, figuresOf, withFigures } from "../../../perf/history/figures.ts";
import { publishBlocker, withNewBenches } from "../../../perf/history/published.ts";
import { environmentOf, mergeRuns, type RecordedRow, type Recording } from "../../../perf/history/recording.ts";
import { missingResults, publishedBenches } from "../../../perf/history/showcase.ts";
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
    row("wake", "seal to get", { limit: { what: "IPC", measured: exactly(1) } }),
    row("wake", "nothing to hold it against"),
    row("peers", "64 MiB", { limit: { what: "Redis: not installed", measured: exactly(Number.NaN) } }),
    row("codec:a", "an object, encode", { limit: { what: "JSON", measured: exactly(1) }, ratio: exactly(0.5) }),
  ],
};

describe("the documented results", () => {
  const selected = [
    row("peers", "64 MiB to a process", {
      measured: { median: 2000, low: 1500, high: 3000, count: 9 },
      limit: { what: "LMDB", measured: exactly(5000) },
    }),
    row("codec:records", "records, encode", { limit: { what: "JSON", measured: exactly(1) }, ratio: exactly(0.5) }),
    row("codec-json", "decode, the worst set", { unit: "times", measured: exactly(1.01) }),
  ];

  test("show the environment, the selected rows and the ratios of the codec, and nothing else", () => {
    const text = figuresOf({ ...recording, rows: [...recording.rows, ...selected], versions: { msgpackr: "2.1.3" } });
    expect(text).toContain("Machine: a machine.");
    expect(text).toContain("commit 1234567890, measured on 2026-11-22");
    expect(text).toContain("Bun 1.4.5, cc 12, msgpackr 2.1.3");
    expect(text).toContain("| 2.00 ms (1.50..3.00) | LMDB: 5.00 ms | 2.5× faster | `peers` |");
    expect(text).toContain("encode | n/a | n/a | 2.0× slower | `codec:records` |");
    expect(text).toContain("| decode, the worst set | same speed | `codec-json` |");
    expect(text).not.toContain("wake");
    expect(text).not.toContain("not installed");
    expect(text).not.toContain("## Cluster");
  });

  test("show a cache hit in microseconds, whether it was measured as a time or as a rate", () => {
    const against = (what: string, value: number) => ({ what, measured: exactly(value) });
    const rate = { median: 2e6, low: 1e6, high: 4e6, count: 9 };
    const rows = [
      row("patterns-cache", "hit, fresh value", { unit: "/s", measured: rate, limit: against("Redis", 2e4) }),
      row("node", "cache hit", { unit: "ns", measured: exactly(650), limit: against("ioredis, one", 6500) }),
      row("node", "cache hit", { unit: "ns", measured: exactly(650), limit: against("ioredis, pipelines", 1300) }),
    ];
    const text = figuresOf({ ...recording, rows });
    expect(text).toContain("| 0.500 µs (0.250..1.00) | Redis, not pipelined: 50.0 µs | 100× faster |");
    expect(text).toContain("| 0.650 µs | ioredis, one: 6.50 µs | 10× faster | `node` |");
    expect(text).toContain("|  |  | ioredis, pipelines: 1.30 µs | 2.0× faster |  |");
  });

  test("lead with real records and whole jobs, and list limits apart from peers", () => {
    const against = (what: string) => ({ limit: { what, measured: exactly(1) } });
    const rows = [
      ...selected,
      row("tasks-batches", "uneven batches in order", against("an ideal scheduler")),
      row("csv", "import 20 MB of CSV", against("papaparse")),
      row("records:read", "peek of a movie by name, Node.js", against("lmdb")),
    ];
    expect(figuresOf({ ...recording, rows })).toMatch(
      /^## Real records\n.*Node\.js: Read a movie.*## Whole jobs\n.*\| Peer \|.*papaparse.*\| Limit \|.*an ideal.*## Objects/s,
    );
  });

  test("claim no difference if the rounds and the medians disagree on its direction", () => {
    expect(figuresOf({ ...recording, rows: [{ ...selected[0]!, ratio: exactly(0.8) }] })).toContain("| same speed |");
  });

  test("show the ratio of the medians, and claim no difference if one is within the other's spread", () => {
    const verdictOf = (measured: RecordedRow["measured"]) => {
      const rows = [{ ...selected[0]!, limit: { what: "LMDB", measured }, ratio: exactly(1.1) }];
      return /([^|]+) \| `peers`/.exec(figuresOf({ ...recording, rows }))![1]!.trim();
    };
    const peers = [exactly(4000), exactly(2900), { median: 4000, low: 1900, high: 5000, count: 9 }];
    expect(peers.map(verdictOf)).toEqual(["2.0× faster", "same speed", "same speed"]);
  });

  test("show the costs of a call in tables that have any", () => {
    const more = { calls: { own: { medianNs: 100, p99Ns: 900 }, peer: {} } };
    const text = figuresOf({ ...recording, rows: [{ ...selected[0]!, ...more }] });
    expect(text).toContain("| Benchmark | Per call |\n");
    expect(text).toContain("| `peers` | median 100 ns, p99 900 ns |\n");
    expect(figuresOf({ ...recording, rows: selected })).not.toContain("Per call");
  });

  test("of a new benchmark are added with their own commit", () => {
    const rows = [row("node", "private memory of a reader", { unit: "MiB" })];
    const later = { ...recording, revision: "fedcba9876543210", machine: "another machine", rows };
    const text = figuresOf(withNewBenches({ ...recording, rows: selected }, later));
    expect(text).toContain("| 2.00 MiB |  |  | `node` |");
    expect(text).toContain("| `peers` |");
    expect(text).toContain("Plasmid: commit 1234567890");
    expect(text).toContain("`node` is from a later run on another machine: commit fedcba9876");
  });

  test("that a run lacks are reported", () => {
    const missing = missingResults([...recording.rows, ...selected]);
    expect(missing).toEqual(expect.arrayContaining(['peers, "64 MiB" against Redis', "codec:tree"]));
    expect(missing).not.toContain('peers, "64 MiB" against LMDB');
    expect(missing).not.toContain("codec-json");
  });

  test("are not taken from several runs, whose rows keep their own date and environment", () => {
    const again = {
      ...recording,
      at: "2026-11-24T10:30:00.000Z",
      revision: "fedcba9876543210",
      machine: "another machine",
      rows: [row("wake", "seal to get", { note: "x" })],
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
      rows: [row("wake", "seal to get", { note: "later" }), row("peers", "half of it"), row("new", "half of it")],
      partial: ["peers", "new", "codec:a"],
    };
    const both = mergeRuns(recording, broken);
    expect(both.rows.map(({ bench, what }) => `${bench} ${what}`)).toEqual([
      "peers 64 MiB",
      "codec:a an object, encode",
      "wake seal to get",
      "new half of it",
    ]);
    expect(both).toMatchObject({ earlier: ["peers", "codec:a"], partial: ["peers", "new", "codec:a"] });
    const mended = mergeRuns(both, { ...late, rows: [row("peers", "64 MiB"), row("new", "all of it")] });
    expect(mended.partial).toEqual(["codec:a"]);
    expect(mergeRuns(mended, { ...late, rows: [row("codec:a", "an object, encode")] }).partial).toBeUndefined();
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
    const named = publishedBenches();
    expect(named.length).toBeGreaterThan(5);
    expect(allBenches()).toEqual(expect.arrayContaining(named));
  });
});
