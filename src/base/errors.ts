import { ADVICE, adviceForStore } from "./advice.ts";
import { errorName, nameErrors, recognizeErrors } from "./error-names.ts";
import * as exported from "./errors.ts";
import { hideOwnFrames } from "./package-root.ts";
import { type ProcessId, pidLabel } from "./system/process-id.ts";
import { formatBytes } from "./units/size-text.ts";

/** Where an error occurred. A field is absent if its value is not known. */
export interface FailureContext {
  /** Name of the store. */
  readonly store?: string;
  /** The object: its name in quotes, or its ref as a string. */
  readonly object?: string;
  /** The original error, such as a system error or the reason of an abort signal. */
  readonly cause?: unknown;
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

/** These errors may indicate a bug in the package, so they keep the full stack for bug reports. */
const FULL_STACK_CODES: ReadonlySet<string> = new Set(["ERR_PLASMID_CORRUPT", "ERR_PLASMID_SYSTEM"]);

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
export class PlasmidError extends Error {
  /** Identifies the error class. Stable across versions. */
  readonly code: string;

  constructor(code: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    if (!FULL_STACK_CODES.has(code)) hideOwnFrames(this);
  }

  /** The name of the class. */
  override get name(): string {
    return errorName(this.constructor);
  }
}

/** Base class of errors from store operations. */
export abstract class StoreError extends PlasmidError {
  /** The name of the store, if known. */
  readonly store: string | undefined;
  /** The object, if known: its name in quotes, or its ref as a string. */
  readonly object: string | undefined;

