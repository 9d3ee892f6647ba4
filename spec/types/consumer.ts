/** A program that uses every entry. Each TypeScript of package-types.spec.ts has to infer the same types in it. */
import {
  AbortedError,
  type DecodeError,
  type Draft,
  type Lease,
  ObjectRef,
  type OpenOptions,
  PlasmidError,
  Store,
  type StoreEvent,
} from "plasmid-store";
import { type ApacheArrow, useArrow } from "plasmid-store/arrow";
import { Cache, type CacheStats } from "plasmid-store/cache";
import "plasmid-store/capture";
import { Channel, type Job } from "plasmid-store/channel";
import { connect, type NodeInfo } from "plasmid-store/cluster";
import * as codec from "plasmid-store/codec";
import { SharedList, SharedMap, SharedSet } from "plasmid-store/collections";
import { KeyvPlasmid } from "plasmid-store/keyv";
import { load, save } from "plasmid-store/snapshot";
import { Counter, Lock, type Permit, type RateLimit, RateLimiter, Semaphore } from "plasmid-store/sync";
import {
  type ActorProxy,
  actor,
  type BoundTask,
  type MapOptions,
  type OrRef,
  Pool,
  type RefStream,
  type SubmitOptions,
  type Submitted,
  type Task,
  task,
} from "plasmid-store/tasks";
import { fromNpy, type Tensor, toNpy } from "plasmid-store/tensor";
import { plasmidDriver } from "plasmid-store/unstorage";

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
/** Fails to compile unless `T` is exactly the type of the argument. */
function expectType<T>() {
  return <A>(_value: A, ..._error: Same<A, T> extends true ? [] : ["another type", A]) => {};
}

interface Features {
  rows: Float64Array;
  made: Date;
}

export async function useCache(made: Date) {
  using cache = Cache.open<Features>("features", { capacity: "64MiB", ttl: "1m", jitter: 0.1 });
  const compute = async () => ({ rows: new Float64Array(10), made });
  expectType<Features>()(await cache.getOrSet("latest", compute, { grace: "10m", tags: ["features"] }));
  // @ts-expect-error: the cache's type argument still applies
  await cache.getOrSet("latest", () => 1);
  expectType<number | null>()(await Cache.open<number | null>("counts").getOrSet("none", () => null));
  expectType<Date>()(await Cache.open("any").getOrSet("made", async () => made, { ttl: date => date.getTime() }));
  await cache.getOrSet("latest", () => new Promise(resolve => resolve(compute())));
  cache satisfies Cache;
  expectType<Features | undefined>()(cache.get("latest"));
  expectType<Cache<Date>>()(cache.namespace<Date>("times"));
  expectType<CacheStats>()(cache.stats());
  const adapter = new KeyvPlasmid({ name: "sessions" });
  expectType<Promise<boolean>>()(adapter.set("key", 1, 1000));
  expectType<string[]>()(plasmidDriver({ name: "pages" }).getKeys());
}

export async function useStore(features: Features, signal: AbortSignal, options: OpenOptions = { capacity: "64MiB" }) {
  using store = Store.open("models", options);
  const ref = store.put(features, { name: "features", pin: "name" });
  expectType<ObjectRef<Features>>()(ref);
  expectType<Features>()(await store.get(ref));
  expectType<Features[]>()(await store.get([ref], { timeout: 10, signal }));
  // Refs to values of different types.
  const made = store.put(new Date());
  expectType<[Features, Date]>()(await store.get([ref, made]));
  expectType<[Date, Features, unknown]>()(store.getSync([made, ref, "a name"]));
  expectType<Features | Date>()(await store.get(Math.random() < 0.5 ? ref : made));
  expectType<Features | undefined>()(store.peek(ref));
  expectType<ObjectRef<Date>>()(store.parse<Date>(ref.export({ ttl: 1000 })));

  using draft = store.allocate(Float32Array, 1000);
  expectType<Draft<Float32Array<ArrayBuffer>>>()(draft);
  using table = store.allocate({ time: [Float64Array, 10], place: { x: [Int32Array, 10] } });
  expectType<Int32Array<ArrayBuffer>>()(table.view.place.x);
  using lease = store.lease(ref);
  expectType<Lease<Features>>()(lease);
  expectType<number>()(lease.use(({ rows }) => rows.length));
  expectType<Promise<Date>>()(lease.use(async ({ made }) => made));

  await using events = store.subscribe({ kinds: ["seal"] });
  for await (const event of events) {
    expectType<StoreEvent>()(event);
    if (event.kind === "gap") expectType<number>()(event.missed);
  }
}

