/**
 * Runs on Bun or Node.js. Fills a store with a crowd, and then repeats the calls that the `crowded` benchmark requests.
 * Arguments: the store's name, the crowd, and its size. The pool's workers run this file too.
 */
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { isWorker } from "../../../src/tasks/index.ts";
import { CALLS, type Call, type CallName } from "../../crowds/calls.ts";
import { addCrowd, type CrowdName } from "../../crowds/crowds.ts";
import { openScene } from "../../crowds/scene.ts";
import { directory } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";

export interface Turn {
  /** Without a call, the process is idle. */
  call?: CallName;
  ms: number;
}

export interface TurnResult {
  meanUs: number;
  longestMs: number;
  /** The process's share of a core, in percent. */
  load: number;
}

/** Reading the clock would be much of a short call's time. */
const BATCH_MS = 0.02;

let number = 0;

async function measure(call: Call, ms: number): Promise<TurnResult> {
  const [first, cpu, start] = [number, process.cpuUsage(), performance.now()];
  let [at, batch, longestMs] = [start, 1, 0];
  while (at < start + ms) {
    for (let i = 0; i < batch; i++) {
      const result = call(number++);
      if (result instanceof Promise) await result;
    }
    const before = at;
    at = performance.now();
    longestMs = Math.max(longestMs, at - before);
    if (at - before < BATCH_MS) batch *= 2;
  }
  const { user, system } = process.cpuUsage(cpu);
  return { meanUs: ((at - start) * 1e3) / (number - first), longestMs, load: (user + system) / (at - start) / 10 };
}

async function serve(name: string, crowd: CrowdName, size: number): Promise<void> {
  const scene = await openScene(name, directory);
  Reflect.set(globalThis, "crowd", await addCrowd(scene, crowd, size));
  await setTimeout(300);
  respond("ready");
  const prepared = new Map<CallName, Call>();
  for await (const line of createInterface({ input: process.stdin })) {
    const { call, ms } = JSON.parse(line) as Turn;
    if (call !== undefined && !prepared.has(call)) prepared.set(call, await CALLS[call](scene));
    respond(await measure(call === undefined ? () => setTimeout(ms) : prepared.get(call)!, ms));
  }
  process.exit(0);
}

// Not awaited, because a worker must finish loading this module.
if (!isWorker) void serve(process.argv[2]!, process.argv[3] as CrowdName, Number(process.argv[4]));
