/** Every function that takes options refuses one that it does not know, and one with an invalid value. */
import { describe, expect, test } from "bun:test";
import { runInNewContext } from "node:vm";
import * as flechette from "@uwdata/flechette";
import Keyv from "keyv";
import { createStorage } from "unstorage";
import { useArrow } from "../../src/arrow/index.ts";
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
import { InvalidArgumentError, NodeUnavailableError, NotPinnedError, Store } from "../../src/index.ts";
import { KeyvPlasmid } from "../../src/keyv/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Lock, RateLimiter, Semaphore, Counter as SharedCounter } from "../../src/sync/index.ts";
import { Actor, actor, Pool, task } from "../../src/tasks/index.ts";
import { plasmidDriver } from "../../src/unstorage/index.ts";
import { TestFolder } from "../server/serve.ts";
import { snapshotPath } from "../snapshot/support.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { add, Counter } from "../tasks/defined.ts";
import { pathsOf, publicInputs } from "./declarations.ts";

cleanUpAfterEach();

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
  await open("main", plus({ directory: folder.path }, options)).catch(error => {
    if (!(error instanceof NodeUnavailableError)) throw error;
  });
}

/** Only a plain object is merged. Any other must reach the function as it is. */
const plus = <T extends object>(required: T, options: object) =>
  options.constructor === Object ? { ...required, ...options } : (options as T);

/** Calls each function with valid arguments and the additional options. */
const CALLS: Record<string, (options: object) => unknown> = {
  "Store.open": options => Store.open(freshName(), plus(temporary, options)).close(),
  "Store.list": options => Store.list(plus({ directory }, options)),
  "Store.destroy": options => Store.destroy(freshStore().name, plus({ directory }, options)),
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
  "Store.parse": options => within(freshStore(), store => store.parse(String(store.put(1, { pin: true })), options)),
  "Store.objects": options => freshStore().objects(options),
  "Store.subscribe": options => freshStore().subscribe(options).return(),
  "Store.check": options => freshStore().check(options),
  "Store.trim": options => freshStore().trim(plus({ unit: "bytes" }, options)),
  "ObjectRef.export": options => freshStore().put(1).export(options),

  encode: options => encode(1, plus({ buffers: [], code: true }, options)),
  encodeAsync: options => encodeAsync(new Blob(["text"]), options),
  decode: options => decode(encode(1), plus({ buffers: [], references: [] }, options)),
  Encoder: options => new Encoder(options),
  Decoder: options => new Decoder(options),
  explain: options => explain(1, options),
  inspectSerializability: options => inspectSerializability(1, plus({ stream: null }, options)),
  useArrow: options => useArrow(flechette, options),
  "SharedMap.from": options => SharedMap.from([], options),
  "SharedMap.fromAsync": options => SharedMap.fromAsync([], options),
  "SharedMap.range": options => SharedMap.from([[1, 1]], { sorted: true }).range(1, 2, options),
  "SharedMap.withPrefix": options => SharedMap.from([], { sorted: true }).withPrefix("", options),
  "SharedSet.range": options => SharedSet.from([1], { sorted: true }).range(1, 2, options),
  "SharedSet.withPrefix": options => SharedSet.from([], { sorted: true }).withPrefix("", options),
  "SharedSet.from": options => SharedSet.from([], options),
  "SharedSet.fromAsync": options => SharedSet.fromAsync([], options),

  "Cache.open": options => Cache.open(freshName(), plus(temporary, options)).close(),
  "Cache.destroy": options => within(openCache(), cache => Cache.destroy(cache.name, plus({ directory }, options))),
  "Cache.set": options => within(openCache(), cache => cache.set("key", 1, options)),
  "Cache.update": options => within(openCache(), cache => cache.update("key", () => 1, options)),
  "Cache.getOrSet": options => within(openCache(), cache => cache.getOrSet("key", () => 1, options)),
  KeyvPlasmid: options => new KeyvPlasmid(plus({ name: freshName(), ...temporary }, options)).disconnect(),
  plasmidDriver: options => plasmidDriver(plus({ name: freshName(), ...temporary }, options)).dispose(),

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
  Semaphore: options => new Semaphore(freshStore(), "semaphore", plus({ permits: 1 }, options)),
  "Semaphore.acquire": async options => (await openSemaphore().acquire(options)).release(),
  "Semaphore.tryAcquire": options => openSemaphore().tryAcquire(options)!.release(),
  RateLimiter: options => new RateLimiter(freshStore(), "limiter", plus({ limit: 1, window: "1s" }, options)),

  save: options => within(snapshotPath(), ({ file }) => save(freshStore(), file, options)),
  load: options => within(snapshotPath(), ({ file }) => load(freshStore(), file, plus({ once: true }, options))),

  "Pool.open": async options => (await Pool.open(freshName(), plus({ ...temporary, workers: 0 }, options))).close(),
  "Pool.connect": options => withoutServer(Pool.connect, options),
  "Pool.close": options => within(openPool(), pool => pool.close(plus({ drain: true }, options))),
  connect: options => withoutServer(connect, options),
  task: options =>
    within(openPool(), pool => pool.run(task(import.meta, "task", () => 1, plus({ code: true }, options)))),
  "Task.with": options => within(openPool(), () => add.with(options).submit(1, 2)),
  "PoolClient.get": options => within(openPool(), pool => pool.get(add.submit(1, 2), options)),
  "PoolClient.map": options => within(openPool(), pool => pool.map(add as never, [], options)),
  "PoolClient.mapIterable": options => within(openPool(), pool => pool.mapIterable(add as never, [], options)),
  "PoolClient.asCompleted": options => within(openPool(), pool => pool.asCompleted([add.submit(1, 2)], options).next()),
  actor: options => actor(import.meta, freshName(), class {}, options as never),
  "Actor.list": options => within(openPool(), () => Actor.list(options)),
  "Actor.create": options => within(openPool(), () => Counter.create(options)),
  "Actor.createGroup": options => within(openPool(), () => Counter.createGroup(plus({ size: 1 }, options))),
  "Actor.getOrCreate": options => within(openPool(), () => Counter.getOrCreate(plus({ name: "counter" }, options))),
  "Actor.lookup": options =>
    within(openPool(), () => Counter.create({ name: "one" }).then(() => Counter.lookup("one", options))),
  "ActorProxy.with": options => within(openPool(), async () => (await Counter.create()).with(options)),

  spill: options =>
    within(new TestFolder(), ({ path }) => freshStore({ spill: plus({ directories: path }, options) }).close()),
  workers: async options =>
    (await Pool.open(freshName(), { ...temporary, workers: plus({ max: 1 }, options) })).close(),
};

