/** Runs on Bun and on Node.js. Measures call rates with a steady number of callers. A pool's workers run this file too. */
import { actor, isWorker, Pool, task } from "../../../src/tasks/index.ts";
import { directory, rounds } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";

/** The calls per second of each way to call, in each round. */
export interface Sweep {
  callers: number;
  rates: Record<string, number[]>;
}

const CALLERS = [1, 2, 4, 8, 32, 256];
const WORKERS = 2;
const TOKENS = 50;
const WARM_UP_MS = 1500;
const WINDOW_MS = 60;

export const nothing = task(import.meta, "nothing", (_: number) => 0);

export const Nothing = actor(
  import.meta,
  "Nothing",
  class {
    nothing(_: number): number {
      return 0;
    }

    *tokens(count: number): Generator<string> {
      for (let i = 0; i < count; i++) yield "token";
    }
  },
);

/** `call` resolves to the number of further results that it has read. */
async function rateOf(call: (n: number) => Promise<number>, callers: number, ms: number): Promise<number> {
  const start = performance.now();
  let count = 0;
  const loop = async () => {
    while (performance.now() < start + ms) {
      const further = await call(count++);
      count += further;
    }
  };
  await Promise.all(Array.from({ length: callers }, loop));
  return (1000 * count) / (performance.now() - start);
}

/** `peerTask` is the module of piscina's task. `server` is the name and the directory of a store that has a server. */
async function sweep([peerTask, ...server]: string[]): Promise<Sweep[]> {
  await using stack = new AsyncDisposableStack();
  const { Piscina } = await import("piscina");
  const peerWith = (concurrentTasksPerWorker: number) => {
    const peer = new Piscina({
      filename: peerTask,
      minThreads: WORKERS,
      maxThreads: WORKERS,
      concurrentTasksPerWorker,
    });
    stack.defer(() => peer.destroy());
    return (n: number) => peer.run(n) as Promise<number>;
  };
  const connected = server[0] && stack.use(await Pool.connect(server[0], { directory: server[1] }));
  const pool = stack.use(
    await Pool.open(`callers-${process.pid}`, { directory, workers: WORKERS, lifetime: "last-close" }),
  );
  const single = stack.use(await Nothing.create());
  const group = stack.use(await Nothing.createGroup({ size: WORKERS }));
  const ways: Record<string, (n: number) => Promise<number>> = {
    "piscina, one task per thread": peerWith(1),
    "piscina, two tasks per thread": peerWith(2),
    "pool.run": n => pool.run(nothing, n),
    "an actor": n => single.nothing(n),
    "a group": n => group.nothing(n),
    ...(connected && { "a server's pool": (n: number) => connected.run(nothing, n) }),
    "streams of tokens": async () => {
      for await (const token of single.tokens(TOKENS)) await pool.get(token);
      return TOKENS - 1;
    },
  };
  for (const call of Object.values(ways)) await rateOf(call, 4, WARM_UP_MS);
  const sweeps = CALLERS.map((callers): Sweep => ({ callers, rates: {} }));
  for (const _ of rounds(7, 0))
    for (const { callers, rates } of sweeps)
      for (const [name, call] of Object.entries(ways)) {
        // Polling has stopped while the others ran.
        await rateOf(call, callers, WINDOW_MS / 4);
        rates[name] = [...(rates[name] ?? []), await rateOf(call, callers, WINDOW_MS)];
      }
  return sweeps;
}

// Not awaited, because a worker must finish loading this module.
if (!isWorker) void sweep(process.argv.slice(2)).then(respond);
