/** Every time and size in the public API can be given as a string. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Cache, type CacheOptions } from "../../src/cache/index.ts";
import { Channel, ChannelFullError } from "../../src/channel/index.ts";
import { Decoder, decode, Encoder, encode, explain } from "../../src/codec/index.ts";
import { InvalidArgumentError, StoreFullError, TimedOutError } from "../../src/index.ts";
import { Lock, RateLimiter, Semaphore } from "../../src/sync/index.ts";
import { Pool, type PoolOptions, TaskCancelledError, task } from "../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { until } from "../support/until.ts";
import { add, Counter, pidOf, sleep } from "../tasks/defined.ts";
import { type Input, inputsIn, pathsOf, publicInputs } from "./declarations.ts";

cleanUpAfterEach();

const temporary = { capacity: "16MiB", lifetime: "last-close", directory } as const;
const openCache = (options?: CacheOptions) => Cache.open(freshName(), { ...temporary, ...options });
const openPool = (options: PoolOptions) => Pool.open(freshName(), { ...temporary, ...options });
const never = () => new Promise<never>(() => {});
const soon = { timeout: "2ms" };
const bytes = new Uint8Array(2048);

/** Passes a string to each input, and checks its effect. */
const CASES: Record<string, () => unknown> = {
  async "WaitOptions.timeout"() {
    const store = freshStore({ capacity: "1MiB" });
    await expect(store.get("missing", soon)).rejects.toThrow(TimedOutError);
    await expect(store.get(["missing"], soon)).rejects.toThrow(TimedOutError);
    expect(() => store.getSync("missing", soon)).toThrow(TimedOutError);
    expect(() => store.getSync(["missing"], soon)).toThrow(TimedOutError);
    expect((await store.wait(["missing"], soon)).pending).toEqual(["missing"]);

    using _lock = await Lock.acquire(store, "lock");
    await expect(Lock.acquire(store, "lock", soon)).rejects.toThrow(TimedOutError);
    const semaphore = new Semaphore(store, "semaphore", { permits: 1 });
    using _permit = await semaphore.acquire();
    await expect(semaphore.acquire(soon)).rejects.toThrow(TimedOutError);

    using channel = Channel.open(store, "channel", { capacity: 1 });
    await channel.send(1);
    await expect(channel.send(2, soon)).rejects.toThrow(ChannelFullError);
    await expect(channel.sendMany([2], soon)).rejects.toThrow(ChannelFullError);

    store.put(new Uint8Array(600_000), { pin: true });
    await expect(store.putAsync(new Uint8Array(600_000), soon)).rejects.toThrow(StoreFullError);
    await expect(store.allocateAsync(Uint8Array, 600_000, soon)).rejects.toThrow(StoreFullError);
  },
  "DelayOptions.delay"() {
    using channel = Channel.open(freshStore(), "channel");
    expect([channel.trySend(1, { delay: "1h" }), channel.delayed]).toEqual([true, 1]);
  },
  async "LeaseOptions.leaseTimeout"() {
    using channel = Channel.open(freshStore(), "channel");
    await channel.send(1);
    const onError = (error: unknown) => Promise.reject(error);
    await expect(channel.each(never, { leaseTimeout: "2ms", onError })).rejects.toThrow(TimedOutError);
  },
  async "StopOptions.timeout"() {
    using channel = Channel.open(freshStore(), "channel");
    await channel.send(1);
    const started = Promise.withResolvers<AbortSignal>();
    const consumer = channel.each((_, job) => Promise.all([started.resolve(job.signal), never()]));
    const signal = await started.promise;
    await consumer.stop(soon);
    expect(String(signal.reason)).toContain("2 ms");
  },
  async "ExportOptions.ttl"() {
    const store = freshStore();
    const [kept, expiring] = store.putMany([1, 2], { names: ["kept", "expiring"], pin: false });
    kept!.export({ ttl: "1h" });
    expiring!.export({ ttl: "1ms" });
    const pinned = () => [...store.objects()].filter(({ pins }) => pins > 0).map(({ name }) => name);
    await until(() => pinned().join() === "kept");
  },
  async "CurrentOptions.retireAfter"() {
    const store = freshStore();
    const publish = () => store.put(new Uint8Array(2 ** 20), { name: "live", replace: true, pin: "name" });
    publish();
    const current = await store.current<Uint8Array>("live", { retireAfter: "2ms" }).ready;
    const old = current.value;
    publish();
    await until(() => current.value !== old && old.length === 0);
  },
  "OpenOptions.lockTimeout"() {
    freshStore({ lockTimeout: "24d" });
    expect(() => freshStore({ lockTimeout: "25d" })).toThrow("to 2147483647");
  },
  "OpenOptions.fullTimeout"() {
    freshStore({ fullTimeout: "24d" });
    expect(() => freshStore({ fullTimeout: "25d" })).toThrow("to 2147483647");
  },
  "OpenOptions.capacity": () => expect(freshStore({ capacity: "2MiB" }).stats().capacity).toBe(2 ** 21),
  "OpenOptions.quota": () => expect(freshStore({ quota: "1MiB" }).stats().quota).toBe(2 ** 20),
  "OpenOptions.privateViews"() {
    freshStore({ privateViews: "1MiB" });
    expect(() => freshStore({ privateViews: "much" })).toThrow(/"much".*for privateViews/);
  },
  "SpillOptions.limit"() {
    using folder = new TestFolder();
    const store = freshStore({ capacity: "1MiB", spill: { directories: folder.path, limit: "2MiB" } });
    expect(() => store.put(new Uint8Array(3e6))).toThrow("(spill.limit): 2097152 bytes");
  },
  "SpillOptions.fileBytes"() {
    using folder = new TestFolder();
    const open = (fileBytes: string) => freshStore({ spill: { directories: folder.path, fileBytes } });
    open("64KiB");
    expect(() => open("1KiB")).toThrow(InvalidArgumentError);
  },
  "Store.resize.capacity"() {
    const store = freshStore({ capacity: "1MiB" });
    store.resize("2MiB");
    expect(store.stats().capacity).toBe(2 ** 21);
  },

  "EncodeOptions.bufferThreshold"() {
    const count = (bufferThreshold: string, buffers: Uint8Array[] = []) =>
      encode(bytes, { buffers, bufferThreshold }) && buffers.length;
    expect(["2KiB", "3KiB", "2048"].map(text => count(text))).toEqual([1, 0, 1]);
  },
  "EncoderOptions.bufferThreshold": () => expect(new Encoder({ bufferThreshold: "4KiB" }).bufferThreshold).toBe(4096),
  "ExplainOptions.bufferThreshold"() {
    expect(["2KiB", "3KiB"].map(bufferThreshold => explain(bytes, { bufferThreshold }).shared)).toEqual([2048, 0]);
  },
  "DecoderOptions.maxWork"() {
    const costly = encode(new RegExp(Array.from({ length: 500 }, (_, i) => `(?<g${i}>a)`).join("")));
    expect(new Decoder({ maxWork: "1m" }).decode(costly)).toBeInstanceOf(RegExp);
    expect(() => decode(costly, { maxWork: "0s" })).toThrow("would take too long");
  },

  "CacheOptions.capacity"() {
    using cache = openCache({ capacity: "8MiB" });
    expect(cache.stats().capacity).toBe(2 ** 23);
  },
  "CacheOptions.decodedBytes"() {
    const isReused = (decodedBytes: string) => {
      using cache = openCache({ decoded: "shared", decodedBytes });
      cache.set("key", { text: "x".repeat(2000) });
      for (let i = 0; i < 10; i++) cache.get("key");
      return Object.is(cache.get("key"), cache.get("key"));
    };
    expect(["1MiB", "1KiB"].map(isReused)).toEqual([true, false]);
  },
  "SetOptions.ttl"() {
    using cache = openCache();
    cache.set("key", 1, { ttl: "1d" });
    expect(Math.round(cache.remainingTtl("key")! / 3_600_000)).toBe(24);
  },
  "SetOptions.grace"() {
    using cache = openCache();
    cache.set("key", 1, { ttl: 0, grace: "1h" });
    expect(cache.entry("key")?.isStale).toBe(true);
  },
  async "GetOrSetOptions.timeout"() {
    using cache = openCache();
    cache.set("key", "stale", { ttl: 0, grace: "1h" });
    expect(await cache.getOrSet("key", never, { timeout: "2ms" })).toBe("stale");
  },
  async "GetOrSetOptions.hardTimeout"() {
    using cache = openCache();
    await expect(cache.getOrSet("key", never, { hardTimeout: "2ms" })).rejects.toThrow(TimedOutError);
  },
  async "GetOrSetOptions.errorTtl"() {
    using cache = openCache({ errorTtl: "1h" });
    await expect(cache.getOrSet("key", () => Promise.reject(new Error("down")))).rejects.toThrow("down");
    await expect(cache.getOrSet("key", () => 1)).rejects.toThrow("down");
  },
  "RateLimiterOptions.window"() {
    expect(new RateLimiter(freshStore(), "limiter", { limit: 1, window: "2m" }).windowMs).toBe(120_000);
  },

  async "SubmitOptions.timeout"() {
    await using pool = await openPool({ workers: 1 });
    await expect(pool.run(sleep.with(soon), 60_000)).rejects.toThrow("longer than 2 ms");
  },
  async "CloseOptions.timeout"() {
    await using pool = await openPool({ workers: 1 });
    const ref = sleep.submit(60_000);
    await pool.close({ drain: true, ...soon });
    await expect(pool.get(ref)).rejects.toThrow(TaskCancelledError);
  },
  async "MapOptions.timeout"() {
    await using pool = await openPool({ workers: 1 });
    await expect(pool.map(sleep, [60_000], soon)).rejects.toThrow("longer than 2 ms");
  },
  async "ActorCallOptions.timeout"() {
    await using _pool = await openPool({ workers: 1 });
    const counter = await Counter.create();
    await expect(counter.with(soon).wait()).rejects.toThrow(TaskCancelledError);
  },
  async "TaskOptions.retryDelay"() {
    await using pool = await openPool({ workers: 1 });
    const retried = task(import.meta, "retried", () => 7, { retryDelay: "1.5s", code: true });
    expect(retried.options.retryDelayMs).toBe(1500);
    expect(await pool.run(retried)).toBe(7);
  },
  async "PoolOptions.maxMemory"() {
    await using pool = await openPool({ workers: 1, maxMemory: "1MiB" });
    const first = await pool.run(pidOf);
    await until(async () => (await pool.run(pidOf)) !== first);
  },
  async "WorkerRange.idle"() {
    await using pool = await openPool({ workers: { max: 1, idle: "5ms" } });
    const pid = await pool.run(pidOf);
    await until(async () => !(await Bun.file(`/proc/${pid}/stat`).exists()));
  },
  async "ConnectOptions.timeout"() {
    using folder = new TestFolder();
    await expect(Pool.connect("main", { directory: folder.path, timeout: "5ms" })).rejects.toThrow("server answers");
  },
  async "ConnectOptions.reconnectTimeout"() {
    using folder = new TestFolder();
    const modules = join(import.meta.dir, "..", "tasks");
    const server = await ServeProcess.start(folder.path, [
      "--capacity",
      "16MiB",
      "--workers",
      "0-1",
      "--modules",
      modules,
    ]);
    await using pool = await Pool.connect("main", { directory: folder.path, reconnectTimeout: "5ms" }).finally(() =>
      server[Symbol.asyncDispose](),
    );
    await until(() => !pool.isConnected);
    await expect(pool.run(add, 1, 2)).rejects.toThrow("5 ms");
  },
};

