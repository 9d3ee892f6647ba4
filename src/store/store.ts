import { checkNoExtra, checkOptions, isCallback, showValue, throwPrivateConstructor } from "../base/arguments.ts";
import { runEagerly } from "../base/async/eager.ts";
import { type HolderSummary, InvalidArgumentError } from "../base/errors.ts";
import { LOCATION } from "../base/identity.ts";
import { OptionNames } from "../base/option-names.ts";
import { isThisProcess } from "../base/system/process-id.ts";
import type { Size } from "../base/units/size.ts";
import { checkResolveOptions } from "../codec/classes/resolver.ts";
import { DecodedViews } from "../codec/tables/decoded-views.ts";
import { Segment } from "../native/segment.ts";
import type { CodecMode } from "../object/codec-settings.ts";
import { localText, ObjectRef } from "../object/ref.ts";
import { hotReloads, markClass } from "../runtime/modules/hot-reload.ts";
import { CallSites, callerOf } from "./admin/call-sites.ts";
import { resizeStore, type TrimOptions, trimHeap } from "./admin/capacity.ts";
import { directoryOf, listStores } from "./admin/directory.ts";
import { keepIfDropped } from "./admin/dropped-stores.ts";
import { type Holder, holderRows, holdersOf, holdersOfTarget } from "./admin/holders.ts";
import { type ObjectInfo, printableObjectsOf } from "./admin/object-info.ts";
import { openSegment } from "./admin/open.ts";
import { CHECK_OPTION_NAMES, type CheckOptions, verifyPayloads } from "./admin/payloads.ts";
import { type StoreStats, statsOf } from "./admin/stats.ts";
import { type Usage, usageBySite, usageOf } from "./admin/usage.ts";
import type { Current, CurrentOptions } from "./follow/current.ts";
import type { Follower, FollowOptions } from "./follow/follower.ts";
import type { Following } from "./follow/following.ts";
import { StoreInternals, type StoreSettings } from "./internals.ts";
import { checkStoreName } from "./name.ts";
import {
  ALLOCATE_ASYNC_OPTION_NAMES,
  ALLOCATE_OPTION_NAMES,
  type CreationDefaults,
  copyThreadsOf,
  fullTimeoutOf,
  gcModeOf,
  type OpenOptions,
  PUT_ASYNC_OPTION_NAMES,
  PUT_MANY_OPTION_NAMES,
  PUT_OPTION_NAMES,
  type PublishOptions,
  type PutOptions,
  pollingOf,
  privateViewsOf,
  STORE_OPTION_NAMES,
} from "./options.ts";
import { Lease } from "./read/lease.ts";
import { ReadMode } from "./read/read-mode.ts";
import type { Resolver } from "./read/resolver.ts";
import type { Refs } from "./refs.ts";
import type { Target, ValueOf } from "./target.ts";
import { failedWait, watched } from "./target.ts";
import { PUT_ASYNC_TIMEOUT_MS } from "./timeouts.ts";
import type { UpdateOptions } from "./update/update-options.ts";
import { SUBSCRIBE_OPTION_NAMES, type SubscribeOptions, Subscription } from "./wait/subscription.ts";
import type { GetOptions } from "./wait/wait-options.ts";
import { checkSignal, timeoutOf, type WaitOptions, withSpaceTimeout } from "./wait/wait-options.ts";
import type { Draft, View, ViewConstructor } from "./write/draft.ts";
import type { DraftLayout, ViewsOf } from "./write/draft-layout.ts";
import { parseDraftRequest } from "./write/draft-request.ts";
import { publisherOf } from "./write/publisher.ts";
import type { Writer } from "./write/writer.ts";

type GetSyncOptions = Omit<WaitOptions, "signal">;

