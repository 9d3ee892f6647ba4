/** The time from a worker's death until its task restarts in another worker, compared with the start of a process. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { directory, times } from "../run/bench.ts";
import { nowNs } from "../run/limits.ts";
import { against, report } from "../run/report.ts";
import { surviveDeath } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const TASKS = join(import.meta.dir, "../tasks/defined.ts");
/** The pause between rounds, which gives the pool time to replace the killed worker. */
const PAUSE_MS = 500;

for (const workers of [2, 1]) {
  await using pool = await openPool({ capacity: "16MiB", workers });
  const ms: number[] = [];
  const startMs: number[] = [];
  for (let round = 0; round < times(20, 5); round++) {
    const file = join(directory, `death-${workers}-${round}`);
    const begun = surviveDeath.submit(file);
    while (!existsSync(file) || !readFileSync(file, "utf8").includes("\n")) await Bun.sleep(1);
    const killed = nowNs();
    process.kill(Number(readFileSync(file, "utf8")), "SIGKILL");
    ms.push(((await pool.get(begun)) - killed) / 1e6);
    await Bun.sleep(PAUSE_MS);
    const start = performance.now();
    await Bun.$`${process.execPath} ${TASKS}`;
    startMs.push(performance.now() - start);
  }
  report({
    what: `from a worker's death until its task runs ${workers === 2 ? "in the other one" : "in a new one"}`,
    ...against("a new process that imports the task", "ms", ms, startMs),
  });
}
