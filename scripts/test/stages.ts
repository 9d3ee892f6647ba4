/**
 * The stages of `verify:full`, which with `verify` make up CI: every test runs at least once, and those that depend on the
 * runtime also on Node.js. The stages are independent, and run concurrently as CPU slots allow.
 */
import { run } from "../command.ts";
import { FIRST_NODE, NEWEST_NODE } from "../node/install.ts";
import { RELEASE_ONLY } from "../node/release-only.ts";
import { nodeSpecs, runSpecsOnNode } from "../node/specs.ts";
import type { Preset } from "../paths.ts";
import { FEATURE_PROGRAMS, MAIN_PROGRAMS, type Program } from "../tools/programs.ts";
import { runCoreFiles, runCoreGroups, threadedCoreTests } from "./core.ts";
import { quick } from "./environment.ts";
import { MAIN_NODE_SPECS } from "./main-specs.ts";
import { done, type Outcome, type Report } from "./report.ts";
import { machine } from "./slots.ts";
import { runSpecs } from "./specs.ts";
import { lintSteps } from "./steps.ts";
import { specsOf, type Tier } from "./tiers.ts";

export interface Stage {
  name: string;
  about: string;
  programs: readonly Program[];
  /**
   * CMake targets for the set-up, which builds them while programs are being installed. If the stage built them itself,
   * its jobs would queue behind those of all others.
   */
  targets?: readonly string[];
  /** A step's name is that of its stage, or starts with it and a colon. */
  run: (report: Report) => Promise<unknown>;
}

/** Outside `verify` and `features`, some files take minutes, so their timeouts are longer by this factor. */
export const SLOW_FILES = 3;

/** Creates a stage that runs the specs that tiers.ts assigns to it. */
function specStage(name: Tier, about: string, programs: readonly Program[], targets: readonly string[] = []): Stage {
  const runAll = (): Promise<Outcome> => runSpecs(specsOf(name), { slowness: name === "features" ? 1 : SLOW_FILES });
  return { name, about, programs, targets, run: report => report.step(name, runAll) };
}

/** No `quick` environment is passed, because the sanitizer presets already select fewer repetitions. */
export function runAllCoreTests(preset: Preset): Promise<Outcome> {
  return runCoreGroups(preset, ["main_tests", "core_tests", "stepper_tests"]);
}

async function compareCounts(flag: string): Promise<Outcome> {
  if (Bun.which("valgrind") === null) return { passed: 0, skipped: 1, failures: [] };
  const { code, output } = await machine.run(2, () => run([process.execPath, "perf/cli/main.ts", "gate", flag]));
  if (code === 0) return { ...done, note: output };
  return { passed: 0, failures: [{ name: "", output, rerun: `bun perf gate ${flag}` }] };
}

/**
 * Jobs start in this order, so the stages with the longest ones come early, and those with hundreds of short ones fill both
 * cores at the end. The first has the specs that run alone, which would later have to wait for all running jobs.
 */
export const STAGES: readonly Stage[] = [
  specStage("harness", "the tests of bun perf", ["valgrind", "redis-server", "numpy", "chromium"], ["perf_tools"]),
  { name: "lint", about: "the linters and type checkers", programs: ["luacheck"], run: lintSteps },
  {
    name: "stepper",
    about: "kills a process after each step of every operation, with a sample of the steps that repeat",
    programs: [],
    targets: ["stepper_tests"],
    run: report => report.step("stepper", () => runCoreGroups("release", ["stepper_tests"], quick)),
  },
  {
    name: "core",
    about: "the C tests that verify leaves out, all of them with ASan, and those with threads with TSan",
    programs: [],
    targets: ["core_tests"],
    run: report =>
      Promise.all([
        report.step("core: ASan and UBSan", () => runAllCoreTests("asan")),
        report.step("core: TSan", () => runCoreFiles("tsan", threadedCoreTests())),
        report.step("core: release build", () => runCoreGroups("release", ["core_tests"], quick)),
      ]),
  },
  {
    name: "counts",
    about: "instruction counts against the last release, and in a crowded store",
    programs: ["valgrind"],
    targets: ["perf_counting", "perf_limits"],
    run: report =>
      Promise.all([
        report.step("counts: release", () => compareCounts("--release")),
        report.step("counts: crowds", () => compareCounts("--crowds")),
      ]),
  },
  specStage("models", "model checks of the store's protocol and of memory order", ["spin", "relacy", "g++"]),
  specStage("views", `every view, release and slow consumer, on Bun and Node.js ${FIRST_NODE}`, ["openssl"]),
  specStage("operations", "large jobs of a cluster, during restarts, drains and failures", ["redis-server"]),
  specStage("platforms", "what only in-process stores do; emulated containers", ["zig", "redis-server"]),
  specStage("packaging", "the tarball, its types and cores, bundles, compiled programs, a git install, containers", [
    "zig",
    "redis-server",
    "ip",
  ]),
  {
    name: "soaks",
    about: "short runs of random operations and kills",
    programs: ["redis-server", "ip"],
    run: report =>
      Promise.all([
        report.step("soaks: core", () => runCoreGroups("release", ["soak_tests"])),
        report.step("soaks: specs", () => runSpecs(specsOf("soaks"), { slowness: SLOW_FILES })),
      ]),
  },
  specStage(
    "compat",
    "the stored data of all releases, and the names that have left the last one's API",
    MAIN_PROGRAMS,
  ),
  specStage(
    "browser",
    "the server's page, also behind nginx, and the dashboard",
    ["chromium", "nginx", "redis-server"],
    ["perf_tools"],
  ),
  specStage("features", "every spec that is neither in verify nor in another stage", [...FEATURE_PROGRAMS, "zig"]),
  {
    name: "node",
    about: `the library's specs that depend on the runtime, on Node.js ${NEWEST_NODE}`,
    programs: ["redis-server"],
    run: report => {
      const specs = nodeSpecs().filter(spec => !MAIN_NODE_SPECS.includes(spec) && !RELEASE_ONLY.includes(spec));
      return report.step("node", () => runSpecsOnNode(NEWEST_NODE, specs));
    },
  },
];
