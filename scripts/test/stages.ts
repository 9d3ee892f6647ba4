/** The stages of `verify:full`. They are independent, and run concurrently as CPU slots allow. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../command.ts";
import { buildNodeBundle } from "../node/bundle.ts";
import { FIRST_NODE, installNode, NEWEST_NODE, OLDEST_NODE } from "../node/install.ts";
import { loadSpecsOnNode, nodeSpecs, runSpecsOnNode } from "../node/specs.ts";
import { type Preset, root } from "../paths.ts";
import { NEWER_BUN, runSpecsOnBun } from "../platforms/bun.ts";
import { inProcessSteps, otherInProcessSteps } from "../platforms/in-process.ts";
import { platformSteps } from "../platforms/steps.ts";
import { FEATURE_PROGRAMS, MAIN_PROGRAMS, PLATFORM_PROGRAMS, type Program } from "../tools/programs.ts";
import { buildTargets, runCoreGroups } from "./core.ts";
import { checkedLibrary, long, quick } from "./environment.ts";
import { MAIN_NODE_SPECS } from "./main-specs.ts";
import { done, type Outcome, type Report } from "./report.ts";
import { machine } from "./slots.ts";
import { runSpecs, type SpecOptions, specsBelow } from "./specs.ts";
import { lintSteps } from "./steps.ts";
import { specsOf, type Tier } from "./tiers.ts";
import { Sample } from "./time-limit.ts";

type Steps = (report: Report) => Promise<unknown>;

export interface Stage {
  name: string;
  about: string;
  programs: readonly Program[];
  /** The steps that always run. */
  required?: Steps;
  /** Steps that repeat other tests, or test what rarely changes. A time limit samples them. */
  sampled?: Steps;
}

/** The specs that other stages repeat under different conditions. */
const featureSpecs = (): string[] => specsOf("verify", "features");

/** Runs specs with all their repetitions. The timeouts are longer, because some files then take minutes. */
function runLong(specs: readonly string[], only?: SpecOptions["only"]): Promise<Outcome> {
  return runSpecs(specs, { env: long, slowness: 3, only });
}

/** Creates a step that builds the CMake `targets`, then runs the specs that tiers.ts assigns to the stage `name`. */
function specStep(name: Tier, targets: readonly string[] = []): Steps {
  return report =>
    report.step(name, async () => {
      if (targets.length > 0) await buildTargets("release", targets);
      return runLong(specsOf(name));
    });
}

/** No `quick` environment is passed, because the sanitizer presets already select fewer repetitions. */
function presetStep(report: Report, preset: Preset): Promise<unknown> {
  return report.step(`core: C tests, ${preset}`, () =>
    runCoreGroups(preset, ["main_tests", "core_tests", "stepper_tests"]),
  );
}

function coreRepetitions(report: Report): Promise<unknown> {
  return Promise.all([
    report.step("core: C tests, all repetitions", () => runCoreGroups("release", ["main_tests", "core_tests"])),
    presetStep(report, "debug"),
    report.step("core: specs, checked library", async () => {
      await buildTargets("debug", []);
      return runSpecs(
        featureSpecs().filter(spec => spec.startsWith("spec/store/")),
        { env: checkedLibrary },
      );
    }),
  ]);
}

/** The features that every run tests on Node.js. */
const isMainFeature = (spec: string): boolean => /^spec\/(store|collections|cache|channel|sync|snapshot)\//.test(spec);

const nodeSpecsBeyondVerify = (): string[] => nodeSpecs().filter(spec => !MAIN_NODE_SPECS.includes(spec));
const otherNodeSpecs = (): string[] => nodeSpecsBeyondVerify().filter(spec => !isMainFeature(spec));

function node(report: Report): Promise<unknown> {
  const main = nodeSpecsBeyondVerify().filter(isMainFeature);
  return Promise.all([
    report.step(`node: main features on ${OLDEST_NODE}`, () => runSpecsOnNode(OLDEST_NODE, main)),
    report.step("node: the other specs load", () => loadSpecsOnNode(OLDEST_NODE, otherNodeSpecs())),
  ]);
}

function nodeRepetitions(report: Report): Promise<unknown> {
  return Promise.all([
    report.step(`node: other specs on ${OLDEST_NODE}`, () => runSpecsOnNode(OLDEST_NODE, otherNodeSpecs())),
    report.step(`node: specs on ${NEWEST_NODE}`, () => runSpecsOnNode(NEWEST_NODE, nodeSpecs())),
    report.step(`node: command line on ${OLDEST_NODE}`, async () => {
      await buildNodeBundle(root);
      return runSpecs(specsBelow("spec/cli"), { env: { PLASMID_TEST_CLI_NODE: await installNode() } });
    }),
  ]);
}

function platforms(report: Report): Promise<unknown> {
  // Only a sample: the full set, which `verify:platforms` runs, takes hours in an emulator.
  const sample = { core: [], specs: ["spec/native/elf.spec.ts", "spec/store/write/blobs.spec.ts"] };
  return Promise.all([
    inProcessSteps(report).then(() => report.step("platforms: specs", () => runLong(specsOf("platforms")))),
    platformSteps(report, "linux-x64-musl", sample),
    platformSteps(report, "linux-arm64-glibc", sample),
  ]);
}

function soaks(report: Report): Promise<unknown> {
  return Promise.all([
    report.step("soaks: core", () => runCoreGroups("release", ["soak_tests"], { PLASMID_SOAK_SECONDS: "30" })),
    report.step("soaks: specs", () => runLong(specsOf("soaks"))),
  ]);
}

