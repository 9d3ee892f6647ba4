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
import { actor, Pool, task } from "plasmid-store/tasks";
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
