/** Time to first response and memory use of the `bun run binary` executable. Skipped if it has not been built. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../src/index.ts";
import { directory, times } from "../run/bench.ts";
import { report } from "../run/row.ts";
import { sampleOf } from "../stats/sample.ts";

const GOAL_MS = 150;
const GOAL_MB = 80;
const TIMEOUT_MS = 10_000;
/** The delay before memory is measured, so that the server's background thread has started. */
const SETTLE_MS = 500;

const program = join(import.meta.dir, "../../build/plasmid");
const socket = join(directory, "start.sock");

async function isHealthy(): Promise<boolean> {
  try {
    return (await fetch("http://localhost/healthz", { unix: socket, signal: AbortSignal.timeout(TIMEOUT_MS) })).ok;
  } catch {
    return false;
  }
}

async function start(): Promise<{ ms: number; megabytes: number }> {
  const begin = performance.now();
  const command = [program, "serve", "start", "--directory", directory, "--socket", socket];
  const server = Bun.spawn(command, { stdio: ["ignore", "ignore", "ignore"] });
  try {
    while (!(await isHealthy())) {
      if (server.exitCode !== null || performance.now() > begin + TIMEOUT_MS)
        throw new Error(`${program} does not respond`);
      await Bun.sleep(1);
    }
    const ms = performance.now() - begin;
    await Bun.sleep(SETTLE_MS);
    const kibibytes = Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"))![1]);
    return { ms, megabytes: (kibibytes * 1024) / 1e6 };
  } finally {
    server.kill();
    await server.exited;
    Store.destroy("start", { directory });
  }
}

if (existsSync(program)) {
  const starts = [];
  for (let i = times(20); i > 0; i--) starts.push(await start());
  const time = sampleOf(starts.map(({ ms }) => ms));
  const memory = sampleOf(starts.map(({ megabytes }) => megabytes));
  report({
    what: "start of plasmid serve until its first response",
    unit: "ms",
    measured: time,
    goal: `under ${GOAL_MS} ms`,
    reached: time.median < GOAL_MS,
  });
  report({
    what: "resident memory of plasmid serve",
    unit: "MB",
    measured: memory,
    goal: `under ${GOAL_MB} MB`,
    reached: memory.median < GOAL_MB,
  });
}
