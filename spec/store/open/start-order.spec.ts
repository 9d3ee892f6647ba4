import { expect, test } from "bun:test";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cache } from "../../../src/cache/index.ts";
import {
  CapacityError,
  ClientsFullError,
  NoSpaceError,
  type OpenOptions,
  SpillError,
  SpillOptionsError,
  Store,
  TableFullError,
} from "../../../src/index.ts";
import { DEFAULTS } from "../../../src/store/options.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../fresh.ts";
import { type Body, startProcess } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";
import { notAdopted } from "../warnings.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const MIB = 2 ** 20;

/** A store for which nobody has chosen anything. */
function unchosen(options: OpenOptions = {}): Store {
  return freshStore({ capacity: undefined, ...options });
}

test("a store adopts a smaller capacity, and the default object limit for that capacity", async () => {
  const reader = unchosen();
  const waiting = reader.get("prices");
  const [writer, warnings] = await notAdopted(() => sameStore(reader, { capacity: "2MiB" }));
  expect(warnings).toEqual([]);
  writer.put(1, { name: "prices", pin: "name" });
  expect(await waiting).toBe(1);
  expect(reader.stats()).toMatchObject({ capacity: 2 * MIB, maxObjects: 8192 });
  for (let i = 0; i < 10; i++) reader.put(new Uint8Array(500_000), { pin: false })[Symbol.dispose]();
  expect(reader.stats().committed).toBeLessThanOrEqual(2 * MIB);
  expect(() => sameStore(reader, { capacity: "4MiB" })).toThrow(CapacityError);
  expect(sameStore(reader, { capacity: "2MiB" }).stats().capacity).toBe(2 * MIB);
  reader.check();
});

test("a store adopts a larger capacity, and can still be resized", () => {
  const reader = unchosen({ [DEFAULTS]: { capacity: 4 * MIB } } as OpenOptions);
  const writer = sameStore(reader, { capacity: "8MiB" });
  const ref = writer.put(new Uint8Array(6 * MIB).fill(1));
  expect(reader.peek<Uint8Array>(ref)!.at(-1)).toBe(1);
  expect(() => sameStore(reader, { capacity: "4MiB" })).toThrow(CapacityError);
  reader.resize("16MiB");
  expect(sameStore(reader, { capacity: "8MiB" }).stats()).toMatchObject({ capacity: 16 * MIB, maxObjects: 65_536 });
  reader.check();
});

test("passing the default capacity explicitly fixes it, and so does a resize", () => {
  const [stated, resized] = [0, 1].map(() => unchosen({ [DEFAULTS]: { capacity: 4 * MIB } } as OpenOptions));
  sameStore(stated!, { capacity: "4MiB" });
  resized!.resize("8MiB");
  for (const store of [stated!, resized!]) expect(() => sameStore(store, { capacity: "2MiB" })).toThrow(CapacityError);
});

test("a capacity that is too small for the objects causes one warning, but still counts as chosen", async () => {
  const store = unchosen();
  const { capacity } = store.stats();
  const ref = store.put(new Uint8Array(3 * MIB).fill(1), { pin: true });
  const [, warnings] = await notAdopted(() => [0, 1].map(() => sameStore(store, { capacity: "2MiB" })));
  expect(warnings).toEqual([expect.stringContaining(`capacity is ${capacity} bytes, not ${2 * MIB}`)]);
  expect(() => sameStore(store, { capacity: "8MiB" })).toThrow(CapacityError);
  expect(store.peek<Uint8Array>(ref)!.at(-1)).toBe(1);
});

test("an open that fails chooses nothing", () => {
  const store = unchosen();
  const spill = spillFolder();
  writeFileSync(join(spill, "file"), "");
  expect(() => sameStore(store, { capacity: "2MiB", spill: join(spill, "file"), lifetime: "last-close" })).toThrow(
    SpillError,
  );
  expect(() => sameStore(store, { capacity: "8TiB", spill })).toThrow(NoSpaceError);
  expect(readdirSync(spill)).toEqual(["file"]);
  expect(sameStore(store, { capacity: "4MiB", spill }).stats()).toMatchObject({
    capacity: 4 * MIB,
    spillDirectories: 1,
  });
  store.check();
});

test("a store adopts a lower object limit", () => {
  const store = freshStore();
  sameStore(store, { maxObjects: 20 });
  expect(() => {
    for (let i = 0; i < 21; i++) store.put(i, { pin: true });
  }).toThrow(TableFullError);
  expect(store.stats()).toMatchObject({ objects: 20, maxObjects: 20 });
  store.check();
});

test("a store adopts a higher object limit", () => {
  const store = freshStore({ capacity: "1MiB" });
  sameStore(store, { maxObjects: 6000 }).putMany(new Array(6000).fill(0), { pin: true });
  expect(store.stats()).toMatchObject({ objects: 6000, maxObjects: 6000 });
  store.check();
});

test("a store adopts exact LRU eviction", () => {
  const store = freshStore({ maxObjects: 16 });
  sameStore(store, { eviction: "lru" });
  const put = (name: string) => store.put(0, { name, pin: false })[Symbol.dispose]();
  for (let i = 0; i < 16; i++) put(`${i}`);
  // SIEVE only marks these, and evicts the first one that was put.
  for (let i = 15; i >= 0; i--) store.peek(`${i}`);
  put("new");
  expect([store.peek("0"), store.peek("15")]).toEqual([0, undefined]);
});

