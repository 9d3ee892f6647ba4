/** Every function that takes options warns once about each one that it does not know. */
import { afterEach, beforeEach, describe, expect, type Mock, spyOn, test } from "bun:test";
import * as flechette from "@uwdata/flechette";
import Keyv from "keyv";
import { createStorage } from "unstorage";
import { useArrow } from "../../src/arrow/index.ts";
import { MAX_WARNINGS, OptionNames } from "../../src/base/option-names.ts";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { connect } from "../../src/cluster/index.ts";
import {
  Decoder,
  decode,
  Encoder,
  encode,
  encodeAsync,
  explain,
  inspectSerializability,
} from "../../src/codec/index.ts";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import { NodeUnavailableError, Store } from "../../src/index.ts";
import { KeyvPlasmid } from "../../src/keyv/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Lock, RateLimiter, Semaphore } from "../../src/sync/index.ts";
import { Actor, Pool, task } from "../../src/tasks/index.ts";
import { plasmidDriver } from "../../src/unstorage/index.ts";
import { TestFolder } from "../server/serve.ts";
import { snapshotPath } from "../snapshot/support.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { add, Counter } from "../tasks/defined.ts";
import { pathsOf, publicInputs } from "./declarations.ts";

cleanUpAfterEach();

let warn: Mock<typeof process.emitWarning>;
beforeEach(() => {
  warn = spyOn(process, "emitWarning").mockImplementation(() => undefined);
});
afterEach(() => warn.mockRestore());
const warnings = () => warn.mock.calls.map(([text]) => String(text));

const temporary = { capacity: "16MiB", lifetime: "last-close", directory } as const;
const openCache = () => Cache.open(freshName(), temporary);
const openChannel = () => Channel.open(freshStore(), "channel");
const openPool = () => Pool.open(freshName(), { ...temporary, workers: 0 });
const openSemaphore = () => new Semaphore(freshStore(), "semaphore", { permits: 1 });

async function within<T extends Disposable | AsyncDisposable>(opening: T | Promise<T>, work: (opened: T) => unknown) {
  await using opened = await opening;
  await work(opened);
}

async function withoutServer(open: (name: string, options: object) => Promise<unknown>, options: object) {
  using folder = new TestFolder();
  await expect(open("main", { directory: folder.path, ...options })).rejects.toThrow(NodeUnavailableError);
}

