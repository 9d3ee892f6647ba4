/** Channels, counters, rate limiters and the cache. */
import { deepStrictEqual, equal, ok } from "node:assert/strict";
import { Channel } from "../../../src/channel/index.ts";
import { Counter, RateLimiter } from "../../../src/sync/index.ts";
import fc from "../../support/fast-check.ts";
import { childrenOf, footprintOf, type Truth } from "./model.ts";
import {
  anyShape,
  build,
  checkValue,
  KIB,
  MIB,
  newTruth,
  paddedShape,
  plainShape,
  type Shape,
  type Value,
} from "./values.ts";
import { command, type Feature, type World } from "./world.ts";

// Channels

export const CHANNEL_BYTES = 128 * KIB;
const channelName = fc.constantFrom("jobs", "mail");

function channelOf(world: World, name: string): Channel<Value> | undefined {
  const channel = world.structure(`channel ${name}`, CHANNEL_BYTES, store => Channel.open<Value>(store, name));
  if (channel) world.model.channels.getOrInsert(name, { ready: [], delayed: [] });
  return channel;
}

async function checkChannel(world: World, name: string): Promise<void> {
  const { ready, delayed } = world.model.channels.get(name)!;
  const channel = channelOf(world, name);
  if (!channel) return;
  const info = channel.info();
  deepStrictEqual([name, info.ready, info.delayed], [name, ready.length, delayed.length]);
  const seen = new Set<Truth>();
  for (const [offset, truth] of [...ready, ...delayed].entries()) {
    const isRead = await world.attemptAsync(world.isReadable(truth), async () => {
      const [message] = await channel.peek({ offset, limit: 1 });
      world.checkValue(message!.value, truth);
    });
    if (isRead) world.checkObjects(childrenOf(truth), seen);
  }
}

export const channels: Feature = {
  commands: {
    send: command(
      fc.tuple(
        channelName,
        fc.array(anyShape, { minLength: 1, maxLength: 3 }),
        fc.constantFrom(0, 0, 0, "1h" as const),
      ),
      async (world, [name, shapes, delay]) => {
        const channel = channelOf(world, name);
        if (!channel) return;
        for (const shape of shapes) {
          using scope = new DisposableStack();
          const truth = newTruth(world.newId(), shape, world.kept);
          const value = build(truth, world.refsIn(scope));
          const mustFit = world.fits(footprintOf(truth).bytes);
          if (await world.attemptAsync(mustFit, wait => channel.send(value, { delay, ...wait })))
            world.model.channels.get(name)![delay ? "delayed" : "ready"].push(truth);
        }
      },
    ),

    receive: command(fc.tuple(channelName, fc.boolean()), async (world, [name, isDone]) => {
      const channel = channelOf(world, name);
      const ready = world.model.channels.get(name)?.ready;
      const truth = ready?.[0];
      if (!channel || !truth || !world.fits(0) || !world.isReadable(truth)) return;
      for await (const job of channel.leased()) {
        world.checkValue(job.value, truth);
        // Otherwise leaving the loop returns it to the front of the queue.
        if (isDone) ok(job.done() && ready.shift());
        break;
      }
    }),
  },

  async check(world) {
    for (const name of world.model.channels.keys()) await checkChannel(world, name);
  },

  clear({ model, store }) {
    for (const name of model.channels.keys()) ok(Channel.destroy(store, name));
    model.channels.clear();
  },
};

// Counters

export function counterOf(world: World, name: string): Counter | undefined {
  return world.structure(`counter ${name}`, KIB, store => new Counter(store, name));
}

