import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { allBenches } from "../../../perf/cli/suite.ts";
import { resolveRevision } from "../../../perf/compare/revision.ts";
import { percentText, threeDigits } from "../../../perf/dashboard/client/units.ts";
import { readAnchor } from "../../../perf/history/anchor.ts";
import { readHistory } from "../../../perf/history/line.ts";
import { publishedBenches } from "../../../perf/history/showcase.ts";
import { type RunVerdict, verdictOf } from "../../../perf/history/verdict.ts";
import { PROBES } from "../../../perf/probes/list.ts";
import { exactly } from "../../../perf/stats/sample.ts";
import { root } from "../../../scripts/paths.ts";
import { testRoot } from "../../../scripts/support/leftovers.ts";
import { EXECUTABLE, launch } from "../../server/page/browser.ts";
import { temporaryFolder } from "../../support/program.ts";

const saved = temporaryFolder("perf");
afterAll(() => saved[Symbol.dispose]());

const TINY = ["--pairs", "2", "--most", "2", "--slices", "2", "--slice-ms", "1", "--warm-up-ms", "1"];

const start = (...args: string[]) => startWith({}, args);
const perf = (...args: string[]) => perfWith({}, ...args);

function startWith(env: Record<string, string>, args: string[]) {
  return Bun.spawn([process.execPath, join(root, "perf/cli/main.ts"), ...args], {
    env: { ...process.env, PLASMID_PERF_KEPT: saved.path, ...env },
    stdio: ["ignore", "pipe", "pipe"],
  });
}

async function perfWith(env: Record<string, string>, ...args: string[]) {
  const child = startWith(env, args);
  const [out, err, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  return { out, err, code };
}

/** The verdict on the data in the dashboard that a run has written. */
function pageVerdict(directory: string): RunVerdict {
  const [, data] = /id="data">(.*?)<\/script>/.exec(readFileSync(join(directory, "dashboard.html"), "utf8"))!;
  return verdictOf(JSON.parse(data!).recording);
}

/** Whether a process has a child whose command line contains a text. */
function hasChild(pid: number, what: string): boolean {
  return readdirSync("/proc").some(name => {
    if (!/^\d+$/.test(name)) return false;
    try {
      const parent = /\) \S (\d+)/.exec(readFileSync(`/proc/${name}/stat`, "utf8"))![1];
      return Number(parent) === pid && readFileSync(`/proc/${name}/cmdline`, "utf8").includes(what);
    } catch {
      // The process has ended.
      return false;
    }
  });
}

