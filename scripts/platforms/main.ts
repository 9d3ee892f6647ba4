/**
 * `bun run verify:platforms`: tests on musl, on arm64, with in-process stores, and on the newest Bun (the package
 * depends on FFI details). `verify:release` emulates only the main specs. Tools and builds go to build/.
 */

import { runCommand } from "../test/steps.ts";
import { PLATFORM_PROGRAMS } from "../tools/programs.ts";
import { newestBun, runSpecsOnBun } from "./bun.ts";
import { inProcessSteps } from "./in-process.ts";
import { platformSteps } from "./steps.ts";
import { platformSpecs } from "./suite.ts";

await runCommand("platforms", PLATFORM_PROGRAMS, async report => {
  await report.step("specs, newest Bun", async () => {
    const version = await newestBun();
    return { ...(await runSpecsOnBun(version, platformSpecs())), note: `Bun ${version}` };
  });
  await inProcessSteps(report);
  await platformSteps(report, "linux-x64-musl");
  await platformSteps(report, "linux-arm64-glibc");
  await platformSteps(report, "linux-arm64-musl");
});
