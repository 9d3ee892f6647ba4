/**
 * `bun perf/count/crowd-worker.ts DIVISOR`: fills one store with all countable crowds, each that many times smaller than
 * its counted size. Then it has Callgrind write a profile for each batch of each call.
 */
import "./no-timers.ts";
import { dlopen } from "bun:ffi";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { Cache } from "../../src/cache/index.ts";
import { Store } from "../../src/index.ts";
import type { Call } from "../crowds/calls.ts";
import { CROWDS, type Crowd } from "../crowds/crowds.ts";
import type { Scene } from "../crowds/scene.ts";
import { buildDirectory } from "../run/build-directory.ts";
import { CROWD_BATCHES, CROWD_TIMES } from "./counted.ts";
import { CROWD_CALLS } from "./crowd-calls.ts";

const { symbols } = dlopen(join(buildDirectory, "libperf_counting.so"), {
  counting_start: { args: [], returns: "i32" },
  counting_zero: { args: [], returns: "void" },
  counting_dump: { args: [], returns: "void" },
});
const WARM_UPS = 48;

const [name, directory] = [randomUUID(), process.env.PLASMID_PERF_FOLDER!];
const cacheOptions = { directory, lifetime: "last-close" } as const;
// How long a thread polls depends on the clock.
const options = { ...cacheOptions, polling: false };
const scene: Scene = {
  directory,
  store: Store.open(name, options),
  other: Store.open(name, options),
  cache: Cache.open(name, cacheOptions),
};

const divisor = Number(process.argv[2]);
export const members = Object.values<Crowd>(CROWDS).map(({ counted, add }) => counted && add(scene, counted / divisor));
const calls: Call[] = [];
for (const prepare of Object.values(CROWD_CALLS)) calls.push(await prepare(scene));

let number = 0;
async function batch(call: Call): Promise<void> {
  // Handle the wake-ups that the previous batch has left.
  await Bun.sleep(1);
  symbols.counting_zero();
  for (let i = 0; i < CROWD_TIMES; i++) await call(number++);
}

for (const call of calls) for (let i = 0; i < WARM_UPS; i++) await batch(call);
if (symbols.counting_start() !== 0) throw new Error("not running under Callgrind");
for (const call of calls) {
  for (let i = 0; i < CROWD_BATCHES; i++) {
    await batch(call);
    symbols.counting_dump();
  }
}
process.exit(0);
