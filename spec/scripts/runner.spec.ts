import { describe, expect, spyOn, test } from "bun:test";
import { join, relative } from "node:path";
import { run } from "../../scripts/command.ts";
import { root } from "../../scripts/paths.ts";
import { describeProcesses, processesOf } from "../../scripts/support/processes.ts";
import { runCTest } from "../../scripts/test/core.ts";
import { delaysFor } from "../../scripts/test/delays.ts";
import { MAIN_SPECS } from "../../scripts/test/main-specs.ts";
import { done, type Outcome, Report, tally } from "../../scripts/test/report.ts";
import { Slots } from "../../scripts/test/slots.ts";
import { progress, runSpec } from "../../scripts/test/specs.ts";
import { STAGES } from "../../scripts/test/stages.ts";
import { specsOf, tierOf } from "../../scripts/test/tiers.ts";
import { outputOf } from "../support/child-output.ts";
import { until } from "../support/until.ts";
import { temporaryTree } from "./tree.ts";

async function outcomeOf(body: string, slowness = 1): Promise<Outcome> {
  using tree = temporaryTree({ "a.spec.ts": `import { describe, expect, test } from "bun:test";\n${body}` });
  return await runSpec(relative(root, join(tree.path, "a.spec.ts")), {
    env: { PLASMID_TEST_SEED: "4711" },
    slowness,
    isUnbundled: true,
  });
}

const namesOf = ({ failures }: Outcome) => failures.map(({ name }) => name.split("a.spec.ts: ").at(-1));

describe("a failing test is reported with its name, seed and output", () => {
  test("even among many other failures and a lot of output", async () => {
    // The skipped test is part of the fixture: the runner has to count it.
    const outcome = await outcomeOf(`
      test("passes", () => console.log("noise\\n".repeat(500)));
      test.skip("skipped", () => {});
      describe("group", () => { for (let i = 0; i < 30; i++) test("<" + i + ">", () => { console.log("said", i); expect(i).toBe(-1); }); });
      test("late", () => Bun.sleep(1000), 10);`);
    expect(outcome).toMatchObject({ passed: 1, skipped: 1 });
    expect(namesOf(outcome)).toEqual([...Array.from({ length: 30 }, (_, i) => `group > <${i}>`), "late"]);
    expect(outcome.failures[0]!.output).toMatch(/^said 0\n.*Received: 0/s);
    expect(outcome.failures[0]!.rerun).toMatch(/^PLASMID_TEST_SEED=4711 .* test .*a\.spec\.ts/);
    expect(outcome.failures[30]!.output).toContain("timed out");
  });

  test("after a crash", async () => {
    const outcome = await outcomeOf(`
      test("passes", () => {});
      test("fails", () => expect(1).toBe(2));
      describe("group", () => test("<crashes>", () => { console.log("last words"); process.kill(process.pid, "SIGKILL"); }));
      test("never runs", () => {});`);
    expect(outcome.passed).toBe(1);
    expect(namesOf(outcome)).toEqual(["fails", "group > <crashes>"]);
    expect(outcome.failures[1]!.output).toMatch(/last words.*SIGKILL/s);
    expect(outcome.failures[1]!.rerun).toContain("PLASMID_TEST_SEED=4711");
  });

  test("after a hang", async () => {
    const outcome = await outcomeOf('test("hangs", () => Bun.sleepSync(60_000));', 0.01);
    expect(namesOf(outcome)).toEqual(["hangs"]);
    expect(outcome.failures[0]!.output).toMatch(/no output for .*did not end within 3 s; still alive:.*bun/s);
  });

  test("if its file exits early with code 0", async () => {
    const outcome = await outcomeOf('test("exits", () => process.exit(0)); test("never runs", () => {});');
    expect(namesOf(outcome)).toEqual(["exits"]);
  });

  test("if its file cannot be loaded", async () => {
    const { failures } = await outcomeOf('throw new Error("no such fixture");');
    expect(failures).toHaveLength(1);
    expect(failures[0]!.output).toContain("error: no such fixture");
  });

  test("in C", async () => {
    using tree = temporaryTree({
      "CTestTestfile.cmake": `add_test(passes true)
        add_test(fails sh -c "seq 100000; echo 'seed <7>'; exit 1")
        add_test(does_not_apply echo "skipped: not in this build")
        set_tests_properties(does_not_apply PROPERTIES SKIP_REGULAR_EXPRESSION "^skipped")
        add_test(was_not_built /nowhere/program)`,
    });
    const outcome = await runCTest(async () => {}, ["--test-dir", tree.path], [], {});
    expect(outcome).toMatchObject({ passed: 1, skipped: 1 });
    expect(namesOf(outcome).sort()).toEqual(["fails", "was_not_built"]);
    expect(outcome.failures.find(({ name }) => name === "fails")!.output).toMatch(/Failed.*seed <7>$/s);
  });

  test("in the summary", async () => {
    using _ = spyOn(console, "log").mockImplementation(() => {});
    const report = new Report();
    await report.step("specs", async () => ({
      passed: 2,
      failures: [{ name: "a test", output: "why", rerun: "SEED=1 again" }],
    }));
    await report.step("build", () => Promise.reject(new Error("no compiler")));
    await report.step("lint", async () => done);
    expect(report.hasFailed).toBe(true);
    expect(report.summary()).toStartWith("✗ specs: a test\n  why\n\n✗ build\n  no compiler\n");
    expect(report.summary()).toEndWith("✗ specs: a test\n  SEED=1 again\n✗ build\n3 passed, 2 failed");
  });
});

