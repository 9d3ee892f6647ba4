/**
 * `bun run verify:platforms`: tests the core on musl and arm64, with stores in one process, and with the newest Bun, because the package relies
 * on details of its FFI. `verify:full platforms` runs a sample of these tests. All tools and builds are in build/.
 */

import { runCommand } from "../test/steps.ts";
import { newestBun, runSpecsOnBun } from "./bun.ts";
import { inProcessSteps } from "./in-process.ts";
import { platformSteps } from "./steps.ts";
import { platformSpecs } from "./suite.ts";

await runCommand("platforms", ["zig"], async report => {
  await report.step("specs, newest Bun", async () => {
    const version = await newestBun();
    return { ...(await runSpecsOnBun(version, platformSpecs())), note: `Bun ${version}` };
  });
  await inProcessSteps(report);
  await platformSteps(report, "linux-x64-musl");
  await platformSteps(report, "linux-arm64-glibc");
  await platformSteps(report, "linux-arm64-musl");
});