export async function useLocks(store: Store, signal: AbortSignal) {
  using lock = await Lock.acquire(store, "migrate", { timeout: 1000, signal });
  expectType<Lock>()(lock);
  expectType<number>()(lock.token);
  using tried = Lock.tryAcquire(store, "sweep");
  expectType<Lock | undefined>()(tried);
  using permit = await new Semaphore(store, "gpu", { permits: 2 }).acquire({ permits: 2 });
  expectType<Permit>()(permit);
  expectType<bigint>()(new Counter(store, "hits").add(1n));
  expectType<RateLimit>()(new RateLimiter(store, "api", { limit: 100, window: "1m" }).take("ann"));
}

declare const meta: ImportMeta;
export const lengthOf = task(meta, "lengthOf", async ({ rows }: Features) => rows.length);
const partsOf = (text: string): [string, number] => [text, text.length];
export const parts = task(meta, "parts", partsOf, { returns: 2 });
// @ts-expect-error: the function returns two values.
export const threeParts = task(meta, "threeParts", partsOf, { returns: 3 });
export const count = task(meta, "count", function* (to: number) {
  for (let i = 0; i < to; i++) yield i;
});
export const ends = task(meta, "ends", (): never => {
  throw new Error("it never returns");
});
expectType<ObjectRef<never>>()(ends.submit());
const manyOf = () => [1, 2, 3];
export const many = task(meta, "many", manyOf, { returns: 10_000 });
expectType<ObjectRef<number>[]>()(many.submit());
export const Visits = actor(
  meta,
  "Visits",
  class {
    readonly pages: string[];
    constructor(first: string) {
      this.pages = [first];
    }
    add(page: string): number {
      return this.pages.push(page);
    }
  },
);

class Scorer {
  private constructor() {}
  static async load(_path: string): Promise<Scorer> {
    return new Scorer();
  }
  predict(rows: number[]): number {
    return rows.length;
  }
  async *tokens(text: string): AsyncGenerator<string> {
    yield text;
  }
}
export const Model = actor(meta, "Model", Scorer, { create: Scorer.load });

export async function useModel(path: ObjectRef<string>) {
  await using model = await Model.create({ args: [path] });
  expectType<number>()(await model.predict([1]));
  for await (const token of model.tokens(path)) expectType<ObjectRef<string>>()(token);
  for await (const token of model.with({ timeout: 1 }).call.tokens("a")) expectType<ObjectRef<string>>()(token);
  // @ts-expect-error: `create` has a parameter.
  await Model.create();
  // @ts-expect-error: it is a string.
  await Model.create({ args: [1] });
}

export async function useTasks(ref: ObjectRef<Features>) {
  await using pool = await Pool.open("models", { workers: 1 });
  const length = lengthOf.submit(ref);
  expectType<ObjectRef<number>>()(length);
  expectType<number>()(await pool.get(length));
  expectType<number[]>()(await pool.get([length, length]));
  await using connected = await Pool.connect("models");
  expectType<[number, Features]>()(await connected.get([length, ref], { timeout: 10 }));
  expectType<[ObjectRef<string>, ObjectRef<number>]>()(parts.with({ pool: connected }).submit("a"));
  for await (const item of count.with({ pool, near: ref }).submit(3)) expectType<ObjectRef<number>>()(item);
  await using visits = await Visits.create({ args: ["/"] });
  expectType<number>()(await visits.add("/about"));
  expectType<ObjectRef<number>>()(visits.call.add("/about"));
  // @ts-expect-error: the constructor has a parameter.
  await Visits.create();
  // @ts-expect-error: an actor has only the methods of its class.
  visits.pages;
}

