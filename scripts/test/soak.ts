/**
 * `bun run verify:soak [seconds]` runs each soak test for the given time (default: 5 minutes): random operations and
 * kills on a store, a cache, channels, locks, tasks and a cluster, plus file corruption and the model across features.
 * It also measures the memory use of a million tasks, kills a server 200 times, and opens 10,000 connections to a server.
 */
import { runCoreFiles, runCoreGroups } from "./core.ts";
import { long } from "./environment.ts";
import { runSpec } from "./specs.ts";
import { commandArguments, runCommand } from "./steps.ts";
import { specsOf } from "./tiers.ts";

const seconds = commandArguments()[0] ?? "300";
if (!/^[1-9]\d*$/.test(seconds)) {
  console.error(`${seconds} is not a number of seconds`);
  process.exit(2);
}

const DURATIONS = [
  "SOAK",
  "FUZZ",
  "CACHE_SOAK",
  "CHANNEL_SOAK",
  "CLUSTER_SOAK",
  "MODEL_SOAK",
  "SYNC_SOAK",
  "TASKS_SOAK",
];
const env = {
  ...long,
  ...Object.fromEntries(DURATIONS.map(name => [`PLASMID_${name}_SECONDS`, seconds])),
  PLASMID_VERSIONS_SOAK_SECONDS: "20",
  PLASMID_TASKS_MEMORY_COUNT: "1000000",
  PLASMID_SERVER_KILLS: "200",
  PLASMID_SERVER_CONNECTIONS: "10000",
};
const LARGE = [
  "spec/tasks/scheduler/memory.spec.ts",
  "spec/server/process/killed.spec.ts",
  "spec/server/http/idle.spec.ts",
];

// One at a time, so that each soak has the whole machine.
await runCommand("soak", ["redis-server", "ip"], async report => {
  for (const preset of ["release", "asan", "tsan"] as const)
    await report.step(`store, ${preset}`, () => runCoreGroups(preset, ["soak_tests"], env));
  await report.step("damaged files", () => runCoreFiles("asan", ["spec/csrc/recovery/fuzz_segments.c"], env));
  const slowness = 3 + Math.ceil(Number(seconds) / 60);
  for (const spec of [...specsOf("soaks"), ...LARGE]) await report.step(spec, () => runSpec(spec, { env, slowness }));
});
