/** The stages of `verify:full`. They are independent, and run concurrently as CPU slots allow. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { NODE_VERSIONS } from "../node/install.ts";
import { nodeSteps } from "../node/specs.ts";
import { root } from "../paths.ts";
import { NEWER_BUN, runSpecsOnBun } from "../platforms/bun.ts";
import { inProcessSteps } from "../platforms/in-process.ts";
import { platformSteps } from "../platforms/steps.ts";
import { buildTargets, runCoreGroups } from "./core.ts";
import { checkedLibrary, long } from "./environment.ts";
import { FEATURE_PROGRAMS, type Program } from "./programs.ts";
import type { Outcome, Report } from "./report.ts";
import { runSpecs } from "./specs.ts";
import { specsOf, type Tier } from "./tiers.ts";

interface Stage {
  name: string;
  about: string;
  programs: readonly Program[];
  /** Whether it repeats what `verify` tests, with more cases or in another configuration. A time limit samples it. */
  isRepetition?: true;
  run: (report: Report) => Promise<unknown>;
}

/** Runs specs with all their repetitions. The timeouts are longer, because some files then take minutes. */
const runLong = (specs: readonly string[]): Promise<Outcome> => runSpecs(specs, { env: long, slowness: 3 });

/** Creates a stage that builds the CMake `targets`, then runs the specs that tiers.ts assigns to `name`. */
function specStage(name: Tier, about: string, programs: readonly Program[], targets: readonly string[] = []): Stage {
  const work = async (): Promise<Outcome> => {
    if (targets.length > 0) await buildTargets("release", targets);
    return runLong(specsOf(name));
  };
  return { name, about, programs, run: report => report.step(name, work) };
}

function core(report: Report): Promise<unknown> {
  return Promise.all([
    report.step("core: C tests, all repetitions", () => runCoreGroups("release", ["core_tests"])),
    // No `quick` environment is passed here, because the sanitizer presets already select fewer repetitions.
    ...(["debug", "asan", "tsan"] as const).map(preset =>
      report.step(`core: C tests, ${preset}`, () => runCoreGroups(preset, ["core_tests", "stepper_tests"])),
    ),
    report.step("core: specs, checked library", async () => {
      await buildTargets("debug", []);
      return runSpecs(
        specsOf("verify").filter(spec => spec.startsWith("spec/store/")),
        { env: checkedLibrary },
      );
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

export const STAGES: readonly Stage[] = [
  {
    name: "stepper",
    isRepetition: true,
    about: "kills a process after every instruction of every operation",
    programs: [],
    run: report => report.step("stepper", () => runCoreGroups("release", ["stepper_tests"])),
  },
  {
    name: "core",
    isRepetition: true,
    about: "the C tests with all repetitions and with sanitizers; the store's specs with the checked library",
    programs: [],
    run: core,
  },
  specStage("models", "model checks of the store's protocol and of memory order", ["spin", "relacy"]),
  {
    name: "long",
    isRepetition: true,
    about: "the specs of verify that have more repetitions or larger sizes",
    programs: [...FEATURE_PROGRAMS, "zig"],
    run: report => report.step("long", () => runLong(specsOf("verify").filter(isScaled))),
  },
  specStage("operations", "large jobs of a cluster, during restarts, drains and failures", ["redis-server"]),
  {
    name: "bun",
    isRepetition: true,
    about: `the specs of verify on Bun ${NEWER_BUN}`,
    programs: FEATURE_PROGRAMS,
    run: report => report.step(`bun: specs on ${NEWER_BUN}`, () => runSpecsOnBun(NEWER_BUN, specsOf("verify"))),
  },
  {
    name: "node",
    isRepetition: true,
    about: `the library's specs on Node.js ${NODE_VERSIONS.join(" and ")}`,
    programs: ["redis-server"],
    run: report => nodeSteps(report, NODE_VERSIONS),
  },
  {
    name: "platforms",
    about: "in-process stores; emulated containers; a sample on musl and arm64",
    programs: ["zig", "redis-server"],
    run: platforms,
  },
  specStage("packaging", "the tarball, its types and cores, bundles, compiled programs, a git install, containers", [
    "zig",
    "redis-server",
    "ip",
  ]),
  { name: "soaks", about: "short runs of random operations and kills", programs: ["redis-server", "ip"], run: soaks },
  specStage(
    "browser",
    "the server's page, also behind nginx, and the dashboard",
    ["chromium", "nginx", "redis-server"],
    ["perf_tools"],
  ),
  specStage("harness", "the tests of bun perf", ["valgrind", "redis-server", "numpy"], ["perf_tools"]),
];
