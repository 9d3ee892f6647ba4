import { showValue } from "../../base/arguments.ts";
import { InvalidArgumentError, SpillError } from "../../base/errors.ts";
import { Blobs } from "../../codec/blobs.ts";
import { withPath } from "../../codec/wire/errors.ts";
import type { Wait } from "../../codec/wire/parts.ts";
import type { Governor } from "../../gc/governor.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import { isFull } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { type EncodedObject, type EncodedValue, Items, payloadBytes, SmallItem } from "../../object/item.ts";
import { MessageMemory } from "../../object/message-memory.ts";
import type { Keep, ObjectCodec } from "../../object/object-codec.ts";
import { releaseParts } from "../../object/parts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { privateCopy, Snapshot } from "../../object/snapshot.ts";
import { now } from "../../runtime/time/clock.ts";
import { nameOfBytes } from "../name.ts";
import type { PutOptions } from "../options.ts";
import type { Refs } from "../refs.ts";
import { FULL_TIMEOUT_MS } from "../timeouts.ts";
import type { LockGate } from "../wait/lock-gate.ts";
import { SpaceReclaimer } from "../wait/space-reclaimer.ts";
import { checkSignal, timeoutOf, type WaitOptions, within } from "../wait/wait-options.ts";
import { versionBytes, withMergeAdvice } from "./merge-advice.ts";
import type { PartWriter } from "./part-writer.ts";
import { CONDITION, type ConditionalPutOptions, type PutCondition, setCondition } from "./put-condition.ts";
import { flagsOf, nameOf } from "./put-options.ts";

/** A put of at least this size may first wait for old versions to be collected. */
const MIN_COLLECTING_BYTES = 4096;
/** A smaller `putAsync` never waits for other processes to release old versions. */
const MIN_AWAITED_BYTES = 2 ** 20;

/** An object and its approximate size. */
export interface MeasuredObject {
  readonly ref: ObjectRef;
  readonly bytes: number;
}

/** A value on its way into the store: a private snapshot, then a promise while it waits for space, and finally its ref. */
export type DeferredPut = Snapshot | Promise<ObjectRef> | ObjectRef;

export interface PutWhenFitsOptions extends WaitOptions {
  /** Allows a `BareRef` to be returned for a small object, as in `put`. */
  readonly isBare?: boolean;
  /** Whether to block and throw like `put` if the store is full. */
  readonly blocks?: boolean | undefined;
}

/**
 * Encodes values and stores them as objects. The methods differ in what they do if the store is full: `put`, `putMany`
 * and `putIf` block, `putAsync`, `putTransient` and `putWhenFits` wait on the event loop, and `tryPut` gives up.
 */
export class Writer {
  readonly #segment: Segment;
  readonly #codec: ObjectCodec;
  readonly #core: Segment["core"];
  readonly #at: Segment["at"];
  readonly #refs: Refs;
  readonly #reclaimer: SpaceReclaimer;
  readonly #gc: Governor;
  readonly #lock: LockGate;
  readonly #smallItem: SmallItem;
  readonly #memory = new MessageMemory();
  #parts: PartWriter | undefined;

  constructor(
    segment: Segment,
    codec: ObjectCodec,
    refs: Refs,
    reclaimer: SpaceReclaimer,
    collector: Governor,
    lock: LockGate,
  ) {
    this.#segment = segment;
    this.#core = segment.core;
    this.#at = segment.at;
    this.#codec = codec;
    this.#refs = refs;
    this.#reclaimer = reclaimer;
    this.#gc = collector;
    this.#lock = lock;
    this.#smallItem = new SmallItem(segment.exchangeAt);
  }

  /** The total size of the results and large objects that this Store has written or tried to write. */
  get requestedBytes(): number {
    return this.#reclaimer.reuse.requestedBytes;
  }

  // Loaded on first use, because few values have parts.
  #partWriter(): PartWriter {
    if (this.#parts !== undefined) return this.#parts;
    const { PartWriter } = require("./part-writer.ts") as typeof import("./part-writer.ts");
    this.#parts = new PartWriter(this.#segment, this.#codec, this.#refs);
    return this.#parts;
  }

