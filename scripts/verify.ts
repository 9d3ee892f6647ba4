/** `bun verify`: tries everything. */
import { installPrograms } from "./debian.ts";
import { directoryProgram } from "./directory-program.ts";
import { type Preset, presets } from "./paths.ts";
import { inProcessSteps } from "./platforms/in-process.ts";
import { platformSteps } from "./platforms/steps.ts";
import { done, type Report } from "./report.ts";
import { buildCore, setUp } from "./setup.ts";
import { lintSteps, reportSteps } from "./steps.ts";
import {
  checkedLibrary,
  coreTests,
  coreTestTarget,
  quick,
  runCoreTests,
  runSpecs,
  specsBelow,
  threadedCoreTests,
} from "./suite.ts";

/** These specs spend their time in garbage collections and new processes. Only `verify:soak` repeats them with the checked library. */
const MOSTLY_ENGINE = /\/(awaited|collected|guard|in-process|native-readers|private-views|views)\.spec/;

/** The C tests of a preset; undefined: all. `verify:soak` has all tests of these two, and the deaths after each instruction. */
function sampleOf(preset: Preset): string[] | undefined {
  if (preset === "tsan") return threadedCoreTests();
  return preset === "debug" ? coreTests().filter((_, i) => i % 2 === 0) : undefined;
}

async function core(report: Report): Promise<void> {
  for (const preset of presets) {
    const files = sampleOf(preset);
    const built = await report.step(`core: build, ${preset}`, async () => {
      await buildCore(preset, files === undefined ? [] : ["plasmid", ...files.map(coreTestTarget)]);
      return done;
    });
    if (built) await report.step(`core: tests, ${preset}`, () => runCoreTests(preset, files, quick));
  }
}

async function verify(report: Report): Promise<void> {
  const ready = await report.step("set-up", async () => {
    await setUp();
    return done;
  });
  if (!ready) return;
  await report.step("programs that tests use", async () => {
    const missing = await installPrograms();
    const notes = missing.length > 0 ? [`missing: ${missing.join(", ")}`] : [];
    if (directoryProgram() === null)
      notes.push("the tests of the cluster are skipped: there is no valkey-server or redis-server on the path");
    return { ...done, skipped: missing.length, note: notes.join("\n") };
  });
  await lintSteps(report);
  await core(report);
  await report.step("specs, release library", () => runSpecs(specsBelow("spec")));
  const checked = specsBelow("spec/store").filter(spec => !MOSTLY_ENGINE.test(spec));
  await report.step("specs, checked library", () => runSpecs(checked, checkedLibrary));
  await otherPlatforms(report);
}

/** A few tests with stores in one process, on musl and on arm64. `verify:platforms` runs all of them. */
async function otherPlatforms(report: Report): Promise<void> {
  await inProcessSteps(report, ["spec/store/drafts.spec.ts", "spec/store/refs.spec.ts", "spec/cache/cache.spec.ts"]);
  const specs = ["spec/native/elf.spec.ts", "spec/store/blobs.spec.ts"];
  await platformSteps(report, "linux-x64-musl", { core: [], specs });
  await platformSteps(report, "linux-arm64-glibc", { core: [], specs });
}

process.exit(await reportSteps("verify", verify));