export const counters: Feature = {
  commands: {
    count: command(
      fc.tuple(fc.constantFrom("x", "y"), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
      (world, [name, delta]) => {
        const counter = counterOf(world, name);
        if (!counter) return;
        const sum = BigInt.asIntN(64, (world.model.counters.get(name) ?? 0n) + delta);
        equal(counter.add(delta), sum);
        world.model.counters.set(name, sum);
      },
    ),
  },

  check(world) {
    for (const [name, value] of world.model.counters) equal(counterOf(world, name)?.value ?? value, value);
  },
};

// Rate limiters

const LIMIT = 3;
const LIMITERS = { small: { keys: 64, bytes: 32 * KIB }, growing: { keys: undefined, bytes: 2.1 * MIB } };
const LIMITED_KEYS = ["ada", "bob"];

function limiterOf(world: World, name: keyof typeof LIMITERS): RateLimiter | undefined {
  const { keys, bytes } = LIMITERS[name];
  const options = { limit: LIMIT, window: "24h", ...(keys && { keys }) } as const;
  return world.structure(`limiter ${name}`, bytes, store => new RateLimiter(store, name, options));
}

function usedLimiters(world: World): (keyof typeof LIMITERS)[] {
  return (["small", "growing"] as const).filter(name => world.life.structures.has(`limiter ${name}`));
}

export const limiters: Feature = {
  commands: {
    "take a use": command(
      fc.tuple(fc.constantFrom("small", "small", "small", "growing"), fc.constantFrom(...LIMITED_KEYS)),
      (world, [name, key]) => {
        const result = limiterOf(world, name)?.take(key);
        if (!result) return;
        const before = world.life.uses.get(`${name} ${key}`) ?? 0;
        const uses = Math.min(LIMIT, before + 1);
        deepStrictEqual([result.ok, result.remaining], [before < LIMIT, LIMIT - uses]);
        world.life.uses.set(`${name} ${key}`, uses);
      },
    ),
  },

  check(world) {
    for (const name of usedLimiters(world)) {
      for (const key of LIMITED_KEYS) {
        const left = LIMIT - (world.life.uses.get(`${name} ${key}`) ?? 0);
        const allows = (uses: number) => limiterOf(world, name)?.peek(key, uses).ok;
        ok(left === 0 || allows(left) !== false, `the limiter ${name} has too many uses of ${key}`);
        ok(left === LIMIT || allows(left + 1) !== true, `the limiter ${name} has lost uses of ${key}`);
      }
    }
  },
};

// The cache

const anyTag = fc.constantFrom("red", "blue");
const cacheOptions = fc.record({ tag: fc.option(anyTag, { nil: undefined, freq: 2 }), hasTtl: fc.boolean() });
const cacheKey = fc.constantFrom("0", "1", "2", "é".repeat(400));

const noRefs = (): never => {
  throw new Error("cache entries have no refs");
};

function set(world: World, key: string, shape: Shape, { tag, hasTtl }: { tag: string | undefined; hasTtl: boolean }) {
  const truth = newTruth(world.newId(), shape);
  const options = { ...(hasTtl && { ttl: "1h" as const }), ...(tag && { tags: [tag] }) };
  const isStored = world.cache.set(key, build(truth, noRefs), options);
  ok(isStored || footprintOf(truth).bytes > world.config.cacheCapacity / 8, "the cache has refused a small value");
  if (isStored) world.model.cache.set(key, { truth, tag, hasTtl });
  else world.model.cache.delete(key);
}

function checkEntry(world: World, key: string): void {
  const { cache, model } = world;
  const expected = model.cache.get(key);
  const entry = cache.entry(key);
  if (entry === undefined) {
    ok(!expected || model.mayLack.cache || cache.stats().evicted > 0, `the cache has lost ${key}`);
    model.mayLack.cache ||= model.cache.delete(key);
    return;
  }
  ok(expected, `the cache still has ${key}`);
  checkValue(entry.value, expected.truth, world.random, noRefs);
  equal(entry.remainingTtl <= 3_600_000, expected.hasTtl);
}

export const cache: Feature = {
  commands: {
    "set in the cache": command(fc.tuple(cacheKey, fc.oneof(plainShape, anyShape), cacheOptions), (world, given) =>
      set(world, ...given),
    ),

    "set many in the cache": command(
      fc.tuple(fc.integer({ min: 1, max: 400 }), fc.constantFrom(10, 8 * KIB), cacheOptions),
      (world, [count, padding, options]) => {
        for (let i = 0; i < count; i++) set(world, `${i}`, paddedShape(world.random(padding)), options);
      },
    ),

    "get from the cache": command(cacheKey, checkEntry),

    "delete from the cache": command(cacheKey, (world, key) => {
      world.cache.delete(key);
      world.model.cache.delete(key);
    }),

    "delete a tag": command(anyTag, (world, tag) => {
      world.cache.deleteByTag(tag);
      for (const [key, entry] of world.model.cache) if (entry.tag === tag) world.model.cache.delete(key);
    }),
  },

  check(world) {
    if (!world.hasCache) return;
    for (const key of new Set([...world.model.cache.keys(), ...world.cache.keys()])) checkEntry(world, key);
  },

  clear(world) {
    if (!world.hasCache) return;
    world.cache.clear();
    world.model.cache.clear();
    deepStrictEqual([...world.cache.keys()], []);
  },
};