  /** With `isBare`, a small object without options gets a `BareRef`. */
  put(value: unknown, options?: PutOptions, isBare = false): ObjectRef {
    const codec = this.#codec;
    if (codec.busy) return codec.reentrant(() => this.put(value, options, isBare));
    // Validate the name before encoding. It is written again later, because a getter in the value may use the store.
    if (options?.name !== undefined) this.#refs.writeName(options.name);
    const bytes = codec.encodeSmall(value, undefined, options?.identity);
    if (typeof bytes !== "number") return this.#putLarge(bytes, options);
    if (options !== undefined) return this.#putSmallWith(bytes, options);
    const code = this.#core.plasmid_put_small(this.#at, bytes);
    const token = code > 0 ? code : this.#putSmallAgain(code, bytes);
    return isBare ? this.#refs.bare(token) : this.#refs.adopt(token);
  }

  /**
   * Stores a named value. The result has no handle: the caller must release its token, unless that is 0.
   *
   * @throws NameTakenError if the condition fails.
   */
  putIf(value: unknown, options: PutOptions & { name: string }, condition?: PutCondition): BareRef {
    const codec = this.#codec;
    if (codec.busy) return codec.reentrant(() => this.putIf(value, options, condition));
    this.#refs.writeName(options.name);
    const bytes = codec.encodeSmall(value, undefined, options.identity);
    if (typeof bytes !== "number") {
      const object = { ...bytes, flags: flagsOf(options), name: nameOf(options) };
      const updated = this.#tryUpdate(object, options.name, condition);
      if (updated !== undefined) return updated;
      const items = this.#createObjects([object], options.name, condition);
      return this.#refs.bare(items.token(0), items.signed, items.refAt(0));
    }
    const item = this.#createSmall(bytes, options, condition);
    return this.#refs.bare(item.token, item.words, SmallItem.refAt);
  }

  /**
   * Fast path for an update whose only refs are parts already in the store, as in most updates of a collection. It
   * takes no handles on the parts. Like a plain value, the result need not be read back, so its ref has no token.
   * Throws on a conflict, and returns undefined on any other failure.
   */
  #tryUpdate(object: EncodedObject, name: string, condition: PutCondition | undefined): BareRef | undefined {
    const isSmall = object.buffers.length === 0 && object.inband.length < MIN_AWAITED_BYTES;
    const references = condition?.isUpdate && object.parts && isSmall ? this.#partWriter().lastSeen(object) : undefined;
    if (references === undefined) return undefined;
    this.#gc.serveRequest();
    const items = new Items([
      { inband: object.inband, buffers: [], references, name: object.name, flags: object.flags },
    ]);
    setCondition(this.#segment, condition);
    const code = this.#core.plasmid_put_many(this.#at, items.words, 1);
    if (code === Code.CONFLICT) throw this.#failed(code, name);
    if (code < 0) return undefined;
    this.#refs.forget(items.token(0));
    return this.#refs.bare(0, items.signed, items.refAt(0));
  }