const PUT_OPTIONS = '{ name: "rows" }';
const WAIT_OPTIONS = "{ timeout: 5000 }";
const DIRECTORY_OPTIONS = '{ directory: "/run/team" }';
const GET_OPTION_NAMES = new OptionNames<GetOptions>("get", { timeout: 1, signal: 1, anywhere: "boolean" });
const GET_SYNC_OPTION_NAMES = new OptionNames<GetSyncOptions>("getSync", { timeout: 1 });
const CURRENT_OPTION_NAMES = new OptionNames<CurrentOptions>("current", {
  anywhere: "boolean",
  retireAfter: 1,
  unsafeReuse: "boolean",
});
const FOLLOW_OPTION_NAMES = CURRENT_OPTION_NAMES.extend<FollowOptions>("follow", { signal: 1, whenUnbound: 1 });
const WAIT_OPTION_NAMES = GET_SYNC_OPTION_NAMES.extend<WaitOptions & { count?: number }>("wait", {
  signal: 1,
  count: 1,
});
const DESTROY_OPTION_NAMES = new OptionNames<{ directory?: string }>("Store.destroy", { directory: 1 });
const LIST_OPTION_NAMES = DESTROY_OPTION_NAMES.extend("Store.list", {});
const OBJECTS_OPTION_NAMES = new OptionNames<{ after?: string }>("objects", { after: 1 });
const PARSE_OPTION_NAMES = new OptionNames<{ adopt?: boolean }>("parse", { adopt: "boolean" });

/** State for `follow` and `current`. As a field, it would exceed JavaScriptCore's inline slots and slow all reads. */
const followed = new WeakMap<Store, Following>();

function endedByReload<T extends Follower | Subscription>(iterator: T): T {
  return hotReloads()?.addLoop(iterator, endIterator) ?? iterator;
}

const endIterator = (iterator: Follower | Subscription) => void iterator.return();

let openInMode: (name: string, options: OpenOptions, mode: CodecMode) => Store;

/** Opens a store that returns and accepts each value as an `EncodedValue`, to copy objects without decoding them. */
export function openMessages(name: string, options: OpenOptions & CreationDefaults): Store {
  return openInMode(name, options, "messages");
}

/**
 * A store of immutable objects in shared memory. Any process of the same user can open it by name and read its objects
 * without copying.
 *
 * A Store belongs to the thread that opened it; each Worker opens its own. Every method throws StoreClosedError after
 * `close`, StoreDestroyedError after `destroy`, and LockTimeoutError if a stopped process holds the lock.
 *
 * @example
 * ```ts
 * using store = Store.open("features", { capacity: "64MiB" });
 * store.put({ rows: new Float64Array(1000) }, { name: "latest" });
 * console.log(store.peek("latest")); // works in other processes too
 * ```
 */
export class Store implements Disposable {
  /** The name passed to `open`. */
  readonly name: string;
  /** @internal */
  readonly [LOCATION]: string;
  // These fields duplicate members of `#internals`, to save an indirection on hot paths.
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #resolver: Resolver;
  readonly #writer: Writer;
  readonly #callSites: CallSites | undefined;
  readonly #internals: StoreInternals;

  private constructor(segment: Segment, settings: StoreSettings, callSites: boolean) {
    if (!(segment instanceof Segment)) throwPrivateConstructor('call Store.open("main")');
    const internals = new StoreInternals(this, segment, settings);
    this.name = segment.name;
    this[LOCATION] = `${segment.directory}/${segment.name}`;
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
   * Opens the named store, creating it if necessary. Processes may start in any order: an existing store adopts the
   * settings that nobody has chosen yet.
   *
   * @throws BadNameError, InvalidArgumentError, CapacityError and SpillOptionsError (another process chose
   * a different one), SpillError, BadSegmentError, VersionError, ClientsFullError, NoSpaceError, StoreNotFoundError (only with
   * `mustExist`), PlatformError, SystemError.
   * @example `using models = Store.open("models", { capacity: "128MiB" });`
   */
  static open(name: string, options?: OpenOptions): Store;
  static open(name: string, options?: OpenOptions, list?: unknown): Store {
    if (isCallback(list)) options = undefined;
    checkOptions(options, '{ capacity: "64MiB" }', STORE_OPTION_NAMES);
    return Store.#open(name, options ?? {}, options?.code === true ? "code" : "values");
  }

  static {
    openInMode = Store.#open;
  }

  static #open(name: string, options: OpenOptions, mode: CodecMode): Store {
    checkResolveOptions(options);
    const classes = { resolve: options.resolve, imports: options.imports, unknown: options.unknown };
    const codec = { mode, identity: options.identity !== false, classes };
    const settings = {
      codec,
      fullTimeoutMs: fullTimeoutOf(options),
      privateViews: privateViewsOf(options),
      gc: gcModeOf(options),
      polling: pollingOf(options),
    };
    const copyThreads = copyThreadsOf(options);
    const segment = openSegment(name, options);
    try {
      if (copyThreads > 0) segment.check(segment.core.plasmid_set_copy_threads(copyThreads));
      const store = new Store(segment, settings, options.callSites === true);
      if (options.lifetime === "last-close") keepIfDropped(store, segment);
      return store;
    } catch (error) {
      segment.close();
      throw error;
    }
  }