test("a command that times out is killed with its orphans and detached children, which its output lists", async () => {
  // Both inherit the pipes, so the command would not end without their death.
  const script = "echo started; (sleep 4711 &); setsid sleep 4712; :";
  const { output } = await run(["sh", "-c", script], { timeoutMs: 1500, silenceMs: 200 });
  const [whileSilent, atTimeout] = output.split("did not end within 1.5 s");
  expect(whileSilent).toStartWith("started\n");
  expect(whileSilent!.match(/no output for [\d.]+ s; still alive:/g)).not.toBeEmpty();
  for (const command of ["sleep 4711", "sleep 4712"]) expect(atTimeout).toContain(`): ${command}`);
});

test("a child that times out is killed with its descendants, and the error has its output and lists them", async () => {
  const child = Bun.spawn(["sh", "-c", "echo started; echo stuck >&2; sleep 4713; :"], { stderr: "pipe" });
  await until(() => describeProcesses(child.pid).includes("): sleep 4713"));
  const pids = processesOf(child.pid).map(({ pid }) => pid);
  expect(processesOf(pids.find(pid => pid !== child.pid)!)).toEqual([]);
  await expect(outputOf(child, 500)).rejects.toThrow(/timed out.*still alive:.*\): sleep 4713.*started\nstuck/s);
  await until(async () => !(await run(["cat", ...pids.map(pid => `/proc/${pid}/cmdline`)])).output.includes("sleep"));
});

test("delays depend on the seed, and interrupt a process while it runs and whenever it starts a child", async () => {
  const env = await delaysFor("a.spec.ts", { PLASMID_TEST_DELAYS: "1", PLASMID_TEST_SEED: "1" });
  expect(env).toEqual(await delaysFor("a.spec.ts", { PLASMID_TEST_DELAYS: "1", PLASMID_TEST_SEED: "1" }));
  expect(env).not.toEqual(await delaysFor("a.spec.ts", { PLASMID_TEST_DELAYS: "1", PLASMID_TEST_SEED: "2" }));
  // The program counts the signals in place of the handler that pauses.
  const program = `let pauses = 0;
    process.on("SIGURG", () => pauses++);
    while (pauses === 0) await new Promise(setImmediate);
    const before = pauses;
    for (let i = 0; i < 5; i++) await Bun.spawn(["true"]).exited;
    while (pauses < before + 5) await Bun.sleep(1);
    console.log("paused");`;
  const child = Bun.spawn([process.execPath, "-e", program], { env: { ...process.env, ...env } });
  expect((await outputOf(child)).stdout).toBe("paused\n");
});

