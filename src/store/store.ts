import { checkOptions, refuseNew, shown, warnOnce } from "../base/arguments.ts";
import type { HolderSummary } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { markClass } from "../engine/hot-reload.ts";
import { Segment } from "../native/segment.ts";
import type { CodecMode } from "../object/object-codec.ts";
import { localText, ObjectRef } from "../object/ref.ts";
import { CallSites, callerOf } from "./admin/call-sites.ts";
import { directoryOf, listStores } from "./admin/directory.ts";
import { keepIfDropped } from "./admin/dropped-stores.ts";
import { type Holder, holderRows, holdersOf, holdersOfTarget } from "./admin/holders.ts";
import { type ObjectInfo, printableObjectsOf } from "./admin/object-info.ts";
import { openSegment } from "./admin/open.ts";
import { CHECK_OPTION_NAMES, type CheckOptions, requirePayloads } from "./admin/payloads.ts";
import { resizeStore } from "./admin/resize.ts";
import { type StoreStats, statsOf } from "./admin/stats.ts";
import { type TrimOptions, trimHeap } from "./admin/trim.ts";
import { type Usage, usageBySite, usageOf } from "./admin/usage.ts";
import type { Current } from "./follow/current.ts";
import type { Follower, FollowOptions } from "./follow/follower.ts";
import { Following } from "./follow/following.ts";
import { StoreInternals, type StoreSettings } from "./internals.ts";
import { checkStoreName } from "./name.ts";
import {
  fullTimeoutOf,
  type OpenOptions,
  PUT_MANY_OPTION_NAMES,
  PUT_OPTION_NAMES,
  type PutOptions,
  privateViewsOf,
} from "./options.ts";
import { Lease } from "./read/lease.ts";
import { ReadMode, type Resolver } from "./read/resolver.ts";
import type { Refs } from "./refs.ts";
import type { Size } from "./size.ts";
import type { Target, ValueOf } from "./target.ts";
import { PUT_ASYNC_TIMEOUT_MS } from "./timeouts.ts";
import { type SubscribeOptions, Subscription } from "./wait/subscription.ts";
import { checkSignal, checkTimeout, checkWaitOptions, timeoutOf, type WaitOptions } from "./wait/wait-options.ts";
import { askedDraft } from "./write/asked-draft.ts";
import type { Draft, View, ViewConstructor } from "./write/draft.ts";
import type { DraftLayout, ViewsOf } from "./write/draft-layout.ts";
import { publisherOf } from "./write/publisher.ts";
import type { Writer } from "./write/writer.ts";

const PUT_OPTIONS = '{ name: "rows" }';
const DIRECTORY_OPTIONS = '{ directory: "/run/team" }';
const GET_OPTION_NAMES = new OptionNames<WaitOptions>("get", { timeoutMs: 1, signal: 1 });
const WAIT_OPTION_NAMES = new OptionNames<WaitOptions & { count?: number }>("wait", {
  timeoutMs: 1,
  signal: 1,
  count: 1,
});
const PARSE_OPTION_NAMES = new OptionNames<{ adopt?: boolean }>("parse", { adopt: 1 });

/** The followed names of each store. JavaScriptCore stores only a few fields inline, so another field would slow down every read. */
const followed = new WeakMap<Store, Following>();

let openInMode: (name: string, options: OpenOptions, mode: CodecMode) => Store;

/** Opens a store that returns and accepts each value as an `EncodedValue`, to copy objects without decoding them. */
export function openMessages(name: string, options: OpenOptions): Store {
  return openInMode(name, options, "messages");
}

/**
 * A store of immutable objects in shared memory. Any process of this user may open it by name, and reads in place what another one put.
 *
 * A Store belongs to the thread that opened it; other Workers open it themselves. Every method throws StoreClosedError after
 * `close`, StoreDestroyedError once somebody destroyed the store, and LockTimeoutError if a stopped process holds its lock.
 *
 * @example
 * ```ts
 * using store = Store.open("features", { capacity: "64MiB" });
 * store.put({ rows: new Float64Array(1000) }, { name: "latest" });
 * console.log(store.peek("latest")); // also in other processes
 * ```
 */
