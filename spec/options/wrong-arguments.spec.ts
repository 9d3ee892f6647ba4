/** Whatever untyped code passes as an argument or an option, the error has a `code`. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import { useArrow } from "../../src/arrow/index.ts";
import { Cache } from "../../src/cache/index.ts";
import { Channel, listChannels } from "../../src/channel/index.ts";
import * as codec from "../../src/codec/index.ts";
import { SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { ObjectRef, Store } from "../../src/index.ts";
import { KeyvPlasmid } from "../../src/keyv/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Counter, Lock, listLocks, RateLimiter, Semaphore } from "../../src/sync/index.ts";
import { Actor, actor, onWorkerStop, Pool, propagateContext, task } from "../../src/tasks/index.ts";
import { fromNpy, Tensor, toNpy } from "../../src/tensor/index.ts";
import { plasmidDriver } from "../../src/unstorage/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import * as tasks from "../tasks/defined.ts";

cleanUpAfterEach();

const restore = new DisposableStack();
beforeAll(() => {
  restore.use(spyOn(console, "log").mockImplementation(() => undefined));
  // For the stores that are opened without their options.
  const before = process.env.PLASMID_DIRECTORY;
  process.env.PLASMID_DIRECTORY = directory;
  restore.defer(() => {
    if (before === undefined) delete process.env.PLASMID_DIRECTORY;
    else process.env.PLASMID_DIRECTORY = before;
  });
});
afterAll(() => restore.dispose());

/** Leaves out symbols and bigints, for which the engine itself throws when it converts one to a number or string. */
const WRONG: readonly unknown[] = [undefined, null, true, -1, 1.5, "?", {}, [null], () => {}];

/** Stands for an object of options. Each option that the call reads from it also gets the wrong values. */
class Options {
  readonly valid: object;

  constructor(valid: object = {}) {
    this.valid = valid;
  }
}

const OPTIONS = new Options();

/** Valid arguments by method. A function returns one that can be used only once. */
type Calls = Record<string, readonly unknown[] | (() => readonly unknown[])>;

/** Calls each method with one argument or option replaced at a time. Returns the errors that have no code. */
async function uncoded(owner: object, calls: Calls): Promise<string[]> {
  const found = new Map<string, string>();
  for (const [method, given] of Object.entries(calls)) {
    const argumentsOf = typeof given === "function" ? given : () => given;
    const call = async (position: number, value: unknown, label: string) => {
      const args = argumentsOf().map(each => (each instanceof Options ? each.valid : each));
      const report = (error: NodeJS.ErrnoException) => {
        if (!error.code?.startsWith?.("ERR_PLASMID_"))
          found.set(`${method} ${label} ${error.name}`, `${method} ${label}: ${error.stack}`);
      };
      // Some calls are valid, and wait until the store is closed.
      const ended = settle(() => Reflect.apply(Reflect.get(owner, method), owner, args.with(position, value))).catch(
        report,
      );
      await Promise.race([ended, new Promise(setImmediate)]);
    };
    for (const [position, argument] of argumentsOf().entries()) {
      for (const value of WRONG) await call(position, value, `#${position}`);
      if (!(argument instanceof Options)) continue;
      const names = new Set<string>();
      const get = (valid: object, name: string | symbol) => {
        if (typeof name === "string") names.add(name);
        return Reflect.get(valid, name);
      };
      await call(position, new Proxy(argument.valid, { get }), "options");
      for (const name of names)
        for (const value of WRONG) await call(position, { ...argument.valid, [name]: value }, name);
    }
  }
  return [...found.values()];
}

/** Makes a call, starts the iterator that it returns, and releases what it has opened. */
async function settle(call: () => unknown): Promise<void> {
  const result = Object(await call());
  await result.next?.();
  await (result[Symbol.asyncDispose] ?? result[Symbol.dispose])?.call(result);
}

const create = <T extends new (...args: never[]) => object>(type: T) => ({
  new: (...args: unknown[]) => Reflect.construct(type, args),
});

const one = () => 1;
const temporary = { capacity: "4MiB", lifetime: "last-close", directory };

