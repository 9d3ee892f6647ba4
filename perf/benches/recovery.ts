/** How long a process's death stalls the others, measured by perf/native/programs/recovery.c. */
import { join } from "node:path";
import { directory, times } from "../run/bench.ts";
import { buildDirectory } from "../run/build-directory.ts";
import { report } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const program = join(buildDirectory, "perf_recovery");
const LEASES = 10_000;

/** Runs the C program, and returns each of its columns in ms, one value per round. */
function measure(
  objects: number,
  rounds: number,
): { recovery: number[]; rebuild: number[]; reap: number[]; scan: number[] } {
  const { stdout, exitCode } = Bun.spawnSync([program, directory, String(objects), String(LEASES), String(rounds)], {
    stderr: "inherit",
  });
  if (exitCode !== 0) throw new Error(`${program} exited with ${exitCode}`);
  const lines = stdout.toString().trim().split("\n");
  const column = (at: number) => lines.map(line => Number(line.split(" ")[at]));
  return { recovery: column(0), rebuild: column(1), reap: column(2), scan: column(3) };
}

for (const [objects, rounds] of [
  [10_000, times(20)],
  [1_000_000, times(4)],
] as const) {
  const { recovery, rebuild, reap, scan } = measure(objects, rounds);
  const limit = { what: "reading all entries once", measured: sampleOf(scan) };
  const whole = sampleOf(recovery);
  report({
    what: `recovery of ${formatNumber(objects)} objects, from the death to the next call's end`,
    unit: "ms",
    measured: whole,
    limit,
    ratio: sampleOf(quotients(scan, recovery)),
    note: `includes up to 4 ms to detect the lock owner's death, and ${formatNumber(sampleOf(rebuild).median)} ms for the rebuild`,
  });
  const swept = sampleOf(reap);
  report({
    what: `reap of a client with ${formatNumber(LEASES)} leases, of ${formatNumber(objects)} objects`,
    unit: "ms",
    measured: swept,
    limit,
    ratio: sampleOf(quotients(scan, reap)),
  });
}