export class Store implements Disposable {
  /** As given to `open`. */
  readonly name: string;
  // The hot paths use these parts of `internals` directly.
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #resolver: Resolver;
  readonly #writer: Writer;
  readonly #callSites: CallSites | undefined;
  readonly #internals: StoreInternals;

  private constructor(segment: Segment, settings: StoreSettings, callSites: boolean) {
    if (!(segment instanceof Segment)) refuseNew('call Store.open("main")');
    const internals = new StoreInternals(this, segment, settings);
    this.name = segment.name;
    this.#segment = segment;
    this.#refs = internals.refs;
    this.#resolver = internals.resolver;
    this.#writer = internals.writer;
    this.#callSites = callSites ? new CallSites(segment.name) : undefined;
    this.#internals = internals;
  }

  /** @internal Everything that the rest of the package needs beyond the public API. */
  get internals(): StoreInternals {
    return this.#internals;
  }

  /**
   * Opens the store of this name, or makes it. Two processes that make it at the same instant get one store.
   *
   * @throws BadNameError, InvalidArgumentError, CapacityError and SpillOptionsError (it exists with others), SpillError, BadSegmentError, VersionError,
   * ClientsFullError, NoSpaceError, StoreNotFoundError (only with `mustExist`), PlatformError, SystemError.
   * @example `using models = Store.open("models", { capacity: "128MiB", lifetime: "last-close" });`
   */
  static open(name: string, options?: OpenOptions): Store {
    checkOptions(options, '{ capacity: "64MiB" }');
    return Store.#open(name, options ?? {}, options?.code === true ? "code" : "values");
  }

  static {
    openInMode = Store.#open;
  }