describe("bun perf", () => {
  test("lists its commands with --help, and each command has a help text of its own", async () => {
    const { out, code } = await perf("--help");
    expect(code).toBe(0);
    const commands = [...out.matchAll(/^ {2}bun perf ([\w-]+) /gm)].map(match => match[1]!);
    expect(commands.length).toBeGreaterThan(1);
    for (const command of commands) {
      const said = await perf(command, "--help");
      expect(said.code).toBe(0);
      expect(said.out).toStartWith(`bun perf ${command}`);
      expect(said.out).toContain("--json");
    }
  }, 30_000);

  test("refuses unknown names and invalid values with exit code 2 and the reason", async () => {
    expect(await perf("no-such-bench")).toMatchObject({ code: 2, err: expect.stringContaining("put-warm") });
    expect(await perf("compare", "no-such-revision")).toMatchObject({
      code: 2,
      err: expect.stringContaining("unknown revision"),
    });
    expect(await perf("compare", "--only", "nothing")).toMatchObject({
      code: 2,
      err: expect.stringContaining("--list"),
    });
    expect(await perf("compare", "--pairs", "none")).toMatchObject({
      code: 2,
      err: expect.stringContaining("--pairs"),
    });
    expect(await perf("--wrong")).toMatchObject({ code: 2, err: expect.stringContaining("--wrong") });
    expect(await perf("contention", "--only", "nothing")).toMatchObject({
      code: 2,
      err: expect.stringContaining("choose from peek, mixed"),
    });
    expect(await perf("peek", "--only", "put")).toMatchObject({ code: 2, err: expect.stringContaining("contention") });
    expect(await perf("gate", "--only", "nothing")).toMatchObject({
      code: 2,
      err: expect.stringContaining("unknown probe nothing"),
    });
    expect(await perf("gate", "--only", "peek,nothing")).toMatchObject({ code: 2 });
    expect(await perf("compare", "--only", "peek,")).toMatchObject({ code: 2, err: expect.stringContaining("empty") });
  }, 30_000);

  test("an invalid argument gives a one-line error, even if it names an Object.prototype property", async () => {
    writeFileSync(join(saved.path, "broken.jsonl"), "{\n");
    const file = join(saved.path, "marks.json");
    for (const args of [
      ["constructor"],
      ["toString"],
      ["bisect", "toString", "--good", "HEAD"],
      ["dashboard", "--history", join(saved.path, "broken.jsonl")],
      ["dashboard", "--serve", "--history", join(saved.path, "broken.jsonl")],
      ["dashboard", "--serve", "--port", "99999"],
      ["trend", "--mark", "nosuch@HEAD", "--why", "x", "--marks", file],
      ["trend", "nothing"],
    ]) {
      const { out, err, code } = await perf(...args);
      expect([args, code, out, err.trim().split("\n").length]).toEqual([args, 2, "", 1]);
    }
    expect(existsSync(file)).toBe(false);
  }, 30_000);

  test("an unexpected name is refused, and the error names the option to use", async () => {
    for (const [args, option] of [
      [["record", "peek"], "--only"],
      [["compare", "HEAD", "peek"], "--only"],
      [["gate", "HEAD", "peek"], "--only"],
      [["count", "HEAD", "peek"], "--only"],
      [["bisect", "peek", "HEAD"], "--good"],
      [["self-test", "5"], "--runs"],
      [["dashboard", "x.html"], "--out"],
    ] as const) {
      expect(await perf(...args)).toMatchObject({ code: 2, err: expect.stringContaining(option) });
    }
  }, 30_000);

  test("a complete name selects only the benchmark with that name", async () => {
    expect((await perf("peek", "--list")).out.trim()).toBe("peek");
    expect((await perf("pee", "--list")).out.trim().split("\n")).toContain("peek-held");
    expect((await perf("compare", "--only", "peek,get-r", "--list")).out.trim().split("\n")).toEqual([
      "peek",
      "get-refs",
    ]);
  }, 30_000);

  test("runs the selected benchmark, and prints a line of JSON for the environment and for each row", async () => {
    const { out, code } = await perf("peek-held", "--quick", "--json");
    expect(code).toBe(0);
    const [environment, ...rows] = out
      .trim()
      .split("\n")
      .map(line => JSON.parse(line));
    expect(environment.ratio).toContain("above 1 is better");
    expect(environment).toMatchObject({
      bun: Bun.version,
      quick: true,
      revision: expect.stringMatching(/^[0-9a-f]{40}$/),
    });
    expect(rows).toHaveLength(1);
    expect(rows[0]).toMatchObject({ bench: "peek-held", unit: "/s", measured: { median: expect.any(Number) } });
    expect(rows[0]).toMatchObject({ standing: "new" });
  }, 30_000);

  test("a first run records the baseline, and a planted slowdown fails the next runs until it is accepted", async () => {
    using own = temporaryFolder("perf");
    const plant = join(own.path, "plant.ts");
    // Thousands of times the work, so that no load can hide it.
    writeFileSync(
      plant,
      `import { Store } from ${JSON.stringify(join(root, "src/index.ts"))};
      const { peek } = Store.prototype;
      Store.prototype.peek = function (target) {
        for (let i = 0; i < 2000; i++) peek.call(this, target);
        return peek.call(this, target);
      };`,
    );
    const clean = { PLASMID_PERF_KEPT: own.path };
    const slowed = { ...clean, BUN_OPTIONS: `--preload=${plant}` };
    const run = (env: Record<string, string>, ...args: string[]) => perfWith(env, "peek-held", "--quick", ...args);
    expect(await run(clean)).toMatchObject({ code: 0, out: expect.stringContaining("1 recorded as this machine's") });

    const second = await run(slowed);
    expect(second.code).toBe(1);
    expect(second.err).toContain("regressed: peek-held");
    expect(second.err.match(/^measuring again: peek-held/gm)).toHaveLength(2);
    expect(second.out).toMatch(/BELOW \(again: [\d.]+, [\d.]+\).*FAILED: 1 row regressed/s);
    // The dashboard has the verdict of this run, although its rows were not saved with --keep.
    expect(pageVerdict(own.path)).toMatchObject({ hasFailed: true, text: "FAILED: 1 row regressed" });

    // The failed run has not moved the baseline, and --json prints its row once.
    const { out, code } = await run(slowed, "--json");
    const [, ...rows] = out.trim().split("\n");
    const repeat = { score: expect.any(Number) };
    expect(rows.map(line => JSON.parse(line))).toMatchObject([{ standing: "below", repeats: [repeat, repeat] }]);
    expect(code).toBe(1);

    expect(await run(clean)).toMatchObject({ code: 0 });
    expect(pageVerdict(own.path).hasFailed).toBe(false);
    expect(await run(slowed, "--accept")).toMatchObject({ code: 0 });
    expect(await run(slowed)).toMatchObject({ code: 0 });
  }, 180_000);

  test("the baseline's own code passes from another shell, however much faster the machine was", async () => {
    using own = temporaryFolder("perf");
    const run = (env = {}) => perfWith({ PLASMID_PERF_KEPT: own.path, ...env }, "peek-held", "--quick");
    await run();
    const file = join(own.path, "baseline.json");
    const faster = (key: string, value: unknown) =>
      ["median", "low", "high"].includes(key) ? 1e6 * Number(value) : value;
    writeFileSync(file, JSON.stringify(JSON.parse(readFileSync(file, "utf8"), faster)));
    const { code, out } = await run({ BUN_INSTALL: own.path, PLASMID_DIRECTORY: own.path });
    expect(code).toBe(0);
    const { text } = pageVerdict(own.path);
    expect(text).toStartWith("no regression, but the machine has changed");
    expect(out).toContain(text);
  }, 120_000);

  test("of the sizes, only the puts that may use several cores are judged against a copy on all cores", async () => {
    const { out, code } = await perf("sizes", "--quick", "--json");
    expect(code).toBe(0);
    const rows = out
      .trim()
      .split("\n")
      .map(line => JSON.parse(line));
    const judged = rows.filter(({ point, allCores }) => point !== undefined && allCores > 0);
    expect(judged.map(({ point }) => point)).toEqual([2 ** 22, 2 ** 26].map(bytes => ({ line: "put", bytes })));
  }, 180_000);

  test("the streams of frames report their rates, memory and collections", async () => {
    const { out, err, code } = await perf("hand-off:6MiB", "--quick", "--json");
    expect(code).toBe(0);
    // Nothing of the collector's log is shown.
    expect(err).not.toMatch(/\dms|\dkb|GC|\]$/m);
    const rows = out
      .trim()
      .split("\n")
      .slice(1)
      .map(line => JSON.parse(line));
    const resultOf = (what: string) => rows.find(row => row.what === what).measured.median;
    for (const way of ["get", "lease.use", "channel", "pool.run"]) {
      expect(resultOf(`${way}, 6 MiB, Bun`)).toBeGreaterThan(0);
      expect(resultOf(`${way}, 6 MiB, Bun: start`)).toBeGreaterThan(0);
      expect(resultOf(`${way}, 6 MiB, Bun: memory touched`)).toBeGreaterThanOrEqual(6);
    }
    // Speeds, unlike sizes, can be judged against a copy on all cores.
    for (const { unit, allCores } of rows) expect([unit, allCores > 0]).toEqual([unit, unit === "/s" || unit === "ms"]);
    // The views of 360 MiB cannot all be left uncollected.
    const collections = ["young", "full"].map(kind => resultOf(`get, 6 MiB, Bun: ${kind} collections`));
    expect(Math.max(...collections)).toBeGreaterThan(0);
  }, 180_000);

  test("Ctrl-C shows the rows of the completed benches, and leaves no files behind", async () => {
    const child = start("peek-held", "wake", "--quick");
    let err = "";
    const utf8 = new TextDecoder();
    for await (const chunk of child.stderr) {
      err += utf8.decode(chunk);
      // The first bench has ended, and the second one has begun.
      if (/^peek-held .* s$/m.test(err) && !err.includes("stopping")) child.kill("SIGINT");
    }
    const out = await child.stdout.text();
    expect(await child.exited).toBe(130);
    expect(out).toContain("peek of a held array of 1 MiB");
    expect(out).not.toContain("seal to get");
    expect(existsSync(join(testRoot(), `plasmid-perf-${child.pid}`))).toBe(false);
  }, 30_000);

  test("a bench that spills leaves no files on the disk after Ctrl-C", async () => {
    const child = start("spill", "--quick", "--json");
    const directory = join(tmpdir(), `plasmid-perf-${child.pid}`);
    while (child.exitCode === null && !existsSync(directory)) await Bun.sleep(20);
    child.kill("SIGINT");
    const lines = (await child.stdout.text()).trim().split("\n");
    expect(await child.exited).toBe(130);
    expect(JSON.parse(lines.at(-1)!)).toEqual({ bench: "spill", failed: "interrupted" });
    expect(existsSync(directory)).toBe(false);
  }, 30_000);

  test("an interrupted run keeps the rows of the last run, and --readme refuses it", async () => {
    const file = join(saved.path, "run.json");
    const row = { bench: "wake", what: "seal to get", unit: "µs", measured: exactly(2) };
    const before = { at: "2026-11-22T10:30:00.000Z", revision: "1".repeat(40), quick: false, rows: [row], failed: [] };
    writeFileSync(file, JSON.stringify(before));
    const child = start("--full", "--json");
    while (child.exitCode === null && !hasChild(child.pid, "sizes.ts")) await Bun.sleep(20);
    child.kill("SIGINT");
    expect(await child.exited).toBe(130);
    const after = JSON.parse(readFileSync(file, "utf8"));
    expect(after.rows.filter(({ bench }: { bench: string }) => bench === "wake")).toEqual([row]);
    expect(after.earlier).toEqual(["wake"]);
    expect(after.partial).toContain("wake");
    expect(after.versions.msgpackr).toMatch(/^\d/);
    expect(await perf("--readme")).toMatchObject({ code: 2, err: expect.stringContaining("partial") });
    rmSync(file);
  }, 60_000);

  test("a run without a bench name prints a summary of one screen, and writes the dashboard", async () => {
    const child = start();
    while (child.exitCode === null && !hasChild(child.pid, "sizes.ts")) await Bun.sleep(20);
    child.kill("SIGINT");
    const lines = (await child.stdout.text()).trim().split("\n");
    expect(await child.exited).toBe(130);
    expect(lines.length).toBeLessThan(38);
    expect(lines).toContainEqual(expect.stringMatching(/^interrupted: \d+ benchmarks did not complete$/));
    expect(lines.at(-1)).toMatch(/^all rows: .*dashboard\.html, or bun perf --all$/);
    expect(existsSync(join(saved.path, "dashboard.html"))).toBe(true);
    writeFileSync(join(saved.path, "quick.json"), "{");
    // The malformed file is reported before anything is measured.
    expect(await perf()).toMatchObject({ code: 2, out: "", err: expect.stringContaining("quick.json can't be read") });
    rmSync(join(saved.path, "quick.json"));
  }, 60_000);

  test("a quick run does not replace a run with all repetitions", async () => {
    const { code } = await perf("peek-held", "--quick", "--keep");
    expect(code).toBe(0);
    expect(existsSync(join(saved.path, "run.json"))).toBe(false);
    expect(JSON.parse(readFileSync(join(saved.path, "quick.json"), "utf8")).rows).toHaveLength(1);
    expect(JSON.parse((await perf("dashboard", "--json")).out).recording.rows[0].bench).toBe("peek-held");
  }, 30_000);

  test("--published selects the benches that the documentation shows", async () => {
    const { out } = await perf("--published", "--list", "--json");
    expect(JSON.parse(out).sort()).toEqual(publishedBenches().sort());
    expect(await perf("--published", "--quick")).toMatchObject({ code: 2, err: expect.stringContaining("combined") });
  });

  test("--readme fails if nothing was measured yet", async () => {
    expect(await perf("--readme")).toMatchObject({ code: 2, err: expect.stringContaining("nothing was measured yet") });
  });

  test("--readme with a name refuses to replace published results", async () => {
    expect(await perf("recovery", "--readme")).toMatchObject({
      code: 2,
      err: expect.stringContaining("already published"),
    });
  });

  test("every file in perf/benches is a bench, and every bench has a unique name", () => {
    const all = allBenches();
    expect(new Set(all).size).toBe(all.length);
    for (const file of readdirSync(join(root, "perf/benches")).filter(name => name.endsWith(".ts"))) {
      expect(all.some(name => name.split(":")[0] === file.slice(0, -3))).toBe(true);
    }
  });
});