  constructor(code: string, what: string, context: FailureContext = {}, advice = "") {
    const options = context.cause === undefined ? undefined : { cause: context.cause };
    const parts = [withLocation(what, context), adviceForStore(advice, code, context.store)];
    super(code, parts.filter(Boolean).map(toSentence).join(" "), options);
    this.store = context.store;
    this.object = context.object;
  }
}

type CodedErrorClass<Code extends string> = new (
  what: string,
  context?: FailureContext,
  advice?: string,
) => StoreError & { readonly code: Code };

/** Returns the base for a class of errors that have only a code and a message. */
function withCode<Code extends string>(code: Code, defaultAdvice?: string): CodedErrorClass<Code> {
  return class extends StoreError {
    declare readonly code: Code;

    constructor(what: string, context?: FailureContext, advice = defaultAdvice) {
      super(code, what, context, advice);
    }
  };
}

/** Adds the store and object to a message. Outside quotes, "the store" is a placeholder for the store's name. */
function withLocation(what: string, { store, object }: FailureContext): string {
  if (object !== undefined) return `${what} (object ${object}${store === undefined ? "" : ` in store "${store}"`})`;
  if (store === undefined) return what;
  const named = what.replace(/\bthe store\b(?!')(?<=^[^"]*(?:"[^"]*"[^"]*)*)/, () => `store "${store}"`);
  return named === what ? `${what} (store "${store}")` : named;
}

/** Matches a leading option or function name, which must not be capitalized: "owner is 5", "maxClients is 0". */
const LEADING_NAME = /^(?:(?!this|that|there|it|nothing)[a-z]+ (?:is|has no option) |[a-z]+[^a-z ,])/;

/** Capitalizes a fragment and adds a period. The C core's messages have neither. */
function toSentence(text: string): string {
  const capitalized = LEADING_NAME.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);
  return /[.!?]$/.test(capitalized) ? capitalized : `${capitalized}.`;
}

/**
 * An argument has the wrong type or is out of range, or a lease was used after its release.
 *
 * @example `Store.open("models", { capacity: "much" }); // throws an InvalidArgumentError`
 */
export class InvalidArgumentError extends withCode("ERR_PLASMID_INVALID") {}

/**
 * No object is bound to the name. Put one first, or wait for it with `get`.
 *
 * @example `store.pin("nothing"); // throws an ObjectNotFoundError`
 */
export class ObjectNotFoundError extends withCode("ERR_PLASMID_NOT_FOUND", ADVICE.ERR_PLASMID_NOT_FOUND.api) {}

/**
 * The call took longer than its timeout. Use a longer one, or check that the producer is still running.
 *
 * @example `await store.get("nothing", { timeout: 10 }); // throws a TimedOutError`
 */
export class TimedOutError extends withCode(
  "ERR_PLASMID_TIMED_OUT",
  "Use a longer timeout, or check that the producer is still running.",
) {}

/**
 * The call was aborted by its AbortSignal; `cause` is the signal's reason.
 *
 * @example `await store.get("nothing", { signal: AbortSignal.timeout(10) }); // throws an AbortedError`
 */
export class AbortedError extends withCode("ERR_PLASMID_ABORTED") {}

/**
 * The name is bound to another object. Pass `replace: true`, or free that object.
 *
 * @example
 * ```ts
 * store.put(1, { name: "one" });
 * store.put(2, { name: "one" }); // throws a NameTakenError
 * ```
 */
export class NameTakenError extends withCode("ERR_PLASMID_NAME_TAKEN", ADVICE.ERR_PLASMID_NAME_TAKEN.api) {}

/**
 * The object was created, but it is not sealed yet. `get` waits for the seal.
 *
 * @example
 * ```ts
 * using draft = store.allocate(Float64Array, 10);
 * store.pin(draft.ref); // throws a NotSealedError
 * ```
 */
export class NotSealedError extends withCode("ERR_PLASMID_NOT_SEALED", ADVICE.ERR_PLASMID_NOT_SEALED.api) {}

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
export class AlreadySealedError extends withCode(
  "ERR_PLASMID_ALREADY_SEALED",
  "Sealed objects are immutable: allocate another draft.",
) {}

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
export class DraftBusyError extends withCode(
  "ERR_PLASMID_DRAFT_BUSY",
  "Await pending I/O on the view and do not transfer its buffer, then seal the draft again.",
) {}

/**
 * The object was freed.
 *
 * @example
 * ```ts
 * store.free(ref);
 * store.peek(ref); // throws a FreedError
 * ```
 */
export class FreedError extends withCode("ERR_PLASMID_FREED", ADVICE.ERR_PLASMID_FREED.api) {}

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
export class ObjectLostError extends withCode("ERR_PLASMID_LOST", ADVICE.ERR_PLASMID_LOST.api) {}

/**
 * The object does not fit, even after eviction, spilling and garbage collection. Release refs and views, free named
 * objects or put them with `pin: false`, or call `store.resize`.
 *
 * @example `store.allocate(Float64Array, 1e8); // throws a StoreFullError in a small store`
 */
export class StoreFullError extends StoreError {
  declare readonly code: "ERR_PLASMID_STORE_FULL";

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
    context: FailureContext = {},
    bytes = 0,
    largest = 0,
    holders: readonly HolderSummary[] = [],
    share?: { quota: number; charged: number },
    names = "",
  ) {
    super(
      "ERR_PLASMID_STORE_FULL",
      // `bytes` is 0 if a fetch from another node failed, because only the server knows that object's size.
      bytes === 0 ? what : `${what}: ${describeShortage(formatBytes(bytes), formatBytes(largest))}`,
      context,
      `${names}${describeHolders(holders)}${ADVICE.ERR_PLASMID_STORE_FULL.api}`,
    );
    this.bytes = bytes;
    this.largest = largest;
    this.holders = holders;
    this.quota = share?.quota;
    this.charged = share?.charged;
  }
}

function describeShortage(requested: string, largest: string): string {
  return `${requested} requested, ${largest === requested ? "the largest free extent is slightly too small" : `${largest} is the largest free extent`}`;
}

/** The store has reached its object limit, and nothing can be evicted. */
export class TableFullError extends StoreError {
  declare readonly code: "ERR_PLASMID_TABLE_FULL";

  /** What each process holds in the store. */
  readonly holders: readonly HolderSummary[];