  static #open(name: string, given: OpenOptions, mode: CodecMode): Store {
    const settings = { mode, fullTimeoutMs: fullTimeoutOf(given), privateViews: privateViewsOf(given) };
    const segment = openSegment(name, given);
    try {
      const store = new Store(segment, settings, given.callSites === true);
      if (given.lifetime === "last-close") keepIfDropped(store, segment);
      return store;
    } catch (error) {
      segment.close();
      throw error;
    }
  }

  /**
   * Ends the store for every process and removes its file. Processes that have it open get StoreDestroyedError; their views stay good.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @throws StoreNotFoundError if there is none; BadNameError.
   * @example `Store.destroy("features");`
   */
  static destroy(name: string, options?: { directory?: string }): void {
    checkOptions(options, DIRECTORY_OPTIONS);
    Segment.destroy(directoryOf(options), checkStoreName(name));
  }

  /**
   * Names of the stores in the folder, sorted.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @example `for (const name of Store.list()) console.log(name);`
   */
  static list(options?: { directory?: string }): string[] {
    checkOptions(options, DIRECTORY_OPTIONS);
    return listStores(directoryOf(options));
  }

  /**
   * Whether other processes can open the store. False where stores live in the memory of one process: on other systems than Linux, and with
   * `PLASMID_BACKEND=memory`.
   *
   * @example `if (!store.shared) console.log("only this process has", store.name);`
   */
  get shared(): boolean {
    return this.#segment.core.host === undefined;
  }

  /** True once this Store was closed. */
  get closed(): boolean {
    return this.#internals.closed;
  }

  /**
   * Puts a value and returns its ref. Typed arrays and ArrayBuffers of at least 32 KiB are copied once, and later read in place. Blocks at
   * most `fullTimeoutMs` when there is no space.
   *
   * @throws StoreFullError, TableFullError, NameTakenError, BadNameError; EncodeError if the value can't be encoded; FreedError,
   * ObjectLostError, NotSealedError for a contained ref.
   * @example `const ref = store.put({ rows: new Float64Array(1000), made: new Date() }, { name: "latest" });`
   */
  put<T>(value: T, options?: PutOptions): ObjectRef<T> {
    if (options !== undefined) checkOptions(options, PUT_OPTIONS, PUT_OPTION_NAMES);
    const publish = options?.anywhere ? publisherOf(this.#internals, options) : undefined;
    const ref = this.#writer.put(value, options ?? undefined);
    if (publish !== undefined) publish.later(ref);
    this.#callSites?.made(localText(ref), this.put);
    return ref as ObjectRef<T>;
  }

  /**
   * Puts all values or none, with one call of the core. `names[i]` is the name of `values[i]`; the other options are for every value.
   *
   * @throws as `put`.
   * @example `const [x, y] = store.putMany([rows, rows.slice(0, 10)], { names: ["x", "y"] });`
   */
  putMany<T>(
    values: readonly T[],
    options?: Omit<PutOptions, "name"> & { names?: readonly (string | undefined)[] },
  ): ObjectRef<T>[] {
    checkOptions(options, '{ names: ["x", "y"] }', PUT_MANY_OPTION_NAMES);
    const { names = [], ...rest } = options ?? {};
    if (names !== null && !Array.isArray(names))
      warnOnce("names", () => `names is ${shown(names)}. Give an array with a name for each value.`);
    if (names?.length > values?.length) {
      const text = `putMany got ${names.length} names for ${values.length} values. It ignores the last names.`;
      PUT_MANY_OPTION_NAMES.warnOnce("names", text);
    }
    const publish = rest.anywhere
      ? values.map((_, i) => publisherOf(this.#internals, { ...rest, name: names?.[i] }))
      : [];
    const refs = this.#writer.putMany(values, names ?? [], rest);
    for (const [i, publication] of publish.entries()) publication.later(refs[i]!);
    if (this.#callSites !== undefined) for (const ref of refs) this.#callSites.made(localText(ref), this.putMany);
    return refs as ObjectRef<T>[];
  }

  /**
   * Puts a value, and waits for space (10 seconds by default) without blocking. The value is encoded now, but its large buffers are
   * copied when there is space: do not change them until then. Blobs and Files in it are read first.
   *
   * @throws (rejects) as `put`; AbortedError.
   * @example `const ref = await store.putAsync(rows, { timeoutMs: 1000 });`
   */
  putAsync<T>(value: T, options?: PutOptions & WaitOptions): Promise<ObjectRef<T>> {
    try {
      checkOptions(options, PUT_OPTIONS, PUT_OPTION_NAMES);
      const timeoutMs = options?.timeoutMs ?? PUT_ASYNC_TIMEOUT_MS;
      const site = this.#callSites && callerOf(this.putAsync);
      const publish = options?.anywhere ? publisherOf(this.#internals, options) : undefined;
      const put = this.#writer.putAsync(value, { ...options, timeoutMs }) as Promise<ObjectRef<T>>;
      const putting = publish === undefined ? put : put.then(ref => publish.now(ref));
      return site === undefined ? putting : putting.then(ref => this.#madeAt(ref, site));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Makes a draft: a typed array of `length` zeros in the store, to be filled in place. A layout makes several arrays, which are the
   * properties of one object. They share one buffer of at most 4 GiB.
   *
   * @throws StoreFullError, TableFullError, InvalidArgumentError, BadNameError.
   * @example
   * ```ts
   * using draft = store.allocate({ time: [Float64Array, 1000], id: [Int32Array, 1000] }, { name: "samples" });
   * draft.view.time.fill(performance.now());
   * draft.seal(); // store.peek("samples") is { time, id }
   * ```
   */
  allocate<V extends View>(type: ViewConstructor<V>, length: number, options?: PutOptions): Draft<V>;
  allocate<const L extends DraftLayout>(layout: L, options?: PutOptions): Draft<ViewsOf<L>>;
  allocate(type: ViewConstructor | DraftLayout, length?: number | PutOptions, options?: PutOptions): Draft<never> {
    const draft = this.#allocate(type, length, options, true);
    this.#callSites?.made(draft.text, this.allocate);
    return draft;
  }

  /**
   * As `allocate`, but the arrays hold leftover bytes instead of zeros: write every element.
   *
   * @example `const draft = store.allocateUnsafe(Float64Array, rows.length); draft.view.set(rows);`
   */
  allocateUnsafe<V extends View>(type: ViewConstructor<V>, length: number, options?: PutOptions): Draft<V>;
  allocateUnsafe<const L extends DraftLayout>(layout: L, options?: PutOptions): Draft<ViewsOf<L>>;
  allocateUnsafe(
    type: ViewConstructor | DraftLayout,
    length?: number | PutOptions,
    options?: PutOptions,
  ): Draft<never> {
    const draft = this.#allocate(type, length, options, false);
    this.#callSites?.made(draft.text, this.allocateUnsafe);
    return draft;
  }

  /**
   * As `allocate`, and waits for space (10 seconds by default) without blocking.
   *
   * @throws (rejects) as `allocate`; AbortedError.
   * @example `using draft = await store.allocateAsync(Float32Array, 1000, { name: "frame", timeoutMs: 1000 });`
   */
  allocateAsync<V extends View>(
    type: ViewConstructor<V>,
    length: number,
    options?: PutOptions & WaitOptions,
  ): Promise<Draft<V>>;
  allocateAsync<const L extends DraftLayout>(layout: L, options?: PutOptions & WaitOptions): Promise<Draft<ViewsOf<L>>>;
  async allocateAsync(
    type: ViewConstructor | DraftLayout,
    length?: number | PutOptions,
    options?: PutOptions & WaitOptions,
  ): Promise<Draft<never>> {
    const site = this.#callSites && callerOf(this.allocateAsync);
    const asked = askedDraft(this.#internals, type, length, options);
    const own = { ...asked.options, timeoutMs: timeoutOf(asked.options, PUT_ASYNC_TIMEOUT_MS) };
    checkSignal(own, this.name);
    const draft = await this.#internals.drafts.allocateWhenFits(asked.type, asked.length, true, own, () => own);
    if (site !== undefined) this.#callSites?.madeAt(draft.text, site);
    return asked.complete(draft);
  }

  #allocate(
    type: ViewConstructor | DraftLayout,
    length: number | PutOptions | undefined,
    options: PutOptions | undefined,
    zero: boolean,
  ): Draft<never> {
    const asked = askedDraft(this.#internals, type, length, options);
    return asked.complete(this.#internals.drafts.allocate(asked.type, asked.length, zero, asked.options));
  }

  /**
   * The value, decoded for this call: at once if it is there, otherwise when the object is sealed or the name is bound. Large arrays are
   * views on shared memory: do not write to them. They keep the object as long as they live. A list of targets gives a list of values.
   *
   * @throws (rejects) TimedOutError, AbortedError, FreedError, ObjectLostError, DecodeError.
   * @example
   * ```ts
   * const { rows } = await store.get(ref);
   * const [features] = await store.get(["features"], { timeoutMs: 1000 });
   * ```
   */
  get<T>(target: Target<T>, options?: WaitOptions): Promise<T>;
  get<T>(targets: readonly Target<T>[], options?: WaitOptions): Promise<T[]>;
  get<const R extends Target | readonly Target[]>(target: R, options?: WaitOptions): Promise<ValueOf<R>>;
  get(target: Target | readonly Target[], options?: WaitOptions, list?: unknown): Promise<unknown> {
    try {
      if (options !== undefined) {
        checkWaitOptions(options, list, GET_OPTION_NAMES);
        checkTimeout(options);
        checkSignal(options, this.name);
      }
      if (Array.isArray(target)) return this.#internals.pendingReads.getMany(target, options);
      const found = this.#resolver.resolve(target as Target, ReadMode.IN_MEMORY);
      return "absent" in found
        ? this.#internals.pendingReads.get(target as Target, options)
        : Promise.resolve(found.value);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * As `get`, but blocks this thread. For Workers and scripts: meanwhile no timer, signal handler or other promise runs.
   *
   * @param options.timeoutMs The longest wait, in milliseconds. Default: 60,000.
   * @throws TimedOutError, FreedError, ObjectLostError, DecodeError.
   * @example `const { rows } = store.getSync(ref, { timeoutMs: 1000 });`
   */
  getSync<T>(target: Target<T>, options?: { timeoutMs?: number }): T;
  getSync<T>(targets: readonly Target<T>[], options?: { timeoutMs?: number }): T[];
  getSync<const R extends Target | readonly Target[]>(target: R, options?: { timeoutMs?: number }): ValueOf<R>;
  getSync(target: Target | readonly Target[], options?: { timeoutMs?: number }, list?: unknown): unknown {
    if (options !== undefined) checkWaitOptions(options, list, GET_OPTION_NAMES);
    return Array.isArray(target)
      ? this.#internals.pendingReads.getSyncMany(target, options)
      : this.#internals.pendingReads.getSync(target as Target, options);
  }

  /**
   * The value if it is there now; undefined if the object is not sealed, or the name not bound.
   *
   * @throws FreedError, ObjectLostError, DecodeError.
   * @example `console.log(store.peek(ref)?.rows.length, store.peek("nothing")); // 1000 undefined`
   */
  peek<T>(target: Target<T>): T | undefined {
    return this.#resolver.peek(target) as T | undefined;
  }

  /**
   * The value with views of its own. They are detached when the lease ends: with `using` at the end of the block. `lease.use(work)`
   * frees the space as soon as the work is done.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError, DecodeError.
   * @example
   * ```ts
   * using lease = store.lease(ref);
   * console.log(lease.value.rows.length); // 1000
   * ```
   */
  lease<T>(target: Target<T>): Lease<T> {
    this.#internals.warnings.tell();
    this.#internals.gc.answer();
    return new Lease(this.#segment, this.#resolver.resolve(target, ReadMode.LEASE));
  }

  /**
   * The value that the name is bound to now, then the newest one after each replacement, for `for await`. It skips versions that came and went,
   * and returns none twice. The writer does nothing for it but wake it.
   *
   * @throws BadNameError, InvalidArgumentError.
   * @example
   * ```ts
   * for await (const { rows } of store.follow<{ rows: Float64Array }>("features", { signal: AbortSignal.timeout(10) })) console.log(rows.length);
   * ```
   */
  follow<T = unknown>(name: string, options?: FollowOptions): Follower<T> {
    return this.#following.follow(name, options) as Follower<T>;
  }

  /**
   * The newest value of a name, for code that reads it often, such as a handler of requests: a read looks into shared memory, and each version is
   * decoded once. Calls with one name return the same object as long as the program has it.
   *
   * @throws BadNameError.
   * @example
   * ```ts
   * const features = await store.current<{ rows: Float64Array }>("features").ready;
   * console.log(features.value.rows.length); // of the newest version, also in an hour
   * ```
   */
  current<T = unknown>(name: string): Current<T> {
    return this.#following.current(name) as Current<T>;
  }

  get #following(): Following {
    let following = followed.get(this);
    if (following === undefined) {
      following = new Following(this.#segment, this.#refs, this.#internals.waits, this.#internals.gc, this);
      followed.set(this, following);
    }
    return following;
  }

  /**
   * Waits until `count` (by default all) of the targets are ready: a get of them would not wait, because they are sealed, bound, or gone
   * for good. At the timeout it returns the targets as they are. Both lists keep the order; `ready` may be longer than `count`.
   *
   * @throws (rejects) AbortedError; InvalidArgumentError if `count` is not between 0 and the number of targets.
   * @example `const { ready, pending } = await store.wait([ref, "later"], { count: 1, timeoutMs: 1000 });`
   */
  wait<R extends Target>(
    targets: readonly R[],
    options?: WaitOptions & { count?: number },
  ): Promise<{ ready: R[]; pending: R[] }>;
  async wait<R extends Target>(
    targets: readonly R[],
    options?: WaitOptions & { count?: number },
    list?: unknown,
  ): Promise<{ ready: R[]; pending: R[] }> {
    checkWaitOptions(options, list, WAIT_OPTION_NAMES);
    return this.#internals.pendingReads.wait(targets, options);
  }

  /**
   * True if the object is sealed and there, or the name is bound.
   *
   * @example `if (!store.contains("rows")) store.put(rows, { name: "rows" });`
   */
  contains(target: Target): boolean {
    return this.#refs.contains(target);
  }

  /**
   * A ref to the object that the name is bound to now; undefined if there is none.
   *
   * @example `const features = store.find("features"); // keeps this object, also when the name is bound to another`
   */
  find<T = unknown>(name: string): ObjectRef<T> | undefined {
    return this.#refs.find(name) as ObjectRef<T> | undefined;
  }

  /**
   * The ref of an exported text, bound to this store, so that it keeps its object.
   *
   * @param options.adopt The ref replaces the pin of the text in one step: of several readers that try this, one gets the object. Default: false.
   * @throws InvalidArgumentError; FreedError, ObjectLostError; with `adopt` NotPinnedError: the pin has ended, or another reader has it.
   * @example
   * ```ts
   * const text = ref.export({ ttlMs: 60_000 }); // for another process
   * const same = store.parse(text, { adopt: true });
   * ```
   */
  parse<T = unknown>(text: string, options?: { adopt?: boolean }): ObjectRef<T> {
    checkOptions(options, "{ adopt: true }", PARSE_OPTION_NAMES);
    const ref = options?.adopt ? this.#internals.exports.adopt(text) : this.#refs.bind(ObjectRef.parse(text));
    return ref as ObjectRef<T>;
  }

  /**
   * Adds a pin: the object stays until `unpin` was called as often, or until `free`. Pins are counted in the object and outlive every
   * process.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.pin(ref); // the object stays after all processes have ended`
   */
  pin(target: Target): void {
    this.#internals.pin(target);
  }

  /**
   * Removes a pin. The text of an `export` with options removes the pin of that export.
   *
   * @throws NotPinnedError if there is none; ObjectNotFoundError, FreedError, ObjectLostError.
   * @example
   * ```ts
   * store.pin(ref);
   * store.unpin(ref);
   * ```
   */
  unpin(target: Target): void {
    this.#internals.exports.unpin(target);
  }

  /**
   * Makes the object the most recently used without reading it, so that it is evicted last. An object that somebody holds becomes that
   * when nobody holds it any more.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.touch("features");`
   */
  touch(target: Target): void {
    this.#refs.call(target, this.#segment.core.plasmid_touch, false);
  }

  /** @deprecated The old name of `touch`. It stays. */
  refresh(target: Target): void {
    this.touch(target);
  }

  /**
   * Frees the object, even if processes or pins keep it. Its name is unbound, and gets fail with FreedError at once. Views stay good; the space is free when
   * the last view dies. Returns false if there was nothing to free.
   *
   * @throws NotSealedError for the ref of a draft: abort it.
   * @example `console.log(store.free(ref), store.contains("features")); // true false`
   */
  free(target: Target): boolean {
    return this.#refs.free(target);
  }

  /**
   * Every object, read a page at a time. Changes during the iteration may or may not show.
   *
   * @param options.after The `ref` of an object: the iteration continues behind it. Default: from the first object.
   * @example `for (const { name, bytes } of store.objects()) console.log(name, bytes);`
   */
  objects(options?: { after?: string }): Generator<ObjectInfo, void> {
    checkOptions(options, "{ after: text }");
    return printableObjectsOf(this.#inspected, this.#callSites, options?.after);
  }

  /**
   * The store's numbers now.
   *
   * @example
   * ```ts
   * const { used, capacity } = store.stats();
   * console.log(used / capacity);
   * ```
   */
  stats(): StoreStats {
    return statsOf(this.#inspected);
  }

  /**
   * The holders of the store's objects: first pins and containment, which belong to no process (pid 0), then a row per process. With a target:
   * the holders of that object, in any state.
   *
   * @throws ObjectNotFoundError, FreedError, ObjectLostError.
   * @example
   * ```ts
   * console.table(store.holders());
   * console.table(store.holders(ref)); // of one object
   * ```
   */
  holders(): HolderSummary[];
  holders(target: Target): Holder[];
  holders(target?: Target): HolderSummary[] | Holder[] {
    return target === undefined
      ? holdersOf(holderRows(this.#inspected))
      : holdersOfTarget(this.#inspected, this.#refs, target);
  }

  /**
   * Objects, bytes and age by process and by what keeps them; with `callSites` also by the line that made them.
   *
   * @example `console.table(store.usage());`
   */
  usage(): Usage[] {
    const rows = holderRows(this.#inspected);
    if (this.#callSites === undefined) return usageOf(rows);
    const others = rows.filter(({ pid }) => pid !== process.pid);
    return [...usageOf(others), ...usageBySite(this.#segment, this.#callSites)];
  }

  /** The segment with its present state: the leases and refs of killed processes end first. */
  get #inspected(): Segment {
    this.#segment.core.plasmid_reap(this.#segment.at);
    return this.#segment;
  }

  /**
   * Reports the events of every process in order: seals, evictions, spills, frees, deaths of clients. It begins at once. A subscriber that
   * is too slow never delays a writer: it gets a `gap` event with the number of events that it missed. While anyone subscribes, each small
   * put takes the lock, which costs a few hundred nanoseconds.
   *
   * @throws InvalidArgumentError; LockTimeoutError also if a stopped process is in the middle of a put; SubscriptionsFullError (1,024 of a
   * Store are open), NoSpaceError, SystemError.
   * @example
   * ```ts
   * await using events = store.subscribe({ kinds: ["seal", "free"] });
   * store.put(rows);
   * console.log((await events.next()).value);
   * ```
   */
  subscribe(options?: SubscribeOptions): Subscription {
    checkOptions(options, '{ kinds: ["free"] }');
    return new Subscription(this.#segment, this.#internals.waits, options ?? {});
  }

  /**
   * Walks the whole segment and verifies every count. No other process can use the store meanwhile.
   *
   * @throws CorruptError with the first fault, or with all `damaged` objects; InvalidArgumentError if the store has no checksums.
   * @example `store.check(); // returns if the store is intact`
   */
  check(options?: CheckOptions): void {
    checkOptions(options, "{ payloads: true }", CHECK_OPTION_NAMES);
    this.#segment.check(this.#segment.core.plasmid_check(this.#segment.at));
    if (options?.payloads === true) requirePayloads(this.#segment);
  }

  /**
   * Gives the free pages at the end of the heap back to the system. Returns how many bytes that were.
   *
   * @example `const bytes = store.trim({ unit: "bytes" });`
   */
  trim(options: TrimOptions): number;
  /** @deprecated Returns whole MiB: `trim({ unit: "bytes" })` is exact. It stays. */
  trim(): number;
  trim(options?: TrimOptions): number {
    return trimHeap(this.#segment, options);
  }

  /**
   * Raises the capacity of the store, while all processes go on using it. Programs that open it with the first capacity still can. The store may then
   * also have more objects, up to 4 times the first `maxObjects`.
   *
   * @param capacity In bytes or as text: at most 16 times the first capacity, or 8 GiB if that is more. A store cannot shrink.
   * @throws CapacityError if it is smaller than now or too large, or if a process with a limited address space (`ulimit -v`) has the store open;
   * InvalidArgumentError, NoSpaceError.
   * @example `store.resize("256MiB");`
   */
  resize(capacity: Size): void {
    resizeStore(this.#segment, capacity);
  }

  /**
   * Closes this Store; a second call does nothing. Its refs no longer keep objects, its drafts are aborted, and pending promises reject.
   * Views stay good.
   *
   * @example `store.close();`
   */
  close(): void {
    this.#internals.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #madeAt<T>(ref: ObjectRef<T>, site: string): ObjectRef<T> {
    this.#callSites?.madeAt(localText(ref), site);
    return ref;
  }
}

markClass(Store.prototype, "Store");