describe("bun perf compare", () => {
  test("compares this checkout with the build of a revision", async () => {
    const { out, err, code } = await perf("compare", "HEAD", "--only", "pee,encode:small-object", "--json", ...TINY);
    expect(err).toBe("");
    expect(code).toBe(0);
    const found = JSON.parse(out);
    expect(found.failed).toEqual({});
    const names = Object.keys(PROBES).filter(name => name.includes("peek") || name === "encode:small-object");
    expect(found.judgements.map((one: { probe: string }) => one.probe)).toEqual(names);
    for (const one of found.judgements) {
      expect(one).toMatchObject({ verdict: "unsure", pairs: 2, detectable: null });
      expect(one.baseNs).toBeGreaterThan(0);
    }
  }, 240_000);

  test("refuses a revision without a core, and leaves no directory for it", async () => {
    const git = (...args: string[]) =>
      Bun.spawnSync(["git", ...args], { cwd: root })
        .stdout.toString()
        .trim();
    // A commit of an empty tree, which is on no branch.
    const env = { GIT_AUTHOR_NAME: "x", GIT_AUTHOR_EMAIL: "x@x", GIT_COMMITTER_NAME: "x", GIT_COMMITTER_EMAIL: "x@x" };
    const tree = git("hash-object", "-t", "tree", "-w", "/dev/null");
    const made = Bun.spawnSync(["git", "commit-tree", tree, "-m", "empty"], {
      cwd: root,
      env: { ...process.env, ...env },
    });
    const empty = made.stdout.toString().trim();
    const { code, err } = await perf("compare", empty, "--only", "peek-held", ...TINY);
    expect({ code, err }).toEqual({ code: 2, err: `that revision has no core to build: ${empty.slice(0, 10)}\n` });
    expect(existsSync(join(root, "build/perf/trees", empty))).toBe(false);
  }, 30_000);

  test("dashboard --serve --json prints the address of the dashboard", async () => {
    const child = start("dashboard", "--serve", "--json");
    const { value } = await child.stdout.getReader().read();
    const { url } = JSON.parse(new TextDecoder().decode(value));
    expect(await (await fetch(url)).text()).toContain("<html");
    child.kill("SIGINT");
    expect(await child.exited).toBe(0);
  }, 30_000);

  test("lists its probes with --list", async () => {
    const { out } = await perf("compare", "--list");
    expect(out.trim().split("\n")).toEqual(Object.keys(PROBES));
  });
});

