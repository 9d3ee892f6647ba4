// The public API of plasmid-store, written by `bun run types`.
/// <reference lib="esnext.disposable" />
/// <reference lib="esnext.float16" />
declare global {
  interface AbortSignal {}
}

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
  constructor(what: string, context?: FailureContext);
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
 * The file is not a valid store, or its owner, mode or directory is unsafe.
 *
 * @example `if (error instanceof BadSegmentError) console.error("Move this file away:", error.message);`
 */
export declare class BadSegmentError extends StoreError {
  readonly code: "ERR_PLASMID_BAD_SEGMENT";
  constructor(what: string, context?: FailureContext);
}

/**
 * The store already exists with a different capacity, or `Store.resize` cannot provide the requested one.
 *
 * @example `Store.open(store.name, { capacity: "2GiB" }); // throws a CapacityError`
 */
export declare class CapacityError extends StoreError {
  readonly code: "ERR_PLASMID_CAPACITY";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * What `Store.check` verifies.
 *
 * @example `const options: CheckOptions = { payloads: true };`
 */
export interface CheckOptions {
  /**
   * Also reads all objects in memory, and compares their checksums, while other processes go on using the store. Objects with changed bytes are
   * quarantined. Only for a store that a process has opened with `checksum: true`. False by default.
   */
  payloads?: boolean;
}

/**
 * The store has reached its client limit.
 *
 * @example `if (error instanceof ClientsFullError) console.error("Close a process, or create the store with a larger maxClients.");`
 */
export declare class ClientsFullError extends StoreError {
  readonly code: "ERR_PLASMID_CLIENTS_FULL";
  constructor(what: string, context?: FailureContext);
}

/**
 * The store's tables or object payloads are damaged.
 *
 * @example `if (error instanceof CorruptError) console.error("Run: plasmid fsck", error.store);`
 */
export declare class CorruptError extends StoreError {
  readonly code: "ERR_PLASMID_CORRUPT";
  /** The objects that `check({ payloads: true })` found. Empty if the tables are damaged. */
  readonly damaged: readonly DamagedObject[];
  constructor(what: string, context?: FailureContext, damaged?: readonly DamagedObject[]);
}

/**
 * The newest value of a name, for code that reads it often, such as a handler of requests. Each version is decoded once, also if many
 * parts of the program read it. So do not change the value. Older versions are released as soon as the program has no views of them. It follows
 * the name until the program drops it or the store closes, and lets the process end.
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
   * The newest value. Undefined as long as the name was never bound. After the name was unbound, the last value stays.
   *
   * @throws DecodeError if the newest version cannot be decoded; StoreClosedError, StoreDestroyedError; StoreFullError if it is on disk.
   */
  get value(): T | undefined;
  /**
   * The ref of exactly the value that `value` returned last, if there was no `await` since. It keeps that object, also after there is a
   * newer one.
   */
  get ref(): ObjectRef<T> | undefined;
  /**
   * Waits for the first value, and gives this object, whose value is then never undefined.
   *
   * @throws (rejects) as `value`.
   */
  get ready(): Promise<ReadyCurrent<T>>;
}

/**
 * An object whose bytes changed in memory after it was sealed.
 *
 * @example `const isLost = ({ recovered }: DamagedObject) => !recovered; // it must be put again`
 */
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

/**
 * The caller would wait for itself: it requested a lock that it holds, or a value that it is computing.
 *
 * @example
 * ```ts
 * const error = new DeadlockError('the lock "migrate" is already held by this function', { store: "features" }, "Pass the held lock to the callee.");
 * ```
 */
