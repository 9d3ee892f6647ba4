/** Orders, which get their ids from a counter. They are also placed while a save is running. */
import { ok } from "node:assert/strict";
import { Channel } from "../../../src/channel/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import fc from "../../support/fast-check.ts";
import { CHANNEL_BYTES, counterOf } from "./structures.ts";
import { KIB } from "./values.ts";
import { command, type Feature, type World } from "./world.ts";

type Ledger = SharedMap<number, string>;

const LEDGER = "orders/ledger";
/** These keep the channel from filling up, even if restoring backups repeats its messages. */
const MAX_ORDERS = 150;
const FOOTPRINT = { bytes: 256 * KIB, pieces: 10 };

/** The other orders are objects or messages. */
export const isInLedger = (id: number): boolean => id % 3 === 1;

function channelOf(world: World): Channel<number> | undefined {
  return world.structure("channel orders", CHANNEL_BYTES, store => Channel.open(store, "orders"));
}

/** Returns a function that places an order, or undefined if the store may be too full for that. */
export function orderTaker(world: World): (() => void) | undefined {
  if (!world.fits(64 * KIB, FOOTPRINT, { bytes: CHANNEL_BYTES, pieces: 4 })) return undefined;
  const { store, model } = world;
  const [ids, channel] = [counterOf(world, "ids")!, channelOf(world)!];
  world.life.structures.set("orders", FOOTPRINT);
  if (!model.orders) {
    const layered = SharedMap.from(Array.from({ length: 200 }, (_, i) => [-i, `${i}`.padEnd(100)] as const));
    store.put(layered, { name: LEDGER })[Symbol.dispose]();
    model.orders = { certain: new Set(), min: 0, max: 0 };
  }
  const { orders } = model;
  return () => {
    if (orders.max >= MAX_ORDERS) return;
    const id = Number(ids.add());
    if (id % 3 === 0) store.put(id, { name: `orders/${id}` })[Symbol.dispose]();
    else if (isInLedger(id)) store.update<Ledger>(LEDGER, ledger => ledger!.with([[id, "paid"]]));
    else ok(channel.trySend(id));
    orders.certain.add(id);
    orders.min = orders.max = id;
  };
}

function namesIn({ store }: World): string[] {
  return [...store.objects().flatMap(({ name }) => (name?.startsWith("orders/") ? [name] : []))];
}

export const orders: Feature = {
  commands: {
    "place orders": command(fc.integer({ min: 1, max: 20 }), (world, count) => {
      const order = orderTaker(world);
      for (let i = 0; i < count; i++) order?.();
    }),
  },

  async check(world) {
    const expected = world.model.orders;
    if (!expected) return;
    await world.attemptAsync(world.fits(FOOTPRINT.bytes) || !world.config.spills, async () => {
      const [ids, channel] = [counterOf(world, "ids"), channelOf(world)];
      if (!ids || !channel) return;
      const found = new Set([
        ...namesIn(world).flatMap(name => (name === LEDGER ? [] : [world.store.getSync<number>(name)])),
        ...(world.store.peek<Ledger>(LEDGER)?.keys() ?? []),
        ...(await channel.peek({ limit: 1024 })).map(({ value }) => value),
      ]);
      const last = Number(ids.value);
      const lost = expected.certain.difference(found);
      ok(lost.size === 0 && found.has(0), `the ledger or the orders ${[...lost]} are lost`);
      ok(
        last >= expected.min && last <= expected.max,
        `the counter is at ${last}, not ${expected.min} to ${expected.max}`,
      );
      ok(last >= Math.max(...found), `the counter is at ${last}, but order ${Math.max(...found)} exists`);
      Object.assign(expected, { certain: found, min: last, max: last });
    });
  },

  clear(world) {
    for (const name of namesIn(world)) world.store.free(name);
    Channel.destroy(world.store, "orders");
    world.model.orders = undefined;
  },
};