test("bun perf record --revisions adds a line for each revision, with the date of the measurement", async () => {
  const [file, startedAt] = [join(saved.path, "revisions.jsonl"), new Date().toISOString()];
  const record = (revisions: string) =>
    perf("record", "--revisions", revisions, "--only", "peek", "--file", file, ...TINY);
  expect(await record("HEAD,nothing")).toMatchObject({ code: 2, err: "unknown revision nothing\n" });
  const revisions = [readAnchor().revision, await resolveRevision("HEAD")];
  expect(await record(revisions.join())).toMatchObject({ code: 0 });
  const lines = readHistory(file);
  expect(lines).toMatchObject(revisions.map(revision => ({ revision, anchor: revisions[0], dirty: false, pairs: 2 })));
  expect(lines[0]!.artifact).not.toBe(lines[1]!.artifact);
  expect(lines.every(({ at }) => at >= startedAt)).toBe(true);
}, 240_000);

describe("bun perf bisect and gate", () => {
  test("bisect refuses an unknown probe, a missing --good and an empty range", async () => {
    expect(await perf("bisect", "nothing")).toMatchObject({ code: 2, err: expect.stringContaining("--list") });
    expect(await perf("bisect", "peek")).toMatchObject({ code: 2, err: expect.stringContaining("--good") });
    const same = await perf("bisect", "peek", "--good", "HEAD");
    expect(same).toMatchObject({ code: 2, err: expect.stringContaining("no commit between") });
  });

  test("gate passes if there are too few pairs to show a change", async () => {
    const { out, code } = await perf("gate", "HEAD", "--no-count", "--only", "peek-held", "--json", ...TINY);
    expect(JSON.parse(out)).toMatchObject({
      changes: [],
      stopped: [],
      judgements: [{ probe: "peek-held" }],
      open: true,
    });
    expect(code).toBe(0);
    // The dashboard shows the last comparison, also one that the command line has started.
    expect(await Bun.file(join(saved.path, "compare.json")).json()).toMatchObject({
      base: expect.stringMatching(/^[0-9a-f]{40}$/),
      judgements: [{ probe: "peek-held" }],
    });
  }, 240_000);

  test.skipIf(Bun.which("valgrind") === null)(
    "Ctrl-C stops gate while it counts instructions, and the gate does not pass",
    async () => {
      const child = start("gate", "HEAD", "--only", "peek", ...TINY);
      while (child.exitCode === null && !hasChild(child.pid, "--tool=callgrind")) await Bun.sleep(20);
      child.kill("SIGINT");
      const out = await child.stdout.text();
      expect(await child.exited).toBe(130);
      expect(out).toContain("interrupted");
      expect(out).not.toContain("passed");
      expect(existsSync(join(testRoot(), `plasmid-perf-${child.pid}`))).toBe(false);
    },
    240_000,
  );

  test("Ctrl-C stops bisect, which reports the interruption and names no revision", async () => {
    const child = start("bisect", "peek", "--good", "HEAD~1", "--json", "--pairs", "1000");
    while (child.exitCode === null && !hasChild(child.pid, "worker.ts")) await Bun.sleep(20);
    child.kill("SIGINT");
    expect(JSON.parse(await child.stdout.text())).toEqual({ probe: "peek", steps: [], brokenOff: true });
    expect(await child.exited).toBe(130);
  }, 480_000);

  test("a comparison that is interrupted before its first pair does not replace the last one", async () => {
    const file = join(saved.path, "compare.json");
    const before = readFileSync(file, "utf8");
    const child = start("compare", "HEAD", "--only", "peek", "--json", "--warm-up-ms", "60000");
    while (child.exitCode === null && !hasChild(child.pid, "worker.ts")) await Bun.sleep(20);
    child.kill("SIGINT");
    expect(JSON.parse(await child.stdout.text())).toMatchObject({ judgements: [], brokenOff: true });
    expect(await child.exited).toBe(130);
    expect(readFileSync(file, "utf8")).toBe(before);
  }, 240_000);
});