export declare class DeadlockError extends StoreError {
  readonly code: "ERR_PLASMID_DEADLOCK";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * A process that had the store open died without closing it, and was reaped.
 *
 * @example
 * ```ts
 * async function reportDeaths(): Promise<void> {
 *   for await (const event of store.subscribe({ kinds: ["death"] })) {
 *     if (event.kind === "death") console.log(`process ${event.pid} died`);
 *   }
 * }
 * ```
 */
export interface DeathEvent {
  kind: "death";
  /** The process that died. */
  pid: number;
  /** When another process noticed. */
  time: Date;
}

/**
 * The cluster directory, which tracks nodes and published names, is unreachable.
 *
 * @example `if (error instanceof DirectoryUnavailableError) console.error("Is Redis or Valkey running?", error.message);`
 */
export declare class DirectoryUnavailableError extends StoreError {
  readonly code: "ERR_PLASMID_DIRECTORY_UNAVAILABLE";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * An object being built in place. Write into `view`, then `seal()`: no byte is copied. A draft left unsealed by `using`, or
 * dropped, is aborted.
 *
 * The view's memory is given to no other object before the garbage collector finds that nobody has the view any more: native code may
 * still work on it.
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
  /** The array to fill, or the arrays by their names. Once the draft is sealed or aborted, their length is 0. */
  get view(): V;
  /**
   * The object's ref. Before the seal, a get of it waits.
   *
   * @throws ObjectLostError if the draft was aborted before anyone asked for the ref.
   */
  get ref(): ObjectRef<V>;
  /** True once sealed. */
  get sealed(): boolean;
  /**
   * Makes the object readable and unchangeable, and detaches the view. All writing must be done by then, that of native code included.
   *
   * @throws DraftBusyError if the view can't be detached (its buffer was moved, or input or output is in flight): nothing has
   * changed then. NameTakenError: the view is detached, and `seal` may be called again when the name is free.
   * AlreadySealedError, NotDraftError.
   * @example
   * ```ts
   * using draft = store.allocate(Float32Array, 1000);
   * const ref = draft.seal();
   * ```
   */
  seal(): ObjectRef<V>;
  /**
   * Drops the draft. Pending gets of it fail with ObjectLostError. A second call does nothing. If the view's buffer was transferred, this
   * happens when it is collected.
   *
   * @throws DraftBusyError if input or output on the view is in flight; AlreadySealedError.
   * @example
   * ```ts
   * const draft = store.allocate(Float32Array, 1000);
   * draft.abort();
   * ```
   */
  abort(): void;
  /** Aborts the draft if it is not sealed. One whose view can't be detached is aborted when the view is collected. */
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
  constructor(what: string, context?: FailureContext);
}

/**
 * The arrays of a draft by name: `[type, length]` for each. They may be in nested objects.
 *
 * @example `store.allocate({ id: [Int32Array, 1000], place: { x: [Float32Array, 1000], y: [Float32Array, 1000] } })`
 */
export interface DraftLayout {
  readonly [name: string]: readonly [type: ViewConstructor, length: number] | DraftLayout;
}

/**
 * The lifetime of an exported ref's pin. If both options are set, the pin is released by whichever comes first.
 *
 * @example `const text = ref.export({ ttlMs: 60_000, owner: "process" });`
 */
export interface ExportOptions {
  /** The pin expires after this many milliseconds. Default: no limit. */
  ttlMs?: number;
  /**
   * `"process"`: the pin is released when this process exits, dies or closes the store. Default: it outlives the
   * process.
   */
  owner?: "process";
}

/**
 * Where an error occurred. Unknown fields are omitted.
 *
 * @example
 * ```ts
 * throw new InvalidArgumentError("rate is -1", { store: "features" }, "Use 0 or more."); // throws an InvalidArgumentError
 * ```
 */
export interface FailureContext {
  /** Name of the store. */
  readonly store?: string;
  /** The object: its name in quotes, or its ref as a string. */
  readonly object?: string;
  /** The original error, such as a system error or the reason of an abort signal. */
  readonly cause?: unknown;
}

/**
 * How a name is followed.
 *
 * @example `const options: FollowOptions = { whenUnbound: "end", signal: AbortSignal.timeout(1000) };`
 */
export interface FollowOptions {
  /** Ends the loop when aborted. Default: none. */
  signal?: AbortSignal;
  /** `"end"`: the loop ends when the name is bound to nothing. Default: `"wait"`, until it is bound again. */
  whenUnbound?: "wait" | "end";
}

/**
 * The newest values of a name, for `for await`. It ends with `return()` (at the end of the loop), with its signal, or with the store. It keeps
 * no value, and lets the process end while nobody waits for the next one.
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
   * The newest value, when there is one that was not returned before.
   *
   * @throws (rejects) DecodeError, StoreFullError, LockTimeoutError: the next call continues.
   * @example
   * ```ts
   * store.put("first", { name: "greeting" });
   * const { value: greeting } = await store.follow("greeting").next();
   * ```
   */
  next(): Promise<IteratorResult<T, undefined>>;
  /**
   * Ends the loop. A second call does nothing.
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

/**
 * A forked child used the store of its parent.
 *
 * @example `if (error instanceof ForkedError) console.error("Start the child with Bun.spawn, and open the store there.");`
 */
export declare class ForkedError extends StoreError {
  readonly code: "ERR_PLASMID_FORKED";
  constructor(what: string, context?: FailureContext);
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
  constructor(what: string, context?: FailureContext);
}

/**
 * A gap: events that the subscriber was too slow for.
 *
 * @example `const missed = (event: StoreEvent) => (event.kind === "gap" ? event.missed : 0);`
 */
export interface GapEvent {
  kind: "gap";
  /** The number of missed events of any kind. */
  missed: number;
}

/**
 * One holder of an object.
 *
 * @example `for (const { pid, kind, count } of store.holders(ref)) console.log(pid, kind, count);`
 */
export interface Holder {
  /** The process; 0 for pins and containment, which belong to none. */
  pid: number;
  /** The process is in another pid namespace, such as that of a container: here, its pid means another process. */
  elsewhere?: true;
  /**
   * `lease`: it has views of the bytes; `handle`: it has refs; `draft`: it is building the object; `pin`; `containment`: sealed
   * objects contain it.
   */
  kind: (typeof HoldKind)[number];
  /** The number of views and refs of this process, of pins, or of containers. For another process 1, because only it knows the number. */
  count: number;
}

/**
 * What one process holds in a store. The row with pid 0 covers objects that are held by pins and containers.
 *
 * @example `for (const { pid, leasedBytes } of store.holders()) console.log(pid, leasedBytes);`
 */
export interface HolderSummary {
  /** The process id; 0 for pinned and contained objects, which belong to no process. */
  readonly pid: number;
  /** Set if the process is in another pid namespace, such as a container's, so its pid is not valid here. */
  readonly elsewhere?: true;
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
 * An argument has the wrong type or is out of range.
 *
 * @example `Store.open("models", { capacity: "much" }); // throws an InvalidArgumentError`
 */
export declare class InvalidArgumentError extends StoreError {
  readonly code: "ERR_PLASMID_INVALID";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * An object's value with views that end with the lease: at the end of the block (`using`), or with `release`. They are then detached, so that
 * stale use fails instead of reading other bytes. No other get shares the views of a lease.
 *
 * Native code (sharp, a function called through bun:ffi) may still read a view that is detached. So the bytes stay in place until the
 * garbage collector finds that nobody has the view any more. `use` gives them back at once.
 *
 * @example
 * ```ts
 * using lease = store.lease(ref);
 * console.log(lease.value.rows[0]); // the rows are detached at the end of the block
 * ```
 */
export declare class Lease<T = unknown> implements Disposable {
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * The value, until the lease ends.
   *
   * @throws InvalidArgumentError afterwards.
   */
  get value(): T;
  /** True once the lease has ended. */
  get released(): boolean;
  /**
   * Calls `work` with the value, and ends the lease when `work` returns or the promise that it returns is fulfilled. The space is free for
   * other objects at once, so all work on the views must be done by then, that of native code included. Where the caller can't say so, the
   * bytes stay until the views are collected: when `work` fails, or the views were also had by `value`. If the lease ends otherwise
   * meanwhile, its views stay good until `work` is done.
   *
   * @throws InvalidArgumentError if the lease has ended; what `work` throws.
   * @example `const sum = store.lease(ref).use(({ rows }) => rows.reduce((a, b) => a + b, 0));`
   */
  use<R>(work: (value: T) => PromiseLike<R>): Promise<R>;
  use<R>(work: (value: T) => R): R;
  /**
   * Ends the lease; again is no error. A view with input or output in flight can't be detached: it stays good, and keeps the
   * object, until it is collected.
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
 * A live process, perhaps a stopped one, has held the store's lock for longer than `lockTimeoutMs`.
 *
 * @example `if (error instanceof LockTimeoutError) console.error("Resume or kill the stopped process:", error.message);`
 */
export declare class LockTimeoutError extends StoreError {
  readonly code: "ERR_PLASMID_LOCK_TIMEOUT";
  constructor(what: string, context?: FailureContext);
}

/**
 * The name is bound to another object.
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

/**
 * The store's file system is full.
 *
 * @example `if (error instanceof NoSpaceError) console.error("Free space in /dev/shm:", error.message);`
 */
export declare class NoSpaceError extends StoreError {
  readonly code: "ERR_PLASMID_NO_SPACE";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The cluster node that holds the object is unreachable, or this store's server is not running.
 *
 * @example `if (error instanceof NodeUnavailableError) console.error("Start plasmid serve:", error.message);`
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
  constructor(what: string, context?: FailureContext);
}

/**
 * The object has no pin to remove.
 *
 * @example `store.unpin(store.put(1)); // throws a NotPinnedError`
 */
export declare class NotPinnedError extends StoreError {
  readonly code: "ERR_PLASMID_NOT_PINNED";
  constructor(what: string, context?: FailureContext);
}

/**
 * The object was created, but it is not sealed yet.
 *
 * @example
 * ```ts
 * using draft = store.allocate(Float64Array, 10);
 * store.pin(draft.ref); // throws a NotSealedError
 * ```
 */
export declare class NotSealedError extends StoreError {
  readonly code: "ERR_PLASMID_NOT_SEALED";
  constructor(what: string, context?: FailureContext);
}

/**
 * An event of one object.
 *
 * @example
 * ```ts
 * await using events = store.subscribe({ kinds: ["seal"] });
 * store.put(rows, { name: "rows" });
 * const { value: event } = await events.next();
 * if (event?.kind === "seal") console.log(event.name, event.bytes);
 * ```
 */
export interface ObjectEvent {
  /**
   * - `existing`: the object existed when the subscription began.
   * - `seal`: a process put or sealed it.
   * - `evict`: the store dropped it for space.
   * - `spill`, `restore`: its bytes went to disk, and came back.
   * - `free`: a process freed it.
   * - `lost`: its checksum was wrong, in memory or on disk, and it was quarantined (`quarantinedTotal`).
   */
  kind: "existing" | "seal" | "evict" | "spill" | "restore" | "free" | "lost";
  /** Text for `ObjectRef.parse`. It does not keep the object. */
  ref: string;
  /** The name that is bound to it, or was until its end. Unknown for an object that was lost from memory. */
  name: string | undefined;
  /** The lock, counter, channel or the like that this object is. */
  structure: StructureName | undefined;
  /** Bytes of payload. */
  bytes: number;
  /** The process that caused the event. For `existing`: the process that made the object, or 0 if that has ended. */
  pid: number;
  /** The time of the event. For `existing`: when the object was made, to the second. */
  time: Date;
}

/**
 * One object of a store.
 *
 * @example `const pinned = [...store.objects()].filter(({ pins }) => pins > 0);`
 */
export interface ObjectInfo {
  /** Text for `ObjectRef.parse`; nothing is pinned. */
  ref: string;
  /** The name that is bound to it now. */
  name: string | undefined;
  /** The lock, counter, channel or the like that this object is: programs change it in place, and it has no `name`. */
  structure: StructureName | undefined;
  /**
   * `freed` and `gone` objects are listed while somebody holds them. `spilled` ones are on disk. The bytes of `promised` ones are not here yet:
   * another node has them, or they are still to be made.
   */
  state: "created" | "sealed" | "freed" | "gone" | "spilled" | "promised";
  /** Bytes of payload. */
  bytes: number;
  /** Its bytes in the heap. */
  extent: number;
  /** When it was made; whole seconds. */
  made: Date;
  /** Pins on it. */
  pins: number;
  /** Whether one of the pins lasts until `unpin` or `free`, and whether one lasts as long as the name. The others end by themselves. */
  pinned: {
    forGood: boolean;
    byName: boolean;
  };
  /** Sealed objects that contain it. */
  contained: number;
  /** Refs that it contains. */
  references: number;
  /** Processes with views on it. */
  leases: number;
  /** Processes with refs to it. */
  handles: number;
  /** Process that made it. */
  creator: number;
  /** Whether this process has views of it, has refs to it, and made it. */
  mine: {
    leased: boolean;
    handled: boolean;
    made: boolean;
  };
  /** The line of the program that made it, if this Store did, has `callSites`, and still remembers. */
  site: string | undefined;
}

/**
 * The object is not in the store: it was evicted or aborted, or it never existed.
 *
 * @example
 * ```ts
 * const { ref } = store.allocate(Float64Array, 10);
 * Bun.gc(true);
 * await store.get(ref); // throws an ObjectLostError
 * ```
 */
export declare class ObjectLostError extends StoreError {
  readonly code: "ERR_PLASMID_LOST";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * No object is bound to the name.
 *
 * @example `store.pin("nothing"); // throws an ObjectNotFoundError`
 */
export declare class ObjectNotFoundError extends StoreError {
  readonly code: "ERR_PLASMID_NOT_FOUND";
  constructor(what: string, context?: FailureContext);
}

/**
 * A reference that always identifies the same object. The object is not evicted while a ref bound to a store is alive.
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
  /** The type of the object's value. The field is never set. */
  readonly value?: T;
  #private;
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
   * @example `const text = ref.export({ ttlMs: 60_000 }); // "plasmid:…"`
   */
  export(options?: ExportOptions): string;
  /**
   * Returns the ref string for JSON. All `toJSON` calls in a process share one pin per object. After the process exits
   * or closes the store, the object stays until nothing else can be evicted or spilled. Use `export` for a string that
   * is guaranteed to stay valid.
   *
   * @throws the errors of `export`.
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
   * something else, such as another ref, keeps the object alive. Calling it again does nothing.
   *
   * @example
   * ```ts
   * {
   *   using ref = store.put(rows, { name: "rows", replace: true });
   * } // only the name refers to the object now
   * ```
   */
  [Symbol.dispose](): void;
  get [Symbol.toStringTag](): string;
}

/**
 * How a store is opened. Options that are fixed when it is made are ignored for an existing store; only `capacity` and `spill` are compared.
 *
 * @example `const options: OpenOptions = { capacity: "2GiB", lifetime: "last-close", quota: "256MiB" };`
 */
export interface OpenOptions {
  /**
   * The space for objects, in bytes or as text like `"2GiB"`: 1 MiB to 128 GiB. Default: the capacity of the existing store. A new one
   * gets the least of 1 GiB, half of the directory's file system, and half of the memory that this process may use.
   */
  capacity?: Size;
  /** The most objects, from 16 to 2^30. By default capacity / 256, but 4,096 to 67,108,864. Fixed when the store is made. */
  maxObjects?: number;
  /** The most processes: 64 by default, at most 1,024. Fixed when the store is made. */
  maxClients?: number;
  /**
   * An absolute path: `PLASMID_DIRECTORY` or `/dev/shm/plasmid-<uid>` by default. It is made if it is missing. Any tmpfs is as good. A directory
   * on a disk works, with a warning. If others can write to it (a volume of a container), the stores are in a directory of this user below it.
   */
  directory?: string;
  /** `"explicit"` (default): until `Store.destroy`. `"last-close"`: until its last process ends. Fixed when it is made. */
  lifetime?: "explicit" | "last-close";
  /**
   * Which unreferenced object a full store evicts first. `"sieve"` (default): one that was not used for long; a read only sets a mark, without
   * the store's lock. `"lru"`: exactly the least recently used one; each read of an unreferenced object takes the lock, which costs most of the
   * speed of several processes. Fixed when the store is made.
   */
  eviction?: "sieve" | "lru";
  /** How long a call waits for the store's lock if a stopped process has it, in milliseconds. Default: 5,000. The first Store that a process opens on a store decides. */
  lockTimeoutMs?: number;
  /** How long a synchronous put may block for space, in milliseconds. Default: 100. */
  fullTimeoutMs?: number;
  /**
   * The most that the objects of this process may take together, in bytes or as text like `"256MiB"`. Over it, a put first evicts unreferenced
   * objects of this process, and then throws StoreFullError. No quota by default. The first Store that a process opens on a store decides.
   */
  quota?: Size;
  /**
   * A directory, or several, to which a full store moves objects that are referenced and not in use. A read restores them. The
   * process that makes the store fixes the setting. Another one for an existing store is a SpillOptionsError. Default: none.
   */
  spill?: string | readonly string[] | SpillOptions;
  /**
   * Whether functions and classes may be put and got by value, as text. A get evaluates them, so every process that puts can run any code
   * here. False by default. Each process decides for itself.
   */
  code?: boolean;
  /**
   * Remembers the line of the program that made each object (the last 65,536 of this Store), for `objects()` and `usage()`. A put then takes
   * some microseconds longer. False by default.
   */
  callSites?: boolean;
  /**
   * The effect of a write through a view. `"copy"` (default): the process gets private pages, so that only it sees the write, and a warning.
   * `"trap"`: the process ends with a message that names the object. From then on this applies to every Store that this process has on the store.
   */
  readonly?: "copy" | "trap";
  /**
   * The most private memory for views, in bytes or as text like `"256MiB"`; 0: none. When the store is full, objects that only views of this
   * process keep leave it, and the views then show private copies. By default an eighth of the memory that the process may use, at most 1 GiB.
   * Each Store has its own limit.
   */
  privateViews?: Size;
  /**
   * Computes a checksum of each object in memory, so that `check({ payloads: true })`, `plasmid fsck` and a spill find changed bytes. Once a
   * process has asked for it, every process does it, for as long as the store exists. Objects from before have none. False by default.
   */
  checksum?: boolean;
  /** Don't make the store: StoreNotFoundError if it is not there. Default: false. */
  mustExist?: boolean;
  /** Whether a store of an older version is converted if no process has it open. True by default; otherwise it is a VersionError. */
  convert?: boolean;
}

/**
 * This process is out of memory.
 *
 * @example `if (error instanceof OutOfMemoryError) store.close(); // releases memory`
 */
export declare class OutOfMemoryError extends StoreError {
  readonly code: "ERR_PLASMID_NO_MEMORY";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * Base class of all errors thrown by this package. Distinguish them by class or by `code` (`"ERR_PLASMID_<NAME>"`),
 * which never changes. The message says what happened, where, and what to do.
 *
 * @example `if (error instanceof PlasmidError) console.error(error.code, error.message);`
 */
export declare class PlasmidError extends Error {
  /** Identifies the error class. Stable across versions. */
  readonly code: string;
  constructor(code: string, message: string, options?: ErrorOptions);
  /** The name of the class. */
  get name(): string;
}

/**
 * The platform does not support the call, or the built library is missing.
 *
 * @example `if (error instanceof PlatformError) console.error("Stores are unavailable on this machine:", error.message);`
 */
export declare class PlatformError extends StoreError {
  readonly code: "ERR_PLASMID_PLATFORM";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * How an object is put.
 *
 * @example `store.put(rows, { name: "rows", replace: true, pin: "name" });`
 */
export interface PutOptions {
  /** Binds the object to this name: any text of 1 to 512 bytes of UTF-8, except that of a ref. Default: no name. */
  name?: string;
  /** Rebinds the name if it is taken, in one step. Default: false, so that this is a NameTakenError. */
  replace?: boolean;
  /**
   * `true`: the object is sealed with one pin and stays until `unpin` or `free`, even if all processes end. `"name"`: the name holds the pin;
   * the object stays for as long as the name is bound to it. An object that replaces it takes its place, and is pinned only if it says so. Default: false.
   */
  pin?: boolean | "name";
  /**
   * Publishes the name in the whole cluster: `get(name, { anywhere: true })` finds it on every node. Only for the store of `connect` in
   * `plasmid-store/cluster`. Default: false.
   */
  anywhere?: boolean;
}

/**
 * A `Current` that has a value.
 *
 * @example `const features: ReadyCurrent<{ rows: Float64Array }> = await store.current<{ rows: Float64Array }>("features").ready;`
 */
export type ReadyCurrent<T = unknown> = Current<T> & {
  readonly value: T;
  readonly ref: ObjectRef<T>;
};

/**
 * A number of bytes, or text: `"64MiB"`, `"1.5GB"`, `"4096"`.
 *
 * @example `const size: Size = "1.5GiB"; // as 1610612736`
 */
export type Size = number | string;

/**
 * An object could not be written to disk or read back. No object is lost, and the call can be retried.
 *
 * @example `if (error instanceof SpillError) console.error("The disk is full or failing:", error.cause);`
 */
export declare class SpillError extends StoreError {
  readonly code: "ERR_PLASMID_SPILL";
  constructor(what: string, context?: FailureContext);
}

/**
 * Where a full store puts objects.
 *
 * @example `const spill: SpillOptions = { directories: ["/var/tmp/spill"], limit: "10GiB" };`
 */
export interface SpillOptions {
  /** One to eight absolute paths of at most 255 bytes; no default. In each the store makes a directory of its own, for this user alone. */
  directories?: string | readonly string[];
  /** @deprecated The old name of `directories`. It stays. */
  folders?: string | readonly string[];
  /** The most that all files may take together, in bytes or as text like `"10GiB"`. A sixteenth of it is reserved for compaction. No limit by default. */
  limit?: Size;
  /**
   * The size of a file that holds several objects, in bytes or as text: 64 MiB by default, at least 64 KiB, at most the capacity and a sixteenth
   * of `limit`. A larger object has a file of its own.
   */
  fileBytes?: Size;
}

/**
 * The store already exists with different spill directories or limits.
 *
 * @example `Store.open(store.name, { spill: "/var/tmp" }); // throws a SpillOptionsError if the store does not spill there`
 */
export declare class SpillOptionsError extends StoreError {
  readonly code: "ERR_PLASMID_SPILL_OPTIONS";
  constructor(what: string, context?: FailureContext);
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
export declare class Store implements Disposable {
  #private;
  /** As given to `open`. */
  readonly name: string;
  private constructor();
  /**
   * Opens the store of this name, or makes it. Two processes that make it at the same instant get one store.
   *
   * @throws BadNameError, InvalidArgumentError, CapacityError and SpillOptionsError (it exists with others), SpillError, BadSegmentError, VersionError,
   * ClientsFullError, NoSpaceError, StoreNotFoundError (only with `mustExist`), PlatformError, SystemError.
   * @example `using models = Store.open("models", { capacity: "128MiB", lifetime: "last-close" });`
   */
  static open(name: string, options?: OpenOptions): Store;
  /**
   * Ends the store for every process and removes its file. Processes that have it open get StoreDestroyedError; their views stay good.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @throws StoreNotFoundError if there is none; BadNameError.
   * @example `Store.destroy("features");`
   */
  static destroy(
    name: string,
    options?: {
      directory?: string;
    },
  ): void;
  /**
   * Names of the stores in the folder, sorted.
   *
   * @param options.directory An absolute path. Default: as for `open`.
   * @example `for (const name of Store.list()) console.log(name);`
   */
  static list(options?: { directory?: string }): string[];
  /**
   * Whether other processes can open the store. False where stores live in the memory of one process: on other systems than Linux, and with
   * `PLASMID_BACKEND=memory`.
   *
   * @example `if (!store.shared) console.log("only this process has", store.name);`
   */
  get shared(): boolean;
  /** True once this Store was closed. */
  get closed(): boolean;
  /**
   * Puts a value and returns its ref. Typed arrays and ArrayBuffers of at least 32 KiB are copied once, and later read in place. Blocks at
   * most `fullTimeoutMs` when there is no space.
   *
   * @throws StoreFullError, TableFullError, NameTakenError, BadNameError; EncodeError if the value can't be encoded; FreedError,
   * ObjectLostError, NotSealedError for a contained ref.
   * @example `const ref = store.put({ rows: new Float64Array(1000), made: new Date() }, { name: "latest" });`
   */
  put<T>(value: T, options?: PutOptions): ObjectRef<T>;
  /**
   * Puts all values or none, with one call of the core. `names[i]` is the name of `values[i]`; the other options are for every value.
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
   * Puts a value, and waits for space (10 seconds by default) without blocking. The value is encoded now, but its large buffers are
   * copied when there is space: do not change them until then. Blobs and Files in it are read first.
   *
   * @throws (rejects) as `put`; AbortedError.
   * @example `const ref = await store.putAsync(rows, { timeoutMs: 1000 });`
   */
  putAsync<T>(value: T, options?: PutOptions & WaitOptions): Promise<ObjectRef<T>>;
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
  /**
   * As `allocate`, but the arrays hold leftover bytes instead of zeros: write every element.
   *
   * @example `const draft = store.allocateUnsafe(Float64Array, rows.length); draft.view.set(rows);`
   */
  allocateUnsafe<V extends View>(type: ViewConstructor<V>, length: number, options?: PutOptions): Draft<V>;
  allocateUnsafe<const L extends DraftLayout>(layout: L, options?: PutOptions): Draft<ViewsOf<L>>;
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
  /**
   * As `get`, but blocks this thread. For Workers and scripts: meanwhile no timer, signal handler or other promise runs.
   *
   * @param options.timeoutMs The longest wait, in milliseconds. Default: 60,000.
   * @throws TimedOutError, FreedError, ObjectLostError, DecodeError.
   * @example `const { rows } = store.getSync(ref, { timeoutMs: 1000 });`
   */
  getSync<T>(
    target: Target<T>,
    options?: {
      timeoutMs?: number;
    },
  ): T;
  getSync<T>(
    targets: readonly Target<T>[],
    options?: {
      timeoutMs?: number;
    },
  ): T[];
  getSync<const R extends Target | readonly Target[]>(
    target: R,
    options?: {
      timeoutMs?: number;
    },
  ): ValueOf<R>;
  /**
   * The value if it is there now; undefined if the object is not sealed, or the name not bound.
   *
   * @throws FreedError, ObjectLostError, DecodeError.
   * @example `console.log(store.peek(ref)?.rows.length, store.peek("nothing")); // 1000 undefined`
   */
  peek<T>(target: Target<T>): T | undefined;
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
  lease<T>(target: Target<T>): Lease<T>;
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
  follow<T = unknown>(name: string, options?: FollowOptions): Follower<T>;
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
  current<T = unknown>(name: string): Current<T>;
  /**
   * Waits until `count` (by default all) of the targets are ready: a get of them would not wait, because they are sealed, bound, or gone
   * for good. At the timeout it returns the targets as they are. Both lists keep the order; `ready` may be longer than `count`.
   *
   * @throws (rejects) AbortedError; InvalidArgumentError if `count` is not between 0 and the number of targets.
   * @example `const { ready, pending } = await store.wait([ref, "later"], { count: 1, timeoutMs: 1000 });`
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
   * True if the object is sealed and there, or the name is bound.
   *
   * @example `if (!store.contains("rows")) store.put(rows, { name: "rows" });`
   */
  contains(target: Target): boolean;
  /**
   * A ref to the object that the name is bound to now; undefined if there is none.
   *
   * @example `const features = store.find("features"); // keeps this object, also when the name is bound to another`
   */
  find<T = unknown>(name: string): ObjectRef<T> | undefined;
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
  parse<T = unknown>(
    text: string,
    options?: {
      adopt?: boolean;
    },
  ): ObjectRef<T>;
  /**
   * Adds a pin: the object stays until `unpin` was called as often, or until `free`. Pins are counted in the object and outlive every
   * process.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.pin(ref); // the object stays after all processes have ended`
   */
  pin(target: Target): void;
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
  unpin(target: Target): void;
  /**
   * Makes the object the most recently used without reading it, so that it is evicted last. An object that somebody holds becomes that
   * when nobody holds it any more.
   *
   * @throws ObjectNotFoundError, NotSealedError, FreedError, ObjectLostError.
   * @example `store.touch("features");`
   */
  touch(target: Target): void;
  /** @deprecated The old name of `touch`. It stays. */
  refresh(target: Target): void;
  /**
   * Frees the object, even if processes or pins keep it. Its name is unbound, and gets fail with FreedError at once. Views stay good; the space is free when
   * the last view dies. Returns false if there was nothing to free.
   *
   * @throws NotSealedError for the ref of a draft: abort it.
   * @example `console.log(store.free(ref), store.contains("features")); // true false`
   */
  free(target: Target): boolean;
  /**
   * Every object, read a page at a time. Changes during the iteration may or may not show.
   *
   * @param options.after The `ref` of an object: the iteration continues behind it. Default: from the first object.
   * @example `for (const { name, bytes } of store.objects()) console.log(name, bytes);`
   */
  objects(options?: { after?: string }): Generator<ObjectInfo, void>;
  /**
   * The store's numbers now.
   *
   * @example
   * ```ts
   * const { used, capacity } = store.stats();
   * console.log(used / capacity);
   * ```
   */
  stats(): StoreStats;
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
  /**
   * Objects, bytes and age by process and by what keeps them; with `callSites` also by the line that made them.
   *
   * @example `console.table(store.usage());`
   */
  usage(): Usage[];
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
  subscribe(options?: SubscribeOptions): Subscription;
  /**
   * Walks the whole segment and verifies every count. No other process can use the store meanwhile.
   *
   * @throws CorruptError with the first fault, or with all `damaged` objects; InvalidArgumentError if the store has no checksums.
   * @example `store.check(); // returns if the store is intact`
   */
  check(options?: CheckOptions): void;
  /**
   * Gives the free pages at the end of the heap back to the system. Returns how many bytes that were.
   *
   * @example `const bytes = store.trim({ unit: "bytes" });`
   */
  trim(options: TrimOptions): number;
  /** @deprecated Returns whole MiB: `trim({ unit: "bytes" })` is exact. It stays. */
  trim(): number;
  /**
   * Raises the capacity of the store, while all processes go on using it. Programs that open it with the first capacity still can. The store may then
   * also have more objects, up to 4 times the first `maxObjects`.
   *
   * @param capacity In bytes or as text: at most 16 times the first capacity, or 8 GiB if that is more. A store cannot shrink.
   * @throws CapacityError if it is smaller than now or too large, or if a process with a limited address space (`ulimit -v`) has the store open;
   * InvalidArgumentError, NoSpaceError.
   * @example `store.resize("256MiB");`
   */
  resize(capacity: Size): void;
  /**
   * Closes this Store; a second call does nothing. Its refs no longer keep objects, its drafts are aborted, and pending promises reject.
   * Views stay good.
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
  constructor(what: string, context?: FailureContext);
}

/**
 * The store was destroyed.
 *
 * @example
 * ```ts
 * Store.destroy(store.name);
 * store.put(1); // throws a StoreDestroyedError
 * ```
 */
export declare class StoreDestroyedError extends StoreError {
  readonly code: "ERR_PLASMID_DESTROYED";
  constructor(what: string, context?: FailureContext);
}

/**
 * Base class of errors from store operations.
 *
 * @example `if (error instanceof StoreError) console.error(error.store, error.object);`
 */
export declare abstract class StoreError extends PlasmidError {
  /** The name of the store, if known. */
  readonly store: string | undefined;
  /** The object, if known: its name in quotes, or its ref as a string. */
  readonly object: string | undefined;
  constructor(code: string, what: string, context?: FailureContext, advice?: string);
}

/**
 * The events of `store.subscribe`.
 *
 * @example `const isEviction = (event: StoreEvent) => event.kind === "evict";`
 */
export type StoreEvent = ObjectEvent | DeathEvent | GapEvent;

/**
 * The object does not fit, even after eviction, spilling and garbage collection.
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
  );
}

/**
 * The store does not exist.
 *
 * @example `Store.open("nothing", { mustExist: true }); // throws a StoreNotFoundError`
 */
export declare class StoreNotFoundError extends StoreError {
  readonly code: "ERR_PLASMID_NO_STORE";
  constructor(what: string, context?: FailureContext);
}

/**
 * The numbers of a store at one moment. The first ones, up to `metadata` and `file`, are bytes.
 *
 * @example `const { used, capacity, objects } = store.stats(); // bytes, bytes, and a number of objects`
 */
export interface StoreStats {
  /** The size of the heap. */
  capacity: number;
  /** The part of the heap that is reserved in the file. */
  committed: number;
  /** The part of the heap that objects take, padding included. */
  used: number;
  /** The largest object that fits now, without eviction. */
  largest: number;
  /** Reserved for tables. */
  metadata: number;
  /** Length of the file; most of it may be a hole. */
  file: number;
  /** Objects sealed since the store was made. */
  sealedTotal: number;
  /** Objects evicted. */
  evictedTotal: number;
  /** Objects freed. */
  freedTotal: number;
  /** Rebuilds after a death under the lock. */
  recoveredTotal: number;
  /** Clients that died without closing. */
  reapedTotal: number;
  /** Objects that were quarantined because of a wrong checksum. */
  quarantinedTotal: number;
  /** The most bytes that the objects of this process may take; 0: no quota. */
  quota: number;
  /** With a quota: the bytes that they take. */
  charged: number;
  /** How often an object was spilled since the store was made. */
  spilledTotal: number;
  /** How often a spilled object was restored. */
  restoredTotal: number;
  /** Bytes of the objects that are only on disk now. */
  spilledBytes: number;
  /** Bytes of all spill files. Restored objects keep their copies there. */
  diskBytes: number;
  /** Slots in use, freed objects that are still held included. */
  objects: number;
  /** The number of objects that the store may evict for space. `store.usage()` has their bytes, in the row of kind `cache`. */
  evictable: number;
  /** The number of slots. */
  maxObjects: number;
  /** The most processes that may have the store open. */
  maxClients: number;
  /** The processes that have it open. */
  clients: number;
  /** Objects of which this process has an open lease or a view. Views that `using` or `seal` has detached do not count. */
  leases: number;
  /** Objects that this process has handles on. */
  handles: number;
  /** Leases, handles, drafts and subscriptions of this process that have not ended. */
  tokens: number;
  /** Subscriptions to events, of all processes; those of a dead one until it is reaped. */
  subscribers: number;
  /** Objects that are only on disk now. */
  spilled: number;
  /** Spill files. */
  spillFiles: number;
  /** Directories to which the store spills; 0: it does not spill. */
  spillFolders: number;
  /** 1 if the store computes checksums of objects in memory (`checksum: true`); otherwise 0. */
  checksums: number;
}

/**
 * A lock, counter, channel or the like, which is an object of the store, too.
 *
 * @example `for (const { structure } of store.objects()) if (structure?.kind === "lock") console.log(structure.name);`
 */
export interface StructureName {
  kind: keyof typeof StructureKind;
  /** As the program gave it. */
  name: string;
}

/**
 * The events that a subscriber asks for.
 *
 * @example `const options: SubscribeOptions = { kinds: ["seal"], existing: true };`
 */
export interface SubscribeOptions {
  /** Ends the subscription when aborted. Default: none. */
  signal?: AbortSignal;
  /** All kinds by default. Gaps are always reported. */
  kinds?: readonly Exclude<StoreEvent["kind"], "gap" | "existing">[];
  /** Begins with an event `existing` for each sealed object, so that none is missed or reported twice. False by default. */
  existing?: boolean;
  /** The events that are kept for a slow subscriber, beside the 16,384 that the store keeps. 4,096 by default. */
  buffer?: number;
}

/**
 * The events of a store, for `for await`. It begins when it is made, not at the first `next`. It ends with `return()` (at the end of the
 * loop), with its signal, or with the store. Then `next` gives the remaining events, and `done`. A dropped subscription without a pending
 * `next` ends with the next garbage collection.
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
   * The next event, when there is one.
   *
   * @throws (rejects) LockTimeoutError: ask again; SystemError: nothing wakes this thread.
   * @example
   * ```ts
   * await using events = store.subscribe({ existing: true });
   * const { value: event } = await events.next();
   * ```
   */
  next(): Promise<IteratorResult<StoreEvent, undefined>>;
  /**
   * Ends the subscription, and drops unread events. A second call does nothing.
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

/**
 * This `Store` has reached its subscription limit.
 *
 * @example `if (error instanceof SubscriptionsFullError) console.error("Let all readers share one subscription.");`
 */
export declare class SubscriptionsFullError extends StoreError {
  readonly code: "ERR_PLASMID_SUBSCRIPTIONS_FULL";
  constructor(what: string, context?: FailureContext);
}

/**
 * A system call failed.
 *
 * @example `if (error instanceof SystemError) console.error(error.message, error.cause);`
 */
export declare class SystemError extends StoreError {
  readonly code: "ERR_PLASMID_SYSTEM";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The store has reached its object limit, and nothing can be evicted.
 *
 * @example `if (error instanceof TableFullError) console.table(error.holders);`
 */
export declare class TableFullError extends StoreError {
  readonly code: "ERR_PLASMID_TABLE_FULL";
  /** What each process holds in the store. */
  readonly holders: readonly HolderSummary[];
  constructor(what: string, context?: FailureContext, holders?: readonly HolderSummary[]);
}

/**
 * The object of a call: a ref, its exported text, or the name that is bound to it.
 *
 * @example `const targets: Target[] = [ref, "features"];`
 */
export type Target<T = unknown> = ObjectRef<T> | string;

/**
 * The call took longer than its `timeoutMs`.
 *
 * @example `await store.get("nothing", { timeoutMs: 10 }); // throws a TimedOutError`
 */
export declare class TimedOutError extends StoreError {
  readonly code: "ERR_PLASMID_TIMED_OUT";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * The objects that one process keeps in one way, or that no process keeps.
 *
 * @example `const cached = store.usage().find(({ kind }) => kind === "cache")?.bytes ?? 0;`
 */
export interface Usage {
  /** The process; 0 for pins, containment and cache, which belong to none. */
  pid: number;
  /** The process is in another pid namespace, such as that of a container: here, its pid means another process. */
  elsewhere?: true;
  /**
   * A process has leases (views), handles (refs) and drafts. The others belong to no process: `pin`, `containment`, and `cache`, which is
   * evicted for space.
   */
  kind: "lease" | "handle" | "draft" | "pin" | "containment" | "cache";
  /** The number of objects. An object may be in several rows. */
  count: number;
  /** Their bytes in the heap. */
  bytes: number;
  /** Milliseconds since the oldest of them was made, to the second. */
  oldestMs: number;
  /** Only with `callSites`, in rows of this process: the line that made them. */
  site?: string;
}

/**
 * The value of a target, or those of a list in its order.
 *
 * @example `type Values = ValueOf<[ObjectRef<number>, ObjectRef<Date>]>; // [number, Date]`
 */
export type ValueOf<R> =
  R extends ObjectRef<infer T>
    ? T
    : R extends string
      ? unknown
      : {
          -readonly [K in keyof R]: ValueOf<R[K]>;
        };

/**
 * An incompatible version of plasmid created the store or a record in it, has the store open, or runs at the
 * other end of a task pool connection.
 *
 * @example `if (error instanceof VersionError) console.error("Stop the process named in the message:", error.message);`
 */
export declare class VersionError extends StoreError {
  readonly code: "ERR_PLASMID_VERSION";
  constructor(what: string, context?: FailureContext, advice?: string);
}

/**
 * A typed array over an ArrayBuffer.
 *
 * @example `const view: View = new Float64Array(10);`
 */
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

/**
 * The constructor of a view.
 *
 * @example
 * ```ts
 * const type: ViewConstructor = Float64Array;
 * store.allocate(type, 10).seal();
 * ```
 */
export interface ViewConstructor<V extends View = View> {
  readonly name: string;
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBuffer, byteOffset?: number, length?: number): V;
  new (length: number): V;
}

/**
 * Named typed arrays over one ArrayBuffer.
 *
 * @example `const views: Views = { x: new Float64Array(10), place: { y: new Int32Array(10) } };`
 */
export interface Views {
  readonly [name: string]: View | Views;
}

/**
 * The views of a layout, under the same names.
 *
 * @example `const layout = { x: [Float64Array, 10] } as const; type Point = ViewsOf<typeof layout>; // { x: Float64Array }`
 */
export type ViewsOf<L extends DraftLayout> = {
  [K in keyof L]: L[K] extends readonly [new (length: number) => infer V extends View, number]
    ? V
    : L[K] extends DraftLayout
      ? ViewsOf<L[K]>
      : never;
};

/**
 * How long a call waits.
 *
 * @example `await store.get("features", { timeoutMs: 5000, signal: AbortSignal.timeout(1000) });`
 */
export interface WaitOptions {
  /** Milliseconds; no limit by default. 0: don't wait. */
  timeoutMs?: number;
  /** Ends the wait with an AbortedError when aborted. Default: none. */
  signal?: AbortSignal;
}

/** `plasmid_hold_kind`. */
declare const HoldKind: readonly ["draft", "lease", "handle", "pin", "containment"];

/** The kinds of shared structures, each with the letter that begins its names in the store. */
declare const StructureKind: {
  readonly lock: "L";
  readonly semaphore: "S";
  readonly counter: "N";
  readonly limiter: "R";
  readonly channel: "C";
  readonly cache: "K";
};

type StructureKind = (typeof StructureKind)[keyof typeof StructureKind];

/** What `Store.trim` returns. */
interface TrimOptions {
  /** `"bytes"`: how many bytes went back to the system. */
  unit: "bytes";
}

export {};
