/** Instances of the application's class in the cache, a channel and the store, and deploys that move or remove it. */
import { deepStrictEqual, equal, ok, throws } from "node:assert/strict";
import { Channel } from "../../../src/channel/index.ts";
import { DecodeError } from "../../../src/index.ts";
import { warnings } from "../../snapshot/support.ts";
import fc from "../../support/fast-check.ts";
import type { Money } from "./application.ts";
import type { Price } from "./model.ts";
import { reboot, restart, saveAll } from "./snapshots.ts";
import { CHANNEL_BYTES } from "./structures.ts";
import { type Generated, KIB } from "./values.ts";
import { command, type Feature, type World } from "./world.ts";

interface Priced {
  readonly id: number;
  readonly prices: Money[];
  readonly padding: Uint8Array;
}

const PRICE_NAME = "price";
const UNDECODABLE = "prices-undecodable";
const MAX_QUEUED = 12;
const LARGE_BYTES = 40 * KIB;
/** The queued messages and the named object. */
const FOOTPRINT = { bytes: (MAX_QUEUED + 2) * (LARGE_BYTES + 8 * KIB), pieces: MAX_QUEUED + 2 };

const anyKey = fc.constantFrom("tea", "é".repeat(400));
const anySize = fc.record({ count: fc.constantFrom(1, 3, 100), isLarge: fc.constantFrom(false, false, true) });
const anyWrite = fc.constantFrom("getOrSet", "getOrSet", "update", "expiring");
type Size = Generated<typeof anySize>;
const SMALL: Size = { count: 1, isLarge: false };

/** Returns a value with instances of the deployed class, if there is one, and its model. */
function priced(world: World, { count, isLarge }: Size): [Priced, Price] {
  const { Money, place } = world.application;
  const id = world.newId();
  const prices = Money ? Array.from({ length: count }, () => new Money(id)) : [];
  return [
    { id, prices, padding: new Uint8Array(isLarge ? LARGE_BYTES : 0) },
    { id, place },
  ];
}

const isReadable = (world: World, { place }: Price): boolean =>
  place === undefined || place === world.application.place;

function checkPriced(world: World, value: Priced | undefined, { id, place }: Price): void {
  deepStrictEqual([value?.id, value?.prices.length !== 0], [id, place !== undefined]);
  ok(value!.prices.every(price => price instanceof world.application.Money! && price.cents === id));
}

const cacheOf = (world: World) => world.cache.namespace<Priced>("prices");

/** Returns whether the key is a hit. */
function checkKey(world: World, key: string): boolean {
  using _ = warnings();
  const cache = cacheOf(world);
  const expected = world.model.prices.cached.get(key);
  const value = cache.get(key);
  const isHit = value !== undefined;
  deepStrictEqual([cache.has(key), [...cache.keys()].includes(key)], [isHit, isHit]);
  if (expected === undefined || !isReadable(world, expected)) equal(value, undefined);
  else if (isHit || !(world.model.mayLack.cache || cache.stats().evicted > 0)) checkPriced(world, value, expected);
  return isHit;
}

/** Returns undefined if the store may be too full for this feature. */
function channelOf(world: World): Channel<Priced> | undefined {
  if (!world.fits(FOOTPRINT.bytes + CHANNEL_BYTES, FOOTPRINT)) return undefined;
  world.life.structures.set("prices", FOOTPRINT);
  return world.structure("channel prices", CHANNEL_BYTES, store => Channel.open<Priced>(store, "prices"));
}