  /**
   * Destroys the store and removes its file. Processes that have it open get StoreDestroyedError, but their views
   * remain valid. They return the memory of all other objects within two seconds.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @throws StoreNotFoundError, BadNameError.
   * @example
   * ```ts
   * Store.open("scratch").close(); // the store outlives its processes
   * Store.destroy("scratch");
   * ```
   */
  static destroy(name: string, options?: { directory?: string }): void;
  static destroy(name: string, options?: { directory?: string }, list?: unknown): void {
    if (isCallback(list)) options = undefined;
    checkOptions(options, DIRECTORY_OPTIONS, DESTROY_OPTION_NAMES);
    Segment.destroy(directoryOf(options), checkStoreName(name));
  }

  /**
   * Returns the sorted names of the stores in a directory.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @example `for (const name of Store.list()) console.log(name);`
   */
  static list(options?: { directory?: string }): string[] {
    checkOptions(options, DIRECTORY_OPTIONS, LIST_OPTION_NAMES);
    return listStores(directoryOf(options));
  }

  /**
   * Whether other processes can open the store. False on systems other than Linux and with `PLASMID_BACKEND=memory`,
   * where stores are local to one process.
   *
   * @example `if (!store.shared) console.log("local to this process:", store.name);`
   */
  get shared(): boolean {
    return this.#segment.core.host === undefined;
  }

  /** True once this Store was closed. */
  get closed(): boolean {
    return this.#internals.closed;
  }

  /**
   * Stores a value and returns its ref. Typed arrays and ArrayBuffers of 32 KiB or more are copied once and then read
   * in place. Blocks for up to `fullTimeout` if the store is full.
   *
   * @throws StoreFullError, TableFullError, NameTakenError, BadNameError; EncodeError if the value can't be encoded;
   * FreedError, ObjectLostError, NotSealedError for a contained ref, unless it was read from a stored value or a collection.
   * @example `const ref = store.put({ rows: new Float64Array(1000), made: new Date() }, { name: "latest" });`
   */
  put<T>(value: T, options?: PutOptions): ObjectRef<T>;
  put<T>(value: T, options?: PutOptions, list?: unknown): ObjectRef<T> {
    if (isCallback(list)) options = undefined;
    if (options !== undefined) checkOptions(options, PUT_OPTIONS, PUT_OPTION_NAMES);
    const ref = this.#writer.put(value, options ?? undefined);
    this.#callSites?.recordCaller(localText(ref), this.put);
    return ref as ObjectRef<T>;
  }