test("the summary counts a skipped test as skipped, and names it", async () => {
  const outcome = await outcomeOf(`
    test("passes", () => {});
    test.skipIf(true)("needs a program", () => {});
    describe.skipIf(true)("hooks are no tests", () => require("bun:test").beforeAll(() => {}));`);
  expect(tally(outcome)).toBe("1 passed, 1 skipped");
  expect(outcome.note).toEndWith('a.spec.ts: skipped 1, starting with "needs a program"');
});

test("the summary has the CPU time of each step's own processes", async () => {
  using _ = spyOn(console, "log").mockImplementation(() => {});
  const report = new Report();
  const busy = () => run([process.execPath, "-e", "while (process.cpuUsage().user < 2e5);"]).then(() => done);
  await Promise.all([report.step("busy", busy), report.step("idle", async () => done)]);
  const cpuOf = (name: string) => Number(new RegExp(`^${name} .* s +(.*) s  `, "m").exec(report.summary())![1]);
  expect([cpuOf("busy") >= 0.2, cpuOf("idle")]).toEqual([true, 0]);
});

test("the summary adds up the steps of a stage", async () => {
  using _ = spyOn(console, "log").mockImplementation(() => {});
  const report = new Report();
  const busy = () => run([process.execPath, "-e", "while (process.cpuUsage().user < 2e5);"]).then(() => done);
  await report.step("stage: first", busy);
  await report.step("other", async () => done);
  await report.step("stage: second", busy);
  const [, cpuS] = /^stage .* s +(.*) s {2}2 passed\n {2}first .*\n {2}second .*\nother /m.exec(report.summary())!;
  expect(Number(cpuS)).toBeGreaterThanOrEqual(0.4);
});

test("the progress shows the files that are done, their total, and the time so far", () => {
  expect(progress(7, 340, 65.9)).toBe("[  7/340 1:05]");
});

test("more jobs start while cores are idle, up to one and a half times the capacity", async () => {
  let isIdle = false;
  let checks = 0;
  const slots = new Slots(2, () => ++checks > 0 && isIdle);
  const release = Promise.withResolvers<void>();
  let started = 0;
  const jobs = [1, 2, 3, 4].map(() => slots.run(1, async () => void (++started && (await release.promise))));
  await until(() => checks >= 1);
  expect(started).toBe(2);
  [isIdle, checks] = [true, 0];
  await until(() => checks >= 3);
  expect(started).toBe(3);
  release.resolve();
  await Promise.all(jobs);
});

test("jobs start in order while there are enough free cores, and an oversized one runs alone", async () => {
  const slots = new Slots(2);
  const running = new Set<string>();
  const seen: string[] = [];
  const loads = { a: 1, b: 0.5, c: 0.5, alone: Number.POSITIVE_INFINITY, d: 1 };
  const jobs = Object.entries(loads).map(([name, load]) =>
    slots.run(load, async () => {
      seen.push([...running.add(name)].join("+"));
      await Bun.sleep(1);
      running.delete(name);
      if (name === "a") throw new Error("a failed job frees its slot");
    }),
  );
  await Promise.allSettled(jobs);
  expect(seen).toEqual(["a", "a+b", "a+b+c", "alone", "d"]);
});

test("every spec is in verify or in a stage, and verify has specs of every feature", () => {
  const tiers = new Set([...new Bun.Glob("spec/**/*.spec.ts").scanSync(root)].map(tierOf));
  expect(["verify", ...STAGES.map(({ name }) => name)]).toEqual(expect.arrayContaining([...tiers]));
  const features = [...new Bun.Glob("src/*/index.ts").scanSync(root)].map(path => path.split("/")[1]!);
  const tested = specsOf("verify").map(spec => spec.split("/")[1]);
  expect(tested).toEqual(expect.arrayContaining([...features, "server", "cli", "python", "compat", "node", "perf"]));
  expect(specsOf("verify")).toEqual(MAIN_SPECS.toSorted());
  expect(tierOf("spec/store/just-added.spec.ts")).toBe("features");
});
