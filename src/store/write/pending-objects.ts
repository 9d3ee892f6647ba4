import { Code, ItemFlag } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import { REF_WORDS, type RefId, writeRef } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { privateCopy } from "../../object/encoded.ts";
import { MAX_INLINE_BYTES } from "../../object/inline-ref.ts";
import { type EncodedObject, Items, payloadBytes } from "../../object/item.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { releaseParts } from "../../object/parts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import { RemoteRows } from "../remote/remote-refs.ts";
import type { SpaceReclaimer } from "../space/space-reclaimer.ts";
import type { LockGate } from "../wait/lock-gate.ts";
import type { SpaceOptions } from "../wait/wait-options.ts";
import type { WriteDeps } from "./deps.ts";
import { type ObjectWriter, objectOf } from "./object-writer.ts";

/** Maximum object size that `plasmid_fulfil` accepts. */
const SMALL_BYTES = 4096;

/** Scratch space for `isPending`, which runs for every actor call. */
const QUERIED_REF = new Int32Array(REF_WORDS);
const QUERIED_STATE = new Int32Array(1);

/** Sends a small encoded value instead of storing it. Returns false if the value must be stored. */
export type Inliner = (encoded: string) => boolean;

/** Objects whose ref exists before their value does: the results of tasks, and the objects of other nodes. */
export class PendingObjects {
  readonly #segment: Segment;
  readonly #core: Segment["core"];
  readonly #at: Segment["at"];
  readonly #codec: ObjectCodec;
  readonly #refs: Refs;
  readonly #objects: ObjectWriter;
  readonly #reclaimer: SpaceReclaimer;
  readonly #lock: LockGate;

  constructor({ segment, codec, refs, reclaimer, lock }: WriteDeps, objects: ObjectWriter) {
    this.#segment = segment;
    this.#core = segment.core;
    this.#at = segment.at;
    this.#codec = codec;
    this.#refs = refs;
    this.#objects = objects;
    this.#reclaimer = reclaimer;
    this.#lock = lock;
  }

  /**
   * Returns a ref to an object that `fulfil` will create later. The object is lost if this process exits first,
   * and freed once nothing retains it.
   * Pass `ref` to take over an object that another process was going to create.
   *
   * @throws TableFullError, FreedError, ObjectLostError
   */
  promise(ref?: RefId): ObjectRef {
    if (ref === undefined) return this.#refs.adopt(this.#newToken());
    const rows = new RemoteRows(1);
    writeRef(rows.words, 0, ref);
    this.#segment.check(this.#core.plasmid_promise(this.#at, rows.words, 1));
    return this.#refs.adopt(rows.field(0, "token"), new Int32Array(rows.words.buffer));
  }

  /** Like `tryPromise`, but the caller must release the ref's token. */
  tryPromiseBare(): BareRef | undefined {
    const code = this.#core.plasmid_promise_new(this.#at);
    return code === Code.TABLE_FULL ? undefined : this.#refs.bare(this.#segment.check(code));
  }

  /** Like `promise` for a new object, but returns undefined instead of blocking if the table is full. */
  tryPromise(): ObjectRef | undefined {
    const code = this.#core.plasmid_promise_new(this.#at);
    return code === Code.TABLE_FULL ? undefined : this.#refs.adopt(this.#segment.check(code));
  }