/** The error of a call, or undefined if it succeeds. */
const errorOf = (call: () => unknown) =>
  Promise.try(call).then(
    () => undefined,
    (error: NodeJS.ErrnoException) => error,
  );

describe("an unknown option is refused, unless it is undefined, by", () => {
  for (const [path, call] of Object.entries(CALLS))
    test(path, async () => {
      const error = await errorOf(() => call({ colour: 1 }));
      expect(error).toBeInstanceOf(InvalidArgumentError);
      expect(error!.message).toContain('has no option "colour"');
      await call({ colour: undefined });
    });
});

describe("options that are no plain object are refused by", () => {
  class Settings {
    get ttl() {
      return 5;
    }
  }
  const duration = Temporal.Duration.from({ seconds: 5 });
  const values = [duration, new Date(), new Settings(), Promise.resolve({}), Object(5), /a/, new WeakMap()];
  for (const [path, call] of Object.entries(CALLS))
    test(path, async () => {
      for (const options of [duration, values[1 + (path.length % (values.length - 1))]]) {
        const error = await errorOf(() => call(options));
        expect([error?.code, error?.message]).toEqual(["ERR_PLASMID_INVALID", expect.stringContaining("plain object")]);
      }
    });
});

test("options may lack a prototype, inherit from others, be a module, or come from another realm", async () => {
  using cache = openCache();
  const module = await import(`data:text/javascript,${'export const ttl = "1h"'}`);
  const own = { ttl: "1h" };
  const all = [{ __proto__: null, ...own }, Object.create(own), module, runInNewContext('({ ttl: "1h" })')];
  for (const [i, options] of all.entries()) {
    cache.set(`${i}`, 1, options);
    expect(cache.remainingTtl(`${i}`)).toBeLessThanOrEqual(3_600_000);
  }
});

/** Any value can be the reason for a retry. */
const TAKES_ANYTHING = ["Job.retry error"];