/** Calls each function with valid arguments and the additional options. */
const CALLS: Record<string, (options: object) => unknown> = {
  "Store.open": options => freshStore(options),
  "Store.list": options => Store.list({ directory, ...options }),
  "Store.destroy": options => Store.destroy(freshStore().name, { directory, ...options }),
  "Store.put": options => freshStore().put(1, options),
  "Store.putMany": options => freshStore().putMany([1], options),
  "Store.putAsync": options => freshStore().putAsync(1, options),
  "Store.update": options => freshStore().update("name", () => 1, options),
  "Store.updateAsync": options => freshStore().updateAsync("name", () => 1, options),
  "Store.allocate": options => freshStore().allocate(Uint8Array, 1, options).seal(),
  "Store.allocateUnsafe": options =>
    freshStore()
      .allocateUnsafe({ x: [Uint8Array, 1] }, options)
      .seal(),
  "Store.allocateAsync": async options => (await freshStore().allocateAsync(Uint8Array, 1, options)).seal(),
  "Store.get": options => freshStore().get([], options),
  "Store.getSync": options => freshStore().getSync([], options),
  "Store.wait": options => freshStore().wait([], options),
  "Store.follow": options => freshStore().follow("name", options).return(),
  "Store.current": options => freshStore().current("name", options),
  "Store.parse": options => within(freshStore(), store => store.parse(String(store.put(1)), options)),
  "Store.objects": options => freshStore().objects(options),
  "Store.subscribe": options => freshStore().subscribe(options).return(),
  "Store.check": options => freshStore().check(options),
  "Store.trim": options => freshStore().trim({ unit: "bytes", ...options }),
  "ObjectRef.export": options => freshStore().put(1).export(options),

  encode: options => encode(1, { ...options, buffers: [], code: true }),
  encodeAsync: options => encodeAsync(new Blob(["text"]), options),
  decode: options => decode(encode(1), { ...options, buffers: [], references: [] }),
  Encoder: options => new Encoder(options),
  Decoder: options => new Decoder(options),
  explain: options => explain(1, options),
  inspectSerializability: options => inspectSerializability(1, { ...options, stream: null }),
  useArrow: options => useArrow(flechette, options),
  "SharedMap.from": options => SharedMap.from([], options),
  "SharedMap.fromAsync": options => SharedMap.fromAsync([], options),
  "SharedMap.range": options => SharedMap.from([[1, 1]], { sorted: true }).range(1, 2, options),
  "SharedMap.withPrefix": options => SharedMap.from([], { sorted: true }).withPrefix("", options),
  "SharedSet.range": options => SharedSet.from([1], { sorted: true }).range(1, 2, options),
  "SharedSet.withPrefix": options => SharedSet.from([], { sorted: true }).withPrefix("", options),
  "SharedSet.from": options => SharedSet.from([], options),
  "SharedSet.fromAsync": options => SharedSet.fromAsync([], options),

  "Cache.open": options => Cache.open(freshName(), { ...temporary, ...options }).close(),
  "Cache.destroy": options => within(openCache(), cache => Cache.destroy(cache.name, { directory, ...options })),
  "Cache.set": options => within(openCache(), cache => cache.set("key", 1, options)),
  "Cache.update": options => within(openCache(), cache => cache.update("key", () => 1, options)),
  "Cache.getOrSet": options => within(openCache(), cache => cache.getOrSet("key", () => 1, options)),
  KeyvPlasmid: options => new KeyvPlasmid({ name: freshName(), ...temporary, ...options }).disconnect(),
  plasmidDriver: options => plasmidDriver({ name: freshName(), ...temporary, ...options }).dispose(),

  "Channel.open": options => Channel.open(freshStore(), "channel", options).close(),
  "Channel.send": options => within(openChannel(), channel => channel.send(1, options)),
  "Channel.sendMany": options => within(openChannel(), channel => channel.sendMany([1], options)),
  "Channel.trySend": options => within(openChannel(), channel => channel.trySend(1, options)),
  "Channel.leased": options => within(openChannel(), channel => channel.leased(options)),
  "Channel.peek": options => within(openChannel(), channel => channel.peek(options)),
  "Channel.requeue": options => within(openChannel(), channel => channel.requeue(options)),
  "Job.retry": options =>
    within(openChannel(), async channel => channel.trySend(1) && (await channel.leased().next()).value!.retry(options)),
  "Channel.each": options =>
    within(openChannel(), channel => Promise.all([channel.each(() => {}, options), channel.end()])),
  "Consumer.stop": options => within(openChannel(), channel => channel.each(() => {}).stop(options)),
  "Lock.acquire": async options => (await Lock.acquire(freshStore(), "lock", options)).release(),
  Semaphore: options => new Semaphore(freshStore(), "semaphore", { permits: 1, ...options }),
  "Semaphore.acquire": async options => (await openSemaphore().acquire(options)).release(),
  "Semaphore.tryAcquire": options => openSemaphore().tryAcquire(options)!.release(),
  RateLimiter: options => new RateLimiter(freshStore(), "limiter", { limit: 1, window: "1s", ...options }),

  save: options => within(snapshotPath(), ({ file }) => save(freshStore(), file, options)),
  load: options => within(snapshotPath(), ({ file }) => load(freshStore(), file, { once: true, ...options })),

  "Pool.open": async options => (await Pool.open(freshName(), { ...temporary, workers: 0, ...options })).close(),
  "Pool.connect": options => withoutServer(Pool.connect, options),
  "Pool.close": options => within(openPool(), pool => pool.close(options)),
  connect: options => withoutServer(connect, options),
  task: options => task(import.meta, "task", () => 1, { code: true, ...options }),
  "Task.with": options => add.with(options),
  "PoolClient.get": options => within(openPool(), pool => pool.get(add.submit(1, 2), options)),
  "PoolClient.map": options => within(openPool(), pool => pool.map(add as never, [], options)),
  "PoolClient.asCompleted": options => within(openPool(), pool => pool.asCompleted([add.submit(1, 2)], options).next()),
  "Actor.list": options => within(openPool(), () => Actor.list(options)),
  "Actor.create": options => within(openPool(), () => Counter.create(options)),
  "Actor.getOrCreate": options => within(openPool(), () => Counter.getOrCreate({ name: "counter", ...options })),
  "Actor.lookup": options =>
    within(openPool(), () => Counter.create({ name: "one" }).then(() => Counter.lookup("one", options))),
  "ActorProxy.with": options => within(openPool(), async () => (await Counter.create()).with(options)),

  spill: options =>
    within(new TestFolder(), ({ path }) => freshStore({ spill: { directories: path, ...options } }).close()),
  workers: async options => (await Pool.open(freshName(), { ...temporary, workers: { max: 1, ...options } })).close(),
};

