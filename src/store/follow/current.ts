import { FreedError, ObjectLostError } from "../../base/errors.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import type { Segment } from "../../native/segment.ts";
import { ObjectRef } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import type { Listener, WaitQueue } from "../wait/wait-queue.ts";
import type { NameVersions } from "./name-versions.ts";

const NONE = new ObjectRef(0, 0, 0, 0, 0, null, null);

const nothing = () => undefined;

/** Ends the watches of objects that the program has dropped. */
const dropped = new FinalizationRegistry<() => void>(forget => forget());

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
export class Current<T = unknown> implements Listener {
  readonly #core: Segment["core"];
  readonly #at: Segment["at"];
  readonly #refs: Refs;
  readonly #waits: WaitQueue;
  readonly #versions: NameVersions;
  readonly #reader: { peek(ref: ObjectRef): unknown };
  /** Keeps the object of `#value`. `NONE`: there is no value. */
  #kept: ObjectRef = NONE;
  #value: T | undefined;
  /** Why the newest version has no value. */
  #error: unknown;
  readonly #forget: () => void;
  /** The program's ref. It can dispose it, which must not affect this object. */
  #given: ObjectRef<T> | undefined;

  /** @internal Made by `store.current`. `onDropped` is called after the program has dropped it. */
  constructor(
    segment: Segment,
    refs: Refs,
    waits: WaitQueue,
    versions: NameVersions,
    reader: { peek(ref: ObjectRef): unknown },
    onDropped: () => void,
  ) {
    this.#core = segment.core;
    this.#at = segment.at;
    this.#refs = refs;
    this.#waits = waits;
    this.#versions = versions;
    this.#reader = reader;
    // The store must not keep this object alive.
    const self = new WeakRef(this);
    this.#forget = () => waits.unlisten(self);
    waits.listen(self);
    dropped.register(this, () => {
      waits.unlisten(self);
      onDropped();
    });
    this.woken();
  }

  /**
   * The newest value. Undefined as long as the name was never bound. After the name was unbound, the last value stays.
   *
   * @throws DecodeError if the newest version cannot be decoded; StoreClosedError, StoreDestroyedError; StoreFullError if it is on disk.
   */
  get value(): T | undefined {
    const { slot, a, b, c, d } = this.#kept;
    if (this.#core.plasmid_is_bound(this.#at, slot, a, b, c, d) !== 1) this.#renew();
    return this.#value;
  }

  /**
   * The ref of exactly the value that `value` returned last, if there was no `await` since. It keeps that object, also after there is a
   * newer one.
   */
  get ref(): ObjectRef<T> | undefined {
    const { slot, a, b, c, d } = this.#kept;
    if (slot === 0) return undefined;
    if (!this.#given?.handle) {
      const ref = new ObjectRef<T>(slot, a, b, c, d, null, null);
      this.#given = this.#refs.bindIfThere(ref) as ObjectRef<T>;
    }
    return this.#given;
  }

  /**
   * Waits for the first value, and gives this object, whose value is then never undefined.
   *
   * @throws (rejects) as `value`.
   */
  get ready(): Promise<ReadyCurrent<T>> {
    const look = () => {
      this.#renew();
      return this.#kept !== NONE;
    };
    return this.#waits.until(look, undefined, nothing).then(() => this as ReadyCurrent<T>);
  }

  /** @internal This thread's loop was woken. */
  woken(): void {
    try {
      this.#renew();
    } catch {
      // The next read of the value throws the error.
    }
  }

  /** @internal The store was closed or destroyed, or this thread can no longer be woken. */
  over(): void {
    this.#forget();
    this.#keep(NONE, undefined);
    this.#versions.repeat();
  }

  // Reads the newest version, unless it is known, and asks for a wake-up when there is another one.
  #renew(): void {
    for (let ref = this.#versions.next(); ref !== undefined; ref = this.#versions.next()) {
      try {
        this.#keep(ref, this.#reader.peek(ref) as T);
        this.#error = undefined;
        return;
      } catch (error) {
        ref[Symbol.dispose]();
        // It was freed while it was read.
        if (error instanceof FreedError || error instanceof ObjectLostError) continue;
        // The next attempt may succeed.
        if (!(error instanceof DecodeError)) this.#versions.repeat();
        else this.#keep(NONE, undefined);
        this.#error = error;
        break;
      }
    }
    if (this.#error !== undefined) throw this.#error;
  }

  #keep(ref: ObjectRef, value: T | undefined): void {
    const last = this.#kept;
    this.#kept = ref;
    this.#value = value;
    this.#given = undefined;
    last[Symbol.dispose]();
  }
}

/**
 * A `Current` that has a value.
 *
 * @example `const features: ReadyCurrent<{ rows: Float64Array }> = await store.current<{ rows: Float64Array }>("features").ready;`
 */
export type ReadyCurrent<T = unknown> = Current<T> & { readonly value: T; readonly ref: ObjectRef<T> };