test("limits and eviction policies that conflict cause a warning", async () => {
  const store = unchosen();
  sameStore(store, { maxObjects: 100, maxClients: 4, eviction: "sieve" });
  const options = { maxObjects: 200, maxClients: 8, eviction: "lru" } as const;
  const [other, warnings] = await notAdopted(() => sameStore(store, options));
  const unmet = 'maxObjects is 100, not 200; maxClients is 4, not 8; eviction is "sieve".';
  expect(warnings).toEqual([expect.stringContaining(unmet)]);
  expect(other.stats()).toMatchObject({ maxObjects: 100, maxClients: 4 });
});

test.each([
  ["explicit", "last-close"],
  ["last-close", "explicit"],
] as const)("a store whose lifetime is %s refuses %s, and adopts nothing", (chosen, other) => {
  const store = unchosen();
  sameStore(store, { lifetime: chosen });
  const { maxObjects } = store.stats();
  expect(() => sameStore(store, { lifetime: other, maxObjects: 100 })).toThrow(`lifetime is "${chosen}"`);
  expect(sameStore(store, { lifetime: chosen }).stats().maxObjects).toBe(maxObjects);
});

test("more clients than the store has room for cause a warning", async () => {
  const store = freshStore({ [DEFAULTS]: { maxClients: 64 } } as OpenOptions);
  const [, warnings] = await notAdopted(() => sameStore(store, { maxClients: 65 }));
  expect(warnings).toEqual([expect.stringContaining("maxClients is 64, not 65")]);
});

test("a cache adopts a capacity while it is in use", async () => {
  const name = freshName();
  using first = Cache.open<number>(name, { directory });
  first.set("a", 1);
  const [second, warnings] = await notAdopted(() =>
    Cache.open<number>(name, { directory, capacity: "2MiB", lifetime: "last-close" }),
  );
  using _ = second;
  expect([second.get("a"), first.stats().capacity, warnings]).toEqual([1, 2 * MIB, []]);
  expect(() => Cache.open(name, { directory, capacity: "4MiB" })).toThrow(CapacityError);
});

/** Opens the store with the options, and then runs each line that it hears as an expression. */
const peer: Body<[string, string]> = async ({ plasmid, say, hear }, name, options) => {
  const run = (code: string) => new Function("open", `return ${code}`)(open);
  let store: Store | undefined;
  const open = () => (store ??= plasmid.Store.open(name, JSON.parse(options)));
  say("started");
  for (let line = await hear(); line !== "exit"; line = await hear()) {
    try {
      say(`${await run(line)}`);
    } catch (error) {
      say((error as Error).name);
    }
  }
  store?.close();
  process.exit(0);
};

async function startPeer(name: string, options: OpenOptions = {}) {
  const child = startProcess(peer, name, JSON.stringify({ directory, ...options }));
  await child.line();
  const ask = (code: string) => child.ask(code);
  return { child, ask };
}

test("a process that opened the store first reads what is spilled later, and spills too", async () => {
  const name = freshName();
  const [early, idle] = await Promise.all([startPeer(name), startPeer(name)]);
  for (const { ask } of [early, idle]) await ask("open().name");
  const spill = spillFolder();
  const store = freshStore({ capacity: "2MiB", spill }, name);
  const small = store.put(new Uint8Array(20_000).fill(7), { pin: true });
  for (let i = 0; i < 8; i++) store.put(new Uint8Array(600_000).fill(i), { name: `${i}`, pin: "name" });
  store.put(new Uint8Array(3 * MIB).fill(9), { name: "oversize", pin: "name" });
  expect(store.objects().find(({ bytes }) => bytes < 30_000)?.state).toBe("spilled");
  expect(await idle.ask(`open().get(${JSON.stringify(small.toString())}).then(bytes => bytes[0])`)).toBe("7");
  expect(await early.ask('open().get("oversize").then(bytes => bytes.at(-1))')).toBe("9");
  await early.ask("[1, 2, 3, 4].map(() => open().put(new Uint8Array(600_000), { pin: true })).length");
  expect(await early.ask('open().get("1").then(bytes => bytes.at(-1))')).toBe("1");
  expect(store.stats().spilled).toBeGreaterThanOrEqual(10);
  expect(() => sameStore(store, { spill: spillFolder() })).toThrow(SpillOptionsError);
  store.check();
  await Promise.all([early.child.kill(), idle.child.kill()]);
  store.close();
  expect((await sameStore(store, { spill }).get<Uint8Array>("2")).at(-1)).toBe(2);
  Store.destroy(name, { directory });
  expect(readdirSync(spill)).toEqual([]);
});

test("a process that opened the store first ends it, if it has adopted the lifetime last-close", async () => {
  const name = freshName();
  const { child, ask } = await startPeer(name);
  await ask("open().name");
  Store.open(name, { directory, lifetime: "last-close" }).close();
  expect(Store.list({ directory })).toContain(name);
  child.send("exit");
  await child.exited;
  expect(readdirSync(directory)).toEqual([]);
});

test("a process is refused once an adopted maxClients is reached", async () => {
  const store = freshStore();
  sameStore(store, { maxClients: 1 });
  const { ask } = await startPeer(store.name);
  expect(await ask("open().name")).toBe(ClientsFullError.name);
});

test("of two processes that race to choose different capacities, one throws", async () => {
  const store = unchosen();
  const peers = await Promise.all([2, 4].map(mib => startPeer(store.name, { capacity: mib * MIB })));
  const answers = await Promise.all(peers.map(({ ask }) => ask("open().stats().capacity")));
  expect(answers.sort()).toEqual([`${store.stats().capacity}`, "CapacityError"]);
});