describe("a string is accepted by", () => {
  for (const [path, check] of Object.entries(CASES)) test(path, async () => void (await check()));
});

test("no option has a unit of time in its name", () => {
  expect(pathsOf(publicInputs().filter(({ name }) => name.endsWith("Ms")))).toEqual([]);
});

const takesUnit = ({ type }: Input) => /\b(Duration|Size)\b/.test(type);

/** Whether the input seems to be a time or a size, and is typed as a plain number. */
function lacksUnit(input: Input): boolean {
  const isNamedSo = /(Ms|Bytes|Seconds|Memory|Size)$|[tT](tl|imeout)|[dD](elay|uration)|[iI]nterval/.test(input.name);
  const isDescribedSo = /\b(milliseconds|seconds|in bytes|many bytes)\b/i.test(input.doc);
  return /^number\b/.test(input.type) && !takesUnit(input) && (isNamedSo || isDescribedSo);
}

/** Signatures that Keyv and unstorage dictate, and constructors that only take what they report. */
const NOT_OPTIONS = /^(KeyvPlasmid|plasmidDriver|Explanation|\w+Error)\./;

test("no public time or size is typed as a plain number", () => {
  expect(pathsOf(publicInputs().filter(lacksUnit)).filter(path => !NOT_OPTIONS.test(path))).toEqual([]);
  const bad = `export declare function wait(delay: number, options?: { idleMs?: number; count?: number }): void;
    export interface AOptions {
      /** In bytes. */
      limit?: number;
      ttl?: Duration;
    }`;
  expect(pathsOf(inputsIn(bad).filter(lacksUnit))).toEqual(["AOptions.limit", "wait.delay", "wait.options.idleMs"]);
});

test("each public time and size has a case above", () => {
  const inputs = publicInputs().filter(input => takesUnit(input) && !input.type.includes("{"));
  expect(pathsOf(inputs).filter(path => !NOT_OPTIONS.test(path))).toEqual(Object.keys(CASES).sort());
});

test("a malformed string is refused with the name of its option", async () => {
  const store = freshStore();
  await expect(store.get("missing", { timeout: "5 parsecs" })).rejects.toThrow('timeout is "5 parsecs"');
  expect(() => store.put(1).export({ ttl: "5MiB" })).toThrow('ttl is "5MiB"');
  await expect(openPool({ maxMemory: "5s" })).rejects.toThrow(/"5s".*for maxMemory/);
  await expect(openPool({ maxMemory: "0MiB" })).rejects.toThrow(InvalidArgumentError);
});