  constructor(what: string, context: FailureContext = {}, holders: readonly HolderSummary[] = [], names = "") {
    super(
      "ERR_PLASMID_TABLE_FULL",
      what,
      context,
      `${names}${describeHolders(holders)}${ADVICE.ERR_PLASMID_TABLE_FULL.api}`,
    );
    this.holders = holders;
  }
}

/** An error message lists only this many of the largest holders. */
const MAX_LISTED_HOLDERS = 8;

function heldBytes(row: HolderSummary): number {
  return row.leasedBytes + row.handledBytes + row.draftBytes;
}

/** Summarizes who holds the objects in a store. Empty if none are held. */
function describeHolders(holders: readonly HolderSummary[]): string {
  const processes = holders
    .filter(row => row.pid !== 0 && heldBytes(row) > 0)
    .sort((a, b) => heldBytes(b) - heldBytes(a));
  const named = [...holders.filter(row => row.pid === 0), ...processes.slice(0, MAX_LISTED_HOLDERS)];
  const clauses: string[] = [];
  for (const row of named) {
    const [leased, handled] = row.pid === 0 ? ["pinned", "in channels or other objects"] : ["by views", "by refs"];
    const held = [
      row.leasedCount > 0 && `${leased} ${row.leasedCount} (${formatBytes(row.leasedBytes)})`,
      row.handledCount > 0 && `${handled} ${row.handledCount} (${formatBytes(row.handledBytes)})`,
      row.draftCount > 0 && `drafts ${row.draftCount} (${formatBytes(row.draftBytes)})`,
    ].filter(Boolean);
    const process = row.pid === 0 ? "" : `pid ${pidLabel(row)} `;
    if (held.length > 0) clauses.push(`${process}${held.join(", ")}`);
  }
  if (processes.length > MAX_LISTED_HOLDERS)
    clauses.push(`and ${processes.length - MAX_LISTED_HOLDERS} more processes`);
  return clauses.length === 0 ? "" : `Held objects: ${clauses.join("; ")}. `;
}

/** The store has reached its client limit. Close it in another process, or recreate it with a larger `maxClients`. */
export class ClientsFullError extends withCode("ERR_PLASMID_CLIENTS_FULL", ADVICE.ERR_PLASMID_CLIENTS_FULL.api) {}

/**
 * A live process, perhaps a stopped one, has held the store's lock for longer than `lockTimeout`. Resume or kill that
 * process, then retry.
 */
export class LockTimeoutError extends withCode(
  "ERR_PLASMID_LOCK_TIMEOUT",
  "Resume or kill that process, then retry.",
) {}

/**
 * A collection, Tensor or Arrow table was used after the option `retireAfter` had released its version. Read the latest
 * version, or allow more time.
 */
export class RetiredError extends withCode(
  "ERR_PLASMID_RETIRED",
  "Read the latest version, or use a longer retireAfter.",
) {}

/** The caller would wait for itself: for a lock that it holds, or a value that it is computing. */
export class DeadlockError extends withCode("ERR_PLASMID_DEADLOCK") {}

/**
 * The file is not a valid store, was copied while the store was in use, or its owner, mode or directory is unsafe. Only its
 * owner can use a store.
 */
export class BadSegmentError extends withCode("ERR_PLASMID_BAD_SEGMENT") {}

/**
 * An incompatible version of Plasmid created the store or a record in it, has the store open, or runs at the other end
 * of a task pool connection. Use the same version everywhere.
 */
export class VersionError extends withCode(
  "ERR_PLASMID_VERSION",
  "Use the same release of plasmid-store everywhere.",
) {}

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
export class StoreDestroyedError extends withCode(
  "ERR_PLASMID_DESTROYED",
  `${ADVICE.ERR_PLASMID_DESTROYED.api} If no client destroyed it, systemd may have removed its file at logout (RemoveIPC); loginctl enable-linger prevents that.`,
) {}

/**
 * The store was closed in this process.
 *
 * @example
 * ```ts
 * store.close();
 * store.peek("features"); // throws a StoreClosedError
 * ```
 */
export class StoreClosedError extends withCode(
  "ERR_PLASMID_CLOSED",
  "Close it only after its last use, or open it again. At the top level of a module, `using` closes a store once the module has run: use `const` there.",
) {}

/**
 * The platform does not support the call, the native library is missing, or the store was created on a system with
 * smaller memory pages.
 */
export class PlatformError extends withCode("ERR_PLASMID_PLATFORM") {}

/** The store's file system is full. Use a smaller capacity, or enlarge `/dev/shm` (in Docker, with `--shm-size`). */
export class NoSpaceError extends withCode(
  "ERR_PLASMID_NO_SPACE",
  "Free space there, use a smaller capacity, or mount a larger file system (a container's /dev/shm is often only 64 MB: see --shm-size).",
) {}

/** A system call failed. The message names the call and the reason. */
export class SystemError extends withCode("ERR_PLASMID_SYSTEM") {}

/**
 * A different capacity was already chosen for the store, or `Store.resize` cannot provide the requested one. Open it
 * without `capacity` to accept the existing one.
 *
 * @example `Store.open(store.name, { capacity: "2GiB" }); // throws a CapacityError`
 */
export class CapacityError extends withCode("ERR_PLASMID_CAPACITY", ADVICE.ERR_PLASMID_CAPACITY.api) {}

/**
 * The store already spills, with different directories or limits. Open it without `spill` to accept them.
 *
 * @example
 * ```ts
 * using media = Store.open("media", { capacity: "1MiB", lifetime: "last-close", spill: "/tmp" });
 * Store.open("media", { spill: "/mnt/spill" }); // throws a SpillOptionsError
 * ```
 */
export class SpillOptionsError extends withCode(
  "ERR_PLASMID_SPILL_OPTIONS",
  "Open it without `spill` to accept the existing settings.",
) {}

/** An object could not be written to disk or read back. No object is lost: check the disk, then retry. */
export class SpillError extends withCode("ERR_PLASMID_SPILL", "Check the disk that holds the spill directory.") {}

/** This `Store` has reached its limit of 1,024 subscriptions. Close some, or let readers share one. */
export class SubscriptionsFullError extends withCode(
  "ERR_PLASMID_SUBSCRIPTIONS_FULL",
  "Close some subscriptions: break out of their loops, or call return().",
) {}

/**
 * The cluster node that holds the object is unreachable, or this store's server is not running. Check `plasmid serve`
 * on both machines, then retry.
 */
export class NodeUnavailableError extends withCode(
  "ERR_PLASMID_NODE_UNAVAILABLE",
  "Check that plasmid serve is running on both machines, then retry.",
) {}

/**
 * The cluster directory, which tracks nodes and published names, is unreachable. Check the Redis or Valkey server, then
 * retry.
 */
export class DirectoryUnavailableError extends withCode(
  "ERR_PLASMID_DIRECTORY_UNAVAILABLE",
  "Check the Redis or Valkey server that the nodes share, then retry.",
) {}

/**
 * The store does not exist.
 *
 * @example `Store.open("nothing", { mustExist: true }); // throws a StoreNotFoundError`
 */
export class StoreNotFoundError extends withCode("ERR_PLASMID_NO_STORE", ADVICE.ERR_PLASMID_NO_STORE.api) {}

/**
 * A store or object name is invalid.
 *
 * @example `store.put(1, { name: "" }); // throws a BadNameError`
 */
export class BadNameError extends withCode("ERR_PLASMID_BAD_NAME") {}

/** A forked child used the store of its parent. Open the store again in the child. */
export class ForkedError extends withCode("ERR_PLASMID_FORKED", "Open the store again in the child.") {}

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

/** The store's tables or object payloads are damaged. Run `plasmid fsck`, and put the `damaged` objects again. */
export class CorruptError extends StoreError {
  declare readonly code: "ERR_PLASMID_CORRUPT";
  /** The objects that `check({ payloads: true })` found. Empty if the tables are damaged. */
  readonly damaged: readonly DamagedObject[];