test("stores", async () => {
  const store = freshStore();
  const ref = store.put(1, { name: "one", pin: true });
  const found = [
    await uncoded(Store, {
      open: () => [freshName(), new Options(temporary)],
      destroy: ["none", new Options({ directory })],
      list: [OPTIONS],
    }),
    await uncoded(ObjectRef, { parse: [String(ref)] }),
    await uncoded(ref, { export: [OPTIONS], equals: [ref] }),
    await uncoded({ use: (work: never) => store.lease("one").use(work) }, { use: [one] }),
    await uncoded(store, {
      put: [1, OPTIONS],
      putMany: [[1], OPTIONS],
      putAsync: [1, OPTIONS],
      update: ["two", one, OPTIONS],
      updateAsync: ["two", one, OPTIONS],
      allocate: [Uint8Array, 1, OPTIONS],
      allocateUnsafe: [{ a: [Uint8Array, 1] }, OPTIONS],
      allocateAsync: [Uint8Array, 1, OPTIONS],
      get: ["one", OPTIONS],
      getSync: ["one", new Options({ timeout: 0 })],
      peek: ["one"],
      lease: ["one"],
      follow: ["one", OPTIONS],
      current: ["one", OPTIONS],
      wait: [["one"], OPTIONS],
      contains: ["one"],
      find: ["one"],
      parse: [String(ref), OPTIONS],
      pin: ["one"],
      unpin: ["one"],
      touch: ["one"],
      free: ["one"],
      objects: [OPTIONS],
      holders: ["one"],
      subscribe: [OPTIONS],
      check: [OPTIONS],
      trim: [OPTIONS],
      resize: ["16MiB"],
    }),
  ];
  expect(found.flat()).toEqual([]);
});

test("the codec", async () => {
  class Point {}
  const bytes = codec.encode([1]);
  const serializer = { serialize: one, deserialize: () => new Point() };
  const found = [
    await uncoded(codec, {
      encode: [1, OPTIONS],
      encodeAsync: [1, OPTIONS],
      decode: [bytes, OPTIONS],
      explain: [1, OPTIONS],
      inspectSerializability: [1, OPTIONS],
      capture: [() => 2, () => ({}), () => ({})],
      scope: [() => ({}), () => ({})],
      register: ["wrong-arguments", Point],
      unregister: ["wrong-arguments"],
      registerModule: ["wrong-arguments", {}],
      unregisterModule: ["wrong-arguments"],
      registerSerializer: [Point, new Options(serializer)],
      deregisterSerializer: [Point],
    }),
    await uncoded(create(codec.Encoder), { new: [OPTIONS] }),
    await uncoded(create(codec.Decoder), { new: [OPTIONS] }),
    await uncoded(new codec.Encoder(), { encodeInto: [1, new Uint8Array(9)] }),
    await uncoded(new codec.Decoder(), { decode: [bytes, [], []], decodeFrom: [bytes, 0, bytes.length, [], []] }),
  ];
  expect(found.flat()).toEqual([]);
});

test("a wrong message stays a TypeError, and unregisterModule(null) keeps the registered names", () => {
  expect(() => codec.decode("a" as never)).toThrow(TypeError);
  const Kept = codec.register("wrong-arguments.Kept", class {});
  codec.unregisterModule(null as never);
  expect(codec.decode(codec.encode(new Kept()))).toBeInstanceOf(Kept);
});

test("collections and tensors", async () => {
  const ordered = {
    has: ["a"],
    forEach: [one],
    range: ["a", "b", OPTIONS],
    withPrefix: ["a", OPTIONS],
    count: ["a", "b"],
    countWithPrefix: ["a"],
    floor: ["a"],
    ceiling: ["a"],
    without: [["a"]],
  };
  const setMethods = [
    "union",
    "intersection",
    "difference",
    "symmetricDifference",
    "isSubsetOf",
    "isSupersetOf",
    "isDisjointFrom",
  ];
  const tensor = new Tensor(new Float32Array(4), [2, 2]);
  const found = [
    await uncoded(SharedList, { from: [[1], one], fromAsync: [[1], one] }),
    await uncoded(SharedMap, { from: [[["a", 1]], OPTIONS], fromAsync: [[["a", 1]], OPTIONS] }),
    await uncoded(SharedSet, { from: [["a"], OPTIONS], fromAsync: [["a"], OPTIONS] }),
    await uncoded(SharedList.from([{ a: 1 }]), { at: [0], getIn: [0, "a"], slice: [0, 1], column: ["a"] }),
    await uncoded(SharedMap.from([["a", { a: 1 }]], { sorted: true }), {
      ...ordered,
      get: ["a"],
      getIn: ["a", "a"],
      with: [[["b", 1]]],
    }),
    await uncoded(SharedSet.from(["a"], { sorted: true }), {
      ...ordered,
      with: [["b"]],
      ...Object.fromEntries(setMethods.map(name => [name, [new Set()]])),
    }),
    await uncoded(create(Tensor), { new: [tensor.data, [2, 2], [2, 1], "float32"] }),
    await uncoded(tensor, { get: [0, 0], slice: [[0, 1]], transpose: [1, 0], reshape: [4] }),
    await uncoded(
      { fromNpy, toNpy, useArrow },
      { fromNpy: [toNpy(tensor)], toNpy: [tensor], useArrow: [flechette, OPTIONS] },
    ),
  ];
  expect(found.flat()).toEqual([]);
});