/** Repeats the tests that have larger sizes, and leaves out the others in their files. */
async function runScaledTests(): Promise<Outcome> {
  // Its parser is not installed before the set-up.
  const { scaledTestsOf } = await import("./scaled-tests.ts");
  const sourceOf = (spec: string): string => readFileSync(join(root, spec), "utf8");
  const specs = featureSpecs().filter(spec => /\/support\/long(-only)?\.ts"/.test(sourceOf(spec)));
  return await runLong(specs, spec => scaledTestsOf(sourceOf(spec)));
}

async function compareCounts(): Promise<Outcome> {
  if (Bun.which("valgrind") === null) return { passed: 0, skipped: 1, failures: [] };
  await buildTargets("release", ["perf_counting", "perf_limits"]);
  const { code, output } = await machine.run(2, () => run([process.execPath, "perf/cli/main.ts", "gate", "--release"]));
  if (code === 0) return { ...done, note: output };
  return { passed: 0, failures: [{ name: "", output, rerun: "bun perf gate --release" }] };
}

/** Jobs start in this order, so the stages with the longest ones come early. */
export const STAGES: readonly Stage[] = [
  { name: "lint", about: "the linters and type checkers", programs: ["luacheck"], required: lintSteps },
  {
    name: "stepper",
    about: "kills a process after every instruction of every operation",
    programs: [],
    required: report => report.step("stepper", () => runCoreGroups("release", ["stepper_tests"])),
  },
  {
    name: "core",
    about: "the other C tests, and all with sanitizers and all repetitions; the store's specs with the checked library",
    programs: [],
    required: report =>
      Promise.all([
        presetStep(report, "asan"),
        presetStep(report, "tsan"),
        report.step("core: C tests", () => runCoreGroups("release", ["core_tests"], quick)),
      ]),
    sampled: coreRepetitions,
  },
  {
    name: "counts",
    about: "instruction counts against the last release",
    programs: ["valgrind"],
    required: report => report.step("counts", compareCounts),
  },
  {
    name: "node",
    about: `the library's specs on Node.js ${OLDEST_NODE} and ${NEWEST_NODE}`,
    programs: ["redis-server"],
    required: node,
    sampled: nodeRepetitions,
  },
  {
    name: "views",
    about: `every view, release and slow consumer, on Bun and Node.js ${FIRST_NODE} and ${NEWEST_NODE}`,
    programs: ["openssl"],
    required: report => report.step("views", () => runLong(specsBelow("spec/views"))),
  },
  {
    name: "operations",
    about: "large jobs of a cluster, during restarts, drains and failures",
    programs: ["redis-server"],
    required: specStep("operations"),
  },
  {
    name: "platforms",
    about: "in-process stores; emulated containers; a sample on musl and arm64",
    programs: [...PLATFORM_PROGRAMS, "redis-server"],
    required: platforms,
    sampled: otherInProcessSteps,
  },
  {
    name: "packaging",
    about: "the tarball, its types and cores, bundles, compiled programs, a git install, containers",
    programs: ["zig", "redis-server", "ip"],
    required: specStep("packaging"),
  },
  {
    name: "soaks",
    about: "short runs of random operations and kills",
    programs: ["redis-server", "ip"],
    required: soaks,
  },
  {
    name: "compat",
    about: "the programs, processes and nodes of all releases",
    programs: MAIN_PROGRAMS,
    required: specStep("compat"),
  },
  {
    name: "features",
    about: "every spec that is neither in verify nor in another stage",
    programs: FEATURE_PROGRAMS,
    required: report => report.step("features", () => runSpecs(specsOf("features"))),
  },
  {
    name: "models",
    about: "model checks of the store's protocol and of memory order",
    programs: ["spin", "relacy", "g++"],
    sampled: specStep("models"),
  },
  {
    name: "long",
    about: "the tests that have more repetitions or larger sizes",
    programs: [...FEATURE_PROGRAMS, "zig"],
    sampled: report => report.step("long", runScaledTests),
  },
  {
    name: "bun",
    about: `the specs of verify, features and compat on Bun ${NEWER_BUN}`,
    programs: FEATURE_PROGRAMS,
    sampled: report =>
      report.step(`bun: specs on ${NEWER_BUN}`, () =>
        runSpecsOnBun(NEWER_BUN, specsOf("verify", "features", "compat")),
      ),
  },
  {
    name: "browser",
    about: "the server's page, also behind nginx, and the dashboard",
    programs: ["chromium", "nginx", "redis-server"],
    sampled: specStep("browser", ["perf_tools"]),
  },
  {
    name: "harness",
    about: "the tests of bun perf",
    programs: ["valgrind", "redis-server", "numpy"],
    sampled: specStep("harness", ["perf_tools"]),
  },
];

/**
 * Runs the required steps of the stages, then a sample of the others until this process has run for `limitS`. Every
 * stage runs at least one test.
 */
export async function runStages(report: Report, stages: readonly Stage[], limitS?: number): Promise<void> {
  const requiredSteps = Promise.all(stages.map(({ required }) => required?.(report)));
  if (limitS !== undefined) await requiredSteps;
  const sampledSteps = stages.map(({ required, sampled }) => {
    if (sampled === undefined || limitS === undefined) return sampled?.(report);
    return new Sample(limitS, required === undefined).of(() => sampled(report));
  });
  await Promise.all([requiredSteps, ...sampledSteps]);
}
