import { afterAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { ContenderPool, type Team } from "../../../perf/contention/pool.ts";
import { temporaryFolder } from "../../support/program.ts";

const directory = temporaryFolder("crowd");
afterAll(() => directory[Symbol.dispose]());

const TWO: Team = { kind: "processes", count: 2 };

/** Starts processes without stores, which can only compute. */
function start(timeoutMs = 20_000, workers = 0): Promise<ContenderPool> {
  const env = { PLASMID_PERF_FOLDER: directory.path, PLASMID_PERF_DISK_FOLDER: directory.path };
  return ContenderPool.start({
    directory: directory.path,
    stores: new Map(),
    processes: 2,
    workers,
    warmUp: 1,
    timeoutMs,
    env,
  });
}

/** Returns the processes that still exist. A killed process exists until its parent has waited for it. */
const alive = (pids: readonly number[]) => pids.filter(pid => existsSync(`/proc/${pid}`));

describe("a group of contending workers", () => {
  test("runs work in processes and in Workers, and leaves no process behind", async () => {
    let pids: number[];
    {
      await using crowd = await start(20_000, 2);
      pids = crowd.pids;
      for (const kind of ["processes", "Workers"] as const) {
        const shares = await crowd.work("arithmetic", { kind, count: 2 }, 30);
        expect(shares.map(({ coreNs }) => coreNs > 0)).toEqual([true, true]);
      }
    }
    expect(alive(pids)).toEqual([]);
  }, 30_000);

  test.each(["just now", "before"])(
    "reports a process that was killed %s, and does not wait for it",
    async when => {
      const crowd = await start();
      const { pids } = crowd;
      process.kill(pids[1]!, "SIGKILL");
      while (when === "before" && alive(pids).length > 1) await Bun.sleep(1);
      // The first process waits at the barrier, which the killed one never reaches.
      await expect(crowd.work("arithmetic", TWO, 30)).rejects.toThrow(
        "contender exited with code 137 before it responded",
      );
      const startMs = performance.now();
      await crowd[Symbol.asyncDispose]();
      expect(performance.now() - startMs).toBeLessThan(10_000);
      expect(alive(pids)).toEqual([]);
    },
    30_000,
  );

  test("kills a stopped process after the timeout", async () => {
    const crowd = await start(2_000);
    const { pids } = crowd;
    process.kill(pids[0]!, "SIGSTOP");
    await expect(crowd.work("arithmetic", TWO, 30)).rejects.toThrow("contender exited with code 137");
    await crowd[Symbol.asyncDispose]();
    expect(alive(pids)).toEqual([]);
  }, 30_000);
});