export async function useCallOptions(pool: Pool, options: SubmitOptions, mapOptions: MapOptions, n: number) {
  expectType<[ObjectRef<number>, ObjectRef<number>]>()(many.with({ returns: 2 }).submit());
  expectType<ObjectRef<number>[]>()(task(meta, "some", manyOf).with({ returns: n }).submit());
  expectType<ObjectRef<number>[]>()(task(meta, "defined", manyOf, { returns: n }).submit());
  expectType<ObjectRef<number>>()(lengthOf.with(options).submit(null as unknown as Features));
  expectType<[ObjectRef<string>, ObjectRef<number>]>()(parts.with(options).submit("a"));
  // @ts-expect-error: the function returns two values.
  parts.with({ returns: 3 });
  const repeat = task(meta, "repeat", (text: string, times: number, end?: string) => text.repeat(times) + end);
  expectType<string[]>()(await pool.map(repeat, ["a"], { args: [pool.store.put(2)], chunk: 2 }));
  expectType<string[]>()(await pool.map(repeat.with(options), ["a"], { args: [2, "."] }));
  // @ts-expect-error: the argument has another type.
  await pool.map(repeat, ["a"], { args: ["2"] });
  const noParameter = task(meta, "none", () => 1);
  expectType<number[]>()(await pool.map(noParameter, [1, 2], mapOptions));
  const optional = task(meta, "optional", (a?: number, b?: number) => (a ?? 0) + (b ?? 0));
  expectType<number[]>()(await pool.map(optional, [1, undefined]));
  const rest = task(meta, "rest", (...all: number[]) => all.length);
  expectType<number[]>()(await pool.map(rest, [1, 2]));
}

export async function useBatchJob(pool: Pool, lines: AsyncIterable<string>, refs: boolean) {
  class Scorer {
    static load = async (_path: string) => new Scorer();
    predict = async (features: Float32Array, _scale?: number) => features.length;
    scale = (features: Float32Array, by: number) => features.map(value => by * value);
  }
  const Model = actor(meta, "Model", Scorer, { create: Scorer.load });
  const prepare = task(meta, "prepare", (line: string) => Float32Array.of(line.length));
  await using models = await Model.createGroup({ size: 4, args: ["path"], restarts: 3, idempotent: true });
  expectType<ActorProxy<Scorer>[]>()([...models]);
  const features = pool.mapIterable(prepare, lines, { refs: true });
  expectType<AsyncGenerator<ObjectRef<Float32Array<ArrayBuffer>>, void>>()(features);
  expectType<AsyncGenerator<number, void>>()(pool.mapIterable(models.call.predict, features, { ordered: false }));
  expectType<number[]>()(await pool.map(models.with({ timeout: 1 }).predict, features, { args: [2] }));
  expectType<AsyncGenerator<number | ObjectRef<number>, void>>()(pool.mapIterable(models.predict, features, { refs }));
  pool.mapIterable(models.call.scale, features, { args: [pool.store.put(2)] });
  const words = task(meta, "words", async function* (line: string) {
    yield* line.split(" ");
  });
  const join = task(meta, "join", (parts: string[]) => parts.join(" ").length);
  const split = pool.mapIterable(words, ["a b"], { refs: true, onError: (error, line) => line.at(error.index) });
  expectType<AsyncGenerator<ObjectRef<string>, void>>()(split);
  const onError = (_: Error, batch: ObjectRef<string>[]) => batch.length;
  expectType<number[]>()(await pool.map(join, split, { batch: 8, onError }));
  // @ts-expect-error: without `batch`, each item must be an array.
  pool.mapIterable(join, ["a"]);
  // @ts-expect-error: with it, the function must take one.
  pool.mapIterable(words, ["a"], { batch: 8 });
  // @ts-expect-error: the method needs another argument.
  pool.mapIterable(models.call.scale, features);
  // @ts-expect-error: the argument has another type.
  pool.mapIterable(models.call.scale, features, { args: ["2"] });
  // @ts-expect-error: the items have another type.
  pool.mapIterable(models.call.predict, lines);
  // @ts-expect-error: the refs have another type.
  pool.mapIterable(models.call.predict, [pool.store.put("text")]);
  // @ts-expect-error: `load` needs its argument.
  await Model.createGroup({ size: 4 });
}

