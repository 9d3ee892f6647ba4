/**
 * Calls beside many things that they don't touch, compared with the same calls in an empty store. The two processes take
 * turns. The variants `bun` and `node` measure the main cases, and `all-bun` and `all-node` every call beside every crowd.
 */
import { randomUUID } from "node:crypto";
import { CALLS, type CallName } from "../crowds/calls.ts";
import { CROWDS, type CrowdName } from "../crowds/crowds.ts";
import { RedisServer } from "../peers/redis.ts";
import { directory, rounds } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { median } from "../stats/median.ts";
import { quotients, sampleOf } from "../stats/sample.ts";
import type { Turn, TurnResult } from "./children/node-crowded.ts";

/** A note names the calls that take this many times as long as in an empty store. */
const NOTABLE_GROWTH = 1.25;
const GATEWAY_CHANNELS = 10_000;
const IDLE_PERCENT = 3;

const variant = process.argv[2]!;
const spawn = variant.endsWith("node")
  ? await nodeChildren()
  : (name: string, args?: string[]) => new Child(name, args);

async function start(name: string, ...args: (string | number)[]): Promise<Child> {
  const child = spawn(name, args.map(String));
  await child.receive();
  return child;
}

/** Returns each child's responses, one for each round. */
async function inTurns<T>(
  children: readonly Child[],
  request: unknown,
  count: number,
  warmUps: number,
): Promise<T[][]> {
  const results = children.map((): T[] => []);
  for (const round of rounds(count, warmUps)) {
    for (const [i, child] of children.entries()) {
      const result = await child.request<T>(request);
      if (round >= 0) results[i]!.push(result);
    }
  }
  return results;
}

async function gateway(): Promise<void> {
  await using redis = await RedisServer.start(directory);
  await using alone = await start("node-gateway", 1, randomUUID());
  await using crowded = await start("node-gateway", GATEWAY_CHANNELS, randomUUID());
  await using pubSub = redis && (await start("node-gateway", GATEWAY_CHANNELS, redis.socket));
  const [one, many, peer] = await inTurns<number>([alone, crowded, ...(pubSub ? [pubSub] : [])], 200, 11, 5);
  const what = `message to a reader of ${GATEWAY_CHANNELS.toLocaleString("en")} channels`;
  report({ what, ...against("a reader of one", "µs", many!, one!) });
  if (peer) report({ what: "  the same", ...against("Redis's pub/sub, with ioredis", "µs", many!, peer) });
}

interface Comparison {
  call: CallName;
  alone: TurnResult[];
  crowded: TurnResult[];
}

const means = (results: readonly TurnResult[]): number[] => results.map(({ meanUs }) => meanUs);
const longest = (results: readonly TurnResult[]): string =>
  formatNumber(Math.max(...results.map(one => one.longestMs)));
const growthOf = ({ alone, crowded }: Comparison): number => median(quotients(means(crowded), means(alone)));
const titleOf = (crowd: CrowdName, size: number): string => `${size.toLocaleString("en")} ${crowd}`;

/** Returns the comparisons, and the load of the crowded process while it is idle. */
async function compare(crowd: CrowdName, size: number, calls: readonly CallName[], ms: number) {
  await using empty = await start("node-crowded", randomUUID(), crowd, 0);
  await using full = await start("node-crowded", randomUUID(), crowd, size);
  const comparisons: Comparison[] = [];
  for (const call of calls) {
    const [alone, crowded] = await inTurns<TurnResult>([empty, full], { call, ms } satisfies Turn, 7, 3);
    comparisons.push({ call, alone: alone!, crowded: crowded! });
  }
  const [idle] = await inTurns<TurnResult>([full], { ms: 500 } satisfies Turn, 3, 1);
  return { comparisons, load: sampleOf(idle!.map(({ load }) => load)) };
}

function reportCall({ call, alone, crowded }: Comparison, beside: string, note: string): void {
  const measured = against("an empty store", "µs", means(crowded), means(alone));
  report({ what: `${call}, beside ${beside}`, ...measured, note });
}

async function mainCase(crowd: CrowdName, size: number, ...calls: CallName[]): Promise<void> {
  const { comparisons, load } = await compare(crowd, size, calls, 200);
  for (const one of comparisons)
    reportCall(one, titleOf(crowd, size), `longest call: ${longest(one.crowded)} ms, against ${longest(one.alone)}`);
  report({ what: "  idle", unit: "% of a core", better: "less", measured: load, tolerated: IDLE_PERCENT });
}

/** Reports the call that a crowd slows down most, and names the others that it slows down notably. */
async function worstCase(crowd: CrowdName): Promise<void> {
  const { size } = CROWDS[crowd];
  const { comparisons, load } = await compare(crowd, size, Object.keys(CALLS) as CallName[], 15);
  const [worst, ...others] = comparisons.sort((a, b) => growthOf(b) - growthOf(a));
  const slowed = others
    .filter(one => growthOf(one) > NOTABLE_GROWTH)
    .map(one => `${one.call} ${growthOf(one).toFixed(1)}×`);
  reportCall(worst!, titleOf(crowd, size), [`idle: ${load.median.toFixed(1)}% of a core`, ...slowed].join("; "));
}

if (variant.startsWith("all")) {
  const only = new RegExp(process.env.PLASMID_PERF_CROWDS ?? "");
  for (const crowd of Object.keys(CROWDS) as CrowdName[]) if (only.test(crowd)) await worstCase(crowd);
} else {
  await gateway();
  await mainCase("channel readers", 1000, "actor call");
  await mainCase("channel readers", GATEWAY_CHANNELS, "actor call");
  await mainCase("pending gets", 20_000, "actor call");
  await mainCase("objects", 1_000_000, "frame by get", "frame by channel", "frame by task");
}