/** Receives in a plain loop, which restarts after an error, up to a message that it has just sent. Requeues the undecodable ones. */
async function receiveAll(world: World): Promise<void> {
  using _ = warnings();
  const channel = channelOf(world);
  // The undecodable messages need a channel of their own, and a table of their failures.
  if (!channel || !world.fits(CHANNEL_BYTES, { bytes: CHANNEL_BYTES, pieces: 4 + MAX_QUEUED })) return;
  const { prices } = world.model;
  const [last, lastPrice] = priced(world, SMALL);
  await channel.send(last);
  const expected = [...prices.queued.filter(price => isReadable(world, price)), lastPrice];
  prices.queued = prices.queued.filter(price => !isReadable(world, price));
  for (let errors = 0; expected.length > 0;) {
    try {
      for await (const value of channel) {
        checkPriced(world, value, expected.shift()!);
        if (expected.length === 0) break;
      }
    } catch (error) {
      if (!(error instanceof DecodeError) || ++errors > prices.queued.length) throw error;
    }
  }
  equal(channel.length, 0);
  if (prices.queued.length === 0) return;
  using moved = Channel.open(world.store, UNDECODABLE);
  deepStrictEqual(await moved.requeue(), { requeued: prices.queued.length, left: 0 });
  Channel.destroy(world.store, UNDECODABLE);
}

async function cacheInstance(world: World, key: string, size: Size, how: Generated<typeof anyWrite>): Promise<void> {
  const [cache, { cached }] = [cacheOf(world), world.model.prices];
  const isHit = checkKey(world, key);
  const [value, price] = priced(world, size);
  using _ = warnings();
  if (how === "expiring") {
    cache.set(key, value, { ttl: 1 });
    cached.delete(key);
    await Bun.sleep(3);
  } else if (how === "update") {
    const isUnreadable = cached.has(key) && !isReadable(world, cached.get(key)!);
    try {
      cache.update(key, old => {
        equal(old !== undefined, isHit);
        return value;
      });
      ok(!isUnreadable || world.model.mayLack.cache || cache.stats().evicted > 0, "an undecodable value was replaced");
      cached.set(key, price);
    } catch (error) {
      if (!(isUnreadable && error instanceof DecodeError)) throw error;
    }
  } else {
    if (!isHit) cached.set(key, price);
    checkPriced(world, await cache.getOrSet(key, () => value), cached.get(key)!);
  }
  checkKey(world, key);
}

async function sendAndPut(world: World, size: Size): Promise<void> {
  const channel = channelOf(world);
  const { prices } = world.model;
  if (!channel || prices.queued.length >= MAX_QUEUED) return;
  const [value, price] = priced(world, size);
  await channel.send(value);
  prices.queued.push(price);
  world.store.put(value, { name: PRICE_NAME, replace: true })[Symbol.dispose]();
  prices.named = price;
}

function check(world: World): void {
  const { cached, queued, named } = world.model.prices;
  for (const key of cached.keys()) checkKey(world, key);
  if (queued.length > 0) equal(channelOf(world)?.length ?? queued.length, queued.length);
  if (named === undefined || !world.fits(FOOTPRINT.bytes)) return;
  if (isReadable(world, named)) checkPriced(world, world.store.peek(PRICE_NAME), named);
  else throws(() => world.store.peek(PRICE_NAME), DecodeError);
}

export const deploys: Feature = {
  commands: {
    deploy: command(
      fc.tuple(
        fc.constantFrom("money", "billing", "billing", undefined),
        fc.constantFrom("restart", "restart", "reboot"),
      ),
      async (world, [place, how]) => {
        if (how === "reboot") await saveAll(world);
        world.application.deploy(place);
        await (how === "reboot" ? reboot(world, false) : restart(world));
        check(world);
      },
    ),

    "cache an instance": command(fc.tuple(anyKey, anySize, anyWrite), (world, given) => cacheInstance(world, ...given)),

    "send and put an instance": command(anySize, sendAndPut),

    "receive in a plain loop": command(fc.constant(null), receiveAll),
  },

  async prepare(world) {
    await cacheInstance(world, "tea", SMALL, "getOrSet");
    await sendAndPut(world, SMALL);
  },

  check,

  clear({ store, model }) {
    Channel.destroy(store, "prices");
    store.free(PRICE_NAME);
    model.prices = { cached: new Map(), queued: [] };
  },
};
