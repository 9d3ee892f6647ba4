/**
 * Encodes messages of the sizes that caches, channels and calls carry, on Bun and on Node.js. The argument is `encode`,
 * `put` or `cache`; or `alone`, which encodes in a process without a store, where Node.js loads the addon late.
 */
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { Timing } from "./children/node-messages.ts";

const args = process.argv.slice(2, 3);
const options = { timeoutMs: 600_000 };
const startNode = await nodeChildren();

for (const [runtime, start] of Object.entries({
  ...(args[0] !== "alone" && { Bun: () => new Child("node-messages", args, options) }),
  "Node.js": () => startNode("node-messages", args, options),
})) {
  await using child = start();
  for (const { what, own, other } of await child.receive<Timing[]>())
    report({ what: `${what}, ${runtime}`, ...against("msgpackr", "ns", own, other) });
}