/** What resembles the calls in task-mistakes.ts, but works. */
export async function useRefParameters(pool: Pool, ref: ObjectRef<string>, nested: ObjectRef<ObjectRef<string>>) {
  task(meta, "outer", (inner: ObjectRef<string>) => inner).submit(nested);
  task(meta, "inside", (all: { ref: ObjectRef<string> }, more: ObjectRef[]) => [all, more]).submit({ ref }, [ref]);
  task(meta, "either", (text: OrRef<string>, other?: ObjectRef | null) => [text, other]).submit(ref, null);
  task(meta, "unknown", (a: unknown, b: object) => [a, b]).submit(ref, nested);
  const loose = task(meta, "loose", JSON.parse as (text: ReturnType<JSON["parse"]>) => ReturnType<JSON["parse"]>);
  await pool.map(loose, [await pool.run(loose, ref), await pool.run(ends)]);
  expectType<Set<number>>()(await pool.run(task(meta, "iterable", () => new Set([1]))));
  const annotated = task(meta, "annotated", async function* (): AsyncIterableIterator<string> {});
  expectType<RefStream<string>>()(annotated.submit());
}

export async function wrapAny<A extends unknown[], R>(pool: Pool, run: (...args: A) => R, args: A, refs: Submitted<A>) {
  const defined: Task<A, R> = task(meta, "wrapped", run);
  const bound: BoundTask<A, R> = defined.with({ timeout: 1 });
  const values: Awaited<R>[] = [await pool.run(defined, ...refs), await pool.run<A, R>(bound, ...refs)];
  return [values, defined.submit(...args), bound.submit(...refs)];
}

export async function wrapOne<T, R>(pool: Pool, one: Task<[T], R>, item: T, items: OrRef<T>[]): Promise<Awaited<R>[]> {
  one.submit(item);
  await pool.map<T, R>(one.with({ priority: 1 }), [item], { chunk: 2 });
  return [await pool.run(one, items[0]!), ...(await pool.map(one, items))];
}

export function wrapPool(pool: Pool): Pick<Pool, "run" | "map"> {
  return { run: (one, ...args) => pool.run(one, ...args), map: (one, items, options) => pool.map(one, items, options) };
}

export function wrapActor<T>(box: ActorProxy<{ swap(value: T): T }>, value: T): Promise<Awaited<T>> {
  return box.swap(value);
}

export async function useChannel(store: Store) {
  using jobs = Channel.open<Features>(store, "jobs", { mode: "queue", overflow: "wait" });
  expectType<Promise<void>>()(jobs.send({ rows: new Float64Array(1), made: new Date() }));
  // @ts-expect-error: the message has another type.
  jobs.trySend({ rows: 1 });
  for await (const job of jobs) expectType<Features>()(job);
  for await (const job of jobs.leased()) expectType<Job<Features>>()(job);
  await jobs.each(({ rows }) => rows.length, { concurrency: 2 });
}

export async function useNode(text: string) {
  using node = await connect("models");
  const ref = node.store.parse<Features>(text);
  expectType<Features>()(await node.get(ref));
  expectType<NodeInfo[]>()(await node.locations(ref));
}

export function nameOf(error: unknown): string {
  if (error instanceof AbortedError) expectType<"ERR_PLASMID_ABORTED">()(error.code);
  // Both entries have the same class.
  if (error instanceof codec.DecodeError) expectType<DecodeError>()(error);
  return error instanceof PlasmidError ? error.code : "";
}

export function useTables(arrow: ApacheArrow): void {
  useArrow(arrow, { useDate: true });
}

export function useCodec(tensor: Tensor<Float32Array>): void {
  const buffers: Uint8Array[] = [];
  const message = codec.encode({ tensor }, { buffers });
  expectType<Uint8Array<ArrayBuffer>>()(message);
  expectType<unknown>()(codec.decode(message, { buffers }));
  expectType<number>()(tensor.slice([0, 10], null).get(0, 1));
  expectType<Tensor>()(fromNpy(toNpy(tensor)));
  codec.registerSerializer(Date, { serialize: date => date.getTime(), deserialize: time => new Date(time) });
  // @ts-expect-error: programs cannot create refs.
  new ObjectRef();
}