  /**
   * Stores all values or none, in one native call. `names[i]` names `values[i]`; other options apply to every value.
   *
   * @throws as `put`.
   * @example `const [x, y] = store.putMany([rows, rows.slice(0, 10)], { names: ["x", "y"] });`
   */
  putMany<T>(
    values: readonly T[],
    options?: Omit<PutOptions, "name"> & { names?: readonly (string | undefined)[] },
  ): ObjectRef<T>[];
  putMany<T>(
    values: readonly T[],
    options?: Omit<PutOptions, "name"> & { names?: readonly (string | undefined)[] },
    list?: unknown,
  ): ObjectRef<T>[] {
    if (isCallback(list)) options = undefined;
    checkOptions(options, '{ names: ["x", "y"] }', PUT_MANY_OPTION_NAMES);
    const { names = [], ...rest } = options ?? {};
    if (names !== null && !Array.isArray(names))
      throw new InvalidArgumentError(`names is ${showValue(names)}`, {}, "pass an array with one name per value");
    if (names?.length > values?.length) {
      const what = `putMany got ${names.length} names for ${values.length} values`;
      throw new InvalidArgumentError(what, {}, "pass at most one name per value");
    }
    const refs = this.#writer.putMany(values, names ?? [], rest);
    if (this.#callSites !== undefined)
      for (const ref of refs) this.#callSites.recordCaller(localText(ref), this.putMany);
    return refs as ObjectRef<T>[];
  }

  /**
   * Stores a value, waiting asynchronously for space (10 seconds by default). You may modify the value and dispose of its
   * refs as soon as the call returns: a put that has to wait copies its buffers first. Blobs and Files in the value
   * are read. It also waits asynchronously for a lock that a stopped process holds, up to `lockTimeout`.
   * With a name, it first waits for this Store's earlier asynchronous writes to that name.
   *
   * @throws (rejects) as `put`; AbortedError; TimedOutError if earlier writes take too long, as in `updateAsync`.
   * @example `const ref = await store.putAsync(rows, { timeout: 1000 });`
   */
  putAsync<T>(value: T, options?: PutOptions & PublishOptions & WaitOptions): Promise<ObjectRef<T>>;
  putAsync<T>(value: T, options?: PutOptions & PublishOptions & WaitOptions, list?: unknown): Promise<ObjectRef<T>> {
    try {
      if (isCallback(list)) options = undefined;
      checkOptions(options, PUT_OPTIONS, PUT_ASYNC_OPTION_NAMES);
      const own = withSpaceTimeout(options, PUT_ASYNC_TIMEOUT_MS);
      const site = this.#callSites && callerOf(this.putAsync);
      const names = this.#internals.clusterNamesFor(options);
      const publish = names && publisherOf(this.#internals, names, options!);
      const putting = this.#writer.putAsync(value, own, true, publish).then(({ ref }) => ref as ObjectRef<T>);
      return site === undefined ? putting : putting.then(ref => this.#recordSite(ref, site));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Atomically replaces the value of a name with the result of `change`, and returns the stored value. `change` gets
   * the current value, or undefined if the name is unbound. It runs again if another writer got there first, so it
   * should have no side effects. If it throws, nothing changes.
   *
   * @throws the error of `change`; InvalidArgumentError if it returns undefined; as `put` and `peek`; TimedOutError if
   * plain puts keep conflicting for 3 seconds.
   * @example `const visits = store.update<number>("visits", (count = 0) => count + 1);`
   */
  update<T>(name: string, change: (old: T | undefined) => T, options?: UpdateOptions): T {
    const { value, ref } = this.#internals.updater.update(name, change, options);
    this.#callSites?.recordCaller(localText(ref), this.update);
    return value as T;
  }

  /**
   * Like `update`, but `change` may be asynchronous, and all waits are. `timeout` and `signal` apply to the whole
   * call. Without `timeout`, `change` may take any time, but the call waits only 10 seconds for space, and gives up
   * behind an earlier update whose function has run for 30 seconds.
   *
   * This Store's asynchronous writes to a name run one at a time, in the order of their calls. A synchronous `change`
   * that need not wait runs and is stored at the call. Otherwise it runs later, so await the call before you modify or
   * dispose of anything that it uses.
   *
   * @throws (rejects) as `update`; TimedOutError, AbortedError. The name is then unchanged.
   * @example `await store.updateAsync<number>("visits", async (count = 0) => count + 1, { timeout: 1000 });`
   */
  async updateAsync<T>(
    name: string,
    change: (old: T | undefined) => T | PromiseLike<T>,
    options?: UpdateOptions & WaitOptions,
  ): Promise<T> {
    const site = this.#callSites && callerOf(this.updateAsync);
    const { value, ref } = await this.#internals.updater.updateAsync(name, change, options);
    if (site !== undefined) this.#recordSite(ref, site);
    return value as T;
  }

  /**
   * Creates a draft: a zero-filled typed array in the store, to be filled in place. With a layout, creates an object of
   * several arrays that share one buffer of at most 4 GiB.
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
    this.#callSites?.recordCaller(draft.text, this.allocate);
    return draft;
  }

  /**
   * Like `allocate`, but the arrays are not zeroed, so write every element.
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
    this.#callSites?.recordCaller(draft.text, this.allocateUnsafe);
    return draft;
  }

  /**
   * Like `allocate`, but waits asynchronously as `putAsync` does: for earlier writes to its name, and for space.
   *
   * @throws (rejects) as `allocate`; AbortedError, TimedOutError.
   * @example `using draft = await store.allocateAsync(Float32Array, 1000, { name: "frame", timeout: 1000 });`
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
    const request = parseDraftRequest(type, length, options, ALLOCATE_ASYNC_OPTION_NAMES);
    const own = withSpaceTimeout(request.options, PUT_ASYNC_TIMEOUT_MS);
    checkSignal(own, this.name);
    const { drafts } = this.#internals;
    const draft = await runEagerly(drafts.allocateInOrder(request.type, request.length, own, this.#writer.queues));
    if (site !== undefined) this.#callSites?.record(draft.text, site);
    return draft;
  }

  #allocate(
    type: ViewConstructor | DraftLayout,
    length: number | PutOptions | undefined,
    options: PutOptions | undefined,
    zero: boolean,
  ): Draft<never> {
    const request = parseDraftRequest(type, length, options, ALLOCATE_OPTION_NAMES);
    return this.#internals.drafts.allocate(request.type, request.length, zero, request.options);
  }

  /**
   * Returns a freshly decoded value, waiting if necessary until the object is sealed or the name is bound. Large arrays
   * are views on shared memory, and retain the object until they are collected. A write to one changes only this read.
   * Given an array of targets, returns an array of values.
   *
   * @throws (rejects) TimedOutError, AbortedError, FreedError, ObjectLostError, DecodeError.
   * @example
   * ```ts
   * const { rows } = await store.get(ref);
   * const [features] = await store.get(["features"], { timeout: 1000 });
   * ```
   */
  get<T>(target: Target<T>, options?: WaitOptions & GetOptions): Promise<T>;
  get<T>(targets: readonly Target<T>[], options?: WaitOptions & GetOptions): Promise<T[]>;
  get<const R extends Target | readonly Target[]>(target: R, options?: WaitOptions & GetOptions): Promise<ValueOf<R>>;
  get(target: Target | readonly Target[], options?: GetOptions, list?: unknown): Promise<unknown> {
    if (isCallback(list)) options = undefined;
    try {
      if (options !== undefined) {
        checkOptions(options, WAIT_OPTIONS, GET_OPTION_NAMES);
        // An invalid timeout must also fail if the object is there.
        timeoutOf(options);
        checkSignal(options, this.name);
        const names = this.#internals.clusterNamesFor(options);
        if (names !== undefined) return names.get(target, options);
      }
      if (Array.isArray(target)) return watched(target, this.#internals.pendingReads.getMany(target, options));
      const found = this.#resolver.resolve(target as Target, ReadMode.IN_MEMORY);
      return "absent" in found
        ? watched([target], this.#internals.pendingReads.get(target as Target, options))
        : Promise.resolve(found.value);
    } catch (error) {
      return watched([target].flat(), this.#getAgain(error, target, options));
    }
  }

  // A closure in `get` would cost every call an allocation.
  #getAgain(error: unknown, target: Target | readonly Target[], options: GetOptions | undefined): Promise<unknown> {
    return this.#internals.pendingReads.retry(error, [target], options, () => this.get(target, options));
  }

  /**
   * Like `get`, but blocks this thread, including its timers, signal handlers and promises. For Workers and scripts.
   *
   * @param options.timeout In milliseconds, or a string like `"5s"`. Default: 60,000.
   * @throws TimedOutError, FreedError, ObjectLostError, DecodeError.
   * @example `const { rows } = store.getSync(ref, { timeout: 1000 });`
   */
  getSync<T>(target: Target<T>, options?: GetSyncOptions): T;
  getSync<T>(targets: readonly Target<T>[], options?: GetSyncOptions): T[];
  getSync<const R extends Target | readonly Target[]>(target: R, options?: GetSyncOptions): ValueOf<R>;
  getSync(target: Target | readonly Target[], options?: GetSyncOptions, list?: unknown): unknown {
    if (isCallback(list)) options = undefined;
    if (options !== undefined) checkOptions(options, WAIT_OPTIONS, GET_SYNC_OPTION_NAMES);
    try {
      return Array.isArray(target)
        ? this.#internals.pendingReads.getSyncMany(target, options)
        : this.#internals.pendingReads.getSync(target as Target, options);
    } catch (error) {
      throw failedWait([target].flat(), error);
    }
  }

  /**
   * Returns the value without waiting, or undefined if the object is not sealed or the name is not bound.
   *
   * @throws FreedError, ObjectLostError, DecodeError.
   * @example `console.log(store.peek(ref)?.rows.length, store.peek("nothing")); // 1000 undefined`
   */
  peek<T>(target: Target<T>): T | undefined {
    return this.#resolver.peek(target) as T | undefined;
  }

  /**
   * Returns a lease on the value. On Bun, `lease.use(work)` frees the space as soon as the work is done. Otherwise,
   * arrays stay valid until they are collected, and releasing the lease frees only the memory of collections.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError, DecodeError.
   * @example
   * ```ts
   * using lease = store.lease(ref);
   * console.log(lease.value.rows.length); // 1000
   * ```
   */
  lease<T>(target: Target<T>): Lease<T> {
    this.#internals.gc.serveRequest();
    const views = new DecodedViews();
    const leased = this.#internals.codec.decoder.recording(views, () => this.#resolver.resolve(target, ReadMode.LEASE));
    return new Lease(this.#segment, leased, views);
  }

  /**
   * Iterates asynchronously over the values of a name: the current one, then the latest after each replacement. A slow
   * reader skips intermediate versions and never sees one twice. If the name is freed, the loop yields `undefined` and goes
   * on. The only cost to the writer is a wake-up.
   *
   * @throws BadNameError, InvalidArgumentError.
   * @example
   * ```ts
   * for await (const features of store.follow<{ rows: Float64Array }>("features", { signal: AbortSignal.timeout(10) })) console.log(features?.rows.length);
   * ```
   */
  follow<T = unknown>(name: string, options: FollowOptions & { whenUnbound: "end" }): Follower<T>;
  follow<T = unknown>(name: string, options?: FollowOptions): Follower<T | undefined>;
  follow<T = unknown>(name: string, options?: FollowOptions, list?: unknown): Follower<T> {
    if (isCallback(list)) options = undefined;
    checkOptions(options, '{ whenUnbound: "end" }', FOLLOW_OPTION_NAMES);
    return endedByReload(
      this.#following.follow(name, options, this.#internals.clusterNamesFor(options)) as Follower<T>,
    );
  }

  /**
   * Tracks the latest value of a name, for frequent readers such as request handlers. Each read checks shared memory,
   * and each version is decoded once, and frozen. Calls with the same name and options return the same object until it is
   * collected.
   *
   * @throws BadNameError, InvalidArgumentError.
   * @example
   * ```ts
   * const features = await store.current<{ rows: Float64Array }>("features").ready;
   * console.log(features.value.rows.length); // always the latest version
   * ```
   */
  current<T = unknown>(name: string, options?: CurrentOptions): Current<T>;
  current<T = unknown>(name: string, options?: CurrentOptions, list?: unknown): Current<T> {
    if (isCallback(list)) options = undefined;
    if (options !== undefined) checkOptions(options, "{ anywhere: true }", CURRENT_OPTION_NAMES);
    return this.#following.current(name, options, this.#internals.clusterNamesFor(options)) as Current<T>;
  }

  get #following(): Following {
    return followed.getOrInsertComputed(this, () => {
      const { Following } = require("./follow/following.ts") as typeof import("./follow/following.ts");
      return new Following(this.#internals, this);
    });
  }

  /**
   * Waits until `count` targets (default: all) are ready, meaning that `get` would not wait because they are sealed,
   * bound or permanently gone. On timeout it resolves with the current state. Both lists preserve the input order, and
   * `ready` may be longer than `count`.
   *
   * @throws (rejects) AbortedError; InvalidArgumentError if `count` is not between 0 and the number of targets.
   * @example `const { ready, pending } = await store.wait([ref, "later"], { count: 1, timeout: 1000 });`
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
    if (isCallback(list)) options = undefined;
    checkOptions(options, WAIT_OPTIONS, WAIT_OPTION_NAMES);
    try {
      return await this.#internals.pendingReads.wait(targets, options);
    } catch (error) {
      throw failedWait([targets].flat(), error);
    }
  }

  /**
   * Whether the object is sealed and present, or the name is bound.
   *
   * @example `if (!store.contains("rows")) store.put(rows, { name: "rows" });`
   */
  contains(target: Target): boolean {
    return this.#refs.contains(target);
  }

  /**
   * Returns a ref to the object currently bound to the name, or undefined if the name is unbound.
   *
   * @example `const features = store.find("features"); // retains this object even if the name is rebound`
   */
  find<T = unknown>(name: string): ObjectRef<T> | undefined {
    return this.#refs.find(name) as ObjectRef<T> | undefined;
  }

  /**
   * Parses an exported ref string and binds the ref to this store, so that it retains its object.
   *
   * @param options.adopt Atomically exchanges the export's pin for the ref; only one reader succeeds. Default: false.
   * @throws InvalidArgumentError, FreedError, ObjectLostError; with `adopt`, NotPinnedError if the pin has expired or
   * another reader adopted it.
   * @example
   * ```ts
   * const text = ref.export({ ttl: 60_000 }); // for another process
   * const same = store.parse(text, { adopt: true });
   * ```
   */
  parse<T = unknown>(text: string, options?: { adopt?: boolean }): ObjectRef<T>;
  parse<T = unknown>(text: string, options?: { adopt?: boolean }, list?: unknown): ObjectRef<T> {
    if (isCallback(list)) options = undefined;
    checkOptions(options, "{ adopt: true }", PARSE_OPTION_NAMES);
    const ref = options?.adopt ? this.#internals.exports.adopt(text) : this.#refs.bind(ObjectRef.parse(text));
    return ref as ObjectRef<T>;
  }

  /**
   * Pins the object until a matching `unpin`, or until `free`. Pins are counted and outlive all processes.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.pin(ref); // the object outlives all processes`
   */
  pin(target: Target): void;
  pin(target: Target, ...extra: unknown[]): void {
    checkNoExtra("pin", extra, "for a pin that expires, use ref.export({ ttl })");
    this.#internals.pin(target);
  }

  /**
   * Removes a pin. Given a string from `export` with options, removes that export's pin.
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
   * Marks the object as most recently used without reading it, so that it is evicted last. For an object that is still
   * held, this takes effect when it is released.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.touch("features");`
   */
  touch(target: Target): void {
    this.#refs.call(target, this.#segment.byRef.touch, false);
  }

  /**
   * Frees the object even if it is referenced or pinned. Its name is unbound and reads immediately fail with
   * FreedError. Existing views remain valid, and the space is reclaimed when the last one is collected. Returns false
   * if there was nothing to free.
   *
   * @throws NotSealedError for the ref of a draft: abort it.
   * @example `console.log(store.free(ref), store.contains("features")); // true false`
   */
  free(target: Target): boolean {
    return this.#refs.free(target);
  }

  /**
   * Iterates over all objects, reading a page at a time. Concurrent changes may or may not be reflected.
   *
   * @param options.after The `ref` of an object after which to resume. Default: start at the first object.
   * @example `for (const { name, bytes } of store.objects()) console.log(name, bytes);`
   */
  objects(options?: { after?: string }): Generator<ObjectInfo, void> {
    checkOptions(options, "{ after: text }", OBJECTS_OPTION_NAMES);
    // The generator would only fail at its first step.
    if (options?.after !== undefined) ObjectRef.parse(options.after);
    return printableObjectsOf(this.#inspected, this.#callSites, { after: options?.after });
  }

  /**
   * Returns the store's current statistics.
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
   * Reports what holds the store's objects: one row (pid 0) for pins and containing objects, then one per process.
   * That scans all objects. Given a target, reports the holders of that object, whatever its state.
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
   * Reports object count, bytes and age per process and kind of hold; with `callSites`, also per source line.
   * Scans all objects.
   *
   * @example `console.table(store.usage());`
   */
  usage(): Usage[] {
    const rows = holderRows(this.#inspected);
    if (this.#callSites === undefined) return usageOf(rows);
    const others = rows.filter(row => !isThisProcess(row));
    return [...usageOf(others), ...usageBySite(this.#segment, this.#callSites)];
  }

  /** Returns the segment after reaping dead processes, so that reports don't include their leases and refs. */
  get #inspected(): Segment {
    this.#segment.core.plasmid_reap(this.#segment.at);
    return this.#segment;
  }

  /**
   * Subscribes immediately to the events of all processes, in order: seals, evictions, spills, frees and client deaths.
   * A slow subscriber never delays writers; it gets a `gap` event with the number of missed events. While there are
   * subscribers, each small put takes the lock, which costs a few hundred nanoseconds.
   *
   * @throws InvalidArgumentError; LockTimeoutError, also if a process is stopped in the middle of a put;
   * SubscriptionsFullError (the limit is 1,024 per Store), NoSpaceError, SystemError.
   * @example
   * ```ts
   * await using events = store.subscribe({ kinds: ["seal", "free"] });
   * store.put(rows);
   * console.log((await events.next()).value);
   * ```
   */
  subscribe(options?: SubscribeOptions): Subscription {
    checkOptions(options, '{ kinds: ["free"] }', SUBSCRIBE_OPTION_NAMES);
    return endedByReload(new Subscription(this.#segment, this.#internals.waits, options ?? {}));
  }

  /**
   * Scans the whole segment and verifies every count. In a large store the scan gives way to other processes. If they
   * keep it busy, it verifies each object but not the totals; `plasmid fsck` always verifies everything.
   *
   * @throws CorruptError with the first fault or all `damaged` objects; InvalidArgumentError if checksums are off.
   * @example `store.check(); // returns if the store is intact`
   */
  check(options?: CheckOptions): void {
    checkOptions(options, "{ payloads: true }", CHECK_OPTION_NAMES);
    this.#segment.check(this.#segment.core.plasmid_check(this.#segment.at));
    if (options?.payloads === true) verifyPayloads(this.#segment);
  }

  /**
   * Returns free pages to the operating system now, and reports the number of bytes released. That includes unused parts
   * of the tables, and what dead processes held. Pages that stay unused for 5 to 10 seconds are returned automatically.
   *
   * @example `const bytes = store.trim();`
   */
  trim(options?: TrimOptions): number {
    return trimHeap(this.#segment, options);
  }

  /**
   * Grows the store while it is in use. Opening it with the original capacity still works. The object limit may grow
   * too, up to 4 times the original `maxObjects`.
   *
   * @param capacity At most 16 times the original capacity, or 8 GiB if that is more. For an original over 8 GiB, at
   * most 128 GiB, or twice the original rounded up to a power of two if that is more. A store cannot shrink.
   * @throws CapacityError if it is below the current capacity or too large, or if a process with a limited address
   * space (`ulimit -v`) has the store open; InvalidArgumentError, NoSpaceError.
   * @example `store.resize("256MiB");`
   */
  resize(capacity: Size): void {
    resizeStore(this.#segment, capacity);
  }

  /**
   * Closes this Store: its refs stop retaining objects, its drafts are aborted and its pending promises reject. Views
   * remain valid. Closing twice is a no-op, and so is closing the store of an open pool, which closes it itself.
   *
   * @example `store.close();`
   */
  close(): void {
    if (!this.#internals.staysOpen) this.#internals.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #recordSite<T>(ref: ObjectRef<T>, site: string): ObjectRef<T> {
    this.#callSites?.record(localText(ref), site);
    return ref;
  }
}

markClass(Store.prototype, "Store");
