import { showValue } from "../../base/arguments.ts";
import { type Eager, runEagerly } from "../../base/async/eager.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import type { Governor } from "../../gc/governor.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import { DraftItem } from "../../object/draft-item.ts";
import { Items } from "../../object/item.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { type ObjectRef, refAt } from "../../object/ref.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import type { Pointer } from "../../runtime/core/ffi.ts";
import { now } from "../../runtime/time/clock.ts";
import type { PutOptions } from "../options.ts";
import type { Refs } from "../refs.ts";
import type { SpaceReclaimer } from "../space/space-reclaimer.ts";
import { PUT_ASYNC_TIMEOUT_MS } from "../timeouts.ts";
import { RENEWS, type SpaceOptions, timeoutOf, type WaitOptions } from "../wait/wait-options.ts";
import { Draft, type DraftHome, type View, type ViewFactory, type Views } from "./draft.ts";
import { flagsOf, nameOf } from "./put-options.ts";
import type { WriteQueues } from "./write-queues.ts";

/** Maximum length of an ArrayBuffer. */
export const MAX_VIEW_BYTES = 2 ** 32;

/** An encoded value whose buffer contents are supplied later. */
export interface MessageLayout {
  inband: Uint8Array;
  /** The lengths of the buffers. */
  buffers: readonly number[];
  references: readonly ObjectRef[];
}

/** Allocates the drafts of one Store, and tracks those that are open. */
export class Drafts implements DraftHome {
  readonly segment: Segment;
  readonly #codec: ObjectCodec;
  readonly #core: Segment["core"];
  readonly #at: Segment["at"];
  readonly refs: Refs;
  readonly #reclaimer: SpaceReclaimer;
  readonly #gc: Governor;
  readonly #draftItem: DraftItem;
  readonly #drafts = new Map<number, Weak<Draft<View | Views>>>();

  constructor(segment: Segment, codec: ObjectCodec, refs: Refs, reclaimer: SpaceReclaimer, gc: Governor) {
    this.segment = segment;
    this.#codec = codec;
    this.#core = segment.core;
    this.#at = segment.at;
    this.refs = refs;
    this.#reclaimer = reclaimer;
    this.#gc = gc;
    this.#draftItem = new DraftItem(segment);
  }

