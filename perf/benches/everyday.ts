/** Everyday work on ordinary records, on Bun and on Node.js. The argument is `update`, `large`, `read` or `build`. */
import { RedisServer } from "../peers/redis.ts";
import { directory } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { Timing } from "./children/node-everyday.ts";

const args = process.argv.slice(2, 3);
const options = { timeoutMs: 600_000 };
await using redis = args[0] === "build" || args[0] === "large" ? undefined : await RedisServer.start(directory);
const startNode = await nodeChildren();

for (const [runtime, start] of Object.entries({
  Bun: () => new Child("node-everyday", redis ? [...args, redis.url] : args, options),
  "Node.js": () => startNode("node-everyday", args, options),
})) {
  await using child = start();
  for (const { what, unit, peer, own, other } of await child.receive<Timing[]>()) {
    report({ what: `${what}, ${runtime}`, ...against(peer, unit, own, other) });
  }
}
