import { awaited, type Eager, runEagerly } from "../../base/async/eager.ts";
import { TableFullError } from "../../base/errors.ts";
import { Code } from "../../native/code.ts";
import { isFull, isOutOfSpace, lacksRoom } from "../../native/failure.ts";
import { withBriefLockWaits, withNormalLockWaits } from "../../native/lock-waits.ts";
import type { Segment } from "../../native/segment.ts";
import { privateCopy } from "../../object/encoded.ts";
import { type EncodedObject, type EncodedValue, Items, payloadBytes, SmallItem } from "../../object/item.ts";
import { releaseParts } from "../../object/parts.ts";
import { holdRefs, isRef, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { nameOfBytes } from "../name.ts";
import { FULL_TIMEOUT_MS } from "../timeouts.ts";
import { checkSignal, type SpaceOptions, timeoutOf, type WaitOptions } from "../wait/wait-options.ts";
import type { WriteDeps } from "./deps.ts";
import { versionBytes, withMergeAdvice } from "./merge-advice.ts";
import type { PartWriter } from "./part-writer.ts";
import { CONDITION, holdPrevious, type PutCondition, putFailure, putItems } from "./put-condition.ts";
import type { AsyncPut, PutSettings } from "./put-options.ts";

/** A put of at least this size may first wait for old versions to be collected. */
const MIN_COLLECTING_BYTES = 4096;

/** An object and its approximate size. */
export interface MeasuredObject {
  readonly ref: ObjectRef;
  readonly bytes: number;
}

/** Hands encoded objects to the core. `Writer` has a table of the methods. */
export class ObjectWriter {
  readonly #deps: WriteDeps;
  readonly #smallItem: SmallItem;
  #parts: PartWriter | undefined;

  constructor(deps: WriteDeps) {
    this.#deps = deps;
    this.#smallItem = new SmallItem(deps.segment.exchangeAt);
  }

  /** Loaded on first use, because few values have parts. */
  get parts(): PartWriter {
    this.#parts ??= new (require("./part-writer.ts") as typeof import("./part-writer.ts")).PartWriter(this.#deps, this);
    return this.#parts;
  }

  /**
   * Gives a value refs and parts of its own, so that a deferred put depends on no ref or lease of the caller. Returns the
   * refs to release afterwards. An object that is freed from now on doesn't fail the put, as if that were done already.
   */
  own(value: EncodedValue, keepsParts = false): ObjectRef[] {
    const retained: ObjectRef[] = [];
    if (value.references.length === 0) return retained;
    value.references = value.references.map(ref => {
      const own = isRef(ref) ? this.#deps.refs.tryHold(ref) : undefined;
      if (own === undefined) return ref;
      ref.watcher?.onUse();
      own.mayBeDead = true;
      retained.push(own);
      return own;
    });
    if (value.parts !== undefined) this.parts.own(value, retained, keepsParts);
    return retained;
  }

  /** Makes an object independent of scratch memory and of the caller, until the result is disposed of. */
  preserve(object: EncodedObject, { keepsBuffers, keepsParts }: AsyncPut): Disposable | undefined {
    object.inband = object.inband.slice();
    if (keepsBuffers) return undefined;
    object.buffers = object.buffers.map(privateCopy);
    // `own` would block on a stuck lock.
    if (this.#deps.lock.error !== undefined && object.parts === undefined) return holdRefs(object.references);
    const retained = new DisposableStack();
    for (const ref of this.own(object, keepsParts)) retained.use(ref);
    return retained;
  }

  /** Stores the objects after their parts. The caller owns the tokens in the result. `name` is for error messages. */
  write(objects: readonly EncodedObject[], name?: string, condition?: PutCondition): Items {
    const { segment, reclaimer, gc } = this.#deps;
    gc.serveRequest();
    const bytes = objects.reduce((sum, object) => sum + versionBytes(object), 0);
    try {
      for (const object of objects) {
        if (object.parts !== undefined) this.parts.write(object, condition);
        reclaimer.reuse.collectAndWait(payloadBytes(object));
      }
      const items = new Items(objects);
      let code = putItems(segment, items.words, objects.length, condition);
      if (isOutOfSpace(code)) code = this.#retry(items.words, objects.map(payloadBytes), condition);
      if (code < 0) throw putFailure(segment, code, name ?? failedName(objects, items));
      return items;
    } catch (error) {
      if (!lacksRoom(error) || !objects.some(({ fallback }) => fallback)) throw withMergeAdvice(error, segment, bytes);
    } finally {
      for (const object of objects) releaseParts(object);
    }
    const withoutOptionalParts = objects.map(object => object.fallback ?? object);
    return this.write(withoutOptionalParts, name, condition);
  }

  /** Like `write`, for the message in the exchange buffer. It allocates nothing: the next call reuses the result. */
  writeSmall(bytes: number, { name, flags }: PutSettings, condition?: PutCondition): SmallItem {
    const { segment, refs, reclaimer } = this.#deps;
    const item = this.#smallItem;
    if (bytes >= MIN_COLLECTING_BYTES) reclaimer.reuse.collectAndWait(bytes);
    item.set(bytes, name === undefined ? 0 : refs.writeName(name), flags);
    let code = putItems(segment, item.at, 1, condition);
    if (isOutOfSpace(code)) code = this.#retry(item.at, [bytes], condition);
    if (code < 0) throw putFailure(segment, code, name);
    return item;
  }

  // Reclaims space until the items fit, and returns the core's last code.
  #retry(items: SmallItem["at"], sizes: readonly number[], condition: PutCondition | undefined): number {
    const { segment, reclaimer } = this.#deps;
    const total = sizes.reduce((sum, bytes) => sum + bytes, 0);
    const largest = sizes.reduce((max, bytes) => Math.max(max, bytes), 0);
    return reclaimer.reclaim(() => putItems(segment, items, sizes.length, condition), total, largest);
  }

  /** Makes one attempt to store an object whose parts, if any, are stored. An ignored failure returns undefined. */
  tryWrite(object: EncodedObject, ignores: "full" | "any failure" = "full", isBare = false): ObjectRef | undefined {
    const { segment, reclaimer } = this.#deps;
    reclaimer.reuse.collect(payloadBytes(object));
    const items = new Items([object]);
    const code = putItems(segment, items.words, 1);
    if (code >= 0) return this.refOf(items, 0, isBare);
    if (ignores === "any failure" || isOutOfSpace(code)) return undefined;
    throw putFailure(segment, code);
  }

  /** Returns a promise only if the store is full. With `blocks`, it then acts like `write`, but may overflow. */
  writeWhenFits(object: EncodedObject, options: SpaceOptions, blocks: boolean): ObjectRef | Promise<ObjectRef> {
    if (blocks) return this.#writeOrOverflow(object);
    const write = () =>
      this.tryWrite(object) ??
      runEagerly(this.#retryAsync(object, { options, deadline: now() + timeoutOf(options), keepsBuffers: false }));
    return object.parts === undefined ? write() : this.parts.writeThen(object, options, write);
  }

  #writeOrOverflow(object: EncodedObject): ObjectRef {
    try {
      return this.refOf(this.write([{ ...object }]));
    } catch (error) {
      const since = now();
      if (!isFull(error) || error instanceof TableFullError) throw error;
      const ref = this.#overflow(object);
      if (ref === undefined) throw this.#deps.reclaimer.overflow.explain(error, since);
      return ref;
    }
  }

  // Stores a call's arguments in a file at once. Returns undefined if that is not possible.
  #overflow(object: EncodedObject): ObjectRef | undefined {
    const { segment, reclaimer } = this.#deps;
    const write = (object: EncodedObject) => {
      const items = new Items([object]);
      const create = (onDisk: boolean) => {
        items.setOnDisk(onDisk);
        return putItems(segment, items.words, 1);
      };
      const code = reclaimer.overflowNow(create, payloadBytes(object));
      if (code !== undefined && code < 0) throw putFailure(segment, code);
      return code === undefined ? undefined : this.refOf(items);
    };
    try {
      if (object.parts === undefined) return write(object);
      return this.parts.writeWith(object, ({ part }) => this.tryWrite(part) ?? write(part) ?? null)
        ? write(object)
        : undefined;
    } finally {
      releaseParts(object);
    }
  }

  /** Makes one attempt to store the message in the exchange buffer, ignoring any failure. The ref doesn't retain it. */
  tryWriteSmall(size: number, name: string | undefined, flags: number, onlyIf?: PutCondition): ObjectRef | undefined {
    const { segment, refs } = this.#deps;
    const item = this.#smallItem;
    item.set(size, name === undefined ? 0 : refs.writeName(name), flags);
    if (putItems(segment, item.at, 1, onlyIf) < 0) return undefined;
    if (item.token !== 0) refs.forget(item.token);
    return refs.borrowAt(item.words, SmallItem.refAt);
  }

  /** Like `write`, but waits on the event loop. */
  *writeAsync(object: EncodedObject, put: AsyncPut): Eager<MeasuredObject> {
    const { segment, reclaimer } = this.#deps;
    const bytes = versionBytes(object);
    try {
      if (object.parts !== undefined) {
        const updated = withBriefLockWaits(() =>
          this.parts.tryUpdate(object, put.options.name, put.options[CONDITION]?.()),
        );
        if (updated !== undefined) return { ref: updated, bytes: 0 };
        yield* this.parts.writeAsync(object, put);
      }
      // Optional parts may have taken the space that the object needs, so don't wait long before dropping them.
      const limited = object.fallback && { ...put, deadline: Math.min(put.deadline, now() + FULL_TIMEOUT_MS.usual) };
      withBriefLockWaits(() => reclaimer.reuse.collect(payloadBytes(object)));
      return { ref: yield* this.#retryAsync(object, limited ?? put), bytes: payloadBytes(object) };
    } catch (error) {
      if (!lacksRoom(error) || !object.fallback) throw withMergeAdvice(error, segment, bytes);
    } finally {
      releaseParts(object);
    }
    return yield* this.writeAsync(object.fallback, put);
  }

  // Tries to store an object at once, and then whenever the lock or space becomes free. Its parts must be stored.
  *#retryAsync(object: EncodedObject, { options, deadline, keepsBuffers }: AsyncPut): Eager<ObjectRef> {
    const { segment, refs, reclaimer, lock } = this.#deps;
    let items!: Items;
    const attempt = (onDisk = false) => {
      items = new Items([object]);
      items.setOnDisk(onDisk);
      return putItems(segment, items.words, 1, options[CONDITION]?.());
    };
    // Don't overtake puts that are waiting for a stuck lock. A server's puts never wait for it; they fail at once.
    let code = lock.error === undefined || lock.isServer ? withBriefLockWaits(attempt) : Code.LOCK_TIMEOUT;
    const awaitsLock = code === Code.LOCK_TIMEOUT && !lock.isServer;
    if (awaitsLock || isOutOfSpace(code)) {
      // Copy before waiting, because the next call reuses this memory.
      object.inband = object.inband.slice();
      if (!keepsBuffers) object.buffers = object.buffers.map(privateCopy);
    }
    // `own` would need the lock.
    using _held = awaitsLock ? holdRefs(object.references) : undefined;
    if (awaitsLock) code = yield* awaited(this.#awaitLock(attempt, options, deadline));
    if (isOutOfSpace(code)) {
      // While an update waits, other puts must not take the space of the version that it is based on.
      using _ = withNormalLockWaits(() => holdPrevious(refs, options[CONDITION]?.()));
      using retained = new DisposableStack();
      if (!keepsBuffers) for (const ref of withNormalLockWaits(() => this.own(object))) retained.use(ref);
      const timeout = Math.max(0, deadline - now());
      code = yield* awaited(reclaimer.reclaimAsync(attempt, payloadBytes(object), { ...options, timeout }));
    }
    if (code < 0) throw putFailure(segment, code, options.name);
    return this.refOf(items);
  }

  // Repeats `attempt` once the stuck lock is free, without blocking the event loop. Returns its code.
  async #awaitLock(attempt: () => number, options: WaitOptions, deadline: number): Promise<number> {
    const { segment, lock } = this.#deps;
    const limit = { signal: options.signal, timeoutMs: deadline - now(), stalledMs: lock.timeoutMs };
    const attemptInTurn = () => {
      if (lock.error !== undefined) throw lock.error;
      return segment.checkLock(withBriefLockWaits(attempt));
    };
    try {
      return await lock.retry(attemptInTurn, limit);
    } catch (error) {
      checkSignal(options, segment.name);
      throw error;
    }
  }

  /** Returns the ref of a stored item. An update of a plain value has no token, so its ref is always a `BareRef`. */
  refOf(items: Items, i = 0, isBare = false): ObjectRef {
    const token = items.token(i);
    if (isBare || token === 0) return this.#deps.refs.bare(token, items.signed, items.refAt(i));
    return this.#deps.refs.adopt(token, items.signed, items.refAt(i));
  }
}

/** Builds the object to store. A numeric `encoded` is the length of a small value in the exchange buffer. */
export function objectOf(segment: Segment, encoded: number | EncodedValue, flags: number): EncodedObject {
  if (typeof encoded !== "number") return { ...encoded, flags };
  return { inband: segment.data.subarray(0, encoded), buffers: [], references: [], flags };
}

function failedName(objects: readonly EncodedObject[], items: Items): string | undefined {
  const at = objects.findIndex((_, i) => items.status(i) < 0);
  const name = objects[at]?.name;
  return name && nameOfBytes(name);
}