  constructor(what: string, context?: FailureContext, damaged: readonly DamagedObject[] = []) {
    super("ERR_PLASMID_CORRUPT", what, context, repairAdvice(damaged));
    this.damaged = damaged;
  }
}

function repairAdvice(damaged: readonly DamagedObject[]): string {
  if (damaged.length === 0) return ADVICE.ERR_PLASMID_CORRUPT.api;
  const lost = damaged.filter(({ recovered }) => !recovered).length;
  if (lost === 0) return "The next read restores the bytes from disk or from another node.";
  if (lost < damaged.length) return "Put the unrecovered objects again.";
  return lost === 1 ? "It is quarantined: put it again." : "They are quarantined: put them again.";
}

/** This process is out of memory. */
export class OutOfMemoryError extends withCode("ERR_PLASMID_NO_MEMORY") {}

/**
 * The object has no pin to remove.
 *
 * @example `store.unpin(store.put(1)); // throws a NotPinnedError`
 */
export class NotPinnedError extends withCode("ERR_PLASMID_NOT_PINNED", ADVICE.ERR_PLASMID_NOT_PINNED.api) {}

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
export class NotDraftError extends withCode("ERR_PLASMID_NOT_DRAFT", "Allocate another draft.") {}

nameErrors(exported);

recognizeErrors(PlasmidError);