test("caches, their adapters and snapshots", async () => {
  using folder = temporaryFolder("wrong-arguments");
  const file = join(folder.path, "saved");
  const name = freshName();
  using cache = Cache.open(name, temporary as object);
  const keyv = new KeyvPlasmid({ name, directory });
  const driver = plasmidDriver({ name, directory });
  const key = ["a"];
  await save(cache, file);
  const found = [
    await uncoded(Cache, {
      open: () => [freshName(), new Options(temporary)],
      destroy: ["none", new Options({ directory })],
    }),
    await uncoded(cache, {
      get: key,
      entry: key,
      has: key,
      remainingTtl: key,
      delete: key,
      expire: key,
      deleteByTag: key,
      expireByTag: key,
      keys: key,
      namespace: key,
      set: ["a", 1, OPTIONS],
      update: ["a", one, OPTIONS],
      getOrSet: () => [freshName(), one, OPTIONS],
    }),
    await uncoded(
      { ...create(KeyvPlasmid), plasmidDriver },
      { new: [new Options({ name, directory })], plasmidDriver: [new Options({ name, directory })] },
    ),
    await uncoded(keyv, {
      get: key,
      getMany: [key],
      set: ["a", 1, 1],
      setMany: [[{ key: "a", value: 1 }]],
      has: key,
      hasMany: [key],
      delete: key,
      deleteMany: [key],
    }),
    await uncoded(driver, {
      getItem: key,
      hasItem: key,
      setItem: ["a", "b", OPTIONS],
      removeItem: key,
      getKeys: key,
      clear: key,
    }),
    await uncoded(
      { save: (from: never, to: never, options: never) => save(from, to === "?" ? file : to, options), load },
      { load: [cache, file, OPTIONS], save: [cache, file, OPTIONS] },
    ),
  ];
  await keyv.disconnect();
  driver.dispose();
  expect(found.flat()).toEqual([]);
});

test("channels and locks", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "jobs");
  using leased = Channel.open(store, "leased");
  leased.trySend(1);
  const job = (await leased.leased().next()).value!;
  const limiter = { limit: 1, window: 1000 };
  const found = [
    await uncoded(Channel, { open: () => [store, freshName(), OPTIONS], destroy: [store, "none"] }),
    await uncoded(channel, {
      send: [1, OPTIONS],
      sendMany: [[1], OPTIONS],
      trySend: [1, OPTIONS],
      peek: [OPTIONS],
      requeue: [OPTIONS],
      leased: [OPTIONS],
      each: [one, OPTIONS],
    }),
    await uncoded(job, { retry: [OPTIONS] }),
    await uncoded({ listChannels, listLocks }, { listChannels: [store], listLocks: [store] }),
    await uncoded(Lock, { acquire: [store, "lock", OPTIONS], tryAcquire: [store, "lock"] }),
    await uncoded(create(Counter), { new: [store, "counter"] }),
    await uncoded(new Counter(store, "counter"), { add: [1], compareAndSet: [1, 2] }),
    await uncoded(create(Semaphore), { new: [store, "semaphore", new Options({ permits: 1 })] }),
    await uncoded(new Semaphore(store, "semaphore", { permits: 1 }), { acquire: [OPTIONS], tryAcquire: [OPTIONS] }),
    await uncoded(create(RateLimiter), { new: [store, "limiter", new Options(limiter)] }),
    await uncoded(new RateLimiter(store, "limiter", limiter), { take: ["a", 1], peek: ["a", 1], reset: ["a"] }),
  ];
  expect(found.flat()).toEqual([]);
});

test("tasks", async () => {
  const inline = { ...temporary, workers: 0 };
  await using pool = await Pool.open(freshName(), inline as object);
  const ref = pool.store.put(1);
  const propagator = { capture: one, restore: (_: unknown, run: () => unknown) => run() };
  const found = [
    await uncoded(
      { task, actor, onWorkerStop, propagateContext },
      {
        task: () => [import.meta, freshName(), one, OPTIONS],
        actor: [import.meta, "Empty", class {}],
        onWorkerStop: [one],
        propagateContext: ["name", new Options(propagator)],
      },
    ),
    await uncoded(pool, {
      get: [ref, OPTIONS],
      run: [tasks.add, 1, 2],
      map: [tasks.wrap, [1], OPTIONS],
      mapIterable: [tasks.wrap, [1], OPTIONS],
      asCompleted: [[ref], OPTIONS],
      cancel: [ref],
    }),
    await uncoded({ with: (options: never) => tasks.add.with(options).submit(1, 2) }, { with: [OPTIONS] }),
    await uncoded(tasks.Counter, {
      lookup: ["none", OPTIONS],
    }),
    await uncoded(Actor, { list: [OPTIONS] }),
    await uncoded(pool, { close: [OPTIONS] }),
  ];
  // Valid calls of these start processes.
  await expect(tasks.Counter.create(null as never)).rejects.toThrow("No pool is open");
  await expect(Pool.open("", null as never)).rejects.toMatchObject({ code: "ERR_PLASMID_BAD_NAME" });
  expect(found.flat()).toEqual([]);
});
