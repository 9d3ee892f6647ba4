/** Runs on Node.js. Times cache hits that return a new value each. The argument is the socket of Redis, if there is one. */
import { deepStrictEqual } from "node:assert";
import { Redis } from "ioredis";
import { do_not_optimize } from "mitata";
import { Cache } from "../../../src/cache/index.ts";
import { directory } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { inRounds } from "../../run/rounds.ts";
import type { Batch } from "../../run/slice.ts";
import { KEY, PAGE } from "./cached-page.ts";

const PIPELINED = 100;

function check(page: typeof PAGE | undefined): void {
  if (page?.id !== PAGE.id) throw new Error("the cache has lost the page");
  do_not_optimize(page);
}

using cache = Cache.open<typeof PAGE>("node-hits", { directory, capacity: "16MiB", ttl: "1h" });
cache.set(KEY, PAGE);
deepStrictEqual(cache.get(KEY), PAGE);
const batches: Record<string, Batch> = {
  cache(count) {
    for (let i = 0; i < count; i++) check(cache.get(KEY));
  },
};

const path = process.argv[2];
const redis = path === undefined ? undefined : new Redis({ path });
if (redis !== undefined) {
  await redis.set(KEY, JSON.stringify(PAGE), "EX", 3600);
  batches.redis = async count => {
    for (let i = 0; i < count; i++) check(JSON.parse((await redis.get(KEY))!));
  };
  batches.pipelined = async count => {
    for (let left = count; left > 0; left -= PIPELINED) {
      const pipeline = redis.pipeline();
      for (let i = Math.min(left, PIPELINED); i > 0; i--) pipeline.get(KEY);
      for (const [, json] of (await pipeline.exec())!) check(JSON.parse(json as string));
    }
  };
}
respond(await inRounds(batches));
redis?.disconnect();