  // The table may be full of results whose refs are garbage.
  #newToken(): number {
    const code = this.#core.plasmid_promise_new(this.#at);
    if (code !== Code.TABLE_FULL) return this.#segment.check(code);
    return this.#segment.check(this.#reclaimer.reclaim(() => this.#core.plasmid_promise_new(this.#at), 0));
  }

  /** Whether the object has yet to be created, or is only on another node. Always false in a destroyed store. */
  isPending(ref: RefId): boolean {
    const code = this.#query(ref);
    if (code !== Code.DESTROYED) this.#segment.check(code);
    return code >= 0 && QUERIED_STATE[0] === Code.NOT_SEALED;
  }

  /** Returns 0 for a complete object, or else the error code of the object or the store. Never throws. */
  stateOf(ref: RefId): number {
    const code = this.#query(ref);
    return code < 0 ? code : QUERIED_STATE[0]!;
  }

  #query(ref: RefId): number {
    writeRef(QUERIED_REF, 0, ref);
    return this.#core.plasmid_states(this.#at, QUERIED_REF, 1, QUERIED_STATE);
  }

  /**
   * Fails a pending object with `code`, later if the lock is stuck. FREED and LOST are permanent; other codes only fail
   * the reads that are waiting.
   */
  fail(ref: RefId, code: number): void {
    this.#lock.run(() => this.#segment.checkLock(this.#segment.byRef.fail(ref, code)));
  }

  /**
   * Stores the value of a pending object. Returns false if the object already exists or is no longer needed. With
   * `overflows`, it goes to disk at once if the store is full.
   *
   * @throws EncodeError, StoreFullError, and the errors of contained refs
   */
  fulfil(ref: ObjectRef, value: unknown, overflows = false): boolean {
    const object = this.#beginFulfil(ref, value);
    if (typeof object === "boolean") return object;
    try {
      if (object.parts !== undefined) this.#objects.parts.write(object);
      const items = itemsOf(ref, object);
      const attempt = (onDisk = false) => {
        items.setOnDisk(onDisk);
        return this.#core.plasmid_create(this.#at, items.words);
      };
      const bytes = payloadBytes(object);
      let code = attempt();
      if (overflows && isOutOfSpace(code)) code = this.#reclaimer.overflow.write(attempt, bytes) ?? code;
      return this.#sealPromised(ref, isOutOfSpace(code) ? this.#reclaimer.reclaim(attempt, bytes, bytes) : code);
    } finally {
      releaseParts(object);
    }
  }

  /** Like `fulfil`, but waits asynchronously for space. If `inline` takes the value, the object stays pending. */
  fulfilAsync(ref: ObjectRef, value: unknown, options: SpaceOptions, inline?: Inliner): boolean | Promise<boolean> {
    const object = this.#beginFulfil(ref, value, inline);
    if (typeof object === "boolean") return object;
    if (object.parts === undefined) return this.#fulfilWhenFits(ref, object, options);
    return this.#objects.parts.writeThen(object, options, () => this.#fulfilWhenFits(ref, object, options));
  }

  #fulfilWhenFits(ref: ObjectRef, object: EncodedObject, options: SpaceOptions): boolean | Promise<boolean> {
    let items = itemsOf(ref, object);
    const code = this.#core.plasmid_create(this.#at, items.words);
    if (!isOutOfSpace(code)) return this.#sealPromised(ref, code);
    // Copy before waiting: the next call overwrites the exchange buffer, and the caller may reuse its buffers.
    object.inband = object.inband.slice();
    object.buffers = object.buffers.map(privateCopy);
    const retained = this.#objects.own(object);
    items = itemsOf(ref, object);
    const again = (onDisk: boolean) => {
      items.setOnDisk(onDisk);
      return this.#core.plasmid_create(this.#at, items.words);
    };
    return this.#reclaimer
      .reclaimAsync(again, payloadBytes(object), options)
      .then(draft => this.#sealPromised(ref, draft))
      .finally(() => {
        for (const one of retained) one[Symbol.dispose]();
      });
  }

  // Stores a small value right away. For any other, returns the encoded object.
  #beginFulfil(ref: ObjectRef, value: unknown, inline?: Inliner): boolean | EncodedObject {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.#beginFulfil(ref, value, inline));
    const encoded = this.#codec.encoder.encodeForCall(value);
    if (typeof encoded === "number" && encoded <= MAX_INLINE_BYTES && inline?.(this.#codec.takeInline(encoded)))
      return true;
    if (typeof encoded === "number" && encoded <= SMALL_BYTES) {
      this.#reclaimer.reuse.requestedBytes += encoded;
      const code = this.#segment.byRef.fulfil(ref, encoded);
      if (!isOutOfSpace(code)) return this.#isFulfilled(ref, code);
    }
    const object = objectOf(this.#segment, encoded, ItemFlag.REMOTE);
    this.#reclaimer.reuse.collectAndWait(payloadBytes(object));
    return object;
  }

  // Seals the draft for `ref`. `draft` is a token or an error code. Returns false if the object is no longer needed.
  #sealPromised(ref: ObjectRef, draft: number): boolean {
    if (!this.#isFulfilled(ref, draft)) return false;
    const token = this.#segment.sealOrDiscard(draft);
    if (!this.#isFulfilled(ref, token)) return false;
    this.#core.plasmid_forget(this.#at, token);
    return true;
  }

  // Returns true for a success code, and false if the object already exists or is gone. Throws for other codes.
  #isFulfilled(ref: ObjectRef, code: number): boolean {
    if (code >= 0) return true;
    if (code === Code.ALREADY_SEALED) return false;
    const error = this.#segment.failure(code, undefined, true);
    if (code !== Code.LOST && code !== Code.FREED) throw error;
    // LOST or FREED may be about a ref inside the value, not this object. If this object is still pending, throw.
    if (this.#query(ref) >= 0 && QUERIED_STATE[0] === Code.NOT_SEALED) throw error;
    return false;
  }
}

/** Builds the native call's argument for storing `object` under the slot and id of an existing ref. */
function itemsOf(ref: ObjectRef, object: EncodedObject): Items {
  const items = new Items([object]);
  writeRef(items.signed, items.refAt(0), ref);
  return items;
}
