// On either runtime: checks that the stack of a codec error has the application's call, by each route and at any depth.
import assert from "node:assert/strict";
import { DecodeError, EncodeError, register, Store, unregister } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";
import { Decoder, decode, Encoder, encode, encodeAsync } from "plasmid-store/codec";
import { SharedList, SharedMap } from "plasmid-store/collections";
import { Pool } from "plasmid-store/tasks";

class Secret {}

const WRAPPERS = [
  (value: unknown) => ({ value }),
  (value: unknown) => [value],
  (value: unknown) => new Map([[1, value]]),
  (value: unknown) => Object.freeze({ value }),
];

function nested(depth: number, value: unknown = new Secret()): unknown {
  return depth === 0 ? value : WRAPPERS[depth % WRAPPERS.length]!(nested(depth - 1, value));
}

const missed: string[] = [];

async function check(type: typeof EncodeError | typeof DecodeError, routes: Record<string, () => unknown>) {
  for (const [name, route] of Object.entries(routes)) {
    const error = await (async function applicationCall() {
      try {
        await route();
      } catch (error) {
        return error;
      }
      return undefined;
    })();
    assert(error instanceof type, `${name}: ${error}`);
    assert(error.stack!.includes(`Error: ${error.message}\n`), error.stack);
    if (!error.stack!.includes("applicationCall") || error.stack!.split("\n").length > 50)
      missed.push(`${name}: ${error.stack}`);
  }
}

const NAME = `stacks-${process.pid}`;
const pool = await Pool.open(NAME, { workers: 1, capacity: "16MiB" });
const { store } = pool;
const cache = Cache.open(`${NAME}-cache`, { capacity: "4MiB" });
const channel = Channel.open(store, "channel");
const { echo } = await import("./stacks-task.mjs" as string);

try {
  for (const depth of [0, 5, 100, 300]) {
    const value = nested(depth);
    const map = SharedMap.from<string, unknown>([["a", 1]]);
    await check(EncodeError, {
      encode: () => encode(value),
      "encode with options": () => encode(value, { buffers: [] }),
      "standard MessagePack": () => encode(value, { standard: true }),
      "a second attempt": () => encode([Object.defineProperty({}, "hidden", { value }), value]),
      encodeAsync: () => encodeAsync(value),
      Encoder: () => new Encoder().encodeInto(value, new Uint8Array(1 << 16)),
      put: () => store.put(value, { name: "a" }),
      putAsync: () => store.putAsync(value),
      update: () => store.update("b", () => value!),
      "cache.set": () => cache.set("a", value),
      "cache.update": () => cache.update("a", () => value!),
      "channel.send": () => channel.send(value),
      "channel.sendMany": () => channel.sendMany([1, value]),
      "channel.trySend": () => channel.trySend(value),
      "SharedMap.from": () => SharedMap.from([["a", value]]),
      "SharedMap.with": () => map.with([["a", value]]),
      "SharedList.from": () => SharedList.from([value]),
      "pool.run": () => pool.run(echo, value),
      submit: () => echo.submit(value),
    });

    register("Secret", Secret);
    const bytes = encode(value);
    const ref = store.put(value);
    const [stored, list] = [SharedMap.from([["a", value]]), SharedList.from([value])];
    unregister("Secret");
    await check(DecodeError, {
      decode: () => decode(bytes),
      "decode with options": () => decode(bytes, { maxElements: 1e6 }),
      Decoder: () => new Decoder().decode(bytes),
      getSync: () => store.getSync(ref),
      peek: () => store.peek(ref),
      lease: () => store.lease(ref),
      "SharedMap.get": () => stored.get("a"),
      "SharedMap.values": () => [...stored.values()],
      "SharedMap.toJSON": () => stored.toJSON(),
      "SharedList.at": () => list.at(0),
      "SharedList's iterator": () => [...list],
    });
  }
  assert.equal(missed.length, 0, missed.join("\n\n"));
  assert.equal(Error.stackTraceLimit, 10);
} finally {
  cache.close();
  await pool.close();
  Cache.destroy(`${NAME}-cache`);
  Store.destroy(NAME);
}