// It builds the core again.
describe("bun perf self-test", () => {
  test("injects two regressions, fails if it does not find them, and continues where it stopped", async () => {
    const partsOf = async (...more: string[]) => {
      const { out, code } = await perf("self-test", "--runs", "1", "--json", ...more, ...TINY);
      const { parts, ...result } = JSON.parse(out);
      return { code, result, parts: parts.map((part: { what: string }) => part.what) };
    };
    const first = await partsOf("--take", "2");
    expect(first.parts).toEqual(["same code", "regression in C"]);
    expect(first.result).toEqual({ runs: 1, alarms: 0, foundInC: false, left: 1, good: false });
    // The regression in C was not found, and the success of the other part must not hide that.
    expect(first.code).toBe(1);
    // Two short pairs do not count towards the noise of comparisons.
    expect(existsSync(join(saved.path, "noise.json"))).toBe(false);
    const rest = await partsOf();
    expect(rest.parts).toEqual(["regression in TypeScript"]);
    // Two pairs cannot show a change, so no regression was found, and the command must not report success.
    expect(rest.result).toEqual({
      runs: 1,
      alarms: 0,
      foundInC: false,
      foundInTypeScript: false,
      left: 0,
      good: false,
    });
    expect(rest.code).toBe(1);
    expect((await partsOf("--take", "1")).parts).toEqual(["same code"]);
  }, 240_000);
});