  allocate<V extends View | Views>(
    type: ViewFactory<V>,
    length: number,
    zero: boolean,
    options?: PutOptions,
  ): Draft<V> {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.allocate(type, length, zero, options));
    this.#gc.serveRequest();
    const bytes = this.#viewBytes(type, length);
    this.#reclaimer.reuse.collectAndWait(bytes);
    const flags = draftFlags(zero, options);
    if (bytes === 0) return this.#allocateEmpty(type, flags, options);
    const item = this.#draftItem;
    item.set(type, bytes, options?.name === undefined ? 0 : this.refs.writeName(options.name), flags);
    const token = this.#begin(this.#core.plasmid_create(this.#at, item.at), item.at, bytes, options);
    return this.#draftOfItem(token, type, bytes, flags);
  }

  // Wraps the draft that `plasmid_create` just allocated, whose address is in `#draftItem`.
  #draftOfItem<V extends View | Views>(token: number, type: ViewFactory<V>, bytes: number, flags: number): Draft<V> {
    const item = this.#draftItem;
    this.#reclaimer.reuse.created(flags, bytes);
    const buffer = this.segment.view(item.address, bytes, item.context);
    return this.#draft(new Draft(this, token, item.ref, type, buffer));
  }

  /** Implements `Store.allocateAsync`. A named draft waits for the earlier writes to its name. */
  *allocateInOrder<V extends View | Views>(
    type: ViewFactory<V>,
    length: number,
    options: PutOptions & SpaceOptions,
    queues: WriteQueues,
  ): Eager<Draft<V>> {
    using place = options.name === undefined ? undefined : queues.enter(options.name);
    let wait = options;
    if (place?.isWaiting) {
      const deadline = options[RENEWS] ? undefined : now() + timeoutOf(options);
      yield* place.wait(options, deadline);
      if (deadline !== undefined) wait = { ...options, timeout: Math.max(0, deadline - now()) };
    }
    return yield* this.#allocateWhenFits(type, length, true, options, () => wait);
  }

  /** Like `allocate`, but waits asynchronously for space. If the store is full, `wait` supplies the wait options. */
  *#allocateWhenFits<V extends View | Views>(
    type: ViewFactory<V>,
    length: number,
    zero: boolean,
    options: PutOptions,
    wait: () => WaitOptions,
  ): Eager<Draft<V>> {
    const bytes = this.#viewBytes(type, length);
    if (bytes === 0 || this.#codec.busy) return this.allocate(type, length, zero, options);
    const flags = draftFlags(zero, options);
    const item = this.#draftItem;
    let draft: Draft<V> | undefined;
    // All allocations share `item`, the argument of the native call, so each attempt must fill it in again.
    const attempt = () => {
      item.set(type, bytes, options.name === undefined ? 0 : this.refs.writeName(options.name), flags);
      const token = this.#core.plasmid_create(this.#at, item.at);
      if (token >= 0) draft = this.#draftOfItem(token, type, bytes, flags);
      return token;
    };
    this.#reclaimer.reuse.collect(bytes);
    if (isOutOfSpace(attempt())) yield this.#reclaimer.reclaimAsync(attempt, bytes, wait());
    // If no draft was created, the failure was not a lack of space. `allocate` handles or throws it.
    return draft ?? this.allocate(type, length, zero, options);
  }

  /** Allocates an uninitialized byte draft, waiting for space like `putAsync`. */
  allocateBytes(
    length: number,
    options: PutOptions,
    wait: () => WaitOptions = () => ({}),
  ): Promise<Draft<Uint8Array<ArrayBuffer>>> {
    const withTimeout = () => ({ timeout: PUT_ASYNC_TIMEOUT_MS, ...wait() });
    return runEagerly(this.#allocateWhenFits(Uint8Array, length, false, options, withTimeout));
  }

  /** Allocates a draft with one view over all of the message's buffers, each 64-byte aligned (1 byte to 4 GiB). */
  async allocateMessageAsync(
    message: MessageLayout,
    options: PutOptions,
    wait: () => WaitOptions,
  ): Promise<Draft<Uint8Array<ArrayBuffer>>> {
    const bytes = messageBytes(message);
    let draft: Draft<Uint8Array<ArrayBuffer>> | undefined;
    const attempt = () => {
      const items = messageItems(message, options);
      const token = this.#core.plasmid_create(this.#at, items.words);
      if (token >= 0) draft = this.#draftOfMessage(token, items, bytes);
      return token;
    };
    this.#reclaimer.reuse.collect(bytes);
    if (isOutOfSpace(attempt()))
      await this.#reclaimer.reclaimAsync(attempt, bytes, { timeout: PUT_ASYNC_TIMEOUT_MS, ...wait() });
    // If no draft was created, the failure was not a lack of space. `#begin` handles or throws it.
    if (draft !== undefined) return draft;
    this.#gc.serveRequest();
    this.#reclaimer.reuse.collectAndWait(bytes);
    const items = messageItems(message, options);
    const token = this.#begin(this.#core.plasmid_create(this.#at, items.words), items.words, bytes, options);
    return this.#draftOfMessage(token, items, bytes);
  }

  #draftOfMessage(token: number, items: Items, bytes: number): Draft<Uint8Array<ArrayBuffer>> {
    const { address, context } = items.reserved;
    const id = refAt(items.signed, items.refAt(0));
    return this.#draft(new Draft(this, token, id, Uint8Array, this.segment.view(address, bytes, context)));
  }

  /** Aborts all open drafts whose views can be detached. */
  abortAll(): void {
    for (const draft of [...this.#drafts.values()]) draft.deref()?.[Symbol.dispose]();
    this.#drafts.clear();
  }

  ended(token: number): void {
    this.#drafts.delete(token);
  }

  #allocateEmpty<V extends View | Views>(type: ViewFactory<V>, flags: number, options?: PutOptions): Draft<V> {
    const items = new Items([this.#codec.encoder.encode(new type(0), flags, nameOf(options))]);
    const token = this.#begin(this.#core.plasmid_create(this.#at, items.words), items.words, 0, options);
    // A dropped draft is aborted when its buffer is collected. An empty view has no buffer, so attach a dummy one.
    this.segment.check(this.#core.plasmid_attach_buffer(this.#at, token));
    const id = refAt(items.signed, items.refAt(0));
    return this.#draft(new Draft(this, token, id, type, this.segment.handle(token), new type(0)));
  }

  /** Returns the draft's token, reclaiming space and retrying if `code` reports a shortage. */
  #begin(code: number, item: Pointer | Uint32Array, bytes: number, options?: PutOptions): number {
    if (code >= 0) return code;
    const attempt = () => this.#core.plasmid_create(this.#at, item);
    // NO_VIEW means no address space for the draft's view. Collecting other views may free some.
    const found = code === Code.NO_VIEW ? this.#reclaimer.collect(attempt, code, true) : code;
    const last = isOutOfSpace(found) ? this.#reclaimer.reclaim(attempt, bytes) : found;
    return this.segment.check(last, options?.name && JSON.stringify(options.name));
  }

  #draft<V extends View | Views>(draft: Draft<V>): Draft<V> {
    this.#drafts.set(draft.token, weakRef(draft as unknown as Draft<View | Views>));
    return draft;
  }

  #viewBytes(type: ViewFactory, length: number): number {
    if (typeof type === "function" && Number.isSafeInteger(length) && length >= 0) {
      const bytes = length * type.BYTES_PER_ELEMENT;
      if (bytes <= MAX_VIEW_BYTES) return bytes;
    }
    throw new InvalidArgumentError(
      `cannot allocate ${showValue(length)} elements of ${type?.name ?? typeof type}`,
      { store: this.segment.name },
      "pass a typed array constructor and a length of at most 4 GiB; split larger data into several objects",
    );
  }
}

/** Returns the offset of the next buffer in an `allocateMessageAsync` view, given the end of the previous one. */
export function bufferStart(end: number): number {
  return Math.ceil(end / 64) * 64;
}

function messageBytes({ buffers }: MessageLayout): number {
  return buffers.reduce((end, length) => bufferStart(end) + length, 0);
}

function messageItems(message: MessageLayout, options: PutOptions): Items {
  const items = new Items([{ ...message, buffers: [], flags: flagsOf(options), name: nameOf(options) }]);
  items.reserve(message.buffers);
  return items;
}

function draftFlags(zero: boolean, options: PutOptions | undefined): number {
  return flagsOf(options) | (zero ? ItemFlag.ZERO : 0);
}
