// The public API of plasmid-store, written by `bun run types`.
/// <reference lib="esnext.disposable" />
/// <reference lib="esnext.float16" />
declare global {
  interface AbortSignal {}
}

import type { Callable, Name } from "./codec.js";

export {
  DecodeError,
  EncodeError,
  FailTuple,
  Serializer,
  capture,
  deregisterSerializer,
  explain,
  inspectSerializability,
  register,
  registerModule,
  registerSerializer,
  unregister,
  unregisterModule,
} from "./codec.js";

/**
 * The call was aborted by its AbortSignal; `cause` is the signal's reason.
 *
 * @example `await store.get("nothing", { signal: AbortSignal.timeout(10) }); // throws an AbortedError`
 */
export declare class AbortedError extends StoreError {
  readonly code: "ERR_PLASMID_ABORTED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The draft is already sealed.
 *
 * @example
 * ```ts
 * const draft = store.allocate(Float64Array, 10);
 * draft.seal();
 * draft.seal(); // throws an AlreadySealedError
 * ```
 */
export declare class AlreadySealedError extends StoreError {
  readonly code: "ERR_PLASMID_ALREADY_SEALED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * A store or object name is invalid.
 *
 * @example `store.put(1, { name: "" }); // throws a BadNameError`
 */
export declare class BadNameError extends StoreError {
  readonly code: "ERR_PLASMID_BAD_NAME";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The file is not a valid store, was copied while the store was in use, or its owner, mode or directory is unsafe. Only its
 * owner can use a store.
 */
export declare class BadSegmentError extends StoreError {
  readonly code: "ERR_PLASMID_BAD_SEGMENT";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * A different capacity was already chosen for the store, or `Store.resize` cannot provide the requested one. Open it
 * without `capacity` to accept the existing one.
 *
 * @example `Store.open(store.name, { capacity: "2GiB" }); // throws a CapacityError`
 */
export declare class CapacityError extends StoreError {
  readonly code: "ERR_PLASMID_CAPACITY";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** What `Store.check` verifies. */
export interface CheckOptions {
  /**
   * Also verifies the checksums of all objects in memory, without blocking other processes. Corrupt objects are
   * quarantined. Requires a store that has been opened with `checksum: true`. Default: false.
   */
  payloads?: boolean;
}

/** The store has reached its client limit. Close it in another process, or recreate it with a larger `maxClients`. */
export declare class ClientsFullError extends StoreError {
  readonly code: "ERR_PLASMID_CLIENTS_FULL";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** The store's tables or object payloads are damaged. Run `plasmid fsck`, and put the `damaged` objects again. */
export declare class CorruptError extends StoreError {
  readonly code: "ERR_PLASMID_CORRUPT";
  /** The objects that `check({ payloads: true })` found. Empty if the tables are damaged. */
  readonly damaged: readonly DamagedObject[];
  constructor(what: string, context?: FailureContext, damaged?: readonly DamagedObject[]);
}

/**
 * The latest value of a name, for frequent readers such as request handlers. A version is decoded at its first read, and
 * is deeply frozen because all readers share it. Its typed arrays and instances of classes are shared too, but not
 * frozen. Older versions are released once no views of them remain, or after `retireAfter`. It
 * tracks the name until it is collected or the store closes, and does not keep the process alive.
 *
 * @example
 * ```ts
 * store.put({ rate: 3 }, { name: "config" });
 * const config = await store.current<{ rate: number }>("config").ready;
 * store.put({ rate: 4 }, { name: "config", replace: true });
 * console.log(config.value.rate); // 4
 * ```
 */
export declare class Current<T = unknown> {
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * The latest value, or undefined while the name is unbound, as after `free`. A replacement leaves no gap.
   *
   * @throws DecodeError, StoreClosedError, StoreDestroyedError; StoreFullError if it is spilled and does not fit.
   */
  get value(): T | undefined;
  /** A ref that retains the version which `value` last returned. After an `await`, it may retain a newer one. */
  get ref(): ObjectRef<T> | undefined;
  /**
   * Waits until the name is bound, and resolves to a `Current` of the same name that always has a value: if the name is
   * freed later, its `value` and `ref` throw ObjectNotFoundError until it is bound again.
   *
   * @throws (rejects) as `value`.
   */
  get ready(): Promise<ReadyCurrent<T>>;
}

/** Options for `store.current`. */
export interface CurrentOptions {
  /** Tracks the name that any node of the cluster has published, instead of the local one. Default: false. */
  anywhere?: boolean;
  /**
   * Retires each version this long after it was replaced or freed. Its collections then release their memory, and throw a
   * RetiredError. Its large arrays are detached on Bun, but keep their memory until they are garbage collected, because
   * native code may still read it. A version may be decoded more than once: compare `ref` to notice a new one. In
   * milliseconds, or a string like `"1m"`.
   * Default: a version lasts until it is garbage collected.
   */
  retireAfter?: Duration;
  /**
   * On Bun, reuses the memory of arrays as soon as `retireAfter` detaches them, which avoids garbage collections. Native
   * code that still uses one, such as a queued sharp job, then reads the bytes of other objects. Default: false.
   */
  unsafeReuse?: boolean;
}

/** An object whose bytes changed in memory after it was sealed. */
export interface DamagedObject {
  /** Its ref as a string. */
  readonly ref: string;
  /** The name that was bound to it. */
  readonly name: string | undefined;
  /** Payload size in bytes. */
  readonly bytes: number;
  /**
   * Whether an intact copy exists on disk or on another node for the next read to fetch. If not, the object is lost.
   */
  readonly recovered: boolean;
}

/** The caller would wait for itself: for a lock that it holds, or a value that it is computing. */
export declare class DeadlockError extends StoreError {
  readonly code: "ERR_PLASMID_DEADLOCK";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** A process that had the store open died without closing it, and was reaped. */
export interface DeathEvent extends ProcessId {
  kind: "death";
  /** The process that died. */
  pid: number;
  /** When another process detected the death. */
  time: Date;
}

/**
 * The cluster directory, which tracks nodes and published names, is unreachable. Check the Redis or Valkey server, then
 * retry.
 */
export declare class DirectoryUnavailableError extends StoreError {
  readonly code: "ERR_PLASMID_DIRECTORY_UNAVAILABLE";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * An object being built in place. Write into `view`, then call `seal()`; nothing is copied. A draft that is disposed or
 * garbage collected before it is sealed is aborted.
 *
 * The view's memory is not reused until the view is garbage collected, because native code may still be using it.
 *
 * @example
 * ```ts
 * using draft = store.allocate(Float32Array, 1000, { name: "frame" });
 * draft.view.fill(0.5);
 * draft.seal();
 * ```
 */
export declare class Draft<V extends View | Views = View> implements Disposable {
  #private;
  /** @internal */
  constructor(internal: never);
  /** The array to fill, or the named arrays of a layout. Returns empty ones once the draft is sealed or aborted. */
  get view(): V;
  /**
   * The object's ref. `store.get` on it waits until the draft is sealed.
   *
   * @throws ObjectLostError if the draft was aborted before the ref was first read.
   */
  get ref(): ObjectRef<V>;
  /** True once sealed. */
  get sealed(): boolean;
  /**
   * Makes the object readable and immutable, and detaches the view. All writes, including those by native code, must be
   * finished. On Node.js, the view stays attached, but writes to it no longer reach the object.
   *
   * @throws DraftBusyError if the view can't be detached (its buffer was transferred, or I/O is in flight); the draft
   * is unchanged. NameTakenError: the view is detached, and `seal` may be retried once the name is free.
   * AlreadySealedError, NotDraftError.
   * @example
   * ```ts
   * using draft = store.allocate(Float32Array, 1000);
   * const ref = draft.seal();
   * ```
   */
  seal(): ObjectRef<V>;
  /**
   * Discards the draft; pending gets fail with ObjectLostError. Aborting twice is a no-op. If the view's buffer was
   * transferred, the abort takes effect when that buffer is collected.
   *
   * @throws DraftBusyError if I/O on the view is in flight; AlreadySealedError.
   * @example
   * ```ts
   * const draft = store.allocate(Float32Array, 1000);
   * draft.abort();
   * ```
   */
  abort(): void;
  /** Aborts the draft unless it is sealed. If the view can't be detached, the abort happens when it is collected. */
  [Symbol.dispose](): void;
}

/**
 * The draft's view is in use: its buffer was transferred, or I/O on it is still pending. The draft is unchanged.
 *
 * @example
 * ```ts
 * using draft = store.allocate(Float64Array, 10);
 * draft.view.buffer.transfer();
 * draft.seal(); // throws a DraftBusyError
 * ```
 */
export declare class DraftBusyError extends StoreError {
  readonly code: "ERR_PLASMID_DRAFT_BUSY";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * Describes a draft's arrays as `[type, length]` pairs by name. Objects may be nested.
 *
 * @example `store.allocate({ id: [Int32Array, 1000], place: { x: [Float32Array, 1000], y: [Float32Array, 1000] } })`
 */
export interface DraftLayout {
  readonly [name: string]: readonly [type: ViewConstructor, length: number] | DraftLayout;
}

/** A number of milliseconds, or a string: `"500ms"`, `"30s"`, `"1m"`, `"1.5h"`, `"7d"`. `Infinity` means no limit. */
export type Duration = number | string;

/**
 * The lifetime of an exported ref's pin. If both options are set, the pin is released by whichever comes first.
 *
 * @example `const text = ref.export({ ttl: 60_000, owner: "process" });`
 */
export interface ExportOptions {
  /** The pin expires after this many milliseconds, or after a time like `"1m"`. Default: no limit. */
  ttl?: Duration;
  /**
   * `"process"`: the pin is released when this process exits, dies or closes the store. Default: it outlives the
   * process.
   */
  owner?: "process";
}

/** Where an error occurred. A field is absent if its value is not known. */
export interface FailureContext {
  /** Name of the store. */
  readonly store?: string;
  /** The object: its name in quotes, or its ref as a string. */
  readonly object?: string;
  /** The original error, such as a system error or the reason of an abort signal. */
  readonly cause?: unknown;
}

/** Options for `store.follow`. */
export interface FollowOptions extends CurrentOptions {
  /** Ends the loop when aborted. Default: none. */
  signal?: AbortSignal;
  /**
   * What to do when the name is unbound: `"end"` the loop, or `"wait"` (default) until it is bound. A loop that waits first
   * yields `undefined` if it has yielded a value.
   */
  whenUnbound?: "wait" | "end";
}

/**
 * An async iterator over the latest values of a name. It ends on `return()` (leaving the loop), when its signal aborts,
 * or when the store closes. It retains no value, and only keeps the process alive while `next` is pending.
 *
 * @example
 * ```ts
 * store.put("first", { name: "greeting" });
 * for await (const greeting of store.follow<string>("greeting")) {
 *   console.log(greeting); // "first"
 *   break;
 * }
 * ```
 */
export declare class Follower<T = unknown> implements AsyncIterableIterator<T>, AsyncDisposable {
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * Waits for a version that has not been returned yet, and returns the latest one. If the name is freed instead,
   * returns `undefined` as the value, once.
   *
   * @throws (rejects) DecodeError, StoreFullError, LockTimeoutError; `next` can be called again afterwards.
   * @example
   * ```ts
   * store.put("first", { name: "greeting" });
   * const { value: greeting } = await store.follow("greeting").next();
   * ```
   */
  next(): Promise<IteratorResult<T, undefined>>;
  /**
   * Ends the iteration. A second call is a no-op.
   *
   * @example
   * ```ts
   * const greetings = store.follow("greeting");
   * await greetings.return();
   * ```
   */
  return(): Promise<IteratorResult<T, undefined>>;
  [Symbol.asyncDispose](): Promise<void>;
  [Symbol.asyncIterator](): this;
}

/** A forked child used the store of its parent. Open the store again in the child. */
export declare class ForkedError extends StoreError {
  readonly code: "ERR_PLASMID_FORKED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The object was freed.
 *
 * @example
 * ```ts
 * store.free(ref);
 * store.peek(ref); // throws a FreedError
 * ```
 */
export declare class FreedError extends StoreError {
  readonly code: "ERR_PLASMID_FREED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** Reports events that were dropped because the subscriber was too slow. */
export interface GapEvent {
  kind: "gap";
  /** The number of missed events of any kind. */
  missed: number;
}

/** Options for `store.get`. */
export interface GetOptions extends WaitOptions {
  /** Looks the name up across the cluster instead of in the local store. Default: false. */
  anywhere?: boolean;
}

/** One holder of an object. */
export interface Holder extends ProcessId {
  /** The holding process, or 0 for pins and containing objects. */
  pid: number;
  /** `lease` (views), `handle` (refs), `draft` (still being built), `pin`, or `containment` (in sealed objects). */
  kind: (typeof HoldKind)[number];
  /** Number of views, refs, pins or containers. Always 1 for another process, whose real count is unknown here. */
  count: number;
}

/** What one process holds in a store. The row with pid 0 covers objects that are held by pins and containers. */
export interface HolderSummary extends Readonly<ProcessId> {
  /** The process id; 0 for pinned and contained objects, which belong to no process. */
  readonly pid: number;
  /** Number of objects that the process has views of; for pid 0: pinned objects. */
  readonly leasedCount: number;
  /** Their size in bytes. */
  readonly leasedBytes: number;
  /** Number of objects that the process has refs to; for pid 0: objects contained in others. */
  readonly handledCount: number;
  /** Their size in bytes. */
  readonly handledBytes: number;
  /** Number of drafts that the process has not sealed. */
  readonly draftCount: number;
  /** Their size in bytes. */
  readonly draftBytes: number;
}

/**
 * An argument has the wrong type or is out of range, or a lease was used after its release.
 *
 * @example `Store.open("models", { capacity: "much" }); // throws an InvalidArgumentError`
 */
export declare class InvalidArgumentError extends StoreError {
  readonly code: "ERR_PLASMID_INVALID";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * A read whose end you choose. On Bun, `use` detaches the value's views and frees their memory immediately.
 *
 * `release`, or the end of a `using` block, frees only the memory of collections, which then throw when used. Arrays
 * stay valid until they are garbage collected, because I/O or native code may still be reading them. On Node.js, that
 * also holds for `use`.
 *
 * @example
 * ```ts
 * using lease = store.lease(ref);
 * console.log(lease.value.rows[0]);
 * ```
 */
export declare class Lease<T = unknown> implements Disposable {
  #private;
  /** @internal */
  constructor(internal: never);
  /** The leased value. @throws InvalidArgumentError after the lease is released. */
  get value(): T;
  /** Whether the lease has been released. */
  get released(): boolean;
  /**
   * Calls `work` with the value, and releases the lease when `work` returns or its promise resolves. On Bun, the memory
   * can be reused immediately, so all access to the views, including by native code, must be finished by then. If `work`
   * fails or `value` was also read, the memory is held until the views are collected. If the lease is released during
   * `work`, the views remain valid until `work` is done.
   *
   * Views that the result contains stay valid until they are collected. They are found in arrays, Maps, Sets and
   * enumerable properties at any depth, but not in private fields or closures, or behind a getter or a Proxy.
   *
   * @throws InvalidArgumentError if the lease was released, or on Bun if the result is itself a view that was detached;
   * any error from `work`.
   * @example `const sum = store.lease(ref).use(({ rows }) => rows.reduce((a, b) => a + b, 0));`
   */
  use<R>(work: (value: T) => PromiseLike<R>): Promise<R>;
  use<R>(work: (value: T) => R): R;
  /**
   * Releases the lease; releasing twice is a no-op. Arrays from `value` remain valid, and retain the object until they
   * are collected.
   *
   * @example
   * ```ts
   * const lease = store.lease(ref);
   * lease.release();
   * ```
   */
  release(): void;
  [Symbol.dispose](): void;
}

/**
 * A live process, perhaps a stopped one, has held the store's lock for longer than `lockTimeout`. Resume or kill that
 * process, then retry.
 */
export declare class LockTimeoutError extends StoreError {
  readonly code: "ERR_PLASMID_LOCK_TIMEOUT";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The name is bound to another object. Pass `replace: true`, or free that object.
 *
 * @example
 * ```ts
 * store.put(1, { name: "one" });
 * store.put(2, { name: "one" }); // throws a NameTakenError
 * ```
 */
export declare class NameTakenError extends StoreError {
  readonly code: "ERR_PLASMID_NAME_TAKEN";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** The store's file system is full. Use a smaller capacity, or enlarge `/dev/shm` (in Docker, with `--shm-size`). */
export declare class NoSpaceError extends StoreError {
  readonly code: "ERR_PLASMID_NO_SPACE";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The cluster node that holds the object is unreachable, or this store's server is not running. Check `plasmid serve`
 * on both machines, then retry.
 */
export declare class NodeUnavailableError extends StoreError {
  readonly code: "ERR_PLASMID_NODE_UNAVAILABLE";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The draft was aborted, or its store was closed.
 *
 * @example
 * ```ts
 * const draft = store.allocate(Float64Array, 10);
 * draft.abort();
 * draft.seal(); // throws a NotDraftError
 * ```
 */
export declare class NotDraftError extends StoreError {
  readonly code: "ERR_PLASMID_NOT_DRAFT";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The object has no pin to remove.
 *
 * @example `store.unpin(store.put(1)); // throws a NotPinnedError`
 */
export declare class NotPinnedError extends StoreError {
  readonly code: "ERR_PLASMID_NOT_PINNED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The object was created, but it is not sealed yet. `get` waits for the seal.
 *
 * @example
 * ```ts
 * using draft = store.allocate(Float64Array, 10);
 * store.pin(draft.ref); // throws a NotSealedError
 * ```
 */
export declare class NotSealedError extends StoreError {
  readonly code: "ERR_PLASMID_NOT_SEALED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * An event that concerns one object.
 *
 * @example
 * ```ts
 * await using events = store.subscribe({ kinds: ["seal"] });
 * store.put(rows, { name: "rows" });
 * const { value: event } = await events.next();
 * if (event?.kind === "seal") console.log(event.name, event.bytes);
 * ```
 */
export interface ObjectEvent extends ProcessId {
  /**
   * - `existing`: the object existed when the subscription began.
   * - `seal`: a process put or sealed it.
   * - `evict`: the store evicted it to free space.
   * - `spill`, `restore`: it was moved to disk, or back to memory.
   * - `free`: a process freed it.
   * - `lost`: it failed its checksum, in memory or on disk, and was quarantined (`quarantinedTotal`).
   */
  kind: "existing" | "seal" | "evict" | "spill" | "restore" | "free" | "lost";
  /** A string for `ObjectRef.parse`. It does not retain the object. */
  ref: string;
  /** The object's current or last name. Unknown for an object that was lost from memory. */
  name: string | undefined;
  /** Set if the object is a shared structure, such as a lock, counter or channel. */
  structure: StructureName | undefined;
  /** Payload size in bytes. */
  bytes: number;
  /** The process that caused the event. For `existing`: the object's creator, or 0 if it has exited. */
  pid: number;
  /** The time of the event. For `existing`: the creation time, to the second. */
  time: Date;
}

/** Describes one object in a store. */
export interface ObjectInfo {
  /** A string for `ObjectRef.parse`. It does not retain the object. */
  ref: string;
  /** The name currently bound to the object. */
  name: string | undefined;
  /** Set if the object is a mutable shared structure, such as a lock, counter or channel. It then has no `name`. */
  structure: StructureName | undefined;
  /**
   * `freed` and `gone` objects are listed while they are still held. `spilled` objects are on disk. `promised` objects
   * are on another node or have not been created yet.
   */
  state: "created" | "sealed" | "freed" | "gone" | "spilled" | "promised";
  /** Payload size in bytes. The tables that versions of a collection share are unnamed objects, with sizes of their own. */
  bytes: number;
  /** Heap space used, in bytes. */
  extent: number;
  /** Creation time, to the second. */
  createdAt: Date;
  /** Number of pins. */
  pins: number;
  /** `permanent`: a pin lasts until `unpin` or `free`. `byName`: a pin lasts as long as the name. Other pins expire. */
  pinned: {
    permanent: boolean;
    byName: boolean;
  };
  /** Number of sealed objects that contain this one. */
  contained: number;
  /** Number of refs in the object. */
  references: number;
  /** Number of processes with views on the object. */
  leases: number;
  /** Number of processes with refs to the object. */
  handles: number;
  /** Pid of the process that created the object. */
  creator: number;
  /** Set if the creator is in another pid namespace: the inode number of that namespace. */
  creatorNamespace?: number;
  /** Whether this process has views on the object, has refs to it, and created it. */
  thisProcess: {
    hasViews: boolean;
    hasRefs: boolean;
    isCreator: boolean;
  };
  /** The source line that created the object, if this Store recorded it with `callSites`. */
  site: string | undefined;
}

/**
 * The object is not in the store: nothing held it, it was aborted, or it never existed. Keep its ref, give it a name, or
 * pass on the string of `ref.export()`.
 *
 * @example
 * ```ts
 * const draft = store.allocate(Float64Array, 10);
 * const { ref } = draft;
 * draft.abort();
 * await store.get(ref); // throws an ObjectLostError
 * ```
 */
export declare class ObjectLostError extends StoreError {
  readonly code: "ERR_PLASMID_LOST";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * No object is bound to the name. Put one first, or wait for it with `get`.
 *
 * @example `store.pin("nothing"); // throws an ObjectNotFoundError`
 */
export declare class ObjectNotFoundError extends StoreError {
  readonly code: "ERR_PLASMID_NOT_FOUND";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * A reference that always identifies the same object. The object stays while a ref bound to a store is alive.
 * A stored value that contains a ref keeps that object alive too. `export()` turns a ref into a string for another
 * process. `using` releases the ref at the end of the block.
 *
 * @example
 * ```ts
 * const ref: ObjectRef<Float64Array> = store.put(rows);
 * store.put({ rows: ref, label: "raw" }, { name: "raw" }); // also keeps the rows alive
 * ```
 */
export declare class ObjectRef<T = unknown> implements Disposable {
  #private;
  /** Only carries the type of the value, which `await store.get(ref)` returns. @public */
  readonly [VALUE]?: T;
  /** @internal */
  constructor(internal: never);
  /**
   * Parses an exported string. The ref keeps its object alive only from its first use with a store. `store.parse`
   * returns a ref that does so immediately.
   *
   * @throws InvalidArgumentError if the string is not a ref.
   * @example `const ref = ObjectRef.parse<Float64Array>(text);`
   */
  static parse<T = unknown>(text: string): ObjectRef<T>;
  /**
   * Pins the object, and returns a string that any process can pass to `ObjectRef.parse`. The string is valid until
   * `unpin` or `free`. With options, the pin is released automatically, or when a reader adopts it with
   * `store.parse(text, { adopt: true })`.
   *
   * @throws InvalidArgumentError if the ref does not belong to a store yet; FreedError, ObjectLostError; with options TableFullError.
   * @example `const text = ref.export({ ttl: 60_000 }); // "plasmid:…"`
   */
  export(options?: ExportOptions): string;
  /**
   * Returns the string of `toString`, which does not pin the object. Use `export` for a string that stays valid.
   *
   * @example `const json = JSON.stringify({ features: ref });`
   */
  toJSON(): string;
  /**
   * Returns whether both refs are to the same object.
   *
   * @example `console.log(ref.equals(store.parse(ref.toString()))); // true`
   */
  equals(other: ObjectRef): boolean;
  /**
   * Returns the ref as a string, without pinning the object. The string is valid only while something else keeps the
   * object alive. In a cluster it also identifies the node that holds the object.
   *
   * @example
   * ```ts
   * console.log(`${ref}`); // "plasmid:…"
   * ```
   */
  toString(): string;
  /**
   * Releases this ref's hold on the object now, rather than at garbage collection. The ref remains usable as long as
   * something else, such as another ref, keeps the object alive. Calling it again does nothing. A pending call that was
   * given the ref keeps the object until it settles.
   *
   * @example
   * ```ts
   * {
   *   using ref = store.put(rows, { name: "rows", replace: true });
   * } // only the name holds the object now
   * ```
   */
  [Symbol.dispose](): void;
  get [Symbol.toStringTag](): string;
}

/**
 * Options for `Store.open`. `capacity`, `maxObjects`, `maxClients`, `lifetime`, `eviction` and `spill` belong to the
 * store: each is set by the first process that states it, even if the store already exists. Stating another `capacity`,
 * `lifetime` or `spill` after that throws. Any other of these options that does not apply causes a warning.
 */
export interface OpenOptions {
  /**
   * Space for objects, in bytes or as a string like `"2GiB"`: 1 MiB to 8 TiB. Default: the existing capacity, or for
   * a new store the smallest of 1 GiB, half the file system and half this process's memory limit.
   */
  capacity?: Size;
  /** Maximum object count, 16 to 2^30. Default: capacity / 256, clamped to 4,096..67,108,864. */
  maxObjects?: number;
  /**
   * Maximum number of processes with the store open, up to 1,024. Default: 4 per processor of the machine, rounded up to
   * a multiple of 64. An existing store cannot adopt a higher limit than it was created with.
   */
  maxClients?: number;
  /**
   * Absolute path of the store directory, created if missing. Default: `PLASMID_DIRECTORY` or `/dev/shm/plasmid-<uid>`.
   * Any tmpfs works equally well; a directory on disk works with a warning. If other users can write to it (as with a
   * container volume), stores go into a per-user subdirectory.
   */
  directory?: string;
  /** `"explicit"` (default): until `Store.destroy`. `"last-close"`: until its last process closes it or exits. */
  lifetime?: "explicit" | "last-close";
  /**
   * Eviction policy for objects with `pin: false`. `"sieve"` (default) approximates LRU, and reads take no lock. `"lru"`
   * is exact, but every read of an evictable object takes the store's lock, which scales poorly across processes.
   */
  eviction?: "sieve" | "lru";
  /**
   * How long a call waits for the store's lock while a stopped process holds it, in milliseconds or as a string like
   * `"5s"`. Default: 5,000. The first Store that a process opens on the store sets it. Time in which a crash recovery
   * makes progress does not count. Releasing a ref or a view is postponed until the lock is free, instead of waiting.
   */
  lockTimeout?: Duration;
  /**
   * How long a synchronous put may block for space, in milliseconds or as a string like `"1s"`. Default: 100, or up to
   * 3,000 while other processes garbage collect old versions or dropped refs. With 0, a put never waits for them,
   * even to reuse their pages.
   */
  fullTimeout?: Duration;
  /**
   * When this Store may force a garbage collection, which pauses the thread. `"on-pressure"`: when a call waits for
   * space, or for an idle actor's resources. `"auto"`: also when garbage takes a lot of memory, and to find dropped
   * actors and streams. `"never"`: a put may fail although only garbage is in its way. But once the Store has retired
   * arrays (`retireAfter`) or, on Node.js, ended a draft or a lease of arrays, even `"never"` collects when a call waits
   * for space, because nothing else releases them. Default: `PLASMID_GC`, or `"auto"`.
   */
  gc?: "auto" | "on-pressure" | "never";
  /**
   * Whether a thread that waits for one result after another polls for each for 250 µs before it sleeps. A pool's
   * workers and actors then also poll for their next call. Default: true, unless `PLASMID_POLLING` is 0.
   */
  polling?: boolean;
  /**
   * Maximum total size of this process's objects, in bytes or as a string like `"256MiB"`. A put that exceeds it first
   * evicts this process's objects with `pin: false`, then throws StoreFullError. Default: none. Set by the first Store
   * that a process opens on the store.
   */
  quota?: Size;
  /**
   * Directories to which a full store spills objects that are referenced but not in use. Reads restore them. Throws
   * SpillOptionsError if the store spills with other settings. Default: those of the existing store, or none.
   */
  spill?: string | readonly string[] | SpillOptions;
  /**
   * Whether the arguments and results of tasks and actor calls overflow to temporary files if a store without `spill`
   * stays full. `false` applies to all processes, for as long as the store exists. Default: true.
   */
  overflow?: boolean;
  /**
   * Allows functions and classes to be stored as source code. Reads evaluate that code, so any process that can write
   * to the store can run arbitrary code in this one. Set per process. Default: false.
   */
  code?: boolean;
  /** Called for the name of a class or function that is neither registered nor loaded, as in `decode`. Default: none. */
  resolve?: (name: Name) => Callable | undefined;
  /**
   * The modules that a read may import to find a class. Relative specifiers resolve against the working directory.
   * Default: none.
   */
  imports?: readonly string[];
  /** With `"keep"`, an instance of an unknown class is read as an OpaqueValue. Default: `"refuse"`, which throws. */
  unknown?: "refuse" | "keep";
  /**
   * Preserves shared objects and cycles in the values that this Store writes, including those of its channels and task
   * calls. With false, puts are faster, but an object that occurs twice is stored twice, and a cycle throws
   * EncodeError. Default: true.
   */
  identity?: boolean;
  /**
   * Records the source line that created each of this Store's last 65,536 objects, for `objects()` and `usage()`. Adds
   * a few microseconds to each put. Default: false.
   */
  callSites?: boolean;
  /**
   * What happens on a write through a view. `"copy"` (default): that read gets private pages, so no other sees the
   * write. `"trap"`: the process is terminated with a message naming the object. Once set, `"trap"` applies to every
   * Store that this process has open on the store.
   */
  readonly?: "copy" | "trap";
  /**
   * Maximum private memory for this Store's views, in bytes or as a string like `"256MiB"`; 0 disables it. When the
   * store is full, objects held only by this process's views are moved to private memory. Default: 1/8 of the process's
   * memory limit, at most 1 GiB.
   */
  privateViews?: Size;
  /**
   * Maximum number of threads that share a large copy, from 1 to 64; with 1, the calling thread copies alone. It applies
   * to the whole process, which never uses more threads than it has cores. Default: `PLASMID_COPY_THREADS`, or 8.
   */
  copyThreads?: number;
  /**
   * Checksums each object in memory, so that `check({ payloads: true })`, `plasmid fsck` and spilling detect
   * corruption. Once enabled, it applies to all processes for the life of the store, but not to objects created
   * earlier. Default: false.
   */
  checksum?: boolean;
  /** Throws StoreNotFoundError instead of creating the store. Default: false. */
  mustExist?: boolean;
  /**
   * Takes over the store of an earlier release if no process has it open, after which that release cannot open it. If
   * false, throws VersionError instead. Default: true.
   */
  convert?: boolean;
}

/** This process is out of memory. */
export declare class OutOfMemoryError extends StoreError {
  readonly code: "ERR_PLASMID_NO_MEMORY";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * Base class of all errors thrown by this package. Distinguish them by class or by `code` (`"ERR_PLASMID_<NAME>"`),
 * which never changes. The message says what happened, where, and what to do.
 *
 * @example
 * ```ts
 * try {
 *   store.pin("missing");
 * } catch (error) {
 *   if (!(error instanceof PlasmidError)) throw error;
 *   console.error(error.code); // "ERR_PLASMID_NOT_FOUND"
 * }
 * ```
 */
export declare class PlasmidError extends Error {
  /** Identifies the error class. Stable across versions. */
  readonly code: string;
  constructor(code: string, message: string, options?: ErrorOptions);
  /** The name of the class. */
  get name(): string;
}

/**
 * The platform does not support the call, the native library is missing, or the store was created on a system with
 * smaller memory pages.
 */
export declare class PlatformError extends StoreError {
  readonly code: "ERR_PLASMID_PLATFORM";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** Identifies a process that uses a store. Containers can share a store, so a pid alone can be ambiguous. */
export interface ProcessId {
  /** The process id, as the process itself sees it. */
  pid: number;
  /** Set if the process is in another pid namespace, such as a container's, so its pid is not valid here. */
  elsewhere?: true;
  /** Set together with `elsewhere`: the inode number of that namespace, as `lsns --type pid` lists it. */
  pidNamespace?: number;
}

/**
 * The option of `putAsync` for clusters.
 *
 * @example `const options: PublishOptions = { anywhere: true };`
 */
export interface PublishOptions {
  /**
   * Publishes the name cluster-wide, so that `get(name, { anywhere: true })` finds it on every node. Requires a store
   * from `connect` in `plasmid-store/cluster`, or from `Pool.connect`. Default: false.
   */
  anywhere?: boolean;
}

/**
 * Options for storing an object.
 *
 * @example `store.put(rows, { name: "rows", replace: true });`
 */
export interface PutOptions {
  /** Binds the object to this name: any string of 1 to 512 UTF-8 bytes except a ref string. Default: no name. */
  name?: string;
  /**
   * Atomically rebinds the name if it is taken. The replaced object is removed once nothing retains it. Default: false,
   * which throws NameTakenError.
   */
  replace?: boolean;
  /**
   * By default, a named object stays until it is freed or its name is bound to another (`"name"`), and an unnamed one
   * while a ref, view, pin or container holds it. `false`: it stays after that too, but a full store evicts it. `true`:
   * it stays until `unpin` or `free`, even if it is replaced.
   */
  pin?: boolean | "name";
  /**
   * Preserves shared objects and cycles. With false, the put is faster, but an object that occurs twice is stored twice,
   * and a cycle throws EncodeError. Default: the option of `Store.open`, which is true by default.
   */
  identity?: boolean;
}

/** A `Current` that has a value, or else throws ObjectNotFoundError. */
export type ReadyCurrent<T = unknown> = Current<T> & {
  readonly value: T;
  readonly ref: ObjectRef<T>;
};

/**
 * A collection, Tensor or Arrow table was used after the option `retireAfter` had released its version. Read the latest
 * version, or allow more time.
 */
export declare class RetiredError extends StoreError {
  readonly code: "ERR_PLASMID_RETIRED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** A size in bytes, or a string such as `"64MiB"`, `"1.5GB"` or `"4096"`. */
export type Size = number | string;

/** An object could not be written to disk or read back. No object is lost: check the disk, then retry. */
export declare class SpillError extends StoreError {
  readonly code: "ERR_PLASMID_SPILL";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** Where a full store spills objects to disk. */
export interface SpillOptions {
  /** One to eight absolute paths of at most 255 bytes; no default. The store creates a private subdirectory in each. */
  directories?: string | readonly string[];
  /** Maximum total size of the spill files, in bytes or as a string. 1/16 is reserved for compaction. Default: none. */
  limit?: Size;
  /**
   * Size of each spill file, in bytes or as a string: at least 64 KiB, at most the capacity and 1/16 of `limit`. A
   * larger object gets its own file. Default: 64 MiB.
   */
  fileBytes?: Size;
}

/**
 * The store already spills, with different directories or limits. Open it without `spill` to accept them.
 *
 * @example
 * ```ts
 * using media = Store.open("media", { capacity: "1MiB", lifetime: "last-close", spill: "/tmp" });
 * Store.open("media", { spill: "/mnt/spill" }); // throws a SpillOptionsError
 * ```
 */
export declare class SpillOptionsError extends StoreError {
  readonly code: "ERR_PLASMID_SPILL_OPTIONS";
  constructor(what: string, context?: FailureContext, advice?: string);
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
export declare class Store implements Disposable {
  #private;
  /** The name passed to `open`. */
  readonly name: string;
  private constructor();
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
  static destroy(
    name: string,
    options?: {
      directory?: string;
    },
  ): void;
  /**
   * Returns the sorted names of the stores in a directory.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @example `for (const name of Store.list()) console.log(name);`
   */
  static list(options?: { directory?: string }): string[];
  /**
   * Whether other processes can open the store. False on systems other than Linux and with `PLASMID_BACKEND=memory`,
   * where stores are local to one process.
   *
   * @example `if (!store.shared) console.log("local to this process:", store.name);`
   */
  get shared(): boolean;
  /** True once this Store was closed. */
  get closed(): boolean;
  /**
   * Stores a value and returns its ref. Typed arrays and ArrayBuffers of 32 KiB or more are copied once and then read
   * in place. Blocks for up to `fullTimeout` if the store is full.
   *
   * @throws StoreFullError, TableFullError, NameTakenError, BadNameError; EncodeError if the value can't be encoded;
   * FreedError, ObjectLostError, NotSealedError for a contained ref, unless it was read from a stored value or a collection.
   * @example `const ref = store.put({ rows: new Float64Array(1000), made: new Date() }, { name: "latest" });`
   */
  put<T>(value: T, options?: PutOptions): ObjectRef<T>;
  /**
   * Stores all values or none, in one native call. `names[i]` names `values[i]`; other options apply to every value.
   *
   * @throws as `put`.
   * @example `const [x, y] = store.putMany([rows, rows.slice(0, 10)], { names: ["x", "y"] });`
   */
  putMany<T>(
    values: readonly T[],
    options?: Omit<PutOptions, "name"> & {
      names?: readonly (string | undefined)[];
    },
  ): ObjectRef<T>[];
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
  /**
   * Atomically replaces the value of a name with the result of `change`, and returns the stored value. `change` gets
   * the current value, or undefined if the name is unbound. It runs again if another writer got there first, so it
   * should have no side effects. If it throws, nothing changes.
   *
   * @throws the error of `change`; InvalidArgumentError if it returns undefined; as `put` and `peek`; TimedOutError if
   * plain puts keep conflicting for 3 seconds.
   * @example `const visits = store.update<number>("visits", (count = 0) => count + 1);`
   */
  update<T>(name: string, change: (old: T | undefined) => T, options?: UpdateOptions): T;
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
  updateAsync<T>(
    name: string,
    change: (old: T | undefined) => T | PromiseLike<T>,
    options?: UpdateOptions & WaitOptions,
  ): Promise<T>;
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
  /**
   * Like `allocate`, but the arrays are not zeroed, so write every element.
   *
   * @example `const draft = store.allocateUnsafe(Float64Array, rows.length); draft.view.set(rows);`
   */
  allocateUnsafe<V extends View>(type: ViewConstructor<V>, length: number, options?: PutOptions): Draft<V>;
  allocateUnsafe<const L extends DraftLayout>(layout: L, options?: PutOptions): Draft<ViewsOf<L>>;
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
  /**
   * Returns the value without waiting, or undefined if the object is not sealed or the name is not bound.
   *
   * @throws FreedError, ObjectLostError, DecodeError.
   * @example `console.log(store.peek(ref)?.rows.length, store.peek("nothing")); // 1000 undefined`
   */
  peek<T>(target: Target<T>): T | undefined;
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
  lease<T>(target: Target<T>): Lease<T>;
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
  follow<T = unknown>(
    name: string,
    options: FollowOptions & {
      whenUnbound: "end";
    },
  ): Follower<T>;
  follow<T = unknown>(name: string, options?: FollowOptions): Follower<T | undefined>;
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
    options?: WaitOptions & {
      count?: number;
    },
  ): Promise<{
    ready: R[];
    pending: R[];
  }>;
  /**
   * Whether the object is sealed and present, or the name is bound.
   *
   * @example `if (!store.contains("rows")) store.put(rows, { name: "rows" });`
   */
  contains(target: Target): boolean;
  /**
   * Returns a ref to the object currently bound to the name, or undefined if the name is unbound.
   *
   * @example `const features = store.find("features"); // retains this object even if the name is rebound`
   */
  find<T = unknown>(name: string): ObjectRef<T> | undefined;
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
  parse<T = unknown>(
    text: string,
    options?: {
      adopt?: boolean;
    },
  ): ObjectRef<T>;
  /**
   * Pins the object until a matching `unpin`, or until `free`. Pins are counted and outlive all processes.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.pin(ref); // the object outlives all processes`
   */
  pin(target: Target): void;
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
  unpin(target: Target): void;
  /**
   * Marks the object as most recently used without reading it, so that it is evicted last. For an object that is still
   * held, this takes effect when it is released.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.touch("features");`
   */
  touch(target: Target): void;
  /**
   * Frees the object even if it is referenced or pinned. Its name is unbound and reads immediately fail with
   * FreedError. Existing views remain valid, and the space is reclaimed when the last one is collected. Returns false
   * if there was nothing to free.
   *
   * @throws NotSealedError for the ref of a draft: abort it.
   * @example `console.log(store.free(ref), store.contains("features")); // true false`
   */
  free(target: Target): boolean;
  /**
   * Iterates over all objects, reading a page at a time. Concurrent changes may or may not be reflected.
   *
   * @param options.after The `ref` of an object after which to resume. Default: start at the first object.
   * @example `for (const { name, bytes } of store.objects()) console.log(name, bytes);`
   */
  objects(options?: { after?: string }): Generator<ObjectInfo, void>;
  /**
   * Returns the store's current statistics.
   *
   * @example
   * ```ts
   * const { used, capacity } = store.stats();
   * console.log(used / capacity);
   * ```
   */
  stats(): StoreStats;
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
  /**
   * Reports object count, bytes and age per process and kind of hold; with `callSites`, also per source line.
   * Scans all objects.
   *
   * @example `console.table(store.usage());`
   */
  usage(): Usage[];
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
  subscribe(options?: SubscribeOptions): Subscription;
  /**
   * Scans the whole segment and verifies every count. In a large store the scan gives way to other processes. If they
   * keep it busy, it verifies each object but not the totals; `plasmid fsck` always verifies everything.
   *
   * @throws CorruptError with the first fault or all `damaged` objects; InvalidArgumentError if checksums are off.
   * @example `store.check(); // returns if the store is intact`
   */
  check(options?: CheckOptions): void;
  /**
   * Returns free pages to the operating system now, and reports the number of bytes released. That includes unused parts
   * of the tables, and what dead processes held. Pages that stay unused for 5 to 10 seconds are returned automatically.
   *
   * @example `const bytes = store.trim();`
   */
  trim(options?: TrimOptions): number;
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
  resize(capacity: Size): void;
  /**
   * Closes this Store: its refs stop retaining objects, its drafts are aborted and its pending promises reject. Views
   * remain valid. Closing twice is a no-op, and so is closing the store of an open pool, which closes it itself.
   *
   * @example `store.close();`
   */
  close(): void;
  [Symbol.dispose](): void;
}

/**
 * The store was closed in this process.
 *
 * @example
 * ```ts
 * store.close();
 * store.peek("features"); // throws a StoreClosedError
 * ```
 */
export declare class StoreClosedError extends StoreError {
  readonly code: "ERR_PLASMID_CLOSED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The store was destroyed, or its file was removed or truncated, for example by systemd's `RemoveIPC`. Close it and
 * open a new one.
 *
 * @example
 * ```ts
 * Store.destroy(store.name);
 * store.put(1); // throws a StoreDestroyedError
 * ```
 */
export declare class StoreDestroyedError extends StoreError {
  readonly code: "ERR_PLASMID_DESTROYED";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** Base class of errors from store operations. */
export declare abstract class StoreError extends PlasmidError {
  /** The name of the store, if known. */
  readonly store: string | undefined;
  /** The object, if known: its name in quotes, or its ref as a string. */
  readonly object: string | undefined;
  constructor(code: string, what: string, context?: FailureContext, advice?: string);
}

/** The events of `store.subscribe`. */
export type StoreEvent = ObjectEvent | DeathEvent | GapEvent;

/**
 * The object does not fit, even after eviction, spilling and garbage collection. Release refs and views, free named
 * objects or put them with `pin: false`, or call `store.resize`.
 *
 * @example `store.allocate(Float64Array, 1e8); // throws a StoreFullError in a small store`
 */
export declare class StoreFullError extends StoreError {
  readonly code: "ERR_PLASMID_STORE_FULL";
  /** The size of the object in bytes. */
  readonly bytes: number;
  /** The size of the largest object that would fit, in bytes. */
  readonly largest: number;
  /** What each process holds in the store. */
  readonly holders: readonly HolderSummary[];
  /** The limit on the total size of objects created by this process, in bytes; undefined if it has no quota. */
  readonly quota: number | undefined;
  /** Bytes currently charged against the quota, if there is one. */
  readonly charged: number | undefined;
  constructor(
    what: string,
    context?: FailureContext,
    bytes?: number,
    largest?: number,
    holders?: readonly HolderSummary[],
    share?: {
      quota: number;
      charged: number;
    },
    names?: string,
  );
}

/**
 * The store does not exist.
 *
 * @example `Store.open("nothing", { mustExist: true }); // throws a StoreNotFoundError`
 */
export declare class StoreNotFoundError extends StoreError {
  readonly code: "ERR_PLASMID_NO_STORE";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** A store's statistics at one moment. The fields from `capacity` to `file` are in bytes. */
export interface StoreStats {
  /** The size of the heap. */
  capacity: number;
  /** The part of the heap for which the file system has allocated space, including what a killed process left. */
  committed: number;
  /** Heap space used by objects, including padding. */
  used: number;
  /** The largest object that fits now, without eviction. */
  largest: number;
  /** Space reserved for the store's internal tables. With `committed`, it is the memory of the store's file. */
  metadata: number;
  /** Length of the store's file. The file is sparse, so it may occupy much less. */
  file: number;
  /** Objects sealed since the store was created. */
  sealedTotal: number;
  /** Objects evicted since the store was created. */
  evictedTotal: number;
  /** Objects freed since the store was created. */
  freedTotal: number;
  /** Recoveries after a process died while holding the lock. */
  recoveredTotal: number;
  /** Clients that died without closing. */
  reapedTotal: number;
  /** Objects quarantined because of a checksum mismatch. */
  quarantinedTotal: number;
  /** Maximum bytes for this process's objects; 0 if there is no quota. */
  quota: number;
  /** Bytes counted against the quota, if there is one. */
  charged: number;
  /** Spills since the store was created. */
  spilledTotal: number;
  /** Restores of spilled objects. */
  restoredTotal: number;
  /** Bytes of the objects that are only on disk now. */
  spilledBytes: number;
  /** Bytes of all spill files. Restored objects keep their copies there. */
  diskBytes: number;
  /** Full garbage collections that Plasmid has forced in this process since it opened the store. See the option `gc`. */
  forcedCollections: number;
  /** Their total duration, in milliseconds. */
  forcedCollectionMs: number;
  /** The same for garbage collections of the young generation, which take about a millisecond each. */
  forcedYoungCollections: number;
  /** Their total duration, in milliseconds. */
  forcedYoungCollectionMs: number;
  /** Number of entries in use in the object table, including freed objects that are still held. */
  objects: number;
  /** Number of evictable objects. `store.usage()` reports their size in the row of kind `cache`. */
  evictable: number;
  /** Capacity of the object table. */
  maxObjects: number;
  /** Maximum number of processes that can have the store open. */
  maxClients: number;
  /** Number of processes that have the store open. */
  clients: number;
  /** Objects on which this process has a lease or a view, excluding views whose lease, draft or version has ended. */
  leases: number;
  /** Number of objects that this process retains through refs. */
  handles: number;
  /** This process's live leases, handles, drafts and subscriptions. */
  tokens: number;
  /** Event subscriptions of all processes, including dead ones that have not been reaped. */
  subscribers: number;
  /** Objects that are only on disk now. */
  spilled: number;
  /** Number of spill files. */
  spillFiles: number;
  /** Number of spill directories; 0 if spilling is off. */
  spillDirectories: number;
  /** 1 if the store computes checksums of objects in memory (`checksum: true`); otherwise 0. */
  checksums: number;
}

/**
 * Identifies a shared structure, such as a lock, counter or channel. Structures are listed among the store's objects.
 */
export interface StructureName {
  kind: keyof typeof StructureKind;
  /** The name that the application chose. */
  name: string;
}

/** Options for `store.subscribe`. */
export interface SubscribeOptions {
  /** Ends the subscription when aborted. Default: none. */
  signal?: AbortSignal;
  /** All kinds by default. Gaps are always reported. */
  kinds?: readonly Exclude<StoreEvent["kind"], "gap" | "existing">[];
  /** Starts with an `existing` event for each sealed object, so none is missed or reported twice. Default: false. */
  existing?: boolean;
  /** Maximum events buffered in this process, on top of the last 16,384 that the store keeps. Default: 4,096. */
  buffer?: number;
}

/**
 * An async iterator over a store's events. It starts on creation, not at the first `next`, and ends on `return()`
 * (leaving the loop), when its signal aborts, or when the store closes. `next` then returns any remaining events before
 * `done`. An unreachable subscription with no pending `next` ends when it is collected.
 *
 * @example
 * ```ts
 * store.put(rows);
 * for await (const event of store.subscribe({ existing: true })) {
 *   console.log(event.kind); // "existing"
 *   break; // ends the subscription
 * }
 * ```
 */
export declare class Subscription implements AsyncIterableIterator<StoreEvent>, AsyncDisposable {
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * Waits for the next event.
   *
   * @throws (rejects) LockTimeoutError, which can be retried; SystemError if this thread can no longer be woken.
   * @example
   * ```ts
   * await using events = store.subscribe({ existing: true });
   * const { value: event } = await events.next();
   * ```
   */
  next(): Promise<IteratorResult<StoreEvent, undefined>>;
  /**
   * Ends the subscription and discards unread events. A second call is a no-op.
   *
   * @example
   * ```ts
   * const events = store.subscribe();
   * await events.return();
   * ```
   */
  return(): Promise<IteratorResult<StoreEvent, undefined>>;
  [Symbol.asyncDispose](): Promise<void>;
  [Symbol.asyncIterator](): this;
}

/** This `Store` has reached its limit of 1,024 subscriptions. Close some, or let readers share one. */
export declare class SubscriptionsFullError extends StoreError {
  readonly code: "ERR_PLASMID_SUBSCRIPTIONS_FULL";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** A system call failed. The message names the call and the reason. */
export declare class SystemError extends StoreError {
  readonly code: "ERR_PLASMID_SYSTEM";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** The store has reached its object limit, and nothing can be evicted. */
export declare class TableFullError extends StoreError {
  readonly code: "ERR_PLASMID_TABLE_FULL";
  /** What each process holds in the store. */
  readonly holders: readonly HolderSummary[];
  constructor(what: string, context?: FailureContext, holders?: readonly HolderSummary[], names?: string);
}

/** Identifies an object: a ref, an exported ref string, or a name. */
export type Target<T = unknown> = ObjectRef<T> | string;

/**
 * The call took longer than its timeout. Use a longer one, or check that the producer is still running.
 *
 * @example `await store.get("nothing", { timeout: 10 }); // throws a TimedOutError`
 */
export declare class TimedOutError extends StoreError {
  readonly code: "ERR_PLASMID_TIMED_OUT";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * Options for `store.update`.
 *
 * @example `store.update<number>("visits", (count = 0) => count + 1);`
 */
export interface UpdateOptions extends Pick<PutOptions, "identity"> {
  /**
   * As for `put`, except that the name keeps a counted pin that it has. With `false`, a full store may evict the value,
   * and the next update then starts again from `undefined`. Default: `"name"`.
   */
  pin?: boolean | "name";
}

/** Totals for the objects that one process holds in one way, such as through leases or through refs. */
export interface Usage extends ProcessId {
  /** The holding process, or 0 for the kinds `pin`, `containment` and `cache`. */
  pid: number;
  /** Processes hold leases (views), handles (refs) and drafts. `cache` counts unreferenced, evictable objects. */
  kind: "lease" | "handle" | "draft" | "pin" | "containment" | "cache";
  /** The number of objects. An object may be in several rows. */
  count: number;
  /** Heap space used, in bytes. */
  bytes: number;
  /** Age of the oldest object in milliseconds, accurate to the second. */
  oldestMs: number;
  /** The source line that created the objects. Only set with `callSites`, in this process's rows. */
  site?: string;
}

/** The value type of a target, or the value types of a list of targets. */
export type ValueOf<R> =
  R extends ObjectRef<infer T>
    ? T
    : R extends string
      ? unknown
      : R extends object
        ? {
            -readonly [K in keyof R]: ValueOf<R[K]>;
          }
        : R;

/**
 * An incompatible version of Plasmid created the store or a record in it, has the store open, or runs at the other end
 * of a task pool connection. Use the same version everywhere.
 */
export declare class VersionError extends StoreError {
  readonly code: "ERR_PLASMID_VERSION";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/** A typed array over an ArrayBuffer. */
export type View =
  | Int8Array<ArrayBuffer>
  | Uint8Array<ArrayBuffer>
  | Uint8ClampedArray<ArrayBuffer>
  | Int16Array<ArrayBuffer>
  | Uint16Array<ArrayBuffer>
  | Int32Array<ArrayBuffer>
  | Uint32Array<ArrayBuffer>
  | Float16Array<ArrayBuffer>
  | Float32Array<ArrayBuffer>
  | Float64Array<ArrayBuffer>
  | BigInt64Array<ArrayBuffer>
  | BigUint64Array<ArrayBuffer>;

/** The constructor of a view. */
export interface ViewConstructor<V extends View = View> {
  readonly name: string;
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBuffer, byteOffset?: number, length?: number): V;
  new (length: number): V;
}

/** Named typed arrays over one ArrayBuffer. */
export interface Views {
  readonly [name: string]: View | Views;
}

/** The views of a layout, under the same names. */
export type ViewsOf<L extends DraftLayout> = {
  [K in keyof L]: L[K] extends readonly [new (length: number) => infer V extends View, number]
    ? V
    : L[K] extends DraftLayout
      ? ViewsOf<L[K]>
      : never;
};

/** Timeout and cancellation for a call that waits. */
export interface WaitOptions {
  /** Timeout in milliseconds, or a string like `"5s"`; 0 means don't wait. Default: no limit. */
  timeout?: Duration;
  /** Aborting it rejects the call with AbortedError. Default: none. */
  signal?: AbortSignal;
}

type GetSyncOptions = Omit<WaitOptions, "signal">;

/** Names for the values of the C enum `plasmid_hold_kind`, indexed by value. */
declare const HoldKind: readonly ["draft", "lease", "handle", "pin", "containment"];

/** The kinds of shared structures, each with the letter that prefixes its names in the store. */
declare const StructureKind: {
  readonly lock: "L";
  readonly semaphore: "S";
  readonly counter: "N";
  readonly limiter: "R";
  readonly channel: "C";
  readonly failures: "F";
  readonly cache: "K";
  readonly snapshot: "P";
  readonly journal: "J";
};

type StructureKind = (typeof StructureKind)[keyof typeof StructureKind];

/** Options for `Store.trim`. */
interface TrimOptions {
  /** The unit of the return value, which is always bytes. */
  unit?: "bytes";
}

declare const VALUE: unique symbol;

export {};
