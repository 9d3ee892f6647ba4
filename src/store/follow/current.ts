import { LockTimeoutError, ObjectNotFoundError } from "../../base/errors.ts";
import { IDENTITY, newIdentity } from "../../base/identity.ts";
import type { Duration } from "../../base/units/duration.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import { isGone } from "../../native/failure.ts";
import type { RefCalls } from "../../native/ref-calls.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import type { LeasedMessage } from "../../object/object-decoder.ts";
import { NO_REF, type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import type { SharedValue } from "../../object/shared-arrays.ts";
import type { Refs } from "../refs.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { Listener, WaitQueue } from "../wait/wait-queue.ts";
import { listenWeakly } from "./listen.ts";
import type { Versions } from "./name-versions.ts";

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

export interface VersionReader {
  /** Decodes `message` if it is given, and takes over its leases. */
  share(ref: ObjectRef, message?: LeasedMessage): SharedValue;
  get(ref: ObjectRef, options: WaitOptions): Promise<unknown>;
  /** With `retireAfter`: reports that the version which was read last has been replaced. Reading another implies it. */
  onReplaced?(): void;
  /** With `retireAfter`: names the object that notices replacements, if any. It must live as long as the views. */
  setWatcher?(watcher: object | undefined): void;
}

/** @internal The components of a Store that following a name uses. */
export interface Components {
  readonly segment: Segment;
  readonly codec: ObjectCodec;
  readonly refs: Refs;
  readonly waits: WaitQueue;
  readonly resolver: {
    leaseMessage(ref: ObjectRef): LeasedMessage | undefined;
    decode(message: LeasedMessage): { value?: unknown };
  };
}

const NO_VALUE: SharedValue = { value: undefined, arrays: undefined };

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
export class Current<T = unknown> implements Listener {
  /** @internal */
  readonly [IDENTITY] = newIdentity();
  readonly #name: string;
  readonly #byRef: RefCalls;
  readonly #components: Components;
  readonly #versions: Versions;
  readonly #reader: VersionReader;
  /** A ref that keeps the object of `#shared` in the store; `NO_REF` if there is no value. */
  #kept: ObjectRef = NO_REF;
  #shared = NO_VALUE;
  /** The leased message, until the first read decodes it into `#shared`. It stays valid if the object is evicted. */
  #unread: LeasedMessage | undefined;
  /** The error from reading the latest version, if any. */
  #error: unknown;
  readonly #forget: () => void;
  /** The ref handed to the application. It is separate from `#kept`, so disposing it doesn't release the value. */
  #publicRef: CountedRef<T> | undefined;
  #ready: ReadyCurrent<T> | undefined;

  /** @internal `onDropped` is called after this object is collected. */
  constructor(name: string, components: Components, versions: Versions, reader: VersionReader, onDropped: () => void) {
    this.#name = name;
    this.#byRef = components.segment.byRef;
    this.#components = components;
    this.#versions = versions;
    this.#reader = reader;
    reader.setWatcher?.(this);
    this.#forget = listenWeakly(components.waits, this, versions.waker, () => {
      versions.stop?.();
      onDropped();
    });
    try {
      this.#refresh();
    } catch {
      // The first read of the value throws the error.
    }
    components.waits.wake(versions.waker);
  }

  /**
   * The latest value, or undefined while the name is unbound, as after `free`. A replacement leaves no gap.
   *
   * @throws DecodeError, StoreClosedError, StoreDestroyedError; StoreFullError if it is spilled and does not fit.
   */
  get value(): T | undefined {
    if (this.#byRef.isBound(this.#kept) !== 1 || this.#unread !== undefined) this.#refresh();
    if (this.#shared.arrays?.isBroken) this.#shared = this.#reader.share(this.#kept);
    return this.#shared.value as T;
  }

  /** A ref that retains the version which `value` last returned. After an `await`, it may retain a newer one. */
  get ref(): ObjectRef<T> | undefined {
    if (this.#kept.slot === 0) return undefined;
    if (!this.#publicRef?.ref.handle)
      this.#publicRef = countUsers(this.#components.refs.tryBind(weakCopyOf(this.#kept)) as ObjectRef<T>);
    this.#publicRef.users++;
    return this.#publicRef.ref;
  }

  /**
   * Waits until the name is bound, and resolves to a `Current` of the same name that always has a value: if the name is
   * freed later, its `value` and `ref` throw ObjectNotFoundError until it is bound again.
   *
   * @throws (rejects) as `value`.
   */
  get ready(): Promise<ReadyCurrent<T>> {
    const poll = () => {
      this.#refresh();
      return this.#kept !== NO_REF;
    };
    return this.#components.waits.until(poll, undefined, undefined, this.#versions.waker).then(() => {
      this.#ready ??= new BoundCurrent(this) as object as ReadyCurrent<T>;
      return this.#ready;
    });
  }

  /** @internal @throws ObjectNotFoundError if the last read found the name unbound. */
  checkBound(): void {
    if (this.#kept !== NO_REF) return;
    const context = { store: this.#components.segment.name, object: JSON.stringify(this.#name) };
    const advice = "Put it again, or read it through store.current(name), whose value is undefined meanwhile.";
    throw new ObjectNotFoundError("the name has been freed", context, advice);
  }

  /** @internal */
  onWake(): void {
    try {
      this.#refresh(true);
    } catch (error) {
      // The next read of the value throws any other error.
      if (error instanceof LockTimeoutError) throw error;
    }
  }

  /** @internal */
  onEnd(): void {
    this.#forget();
    this.#keep(NO_REF, NO_VALUE);
    this.#versions.repeat();
  }

  // Reads the latest version if it is new, and requests a wake-up for the next one. With `isLazy`, only leases it.
  #refresh(isLazy = false): void {
    for (let ref = this.#versions.next(); ref !== undefined; ref = this.#versions.next()) {
      try {
        const unread = isLazy ? this.#components.resolver.leaseMessage(ref) : undefined;
        this.#keep(ref, unread === undefined ? this.#reader.share(ref) : NO_VALUE, unread);
        if (unread !== undefined) this.#reader.onReplaced?.();
        this.#error = undefined;
        return;
      } catch (error) {
        ref[Symbol.dispose]();
        // The version was freed during the read.
        if (isGone(error)) continue;
        this.#fail(error, error instanceof DecodeError);
        break;
      }
    }
    if (!this.#versions.isBound) {
      if (this.#kept !== NO_REF) this.#drop();
      this.#error = undefined;
    }
    if (this.#unread !== undefined && !isLazy) this.#decode(this.#unread);
    if (this.#error !== undefined) throw this.#error;
  }

  #decode(message: LeasedMessage): void {
    this.#unread = undefined;
    try {
      this.#shared = this.#reader.share(this.#kept, message);
    } catch (error) {
      this.#fail(error, true);
    }
  }

  #fail(error: unknown, dropsValue: boolean): void {
    if (dropsValue) this.#drop();
    // Other errors may be transient, so retry this version on the next read.
    if (!(error instanceof DecodeError)) this.#versions.repeat();
    this.#error = error;
  }

  #drop(): void {
    this.#keep(NO_REF, NO_VALUE);
    this.#reader.onReplaced?.();
  }

  #keep(ref: ObjectRef, shared: SharedValue, unread?: LeasedMessage): void {
    const last = this.#kept;
    this.#shared.release?.();
    if (this.#unread !== undefined) this.#components.codec.decoder.release(this.#unread);
    this.#kept = ref;
    this.#shared = shared;
    this.#unread = unread;
    this.#publicRef = undefined;
    last[Symbol.dispose]();
  }
}

/** What `ready` resolves to. It is a second object, because callers that share a `Current` may expect undefined. */
class BoundCurrent<T> {
  readonly [IDENTITY] = newIdentity();
  readonly #current: Current<T>;

  constructor(current: Current<T>) {
    this.#current = current;
  }

  get value(): T {
    const { value } = this.#current;
    if (value === undefined) this.#current.checkBound();
    return value as T;
  }

  get ref(): ObjectRef<T> {
    const ref = this.#current.ref;
    if (ref !== undefined) return ref;
    // Reading the value throws, unless the name has been bound again.
    void this.value;
    return this.#current.ref!;
  }

  get ready(): Promise<ReadyCurrent<T>> {
    return this.#current.ready;
  }
}

Object.setPrototypeOf(BoundCurrent.prototype, Current.prototype);

interface CountedRef<T> {
  readonly ref: ObjectRef<T>;
  users: number;
}

/** Callers compare `current.ref`, so they all get one object. It is released only when each has disposed of it. */
function countUsers<T>(ref: ObjectRef<T>): CountedRef<T> {
  const counted = { ref, users: 0 };
  const release = ref[Symbol.dispose].bind(ref);
  Object.defineProperty(ref, Symbol.dispose, { value: () => void (--counted.users === 0 && release()) });
  return counted;
}

/** A `Current` that has a value, or else throws ObjectNotFoundError. */
export type ReadyCurrent<T = unknown> = Current<T> & { readonly value: T; readonly ref: ObjectRef<T> };
