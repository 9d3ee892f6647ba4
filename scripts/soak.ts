/**
 * `bun verify:soak [seconds]` runs these tests for 5 minutes each, or for the given time:
 *
 * - random operations on a store
 * - damaged files
 * - a cache whose processes are killed
 * - channels whose senders and receivers are killed
 * - locks whose owners are killed
 * - a cluster whose servers and programs are killed
 * - tasks whose workers, programs and server are killed
 *
 * Then it measures the memory of a million tasks, kills a server 200 times, opens 10,000 connections to one, and lets processes die after each
 * instruction. It runs the whole of the specs of which `verify` has a sample.
 */
import { dirname, join } from "node:path";
import { run } from "./command.ts";
import { builtLibrary, root } from "./paths.ts";
import { buildCore, setUpOrExit } from "./setup.ts";
import { checkedLibrary, specCommand, specsBelow } from "./suite.ts";

const seconds = process.argv[2] ?? "300";
if (!/^[1-9]\d*$/.test(seconds)) {
  console.error(`${seconds} is not a number of seconds`);
  process.exit(2);
}

async function runOrExit(command: string[], variables: Record<string, string>): Promise<void> {
  const child = Bun.spawn(command, {
    env: { ...process.env, ...variables },
    stdio: ["ignore", "inherit", "inherit"],
  });
  const code = await child.exited;
  if (code !== 0) process.exit(code);
}

/** Builds the fuzzer with the address and undefined-behaviour sanitizers. */
async function buildFuzzer(): Promise<string> {
  const steps = [
    ["cmake", "--preset", "asan"],
    ["cmake", "--build", "--preset", "asan", "-j2", "--target", "test_fuzz_segments"],
  ];
  for (const step of steps) {
    const { code, output } = await run(step);
    if (code === 0) continue;
    console.error(output);
    process.exit(code);
  }
  return join(root, "build", "asan", "spec", "test_fuzz_segments");
}

await setUpOrExit();
await runOrExit([join(dirname(builtLibrary("release")), "spec", "soak")], { PLASMID_SOAK_SECONDS: seconds });
await runOrExit([await buildFuzzer()], { PLASMID_FUZZ_SECONDS: seconds });
await runOrExit([process.execPath, "test", "./spec/cache/soak.spec.ts"], { PLASMID_CACHE_SOAK_SECONDS: seconds });
await runOrExit([process.execPath, "test", "./spec/cluster/soak.spec.ts"], { PLASMID_CLUSTER_SOAK_SECONDS: seconds });
await runOrExit([process.execPath, "test", "./spec/channel/soak.spec.ts"], { PLASMID_CHANNEL_SOAK_SECONDS: seconds });
await runOrExit([process.execPath, "test", "./spec/sync/soak.spec.ts"], { PLASMID_SYNC_SOAK_SECONDS: seconds });
await runOrExit(
  [
    process.execPath,
    "test",
    "./spec/tasks/soak.spec.ts",
    "./spec/cluster/tasks-soak.spec.ts",
    "./spec/tasks/memory.spec.ts",
  ],
  {
    PLASMID_TASKS_SOAK_SECONDS: seconds,
    PLASMID_TASKS_MEMORY_COUNT: "1000000",
  },
);
await runOrExit([process.execPath, "test", "./spec/server/killed.spec.ts", "./spec/server/idle.spec.ts"], {
  PLASMID_SERVER_KILLS: "200",
  PLASMID_SERVER_CONNECTIONS: "10000",
});
await runOrExit(["ctest", "--preset", "release", "--tests-regex", "^death_at_every_instruction|^lock_free"], {});
const sampled = [
  "spec/model/store.spec.ts",
  "spec/native/compile.spec.ts",
  "spec/prebuild.spec.ts",
  "spec/perf/cli/commands.spec.ts",
  "spec/perf/dashboard/browser.spec.ts",
  "spec/server/page.spec.ts",
];
for (const spec of sampled) await runOrExit(specCommand(spec), { PLASMID_TEST_LONG: "1" });
for (const preset of ["debug", "tsan"] as const) {
  await buildCore(preset);
  await runOrExit(["ctest", "--preset", preset], {});
}
for (const spec of specsBelow("spec/store")) await runOrExit(specCommand(spec), checkedLibrary);
