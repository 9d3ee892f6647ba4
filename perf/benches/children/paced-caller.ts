/** Opens a pool, and responds to each request with the timing of calls that are 1 ms apart, for that many ms. */
import { requests, respond } from "../../run/child.ts";
import { cpuClock } from "../../run/cpu-time.ts";
import { nothing } from "../../tasks/defined.ts";
import { openPool } from "../../tasks/pool.ts";
import { timeSingleCalls, WARM_UP_MS } from "../../tasks/timing.ts";

await using pool = await openPool({ capacity: "256MiB" });
const call = () => pool.run(nothing);
// This also starts the polling, which then has to back off.
await timeSingleCalls(call, WARM_UP_MS, () => 0);
const cpuNs = cpuClock();
respond("ready");
for await (const ms of requests<number>()) respond(await timeSingleCalls(call, ms, cpuNs, () => Bun.sleep(1)));
