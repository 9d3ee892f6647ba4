import { afterAll, describe, expect, spyOn, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { run } from "../../scripts/command.ts";
import { RELEASE_ONLY } from "../../scripts/node/release-only.ts";
import { nodeSpecs } from "../../scripts/node/specs.ts";
import { root } from "../../scripts/paths.ts";
import { threadedCoreTests } from "../../scripts/test/core.ts";
import { RELEASE_STAGES } from "../../scripts/test/release-stages.ts";
import { Report } from "../../scripts/test/report.ts";
import { hashOfCheckout, type ResumableRun, runRemaining } from "../../scripts/test/resume.ts";
import { STAGES } from "../../scripts/test/stages.ts";
import { temporaryTree } from "./tree.ts";

const log = spyOn(console, "log").mockImplementation(() => {});
afterAll(() => log.mockRestore());

test("CI has the linters, the sanitizers, the stepper, the counts, Node.js and the specs beyond verify", async () => {
  const names: string[] = [];
  const recorder = { step: async (name: string) => void names.push(name) } as unknown as Report;
  for (const stage of STAGES) await stage.run(recorder);
  expect(names.join("; ")).toMatch(
    /^harness; lint: .*; stepper; core: ASan.*; core: TSan; core: release build; counts: release; counts: crowds; models; views; .*compat; browser; features; node$/,
  );
  expect([...new Set(names.map(name => name.split(": ")[0]))]).toEqual(STAGES.map(({ name }) => name));
  const commands = readFileSync(join(root, ".ci/run"), "utf8").match(/(npm test|run verify).*/g);
  expect(commands).toEqual(["npm test -- --install </dev/null", "run verify:full --install </dev/null"]);
});

test("the specs that only the release tier runs on Node.js exist, and none is of the codec or of processes", () => {
  const onNode = nodeSpecs();
  expect(RELEASE_ONLY.filter(spec => !onNode.includes(spec))).toEqual([]);
  const ofRuntime = /^spec\/(codec|capture|store\/(read|refs|wait)|tasks\/(process|worker))\//;
  expect(RELEASE_ONLY.filter(spec => ofRuntime.test(spec))).toEqual([]);
});

test("CI runs the C tests that rely on the thread sanitizer with it", () => {
  const names = threadedCoreTests().map(file => basename(file, ".c"));
  expect(names).toEqual(expect.arrayContaining(["threads_share_one_store", "all_calls_at_once_are_ordered"]));
  expect(names).not.toContain("heap_edges_hold");
});

test("CONTRIBUTING lists every stage once", () => {
  const text = readFileSync(join(root, "CONTRIBUTING.md"), "utf8");
  const listed = (tier: string) => {
    const table = text.split(`| Stage of ${tier} |`)[1]!.split("\n\n")[0]!;
    return [...table.matchAll(/^\| `(.*?)`/gm)].map(([, name]) => name).sort();
  };
  expect(listed("CI")).toEqual(STAGES.map(({ name }) => name).sort());
  expect(listed("a release")).toEqual(RELEASE_STAGES.map(({ name }) => name).sort());
});

test("in CI, a step fails if its tests are all skipped", async () => {
  const report = new Report(true);
  await report.step("a", async () => ({ passed: 0, skipped: 1, failures: [] }));
  expect(report.summary()).toMatch(/No test has run.*0 passed, 1 failed$/s);
});

describe("the release tier", () => {
  /** Runs the stages a, b and c. `codes` has their exit codes, which default to 0. */
  async function runIn(directory: string, codes: Record<string, number> = {}, options: Partial<ResumableRun> = {}) {
    let ran = "";
    const result = await runRemaining({
      stages: ["a", "b", "c"],
      file: join(directory, "build", "stages.json"),
      restart: false,
      version: async () => "first",
      run: async stage => {
        ran += stage;
        return codes[stage] ?? 0;
      },
      ...options,
    });
    return { ran, ...result };
  }

  test("continues with the stage that was stopped", async () => {
    using tree = temporaryTree({});
    expect(await runIn(tree.path, { b: 130 })).toMatchObject({ ran: "ab", hasPassed: false });
    expect(await runIn(tree.path)).toMatchObject({ ran: "bc", hasPassed: true });
    expect(await runIn(tree.path)).toMatchObject({ ran: "", hasPassed: true });
  });

  test("goes on after a failure, and repeats only the failed stage", async () => {
    using tree = temporaryTree({});
    const first = await runIn(tree.path, { a: 1 });
    expect(first).toMatchObject({ ran: "abc", hasPassed: false });
    expect(first.summary).toMatch(/^a +FAILED\nb +passed in \d+ s\n/);
    expect(await runIn(tree.path)).toMatchObject({ ran: "a", hasPassed: true });
  });

  test("starts again with other files, on request, or with a damaged record", async () => {
    using tree = temporaryTree({ "build/stages.json": "{" });
    expect((await runIn(tree.path)).ran).toBe("abc");
    expect((await runIn(tree.path, { b: 143 }, { restart: true })).ran).toBe("ab");
    expect((await runIn(tree.path)).ran).toBe("bc");
    expect((await runIn(tree.path, {}, { version: async () => "second" })).ran).toBe("abc");
  });

  test("has not passed if the files changed while it ran", async () => {
    using tree = temporaryTree({});
    let version = "first";
    const edit = async (stage: string) => {
      if (stage === "b") version = "second";
      return 0;
    };
    expect((await runIn(tree.path, {}, { version: async () => version, run: edit })).hasPassed).toBe(false);
    expect(await runIn(tree.path, {}, { version: async () => version })).toMatchObject({ ran: "ab", hasPassed: true });
  });

  test("notices edited, new and deleted files, but not ignored ones", async () => {
    using tree = temporaryTree({ ".gitignore": "ignored\n", tracked: "1" });
    await run(["sh", "-c", "git init -q && git add -A"], { cwd: tree.path });
    const hashes = [await hashOfCheckout(tree.path)];
    for (const name of ["ignored", "tracked", "new"]) {
      writeFileSync(join(tree.path, name), "2");
      hashes.push(await hashOfCheckout(tree.path));
    }
    rmSync(join(tree.path, "tracked"));
    hashes.push(await hashOfCheckout(tree.path));
    expect(hashes.map(hash => hashes.indexOf(hash))).toEqual([0, 0, 2, 3, 4]);
  });
});
