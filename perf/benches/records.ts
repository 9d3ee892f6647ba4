/**
 * One real record at a time, on Bun and on Node.js. The argument is `decode`; `read`, by key from a store or a cache; or
 * `pass`, to a task, to an actor or through a channel.
 */
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { Timing } from "./children/node-records.ts";

const args = process.argv.slice(2, 3);
const options = { timeoutMs: 600_000 };
const startNode = await nodeChildren();

for (const [runtime, start] of Object.entries({
  Bun: () => new Child("node-records", args, options),
  "Node.js": () => startNode("node-records", args, options),
})) {
  await using child = start();
  for (const { what, peer, own, other } of await child.receive<Timing[]>())
    report({ what: `${what}, ${runtime}`, ...against(peer, "ns", own, other) });
}
