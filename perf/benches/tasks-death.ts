/** The time from a worker's death until its task restarts in another worker. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { directory, times } from "../run/bench.ts";
import { nowNs } from "../run/limits.ts";
import { report } from "../run/row.ts";
import { sampleOf } from "../stats/sample.ts";
import { surviveDeath } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const LIMIT_MS = 150;
/** The pause between rounds, which gives the pool time to replace the killed worker. */
const PAUSE_MS = 500;

for (const workers of [2, 1]) {
  await using pool = await openPool({ capacity: "16MiB", workers });
  const ms: number[] = [];
  for (let round = 0; round < times(20, 5); round++) {
    const file = join(directory, `death-${workers}-${round}`);
    const begun = surviveDeath.submit(file);
    while (!existsSync(file) || !readFileSync(file, "utf8").includes("\n")) await Bun.sleep(1);
    const killed = nowNs();
    process.kill(Number(readFileSync(file, "utf8")), "SIGKILL");
    ms.push(((await pool.get(begun)) - killed) / 1e6);
    await Bun.sleep(PAUSE_MS);
  }
  const measured = sampleOf(ms);
  report({
    what: `from a worker's death until its task runs ${workers === 2 ? "in the other one" : "in a new one"}`,
    unit: "ms",
    measured,
    goal: `at most ${LIMIT_MS} ms`,
    reached: measured.median <= LIMIT_MS,
  });
}
