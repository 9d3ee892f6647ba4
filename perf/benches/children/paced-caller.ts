/** Opens a pool, and responds to each request with the timing of a window of calls. */
import { requests, respond } from "../../run/child.ts";
import { cpuClock } from "../../run/cpu-time.ts";
import { nothing } from "../../tasks/defined.ts";
import { openPool } from "../../tasks/pool.ts";
import { timeSingleCalls, WARM_UP_MS } from "../../tasks/timing.ts";

export interface CallWindow {
  ms: number;
  /** The pause between two calls, if any. */
  pauseMs?: number;
}

await using pool = await openPool({ capacity: "256MiB" });
const call = () => pool.run(nothing);
await timeSingleCalls(call, WARM_UP_MS, () => 0);
const cpuNs = cpuClock();
respond("ready");
for await (const { ms, pauseMs } of requests<CallWindow>())
  respond(await timeSingleCalls(call, ms, cpuNs, pauseMs === undefined ? undefined : () => Bun.sleep(pauseMs)));
