/** Time to first response and memory use of the `bun run binary` executable. Skipped if it has not been built. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../src/index.ts";
import { directory, times } from "../run/bench.ts";
import { against, report } from "../run/report.ts";
import { sampleOf } from "../stats/sample.ts";

const TIMEOUT_MS = 10_000;
/** The delay before memory is measured, so that the server's background thread has started. */
const SETTLE_MS = 500;

const program = join(import.meta.dir, "../../build/plasmid");
const socket = join(directory, "start.sock");
const SERVE = [program, "serve", "start", "--directory", directory, "--socket", socket];
const BARE = [process.execPath, "-e", `Bun.serve({ unix: ${JSON.stringify(socket)}, fetch: () => new Response() })`];

async function isHealthy(): Promise<boolean> {
  try {
    return (await fetch("http://localhost/healthz", { unix: socket, signal: AbortSignal.timeout(TIMEOUT_MS) })).ok;
  } catch {
    return false;
  }
}

async function start(command: string[]): Promise<{ ms: number; megabytes: number }> {
  const begin = performance.now();
  const server = Bun.spawn(command, { stdio: ["ignore", "ignore", "ignore"] });
  try {
    while (!(await isHealthy())) {
      if (server.exitCode !== null || performance.now() > begin + TIMEOUT_MS)
        throw new Error(`${command[0]} does not respond`);
      await Bun.sleep(1);
    }
    const ms = performance.now() - begin;
    await Bun.sleep(SETTLE_MS);
    const kibibytes = Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"))![1]);
    return { ms, megabytes: (kibibytes * 1024) / 1e6 };
  } finally {
    server.kill();
    await server.exited;
    rmSync(socket, { force: true });
    Store.destroy("start", { directory });
  }
}

if (existsSync(program)) {
  const starts = [];
  const bareMs: number[] = [];
  for (let i = times(20); i > 0; i--) {
    starts.push(await start(SERVE));
    bareMs.push((await start(BARE)).ms);
  }
  const ownMs = starts.map(({ ms }) => ms);
  report({
    what: "start of plasmid serve until its first response",
    ...against("a bare Bun.serve", "ms", ownMs, bareMs),
  });
  const memory = sampleOf(starts.map(({ megabytes }) => megabytes));
  report({ what: "resident memory of plasmid serve", unit: "MB", measured: memory, tolerated: 80 });
}
