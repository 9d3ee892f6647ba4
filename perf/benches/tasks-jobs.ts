/** Streaming maps over everyday items, beside piscina, on Bun and on Node.js. */
import { root } from "../../scripts/paths.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { JobRates } from "./children/node-jobs.ts";

const options = { timeoutMs: 600_000 };
const startNode = await nodeChildren();

for (const [runtime, start] of Object.entries({
  Bun: () => new Child("node-jobs", [root], options),
  "Node.js": () => startNode("node-jobs", [root], options),
})) {
  await using child = start();
  for (const { job, ours, peers } of await child.receive<JobRates[]>())
    for (const [peer, rates] of Object.entries(peers))
      report({ what: `mapIterable: ${job}, ${runtime}`, ...against(peer, "/s", ours, rates) });
}
