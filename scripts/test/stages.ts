/** The stages of `verify:full`. They are independent, and run concurrently as CPU slots allow. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildNodeBundle } from "../node/bundle.ts";
import { FIRST_NODE, installNode, NEWEST_NODE, OLDEST_NODE } from "../node/install.ts";
import { nodeSpecs, runSpecsOnNode } from "../node/specs.ts";
import { type Preset, root } from "../paths.ts";
import { NEWER_BUN, runSpecsOnBun } from "../platforms/bun.ts";
import { inProcessSteps, otherInProcessSteps } from "../platforms/in-process.ts";
import { platformSteps } from "../platforms/steps.ts";
import { buildTargets, runCoreGroups } from "./core.ts";
import { checkedLibrary, long } from "./environment.ts";
import { FEATURE_PROGRAMS, type Program } from "./programs.ts";
import type { Outcome, Report } from "./report.ts";
import { runSpecs, specsBelow } from "./specs.ts";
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

/** Runs specs with all their repetitions. The timeouts are longer, because some files then take minutes. */
const runLong = (specs: readonly string[]): Promise<Outcome> => runSpecs(specs, { env: long, slowness: 3 });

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
  return report.step(`core: C tests, ${preset}`, () => runCoreGroups(preset, ["core_tests", "stepper_tests"]));
}

function coreRepetitions(report: Report): Promise<unknown> {
  return Promise.all([
    report.step("core: C tests, all repetitions", () => runCoreGroups("release", ["core_tests"])),
    presetStep(report, "debug"),
    report.step("core: specs, checked library", async () => {
      await buildTargets("debug", []);
      return runSpecs(
        specsOf("verify").filter(spec => spec.startsWith("spec/store/")),
        { env: checkedLibrary },
      );
    }),
  ]);
}

/** The features that every run tests on Node.js. */
const isMainFeature = (spec: string): boolean => /^spec\/(store|collections|cache|channel|sync|snapshot)\//.test(spec);

function nodeRepetitions(report: Report): Promise<unknown> {
  const others = nodeSpecs().filter(spec => !isMainFeature(spec));
  return Promise.all([
    report.step(`node: other specs on ${OLDEST_NODE}`, () => runSpecsOnNode(OLDEST_NODE, others)),
    report.step(`node: specs on ${NEWEST_NODE}`, () => runSpecsOnNode(NEWEST_NODE, nodeSpecs())),
    report.step(`node: command line on ${OLDEST_NODE}`, async () => {
      await buildNodeBundle(root);
      return runSpecs(specsBelow("spec/cli"), { env: { PLASMID_TEST_CLI_NODE: await installNode() } });
    }),
  ]);
}

function platforms(report: Report): Promise<unknown> {
  // Only a sample: the full set, which `verify:platforms` runs, takes hours in an emulator.
  const sample = { core: [], specs: ["spec/native/elf.spec.ts", "spec/store/blobs.spec.ts"] };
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

const isScaled = (spec: string): boolean => /\/support\/long(-only)?\.ts"/.test(readFileSync(join(root, spec), "utf8"));

const longSpecs = (): string[] => specsOf("verify").filter(isScaled);
const isCompat = (spec: string): boolean => spec.startsWith("spec/compat/");

export const STAGES: readonly Stage[] = [
  {
    name: "stepper",
    about: "kills a process after every instruction of every operation",
    programs: [],
    required: report => report.step("stepper", () => runCoreGroups("release", ["stepper_tests"])),
  },
  {
    name: "core",
    about: "the C tests with sanitizers and with all repetitions; the store's specs with the checked library",
    programs: [],
    required: report => Promise.all([presetStep(report, "asan"), presetStep(report, "tsan")]),
    sampled: coreRepetitions,
  },
  {
    name: "node",
    about: `the library's specs on Node.js ${OLDEST_NODE} and ${NEWEST_NODE}`,
    programs: ["redis-server"],
    required: report =>
      report.step(`node: main features on ${OLDEST_NODE}`, () =>
        runSpecsOnNode(OLDEST_NODE, nodeSpecs().filter(isMainFeature)),
      ),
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
    programs: ["zig", "redis-server"],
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
    name: "models",
    about: "model checks of the store's protocol and of memory order",
    programs: ["spin", "relacy", "g++"],
    sampled: specStep("models"),
  },
  {
    name: "long",
    about: "the specs of verify that have more repetitions or larger sizes",
    programs: [...FEATURE_PROGRAMS, "zig"],
    // `verify` runs only the newest release beside this version, but the promise covers all of them.
    required: report => report.step("long: older releases", () => runLong(longSpecs().filter(isCompat))),
    sampled: report => report.step("long", () => runLong(longSpecs().filter(spec => !isCompat(spec)))),
  },
  {
    name: "bun",
    about: `the specs of verify on Bun ${NEWER_BUN}`,
    programs: FEATURE_PROGRAMS,
    sampled: report => report.step(`bun: specs on ${NEWER_BUN}`, () => runSpecsOnBun(NEWER_BUN, specsOf("verify"))),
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