  /** Builds the object to store. A numeric `encoded` is the length of a small value in the exchange buffer. */
  objectOf(encoded: number | EncodedValue, flags: number): EncodedObject {
    if (typeof encoded !== "number") return { ...encoded, flags };
    return { inband: this.#segment.data.subarray(0, encoded), buffers: [], references: [], flags };
  }

  putMany(values: readonly unknown[], names: readonly (string | undefined)[], options?: PutOptions): ObjectRef[] {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.putMany(values, names, options));
    if (!Array.isArray(values)) {
      const what = `the values are ${showValue(values)}`;
      throw new InvalidArgumentError(what, { store: this.#segment.name }, "pass an array");
    }
    if (values.length === 0) return [];
    if (values.length === 1) return [this.#putSingle(values[0], { ...options, name: names[0] })];
    const keep: Keep = message => this.#memory.copy(message);
    const encode = (value: unknown, i: number) => {
      try {
        return this.#encode(value, { ...options, name: names[i] }, undefined, keep);
      } catch (error) {
        throw withPath(error, "$", `$[${i}]`);
      }
    };
    return this.#memory.use(() => this.#putObjects(Array.from(values, encode)));
  }

  // Implements `putMany` for a single value. Paths in errors start with `$[0]`, as they would for a longer list.
  #putSingle(value: unknown, options: PutOptions): ObjectRef {
    try {
      return this.put(value, options);
    } catch (error) {
      throw withPath(error, "$", "$[0]");
    }
  }

  async putAsync(value: unknown, options: ConditionalPutOptions & WaitOptions): Promise<ObjectRef> {
    const { ref, bytes } = await this.#putMeasured(value, options, { keepsBuffers: true, flags: 0 });
    if (bytes >= MIN_AWAITED_BYTES) await this.#reclaimer.reuse.wait(bytes);
    return ref;
  }

  /**
   * Stores a value that is freed with its last ref instead of becoming evictable, and returns its size too.
   * Waits for space like `putAsync`, but copies large buffers first.
   */
  putTransient(value: unknown, options: WaitOptions): Promise<MeasuredObject> {
    return this.#putMeasured(value, options, { keepsBuffers: false, flags: ItemFlag.TRANSIENT });
  }

  async #putMeasured(
    value: unknown,
    options: ConditionalPutOptions & WaitOptions,
    { keepsBuffers, flags }: { keepsBuffers: boolean; flags: number },
  ): Promise<MeasuredObject> {
    const deadline = now() + timeoutOf(options);
    checkSignal(options, this.#segment.name);
    const put = async (object: EncodedObject): Promise<MeasuredObject> => {
      object.flags |= flags;
      const bytes = versionBytes(object);
      try {
        const updated =
          object.parts && this.#lock.briefly(() => this.#tryUpdate(object, options.name!, options[CONDITION]?.()));
        if (updated !== undefined) return { ref: updated, bytes: 0 };
        if (object.parts !== undefined) await this.#writePartsAsync(object, options, deadline, keepsBuffers);
        const limit = object.fallback ? Math.min(deadline, now() + FULL_TIMEOUT_MS.usual) : deadline;
        return { ref: await this.#putAwaited(object, options, limit, keepsBuffers), bytes: payloadBytes(object) };
      } catch (error) {
        if (!lacksRoom(error) || !object.fallback) throw withMergeAdvice(error, this.#segment, bytes);
      } finally {
        releaseParts(object);
      }
      return await put(object.fallback);
    };
    const encoding = this.#encodeAsync(value, options, deadline, keepsBuffers);
    // Without Blobs, the encoding is in scratch memory that the next call reuses, so put it before any await.
    return await (encoding instanceof Promise ? encoding.then(put) : put(encoding));
  }

  #putAwaited(
    object: EncodedObject,
    options: ConditionalPutOptions & WaitOptions,
    deadline: number,
    keepsBuffers: boolean,
  ): Promise<ObjectRef> {
    this.#lock.briefly(() => this.#reclaimer.reuse.collect(payloadBytes(object)));
    return this.#putByDeadline(object, options, deadline, keepsBuffers);
  }

  writeParts(object: EncodedObject, condition?: PutCondition): void {
    if (object.parts === undefined) return;
    using _ = this.#holdPrevious(condition);
    this.#partWriter().write(object, (part, wait) => this.#putPart(part, wait), condition?.onLongWork);
  }

  // Brief and full waits use the same timeout here, because a synchronous put only waits briefly anyway.
  #putPart(part: EncodedObject, wait: Wait): ObjectRef | undefined {
    try {
      return wait === "none" ? this.#putIfFits(part) : this.#putObjects([part])[0];
    } catch (error) {
      if (wait === "full" || !lacksRoom(error)) throw error;
      return undefined;
    }
  }

  async #putPartAsync(
    part: EncodedObject,
    wait: Wait,
    options: WaitOptions,
    deadline: number,
    onLongWork: () => void,
  ): Promise<ObjectRef | undefined> {
    if (wait === "none") return this.#putPart(part, wait);
    if (wait === "full") return await this.#putAwaited(part, options, deadline, true);
    for (const limit = Math.min(deadline, now() + FULL_TIMEOUT_MS.collecting); ; ) {
      try {
        return await this.#putAwaited(part, options, Math.min(limit, now() + FULL_TIMEOUT_MS.usual), true);
      } catch (error) {
        if (!lacksRoom(error)) throw error;
        const isLast = now() >= limit;
        if (!this.#reclaimer.reuse.expectsRelease(isLast) || isLast) return undefined;
        onLongWork();
      }
    }
  }

  // An update must not evict the version that it is based on. The core ensures that only for the conditional put.
  #holdPrevious(condition: PutCondition | undefined): ObjectRef | undefined {
    return condition?.isUpdate && condition.owner ? this.#refs.tryHold(condition.owner) : undefined;
  }

  /** Stores the object's parts, and then calls `put`. Waits only if there is no space for them right now. */
  afterParts<T>(object: EncodedObject, options: WaitOptions, put: () => T | Promise<T>): T | Promise<T> {
    if (object.parts === undefined) return put();
    let result: T | Promise<T> | undefined;
    try {
      result = this.#partWriter().write(object, part => this.#putIfFits(part) ?? null)
        ? put()
        : this.#writePartsAsync(object, options, now() + timeoutOf(options), false).then(put);
      return result instanceof Promise ? result.finally(() => releaseParts(object)) : result;
    } finally {
      if (!(result instanceof Promise)) releaseParts(object);
    }
  }

  async #writePartsAsync(
    object: EncodedObject,
    options: ConditionalPutOptions & WaitOptions,
    deadline: number,
    keepsBuffers: boolean,
  ): Promise<void> {
    if (!keepsBuffers) object.buffers = object.buffers.map(privateCopy);
    const { signal } = options;
    const condition = options[CONDITION]?.();
    using _ = this.#holdPrevious(condition);
    const onLongWork = () => {
      checkSignal(options, this.#segment.name);
      condition?.onLongWork?.();
    };
    const put = (part: EncodedObject, wait: Wait) => this.#putPartAsync(part, wait, { signal }, deadline, onLongWork);
    await this.#partWriter().writeAsync(object, put, onLongWork);
  }

  /**
   * Like `put`, but returns a promise and waits for space if the store is full. The caller may modify the value as soon
   * as the call returns. If `admits` refuses the encoded size, returns a snapshot instead of storing the value.
   */
  putWhenFits(value: unknown, options: PutWhenFitsOptions): ObjectRef | Promise<ObjectRef>;
  putWhenFits(value: unknown, options: PutWhenFitsOptions, admits?: (bytes: number) => boolean): DeferredPut;
  putWhenFits(value: unknown, options: PutWhenFitsOptions, admits?: (bytes: number) => boolean): DeferredPut {
    const codec = this.#codec;
    if (codec.busy) return codec.reentrant(() => this.putWhenFits(value, options, admits));
    const encoded = codec.encodeSmall(value);
    if (admits?.(typeof encoded === "number" ? encoded : payloadBytes(encoded)) === false)
      return new Snapshot(this.objectOf(encoded, 0));
    if (typeof encoded === "number") {
      const token = this.#core.plasmid_put_small(this.#at, encoded);
      if (token > 0) return options.isBare ? this.#refs.bare(token) : this.#refs.adopt(token);
    }
    const object = this.objectOf(encoded, 0);
    if (options.blocks) return this.#putLarge(object);
    const put = () =>
      this.#putIfFits(object) ?? this.#putByDeadline(object, options, now() + timeoutOf(options), false);
    return this.afterParts(object, options, put);
  }

  /** Stores a value without parts, unless that fails or needs to reclaim space. `flags` are bits of `ItemFlag`. */
  tryPut(encoded: EncodedValue, flags = 0, isBare = false): ObjectRef | undefined {
    const { inband, buffers, references, parts } = encoded;
    if (parts !== undefined) return undefined;
    this.#reclaimer.reuse.collect(payloadBytes(encoded));
    const items = new Items([{ inband, buffers, references, flags }]);
    const code = this.#core.plasmid_put_many(this.#at, items.words, 1);
    if (code < 0) return undefined;
    return isBare ? this.#refs.bare(items.token(0), items.signed, items.refAt(0)) : this.#adoptFirst(items, code);
  }

  /** Stores the message that is in the exchange buffer, without waiting for space. The ref doesn't retain it. */
  tryPutSmall(bytes: number, name: string | undefined, flags: number, condition?: PutCondition): ObjectRef | undefined {
    const item = this.#smallItem;
    item.set(bytes, name === undefined ? 0 : this.#refs.writeName(name), flags);
    setCondition(this.#segment, condition);
    if (this.#core.plasmid_put_many(this.#at, item.at, 1) < 0) return undefined;
    if (item.token !== 0) this.#refs.forget(item.token);
    return this.#refs.borrowAt(item.words, SmallItem.refAt);
  }

  #putIfFits(object: EncodedObject): ObjectRef | undefined {
    this.#reclaimer.reuse.collect(payloadBytes(object));
    const items = new Items([object]);
    const code = this.#core.plasmid_put_many(this.#at, items.words, 1);
    return SpaceReclaimer.isOutOfSpace(code) ? undefined : this.#adoptFirst(items, code);
  }

  async #putByDeadline(
    object: EncodedObject,
    options: ConditionalPutOptions & WaitOptions,
    deadline: number,
    keepsBuffers: boolean,
  ): Promise<ObjectRef> {
    const lengths = object.buffers.map(buffer => buffer.byteLength);
    let items!: Items;
    // Read the buffers' addresses again on each attempt, because the caller may change its arrays in between.
    const attempt = () => {
      if (object.buffers.some((buffer, i) => buffer.byteLength !== lengths[i])) throw this.#bufferChangedError();
      items = new Items([object]);
      setCondition(this.#segment, options[CONDITION]?.());
      return this.#core.plasmid_put_many(this.#at, items.words, 1);
    };
    const lock = this.#lock;
    // Don't overtake puts that are waiting for a stuck lock. A server's puts never wait for it; they fail at once.
    let code = lock.error === undefined || lock.isServer ? lock.briefly(attempt) : Code.LOCK_TIMEOUT;
    const awaitsLock = code === Code.LOCK_TIMEOUT && !lock.isServer;
    if (awaitsLock || SpaceReclaimer.isOutOfSpace(code)) {
      // Copy before waiting, because the next call reuses this memory.
      object.inband = object.inband.slice();
      if (!keepsBuffers) object.buffers = object.buffers.map(privateCopy);
    }
    if (awaitsLock) code = await this.#awaitLock(attempt, options, deadline);
    if (SpaceReclaimer.isOutOfSpace(code)) {
      // While an update waits, other puts must not take the space of the version that it is based on.
      using _ = lock.patiently(() => this.#holdPrevious(options[CONDITION]?.()));
      const timeoutMs = Math.max(0, deadline - now());
      code = await this.#reclaimer.reclaimAsync(attempt, payloadBytes(object), { ...options, timeoutMs });
    }
    return this.#adoptFirst(items, code, options.name);
  }

  // Repeats `attempt` once the stuck lock is free, without blocking the event loop. Returns its code.
  async #awaitLock(attempt: () => number, options: WaitOptions, deadline: number): Promise<number> {
    const lock = this.#lock;
    const limit = { ...options, timeoutMs: deadline - now(), stalledMs: lock.timeoutMs };
    const attemptInTurn = () => {
      if (lock.error !== undefined) throw lock.error;
      return this.#segment.checkLock(lock.briefly(attempt));
    };
    try {
      return await lock.retry(attemptInTurn, limit);
    } catch (error) {
      checkSignal(options, this.#segment.name);
      throw error;
    }
  }

  #adoptFirst(items: Items, code: number, name?: string): ObjectRef {
    if (code < 0) throw this.#failed(code, name);
    const token = items.token(0);
    // An update of a plain value gets no handle.
    if (token === 0) return this.#refs.bare(token, items.signed, items.refAt(0));
    return this.#refs.adopt(token, items.signed, items.refAt(0));
  }

  #encode(value: unknown, options?: PutOptions, blobs?: Blobs, keep?: Keep): EncodedObject {
    return this.#codec.encode(value, flagsOf(options), nameOf(options), blobs, keep, options?.identity);
  }

  /** Like `#encode`, but reads the value's Blobs first. */
  #encodeAsync(
    value: unknown,
    options: PutOptions & WaitOptions,
    deadline: number,
    keepsBuffers: boolean,
  ): EncodedObject | Promise<EncodedObject> {
    const blobs = new Blobs();
    let keep: Keep | undefined = message => message;
    const encode = (value: unknown) => {
      if (this.#codec.busy) return this.#codec.reentrant(() => this.#encode(value, options, blobs));
      const object = this.#encode(value, options, blobs, keep);
      // Only the first encoding may stay in scratch memory. Other calls could overwrite a later one before its put.
      keep = undefined;
      return object;
    };
    const read = (reading: Promise<void>) =>
      within(reading, "reading its Blobs", options, deadline, this.#segment.name);
    return blobs.run(value, encode, { ...this.#codec.cloneOptions, keepsBuffers }, read);
  }

  #putObjects(objects: readonly EncodedObject[], name?: string): ObjectRef[] {
    const items = this.#createObjects(objects, name);
    return objects.map((_, i) => this.#refs.adopt(items.token(i), items.signed, items.refAt(i)));
  }

  #createObjects(objects: readonly EncodedObject[], name?: string, condition?: PutCondition): Items {
    this.#gc.serveRequest();
    const bytes = objects.reduce((sum, object) => sum + versionBytes(object), 0);
    try {
      for (const object of objects) {
        this.writeParts(object, condition);
        this.#reclaimer.reuse.collectAndWait(payloadBytes(object));
      }
      const items = new Items(objects);
      const attempt = () => {
        setCondition(this.#segment, condition);
        return this.#core.plasmid_put_many(this.#at, items.words, objects.length);
      };
      let code = attempt();
      if (SpaceReclaimer.isOutOfSpace(code)) code = this.#reclaimFor(objects, attempt);
      if (code < 0) throw this.#failed(code, name ?? failedName(objects, items));
      return items;
    } catch (error) {
      if (!lacksRoom(error) || !objects.some(({ fallback }) => fallback))
        throw withMergeAdvice(error, this.#segment, bytes);
    } finally {
      for (const object of objects) releaseParts(object);
    }
    return this.#createObjects(
      objects.map(object => object.fallback ?? object),
      name,
      condition,
    );
  }

  // Stores a value that is large or has buffers or refs. A separate method, so that `put` stays small.
  #putLarge(value: EncodedValue, options?: PutOptions): ObjectRef {
    return this.#putObjects([{ ...value, flags: flagsOf(options), name: nameOf(options) }], options?.name)[0]!;
  }

  #putSmallWith(bytes: number, options: PutOptions): ObjectRef {
    const item = this.#createSmall(bytes, options);
    return this.#refs.adopt(item.token, item.words, SmallItem.refAt);
  }

  #createSmall(bytes: number, options: PutOptions, condition?: PutCondition): SmallItem {
    const item = this.#smallItem;
    if (bytes >= MIN_COLLECTING_BYTES) this.#reclaimer.reuse.collectAndWait(bytes);
    item.set(bytes, options.name === undefined ? 0 : this.#refs.writeName(options.name), flagsOf(options));
    setCondition(this.#segment, condition);
    let code = this.#core.plasmid_put_many(this.#at, item.at, 1);
    if (SpaceReclaimer.isOutOfSpace(code)) code = this.#putItemAgain(bytes, condition);
    if (code < 0) throw this.#failed(code, options.name);
    return item;
  }

  // Reclaims space and retries a small put that has options. A separate method, as it is rarely needed.
  #putItemAgain(bytes: number, condition: PutCondition | undefined): number {
    const attempt = () => {
      setCondition(this.#segment, condition);
      return this.#core.plasmid_put_many(this.#at, this.#smallItem.at, 1);
    };
    return this.#reclaimer.reclaim(attempt, bytes);
  }

  // Builds a put's error with the core's detail message, which names the contained ref if one caused the failure.
  #failed(code: number, name: string | undefined): Error {
    return this.#segment.failure(code, name === undefined ? undefined : JSON.stringify(name), true);
  }

  // Handles a failed small put: reclaims space and retries, or throws. The value is still in the exchange buffer.
  #putSmallAgain(code: number, bytes: number): number {
    const attempt = () => this.#core.plasmid_put_small(this.#at, bytes);
    return this.#segment.check(SpaceReclaimer.isOutOfSpace(code) ? this.#reclaimer.reclaim(attempt, bytes) : code);
  }

  #reclaimFor(objects: readonly EncodedObject[], attempt: () => number): number {
    const sizes = objects.map(payloadBytes);
    return this.#reclaimer.reclaim(
      attempt,
      sizes.reduce((sum, bytes) => sum + bytes, 0),
      sizes.reduce((max, bytes) => Math.max(max, bytes), 0),
    );
  }

  #bufferChangedError(): Error {
    return new InvalidArgumentError(
      "a buffer of the value was transferred or resized while putAsync waited for space",
      { store: this.#segment.name },
      "do not modify the value until the promise settles",
    );
  }
}

function lacksRoom(error: unknown): boolean {
  return isFull(error) || error instanceof SpillError;
}

function failedName(objects: readonly EncodedObject[], items: Items): string | undefined {
  const at = objects.findIndex((_, i) => items.status(i) < 0);
  const name = objects[at]?.name;
  return name && nameOfBytes(name);
}