describe("no option accepts NaN or a symbol in", () => {
  for (const [path, call] of Object.entries(CALLS))
    test(path, async () => {
      const { message } = (await errorOf(() => call({ colour: 1 })))!;
      const accepted: string[] = [];
      for (const name of /The options are (.*)\./.exec(message)![1]!.split(", ")) {
        if (TAKES_ANYTHING.includes(`${path} ${name}`)) continue;
        for (const value of [Number.NaN, Symbol("wrong")]) {
          const error = await errorOf(() => call({ [name]: value }));
          if (!/^ERR_PLASMID_(INVALID|BAD_NAME)$/.test(error?.code ?? ""))
            accepted.push(`${name}: ${String(value)} ${error ?? ""}`);
        }
      }
      expect(accepted).toEqual([]);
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
  for (let i = 0; i < 200; i++) store.put(1, { pin: false, replace: false });
  expect(() => store.put(1, { pin: false, late: 1 } as object)).toThrow('"late"');
  expect(() => store.put(1, { pin: false, replace: "false" } as object)).toThrow('replace is "false"');
  const known = { maxObjects: 16, code: false, identity: true, checksum: false, convert: true, callSites: false };
  expect(() => freshStore({ ...known, mustExist: false, tenth: 1 } as object)).toThrow('"tenth"');
});

test("the error suggests the equivalent option, or another function", async () => {
  using cache = openCache();
  const store = freshStore();
  const calls = [
    ...["ttlMs", "TTL", "max_age", "tag", "constructor"].map(name => () => cache.set("key", 1, { [name]: 10 })),
    ...["ttl", "timeoutMs", "overwrite"].map(name => () => store.put(1, { [name]: 10 })),
    () => cache.getOrSet("key", () => 1, { timeoutMs: 10 } as object),
    () => task(import.meta, "timed", () => 1, { timeoutMs: 10 } as object),
    () => store.put(1, { ["x".repeat(10_000)]: 1 }),
  ];
  expect((await Promise.all(calls.map(errorOf))).map(error => error?.message)).toEqual([
    'cache.set has no option "ttlMs". Did you mean "ttl"?',
    'cache.set has no option "TTL". Did you mean "ttl"?',
    'cache.set has no option "max_age". Did you mean "ttl"?',
    'cache.set has no option "tag". Did you mean "tags"?',
    'cache.set has no option "constructor". The options are ttl, grace, jitter, tags.',
    `put has no option "ttl". A store's objects do not expire. For values that do, use Cache from plasmid-store/cache.`,
    'put has no option "timeoutMs". To wait for space, use putAsync.',
    'put has no option "overwrite". Did you mean "replace"?',
    'cache.getOrSet has no option "timeoutMs". Did you mean "timeout"?',
    'task has no option "timeoutMs". Set it on the call: myTask.with({ timeout }).',
    `put has no option "${"x".repeat(80)}…". The options are name, replace, pin, identity.`,
  ]);
  expect([cache.has("key"), store.stats().objects]).toEqual([false, 0]);
});

test("an inherited option is checked like any other", async () => {
  const store = freshStore();
  await expect(store.get("missing", Object.create({ timeoutMs: 1 }))).rejects.toThrow('Did you mean "timeout"?');
  await expect(store.get("missing", new AbortController().signal as object)).rejects.toThrow(InvalidArgumentError);
});

test("an AbortController serves as { signal } wherever a call waits", async () => {
  const store = freshStore({ capacity: "1MiB" });
  using _full = store.put(new Uint8Array(700_000));
  using _lock = await Lock.acquire(store, "lock");
  using channel = Channel.open(store, "channel", { capacity: 1 });
  await channel.send(1);
  const controller = new AbortController();
  const waits = [
    store.get("missing", controller),
    store.wait(["missing"], controller),
    store.putAsync(new Uint8Array(700_000), controller),
    store.allocateAsync(Uint8Array, 700_000, controller),
    store.updateAsync("name", () => new Uint8Array(700_000), controller),
    Lock.acquire(store, "lock", controller),
    Lock.acquire(store, "lock", controller),
    channel.send(2, controller),
  ].map(wait => errorOf(() => wait));
  controller.abort();
  expect((await Promise.all(waits)).map(error => error?.code)).toEqual(waits.map(() => "ERR_PLASMID_ABORTED"));
});

test("a call without options refuses an extra argument, and changes nothing", async () => {
  const store = freshStore();
  using cache = openCache();
  using channel = Channel.open(store, "channel");
  const ref = store.put(1);
  cache.set("key", 1, { tags: ["a"] });
  await channel.sendMany([1, 2]);
  const call = (target: object, method: string, ...args: unknown[]) =>
    expect(() => Reflect.get(target, method).apply(target, args), method).toThrow(InvalidArgumentError);
  call(cache, "clear", "other/");
  call(cache, "expire", "key", 5000);
  call(cache, "deleteByTag", "a", "b");
  call(cache, "expireByTag", "a", "b", "c");
  call(cache, "namespace", "tokens", { ttl: 20 });
  call(cache, "set", "key", 2, new Date());
  call(channel, "purge", { state: "delayed" });
  call(store, "pin", ref, { ttl: 20 });
  expect(() => Reflect.construct(SharedCounter, [store, "counter", { initial: 5 }])).toThrow(InvalidArgumentError);
  expect([cache.get("key"), channel.length]).toEqual([1, 2]);
  expect(() => store.unpin(ref)).toThrow(NotPinnedError);
  channel.end();
  const errors: unknown[] = [];
  await channel.each((_, job) =>
    errorOf(() => Reflect.apply(job.extend, job, ["1h"])).then(error => errors.push(error)),
  );
  expect(errors).toEqual([expect.any(InvalidArgumentError), expect.any(InvalidArgumentError)]);
  for (const tags of [["a"], new Set(["a"])]) tags.forEach(cache.deleteByTag, cache);
  expect(cache.has("key")).toBe(false);
});

test("the adapters pass on none of the options of their hosts", async () => {
  const keyv = new Keyv({
    store: new KeyvPlasmid({ name: freshName(), ...temporary }),
    namespace: "users",
    ttl: 3_600_000,
  });
  await keyv.set("key", 1);
  expect(await keyv.get("key")).toBe(1);
  await keyv.disconnect();
  const mount = { driver: "plasmid-store/unstorage", name: freshName(), ...temporary };
  const storage = createStorage({ driver: plasmidDriver(mount) });
  await storage.setItem("key", 1, { ttl: 3600, headers: {} });
  expect(await storage.getItem("key")).toBe(1);
  await storage.dispose();
});
