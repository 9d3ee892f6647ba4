/** Everyday work on ordinary records, on Bun and on Node.js. The argument is `update`, `read` or `build`. */
import { RedisServer } from "../peers/redis.ts";
import { directory } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { Timing } from "./children/node-everyday.ts";

/** The goals that are not met yet, matched against `what, runtime: peer`. */
const GOALS: readonly [row: RegExp, goal: number][] = [
  [/^update /, 0.33],
  [/^cache\.get of one .*, Node\.js/, 1],
  [/^cache\.get of a page /, 1],
  [/^encode .*, (Node\.js|Bun: msgpackr, records)/, 1],
  [/^build .*, sorted, Bun/, 1.2],
];

const args = process.argv.slice(2, 3);
const options = { timeoutMs: 600_000 };
await using redis = args[0] === "build" ? undefined : await RedisServer.start(directory);
const startNode = await nodeChildren();

for (const [runtime, start] of Object.entries({
  Bun: () => new Child("node-everyday", redis ? [...args, redis.url] : args, options),
  "Node.js": () => startNode("node-everyday", args, options),
})) {
  await using child = start();
  for (const { what, unit, peer, own, other } of await child.receive<Timing[]>()) {
    const goal = peer.startsWith("Redis")
      ? undefined
      : GOALS.find(([row]) => row.test(`${what}, ${runtime}: ${peer}`))?.[1];
    report({ what: `${what}, ${runtime}`, ...against(peer, unit, own, other), goal });
  }
}
