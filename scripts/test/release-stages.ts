/** The stages of `verify:release`. Each repeats tests of CI in another configuration, or at full size. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildNodeBundle } from "../node/bundle.ts";
import { FIRST_NODE, installNode, NEWEST_NODE } from "../node/install.ts";
import { RELEASE_ONLY } from "../node/release-only.ts";
import { nodeSpecs, runSpecsOnNode } from "../node/specs.ts";
import { root } from "../paths.ts";
import { inProcessSteps } from "../platforms/in-process.ts";
import { platformSteps } from "../platforms/steps.ts";
import { platformSpecs } from "../platforms/suite.ts";
import { FEATURE_PROGRAMS, PLATFORM_PROGRAMS } from "../tools/programs.ts";
import { buildTargets, runCoreGroups } from "./core.ts";
import { checkedLibrary, long } from "./environment.ts";
import type { Outcome } from "./report.ts";
import { runSpecs, specsBelow } from "./specs.ts";
import { runAllCoreTests, SLOW_FILES, type Stage } from "./stages.ts";
import { specsOf, tierOf } from "./tiers.ts";

function specsWithSizes(): string[] {
  return specsBelow("spec").filter(spec => readFileSync(join(root, spec), "utf8").includes('/support/long.ts"'));
}

async function runWithCheckedLibrary(): Promise<Outcome> {
  await buildTargets("debug", []);
  const specs = specsOf("verify", "features").filter(spec => spec.startsWith("spec/store/"));
  return await runSpecs(specs, { env: checkedLibrary });
}

async function runCommandLineOnNode(): Promise<Outcome> {
  await buildNodeBundle(root);
  return await runSpecs(specsBelow("spec/cli"), { env: { PLASMID_TEST_CLI_NODE: await installNode() } });
}

async function runViewsOnNewestNode(): Promise<Outcome> {
  return await runSpecs(["spec/views/node.spec.ts"], { env: { PLASMID_TEST_NODE: NEWEST_NODE }, slowness: SLOW_FILES });
}

export const RELEASE_STAGES: readonly Stage[] = [
  {
    name: "in-process",
    about: "the library's specs with in-process stores, on Bun and Node.js",
    programs: ["zig", "redis-server"],
    run: inProcessSteps,
  },
  {
    name: "rest-on-node",
    about: `the library's specs that CI runs only on Bun, on Node.js ${NEWEST_NODE}`,
    programs: ["redis-server"],
    run: report => report.step("rest-on-node", () => runSpecsOnNode(NEWEST_NODE, RELEASE_ONLY)),
  },
  {
    name: "other-node",
    about: `the library's specs on Node.js ${FIRST_NODE}, and the views and the command line on ${NEWEST_NODE}`,
    programs: [...FEATURE_PROGRAMS, "zig"],
    run: report =>
      Promise.all([
        report.step("other-node: views", runViewsOnNewestNode),
        report.step("other-node: specs", () => runSpecsOnNode(FIRST_NODE, nodeSpecs())),
        report.step("other-node: command line", runCommandLineOnNode),
      ]),
  },
  {
    name: "long",
    about: "the specs and C tests with their full sizes and all repetitions",
    programs: [...FEATURE_PROGRAMS, "zig"],
    run: report =>
      Promise.all([
        report.step("long: C tests", () =>
          runCoreGroups("release", ["main_tests", "core_tests", "soak_tests"], { PLASMID_SOAK_SECONDS: "30" }),
        ),
        report.step("long: stepper", () => runCoreGroups("release", ["stepper_tests"])),
        report.step("long: specs", () => runSpecs(specsWithSizes(), { env: long, slowness: SLOW_FILES })),
      ]),
  },
  {
    name: "tsan",
    about: "all C tests with TSan",
    programs: [],
    run: report => report.step("tsan", () => runAllCoreTests("tsan")),
  },
  {
    name: "debug",
    about: "the C tests and the store's specs with a core that checks the segment after every operation",
    programs: [...FEATURE_PROGRAMS, "zig"],
    run: report =>
      Promise.all([
        report.step("debug: C tests", () => runAllCoreTests("debug")),
        report.step("debug: specs", runWithCheckedLibrary),
      ]),
  },
  {
    name: "musl",
    about: "the C tests and the store's specs on musl",
    programs: PLATFORM_PROGRAMS,
    run: report => platformSteps(report, "linux-x64-musl"),
  },
  {
    name: "arm64",
    about: "the C tests and the store's main specs on emulated arm64, with glibc and musl",
    programs: PLATFORM_PROGRAMS,
    run: async report => {
      // All of its specs, which `verify:platforms` runs, take hours in an emulator.
      const specs = platformSpecs().filter(spec => tierOf(spec) === "verify");
      await Promise.all([
        platformSteps(report, "linux-arm64-glibc", specs),
        platformSteps(report, "linux-arm64-musl", specs),
      ]);
    },
  },
];