test.skipIf(EXECUTABLE === undefined)(
  "the dashboard draws what bun perf, compare and self-test have measured",
  async () => {
    using own = temporaryFolder("perf");
    const run = (...args: string[]) => perfWith({ PLASMID_PERF_KEPT: own.path }, ...args);
    const [, row] = (await run("peek-held", "--quick", "--json")).out.split("\n", 2).map(line => JSON.parse(line));
    const { judgements } = JSON.parse((await run("compare", "HEAD", "--only", "peek", "--json", ...TINY)).out);
    // Only the default number of pairs counts as noise.
    const { parts } = JSON.parse((await run("self-test", "--take", "1", "--only", "peek", "--json")).out);
    const path = (await run("dashboard")).out.trim();

    await using browser = await launch();
    const page = await browser.newPage();
    const faults: Error[] = [];
    page.on("pageerror", error => faults.push(error));
    const expected = {
      suite: [row.what, `${threeDigits(row.measured.median)} /s`],
      compare: ["peek", `${percentText(judgements[0].change)} unsure`],
      noise: ["peek", `${(Math.abs(parts[0].judgements[0].change) * 100).toFixed(1)}% · p95`],
    };
    for (const [view, texts] of Object.entries(expected)) {
      await page.goto(`file://${path}#${view}`);
      await page.locator(`nav a[aria-current=page][href="#${view}"]`).waitFor();
      const text = await page.locator("body").innerText();
      for (const part of [...texts, "1 recorded as this machine's baseline"]) expect(text).toContain(part);
      expect(text).not.toMatch(/Not measured yet|published|undefined|NaN/);
      expect(await page.locator("#view .fill").count()).toBeGreaterThan(0);
    }
    expect(faults).toEqual([]);
  },
  240_000,
);