describe("an unknown option causes exactly one warning in", () => {
  for (const [path, call] of Object.entries(CALLS))
    test(path, async () => {
      for (let i = 0; i < 2; i++) await call({ [`unknown to ${path}`]: 1 });
      expect(warnings()).toEqual([expect.stringContaining(`has no option "unknown to ${path}"`)]);
    });
});

test("each public function with options has a case above", () => {
  const functions = pathsOf(publicInputs().filter(({ name }) => name === "options")).map(path =>
    path.replace(/\.options$/, ""),
  );
  // Errors take the language's ErrorOptions. The others need a server, and share the code of Pool.close and Store.get.
  const untested = functions.filter(path => !(path in CALLS || path.endsWith("Error")));
  expect(untested).toEqual(["ConnectedPool.close", "NodeConnection.get"]);
});

test("an unknown option is noticed in a single call among many, at any position", () => {
  const store = freshStore();
  for (let i = 0; i < 200; i++) store.put(1, { pin: false, ...(i === 101 && { late: 1 }) });
  const known = { maxObjects: 16, code: false, identity: true, checksum: false, convert: true, callSites: false };
  freshStore({ ...known, mustExist: false, tenth: 1 } as object);
  expect(warnings()).toEqual([expect.stringContaining('"late"'), expect.stringContaining('"tenth"')]);
});

test("the warning suggests the equivalent option, or another function", async () => {
  using cache = openCache();
  const store = freshStore();
  for (const name of ["ttlMs", "TTL", "max_age", "tag", "constructor"]) cache.set("key", 1, { [name]: 10 });
  for (const name of ["ttl", "timeoutMs", "overwrite"]) store.put(1, { [name]: 10 });
  await cache.getOrSet("key", () => 1, { timeoutMs: 10 } as object);
  task(import.meta, "timed", () => 1, { timeoutMs: 10 } as object);
  expect(warnings()).toEqual([
    'cache.set has no option "ttlMs". Did you mean "ttl"?',
    'cache.set has no option "TTL". Did you mean "ttl"?',
    'cache.set has no option "max_age". Did you mean "ttl"?',
    'cache.set has no option "tag". Did you mean "tags"?',
    'cache.set has no option "constructor". It is ignored; the options are ttl, grace, jitter, tags.',
    `put has no option "ttl". A store's objects do not expire. For values that do, use Cache from plasmid-store/cache.`,
    'put has no option "timeoutMs". To wait for space, use putAsync.',
    'put has no option "overwrite". Did you mean "replace"?',
    'cache.getOrSet has no option "timeoutMs". Did you mean "timeout"?',
    'task has no option "timeoutMs". Set it on the call: myTask.with({ timeout }).',
  ]);
});

test("the number and the length of the warnings are bounded", () => {
  const names = new OptionNames("call", { known: 1 });
  for (let i = 0; i < 2 * MAX_WARNINGS; i++) names.check({ [`${i}`.padEnd(10_000, "x")]: 1 });
  expect(warnings()).toHaveLength(MAX_WARNINGS);
  expect(warnings().at(-1)).toEndWith("Further unknown options are not reported.");
  expect(warnings().filter(text => text.length > 200)).toEqual([]);
});

test("inherited properties, and what the integrations pass on, cause no warning", async () => {
  await freshStore().get([], new AbortController());
  const keyv = new Keyv({ store: new KeyvPlasmid({ name: freshName(), ...temporary }), namespace: "users", ttl: 1000 });
  await keyv.set("key", 1);
  await keyv.disconnect();
  const mount = { driver: "plasmid-store/unstorage", name: freshName(), ...temporary };
  const storage = createStorage({ driver: plasmidDriver(mount) });
  await storage.setItem("key", 1, { ttl: 1, headers: {} });
  await storage.dispose();
  expect(warnings()).toEqual([]);
});