/** A program that imports the package dynamically names its types in this way. */
export function keepAll(refs: ObjectRef[], kept: InstanceType<typeof ObjectRef>[]): void {
  kept.push(...refs);
}

export function useCollections(products: { sku: string; price: { net: number }; tags?: string[] }[]): void {
  const catalog = SharedMap.from(products.map(product => [product.sku, product]));
  expectType<number | undefined>()(catalog.getIn("sku-17", "price", "net"));
  expectType<string | undefined>()(catalog.getIn("sku-17", "tags", 0));
  expectType<number[]>()([...SharedList.from(products).column("price", "net")]);
  // @ts-expect-error: there is no such field
  catalog.getIn("sku-17", "price", "gross");
  catalog satisfies ReadonlyMap<string, { sku: string }>;
  SharedSet.from(catalog.keys()) satisfies ReadonlySet<string>;
  catalog satisfies SharedMap;
  expectType<SharedSet<number>>()(SharedSet.from([2, 3]));
  const byPrice = SharedSet.from(
    products.map(product => [product.price.net, product.sku]),
    { sorted: true },
  );
  expectType<[number, string][]>()([...byPrice.range([10], [20], { reverse: true, limit: 5 })]);
  byPrice satisfies SharedSet;
  expectType<number>()(byPrice.countWithPrefix([10]));
  // @ts-expect-error: the elements are in the wrong order
  byPrice.has(["sku-17", 10]);
  // @ts-expect-error: arrays can't be nested
  SharedSet.from([[["DE"]]]);
  const sales = SharedMap.from([[["DE", 2024], { total: 7 }]]);
  expectType<number | undefined>()(sales.getIn(["DE", 2024], "total"));
  expectType<number | undefined>()(SharedMap.from({ sales }).getIn("sales", ["DE", 2024], "total"));
}

export async function snapshots(store: Store, cache: Cache<string>): Promise<void> {
  expectType<boolean>()((await load(store, "shop.save", { once: true })).loaded);
  await save(cache, "pages.save", { onProgress: ({ bytes }) => expectType<number>()(bytes) });
}

export async function useRefsOfPool(pool: Pool, count: ObjectRef<number>, name: ObjectRef<string>) {
  expectType<number[]>()(await pool.get<number>([count]));
  expectType<[number, string]>()(await pool.get([count, name]));
  // @ts-expect-error: a pool reads no names
  await pool.get("name");
  // @ts-expect-error: a ref has the type of its value
  count satisfies ObjectRef<string>;
  // @ts-expect-error: the value is only available from a store
  count.value;
}

/** A method of a union can be called only if its signatures can be merged. */
export async function useUnionOfCaches(cache: Cache<Error> | Cache<Date>, value: Error & Date) {
  (await cache.getOrSet("key", () => value)) satisfies Error | Date;
}

/** Helpers that are generic in the value, over caches with and without a type argument. */
export function useGenericHelpers<V>(untyped: Cache, typed: Cache<V>) {
  function cached<T>(key: string, f: () => Promise<T>): Promise<T> {
    return untyped.getOrSet(key, f);
  }
  function eager<T>(key: string, f: () => T): Promise<T> {
    return untyped.getOrSet(key, f);
  }
  function either<T>(key: string, f: () => T | Promise<T>, ttl: (value: T) => number): Promise<T> {
    return untyped.getOrSet(key, f, { ttl });
  }
  async function wrapped<T extends object>(key: string, f: (signal: AbortSignal) => Promise<T[]>): Promise<T[]> {
    return await untyped.namespace("lists").getOrSet(key, ({ signal }) => f(signal), { ttl: list => list.length });
  }
  function memoized<A extends unknown[], R>(f: (...args: A) => Promise<R>): (...args: A) => Promise<R> {
    return (...args) => untyped.getOrSet(JSON.stringify(args), async () => await f(...args));
  }
  function ofItsType(key: string, f: () => Promise<V>): Promise<V> {
    return typed.getOrSet(key, f);
  }
  expectType<Promise<number>>()(cached("one", async () => 1));
  return { eager, either, wrapped, memoized, ofItsType };
}
