import { afterAll, describe, expect, spyOn, test } from "bun:test";
import { type Outcome, Report, sumOf } from "../../scripts/test/report.ts";
import { runStages, STAGES, type Stage } from "../../scripts/test/stages.ts";
import { runInTime } from "../../scripts/test/time-limit.ts";

const log = spyOn(console, "log").mockImplementation(() => {});
afterAll(() => log.mockRestore());

const PASSED: Outcome = { passed: 1, failures: [] };
const SKIPPED: Outcome = { passed: 0, skipped: 1, failures: [] };

/** A step of 100 files that run one at a time. `outcomeOf` gets the number of each one that runs. */
function stepOf(name: string, outcomeOf: (file: number) => Outcome) {
  const runFile = (_: unknown, i: number) =>
    runInTime(`spec/${name}/${i}.spec.ts`, Number.POSITIVE_INFINITY, async () => outcomeOf(i));
  return (report: Report) =>
    report.step(name, async () => sumOf(await Promise.all(Array.from({ length: 100 }, runFile))));
}

async function summaryOf(limitS: number | undefined, ...stages: Pick<Stage, "required" | "sampled">[]) {
  const report = new Report(true);
  const named = stages.map(stage => ({ name: "", about: "", programs: [], ...stage }));
  await runStages(report, named, limitS);
  return report.summary();
}

describe("with no time left", () => {
  test("required steps run in full, and the summary names the files that were left out", async () => {
    const summary = await summaryOf(0, { required: stepOf("a", () => PASSED), sampled: stepOf("b", () => PASSED) });
    expect(summary).toMatch(/^a .* 100 passed$/m);
    expect(summary).toMatch(/^b .* 0 passed, 100 files or groups left out$/m);
    expect(summary).toStartWith('left out of "b":\n  spec/b: 0, 1, 10, 11');
    expect(summary).toEndWith("100 passed, 0 failed");
  });

  test("a sampled stage runs files until one of them has run a test", async () => {
    let count = 0;
    const summary = await summaryOf(0, { sampled: stepOf("a", () => (++count < 3 ? SKIPPED : PASSED)) });
    expect(summary).toMatch(/^a .* 1 passed, 2 skipped, 97 files or groups left out$/m);
  });

  test("the linters, the sanitizers, the stepper, the counts, Node.js, the views and the specs beyond verify are required", async () => {
    const names: string[] = [];
    const recorder = { step: async (name: string) => void names.push(name) } as unknown as Report;
    for (const name of ["lint", "stepper", "core", "counts", "node", "views", "compat", "features"])
      await STAGES.find(stage => stage.name === name)!.required!(recorder);
    expect(names.join("; ")).toMatch(
      /^lint: .*; stepper; .*asan; .*tsan; core: C tests; counts; node: main features on 24\..* load; views; compat; features$/,
    );
  });
});

test("a sample runs in random order until its time is over", async () => {
  const order: number[] = [];
  using _ = spyOn(process, "uptime").mockImplementation(() => order.length);
  const step = stepOf("a", file => (order.push(file) > 0 ? PASSED : SKIPPED));
  expect(await summaryOf(30, { sampled: step })).toMatch(/^a .* 30 passed, 70 files or groups left out$/m);
  expect(order.slice(1).some(file => file > 30)).toBe(true);
});

test("without a time limit, nothing is left out", async () => {
  expect(await summaryOf(undefined, { sampled: stepOf("a", () => PASSED) })).toEndWith("100 passed, 0 failed");
});

describe("in CI", () => {
  test.each(["required", "sampled"])("a stage fails if its %s tests are all skipped", async kind => {
    expect(await summaryOf(0, { [kind]: stepOf("a", () => SKIPPED) })).toMatch(/No test has run.*0 passed, 1 failed$/s);
  });
});
