import { showValue } from "../../base/arguments.ts";
import { awaited, type Eager, runEagerly } from "../../base/async/eager.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { Blobs } from "../../codec/blobs.ts";
import { withPath } from "../../codec/wire/errors.ts";
import { ItemFlag } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { EncodedCopy } from "../../object/encoded.ts";
import { InlineRef, MAX_INLINE_BYTES } from "../../object/inline-ref.ts";
import { type EncodedObject, type EncodedValue, payloadBytes, SmallItem } from "../../object/item.ts";
import { MessageMemory } from "../../object/message-memory.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import type { Keep } from "../../object/object-encoder.ts";
import { holdRefs, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import type { PutOptions } from "../options.ts";
import type { Refs } from "../refs.ts";
import type { DroppedRefs } from "../space/dropped-refs.ts";
import type { SpaceReclaimer } from "../space/space-reclaimer.ts";
import type { LockGate } from "../wait/lock-gate.ts";
import { checkSignal, KEEPS_BUFFERS, RENEWS, type SpaceOptions, timeoutOf, within } from "../wait/wait-options.ts";
import { type MeasuredObject, type ObjectWriter, objectOf } from "./object-writer.ts";
import type { Publisher } from "./publisher.ts";
import type { PutCondition } from "./put-condition.ts";
import { type AsyncPut, nameOf, type PutSettings, settingsOf, UNNAMED } from "./put-options.ts";
import { type QueuedWrite, WriteQueues } from "./write-queues.ts";

export type { MeasuredObject };

/** A smaller `putAsync` never waits for other processes to release old versions. */
const MIN_AWAITED_BYTES = 2 ** 20;

/** A value on its way into the store: a private copy, then a promise while it waits for space, and finally its ref. */
export type DeferredPut = EncodedCopy | Promise<ObjectRef> | ObjectRef;

/**
 * What `putWhenFits` does with a value. In a full store, "wait" returns a promise, and "block" blocks and throws like
 * `put`, unless the value can overflow. "copy" stores nothing, and returns an `EncodedCopy`. "inline" returns an
 * `InlineRef` for a small value without buffers or refs, and otherwise is like "wait".
 */
export type PutMode = "wait" | "block" | "copy" | "inline";

export interface PutWhenFitsOptions extends SpaceOptions {
  /** Allows a `BareRef` to be returned for a small object. */
  readonly isBare?: boolean;
}

/** A value whose Blobs are being read, and the refs in it. */
interface AwaitedBlobs {
  readonly reading: Promise<EncodedObject>;
  readonly references: readonly ObjectRef[];
}

/**
 * Encodes values, and passes them to `ObjectWriter`. The methods differ in what they do if the store is full:
 *
 * | In a full store | Here | In `ObjectWriter` | For the message in the exchange buffer |
 * | --- | --- | --- | --- |
 * | blocks | `put`, `putIf`, `putMany` | `write` | `writeSmall` |
 * | waits, and always returns a promise | `putAsync` | | |
 * | waits, and only then yields | `putEagerly` | `writeAsync` | |
 * | waits, and only then returns a promise | `putWhenFits` | `writeWhenFits` | |
 * | gives up | `tryPut` | `tryWrite` | `tryWriteSmall` |
 *
 * A getter or reducer may use the store while its value is being encoded. Such a call finds the codec `busy`, and
 * goes through `reentrant`, which saves and restores the exchange buffer.
 */
export class Writer {
  readonly queues: WriteQueues;
  readonly #segment: Segment;
  readonly #codec: ObjectCodec;
  readonly #core: Segment["core"];
  readonly #at: Segment["at"];
  readonly #refs: Refs;
  readonly #reclaimer: SpaceReclaimer;
  readonly #dropped: DroppedRefs;
  readonly #objects: ObjectWriter;
  readonly #memory = new MessageMemory();

  constructor(
    segment: Segment,
    codec: ObjectCodec,
    refs: Refs,
    reclaimer: SpaceReclaimer,
    objects: ObjectWriter,
    lock: LockGate,
  ) {
    this.queues = new WriteQueues(segment.name, lock);
    this.#segment = segment;
    this.#core = segment.core;
    this.#at = segment.at;
    this.#codec = codec;
    this.#refs = refs;
    this.#reclaimer = reclaimer;
    this.#dropped = reclaimer.reuse.dropped;
    this.#objects = objects;
  }

  /** The total size of the results and large objects that this Store has written or tried to write. */
  get requestedBytes(): number {
    return this.#reclaimer.reuse.requestedBytes;
  }

  /** A small value without buffers or refs is encoded into the exchange buffer, from which the core copies it. */
  put(value: unknown, options?: PutOptions): ObjectRef {
    const codec = this.#codec;
    if (codec.busy) return codec.reentrant(() => this.put(value, options));
    const settings = settingsOf(options);
    const encoded = this.#encodeSmall(value, settings);
    if (typeof encoded !== "number") return this.#write([encoded], settings.name)[0]!;
    let ref: ObjectRef;
    if (settings === UNNAMED) {
      const code = this.#core.plasmid_put_small(this.#at, encoded);
      ref = this.#refs.adopt(code > 0 ? code : this.#retrySmall(code, encoded));
    } else {
      const item = this.#objects.writeSmall(encoded, settings);
      ref = this.#refs.adopt(item.token, item.words, SmallItem.refAt);
      if (settings.name !== undefined || (settings.flags & ~ItemFlag.REPLACE) !== ItemFlag.TRANSIENT) return ref;
    }
    this.#dropped.add(encoded);
    return ref;
  }

  #write(objects: readonly EncodedObject[], name?: string): ObjectRef[] {
    const items = this.#objects.write(objects, name);
    const refs = objects.map((_, i) => this.#objects.refOf(items, i));
    for (const object of objects) this.#reclaimer.reuse.created(object.flags, payloadBytes(object));
    return refs;
  }

  // Reclaims space and returns a token, or throws. Inside `put`, the closure would cost every call an allocation.
  #retrySmall(code: number, bytes: number): number {
    const attempt = () => this.#core.plasmid_put_small(this.#at, bytes);
    return this.#segment.check(isOutOfSpace(code) ? this.#reclaimer.reclaim(attempt, bytes) : code);
  }

  /**
   * Stores a named value. The result has no handle: the caller must release its token, unless that is 0.
   *
   * @throws NameTakenError if the condition fails.
   */
  putIf(value: unknown, options: PutOptions & { name: string }, condition?: PutCondition): BareRef {
    const codec = this.#codec;
    if (codec.busy) return codec.reentrant(() => this.putIf(value, options, condition));
    // Unlike `#encodeSmall`, this refuses a missing name.
    this.#refs.writeName(options.name);
    const settings = settingsOf(options);
    const object = this.#encodeSmall(value, settings);
    if (typeof object === "number") {
      const item = this.#objects.writeSmall(object, settings, condition);
      return this.#refs.bare(item.token, item.words, SmallItem.refAt);
    }
    const updated = object.parts && this.#objects.parts.tryUpdate(object, options.name, condition);
    if (updated !== undefined) return updated;
    const items = this.#objects.write([object], options.name, condition);
    return this.#refs.bare(items.token(0), items.signed, items.refAt(0));
  }

  /** Stores all of the values or none. The path in an EncodeError starts with the value's index. */
  putMany(values: readonly unknown[], names: readonly (string | undefined)[], options?: PutOptions): ObjectRef[] {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.putMany(values, names, options));
    if (!Array.isArray(values)) {
      const what = `the values are ${showValue(values)}`;
      throw new InvalidArgumentError(what, { store: this.#segment.name }, "pass an array");
    }
    if (values.length === 0) return [];
    try {
      if (values.length === 1) return [this.put(values[0], { ...options, name: names[0] })];
    } catch (error) {
      throw withPath(error, "$", "$[0]");
    }
    const keep: Keep = message => this.#memory.copy(message);
    const encode = (value: unknown, i: number) => {
      try {
        return this.#encode(value, settingsOf({ ...options, name: names[i] }), undefined, keep);
      } catch (error) {
        throw withPath(error, "$", `$[${i}]`);
      }
    };
    return this.#memory.use(() => this.#write(Array.from(values, encode)));
  }

  /**
   * Stores the value as it is now, with the contents of its Blobs. `isOwn` is false for a value that the library passes
   * on, such as one that a task yields: the leases of its collections may end, and its ref is not the application's.
   */
  putAsync(value: unknown, options: AsyncPut["options"], isOwn = true, publish?: Publisher): Promise<MeasuredObject> {
    return runEagerly(this.#putInOrder(value, options, isOwn, publish));
  }

  *#putInOrder(
    value: unknown,
    options: AsyncPut["options"],
    isOwn: boolean,
    publish?: Publisher,
  ): Eager<MeasuredObject> {
    const place = options.name === undefined ? undefined : this.queues.enter(options.name);
    let stored: MeasuredObject;
    try {
      stored = yield* this.putEagerly(value, options, isOwn, place, publish);
    } finally {
      place?.[Symbol.dispose]();
    }
    const pacing = isOwn ? this.pace(stored.bytes) : undefined;
    if (pacing !== undefined) yield pacing;
    return stored;
  }

  /** The put of `putAsync`. With a `place`, it waits for the earlier writes to the name after it has encoded the value. */
  *putEagerly(
    value: unknown,
    options: AsyncPut["options"],
    isOwn: boolean,
    place?: QueuedWrite,
    publish?: Publisher,
  ): Eager<MeasuredObject> {
    const keepsBuffers = options[KEEPS_BUFFERS] === true;
    let put: AsyncPut = { options, deadline: now() + timeoutOf(options), keepsBuffers, keepsParts: isOwn };
    checkSignal(options, this.#segment.name);
    const encoding = this.#encodeWithBlobs(value, put);
    // Without Blobs, the encoding is in scratch memory that the next call reuses, so write or copy it before any wait.
    using _held = "reading" in encoding ? holdRefs(encoding.references) : undefined;
    const object = "reading" in encoding ? yield* awaited(encoding.reading) : encoding;
    using _preserved = place?.isWaiting ? this.#objects.preserve(object, put) : undefined;
    if (place?.isWaiting) {
      // The default timeout is for space, and starts after the earlier writes.
      yield* place.wait(options, options[RENEWS] ? undefined : put.deadline);
      put = { ...put, keepsBuffers: true, deadline: options[RENEWS] ? now() + timeoutOf(options) : put.deadline };
    }
    const write = this.#objects.writeAsync(object, put);
    const stored = yield* publish?.(write) ?? write;
    if (isOwn) this.#reclaimer.reuse.created(object.flags, stored.bytes);
    return stored;
  }

  /** After a large asynchronous put, returns a wait for other processes to release old versions. */
  pace(bytes: number): Promise<void> | undefined {
    return bytes >= MIN_AWAITED_BYTES ? this.#reclaimer.reuse.wait(bytes) : undefined;
  }

  /**
   * Like `put`, but returns a promise and waits for space if the store is full. The caller may modify the value as soon
   * as the call returns. `modeFor` gets the encoded size. Disposes of a value that is an `EncodedCopy`.
   */
  putWhenFits(value: unknown, options: PutWhenFitsOptions): ObjectRef | Promise<ObjectRef>;
  putWhenFits(value: unknown, options: PutWhenFitsOptions, modeFor?: (bytes: number) => PutMode): DeferredPut;
  putWhenFits(value: unknown, options: PutWhenFitsOptions, modeFor?: (bytes: number) => PutMode): DeferredPut {
    const codec = this.#codec;
    if (codec.busy) return codec.reentrant(() => this.putWhenFits(value, options, modeFor));
    try {
      const encoded = codec.encoder.encodeForCall(value);
      const mode = modeFor?.(typeof encoded === "number" ? encoded : payloadBytes(encoded)) ?? "wait";
      if (mode === "copy") return new EncodedCopy(objectOf(this.#segment, encoded, 0));
      if (typeof encoded === "number") {
        if (mode === "inline" && encoded <= MAX_INLINE_BYTES) return new InlineRef(codec.takeInline(encoded));
        const token = this.#core.plasmid_put_small(this.#at, encoded);
        if (token > 0) return options.isBare ? this.#refs.bare(token) : this.#refs.adopt(token);
      }
      const object = objectOf(this.#segment, encoded, ItemFlag.TRANSIENT);
      return this.#objects.writeWhenFits(object, options, mode === "block");
    } finally {
      if (value instanceof EncodedCopy) value[Symbol.dispose]();
    }
  }

  /** Stores an unnamed object. Returns undefined if the value has parts, or the core refuses it for any reason. */
  tryPut({ inband, buffers, references, parts }: EncodedValue, isBare = false): ObjectRef | undefined {
    if (parts !== undefined) return undefined;
    return this.#objects.tryWrite({ inband, buffers, references, flags: ItemFlag.TRANSIENT }, "any failure", isBare);
  }

  // Returns the length of a small value, which is in the exchange buffer.
  #encodeSmall(value: unknown, settings: PutSettings): number | EncodedObject {
    // Validate the name before encoding. It is written again later, because a getter in the value may use the store.
    if (settings.name !== undefined) this.#refs.writeName(settings.name);
    const encoded = this.#codec.encoder.encodeSmall(value, undefined, settings.identity);
    return typeof encoded === "number" ? encoded : { ...encoded, flags: settings.flags, name: nameOf(settings) };
  }

  #encode(value: unknown, settings: PutSettings, blobs?: Blobs, keep?: Keep): EncodedObject {
    return this.#codec.encoder.encode(value, settings.flags, nameOf(settings), blobs, keep, settings.identity);
  }

  // A value with Blobs is encoded a second time, once they have been read.
  #encodeWithBlobs(value: unknown, put: AsyncPut): EncodedObject | AwaitedBlobs {
    const { options, deadline, keepsBuffers } = put;
    const settings = settingsOf(options);
    const blobs = new Blobs();
    let keep: Keep | undefined = message => message;
    let references!: EncodedObject["references"];
    const encode = (value: unknown) => {
      const object = this.#codec.busy
        ? this.#codec.reentrant(() => this.#encode(value, settings, blobs))
        : this.#encode(value, settings, blobs, keep);
      references = object.references;
      // Only the first encoding may stay in scratch memory. Other calls could overwrite a later one before its put.
      keep = undefined;
      return object;
    };
    const read = (reading: Promise<void>) =>
      within(reading, "reading its Blobs", options, deadline, this.#segment.name);
    const encoded = blobs.run(value, encode, { ...this.#codec.cloneOptions, keepsBuffers }, read);
    return encoded instanceof Promise ? { reading: encoded, references } : encoded;
  }
}
