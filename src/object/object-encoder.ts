import { InvalidArgumentError } from "../base/errors.ts";
import { PEERS_ADVICE } from "../base/package-root.ts";
import type { Blobs } from "../codec/blobs.ts";
import { Encoder } from "../codec/index.ts";
import { enclose } from "../codec/wire/envelope.ts";
import { type Destination, Part } from "../codec/wire/parts.ts";
import type { Segment } from "../native/segment.ts";
import type { CodecMode, CodecSettings, ExchangeGuard } from "./codec-settings.ts";
import { Encoded, EncodedCopy } from "./encoded.ts";
import type { EncodedObject, EncodedValue, ValueHome } from "./item.ts";
import { MessageEncoder } from "./message-codec.ts";
import { isRef, type ObjectRef } from "./ref.ts";

/**
 * Typed arrays of at least this many bytes are stored out of band and read in place. Matches the core's PM_LARGE_BYTES.
 */
export const BUFFER_THRESHOLD = 32768;

/** Encoded values below this size get their own allocation, which is cheap, instead of going to a `Keep` callback. */
const KEEP_FROM_BYTES = 1 << 14;

const NONE: never[] = [];

/** Given a message in scratch memory, returns one that stays valid for as long as the caller needs it. */
export type Keep = (message: Uint8Array) => Uint8Array;

/** Encodes values for one store, if possible into the exchange buffer. */
export class ObjectEncoder {
  readonly #exchange: ExchangeGuard;
  readonly #segment: Segment;
  readonly #home: ValueHome;
  readonly #mode: CodecMode;
  readonly #identity: boolean;
  readonly #destination: Destination;
  #encoder: Encoder;

  constructor(
    exchange: ExchangeGuard,
    segment: Segment,
    home: ValueHome,
    settings: CodecSettings,
    destination: Destination,
  ) {
    this.#exchange = exchange;
    this.#segment = segment;
    this.#home = home;
    this.#mode = settings.mode;
    this.#identity = settings.identity;
    this.#destination = destination;
    this.#encoder = newEncoder(settings.mode, destination);
  }

  /** Runs `work` without disturbing a value that an outer call is encoding. */
  nested<T>(work: () => T): T {
    const outer = this.#encoder;
    this.#encoder = newEncoder(this.#mode, this.#destination);
    try {
      return work();
    } finally {
      this.#encoder = outer;
    }
  }

  /**
   * Encodes a value. A value without buffers or refs that fits into `target` (in the exchange buffer) is left there
   * for `plasmid_put_small`, and its length in bytes is returned. Any other value is returned as an `EncodedValue`.
   */
  encodeSmall(
    value: unknown,
    target = this.#segment.data,
    identity?: boolean,
    isForCall = false,
  ): number | EncodedValue {
    if (value instanceof Encoded) return value instanceof EncodedCopy ? smallOrWhole(value, target) : value;
    const encoder = this.#encoderWith(identity, isForCall);
    this.#exchange.busy = true;
    try {
      const encoded = encoder.encodeIntoOwn(value, target);
      if (typeof encoded !== "number") return this.#takeOutput(encoded);
      // The envelope is a copy already.
      if (encoder.needsEnvelope) return this.#takeEnclosed(target.subarray(0, encoded));
      if (encoder.buffers.length === 0 && encoder.references.length === 0) return encoded;
      return this.#takeOutput(encoder.copyStart(encoded));
    } finally {
      this.#exchange.busy = false;
    }
  }

  /** Like `encodeSmall`, for the arguments or the result of a call, where time matters more than size. */
  encodeForCall(value: unknown): number | EncodedValue {
    return this.encodeSmall(value, undefined, undefined, true);
  }

  /** Encodes a value now for a deferred put. @throws EncodeError */
  encodeCopy(value: unknown): EncodedCopy {
    return value instanceof EncodedCopy ? value : this.withEncoded(value, encoded => new EncodedCopy(encoded));
  }

  /** Calls `use` with the encoded value, which is valid until the next use of the codec. @throws EncodeError */
  withEncoded<T>(value: unknown, use: (encoded: EncodedValue) => T, isForCall = false): T {
    if (this.#exchange.busy) return this.#exchange.reentrant(() => this.withEncoded(value, use, isForCall));
    return use(this.#encodeToScratch(value, isForCall));
  }

  /** Like `withEncoded`, for an item or a result of a call. */
  withEncodedForCall<T>(value: unknown, use: (encoded: EncodedValue) => T): T {
    return this.withEncoded(value, use, true);
  }

  // Encodes a value into scratch memory. The result is valid until the next call.
  #encodeToScratch(value: unknown, isForCall: boolean): EncodedValue {
    const encoded = this.encodeSmall(value, undefined, undefined, isForCall);
    if (typeof encoded !== "number") return encoded;
    return { inband: this.#segment.data.subarray(0, encoded), buffers: NONE, references: NONE };
  }

  /**
   * Encodes into new memory. Out-of-band buffers are the value's own, not copies. With `blobs`, the value may contain
   * Blobs. With `keep`, a large message is encoded into scratch memory and passed to `keep` to be retained.
   */
  encode(
    value: unknown,
    flags = 0,
    name?: Uint8Array,
    blobs: Blobs | null = null,
    keep: Keep | null = null,
    identity?: boolean,
  ): EncodedObject {
    const encoder = this.#encoderWith(identity);
    this.#exchange.busy = true;
    encoder.attachment = blobs;
    try {
      const message = keep === null ? encoder.encode(value) : this.#encodeAndKeep(value, keep);
      const { inband, buffers, references, parts } = this.#takeOutput(message);
      return { inband, buffers, references, parts, flags, name };
    } finally {
      encoder.attachment = null;
      this.#exchange.busy = false;
    }
  }

  #encoderWith(identity: boolean | undefined, isForCall = false): Encoder {
    this.#encoder.isForCall = isForCall;
    this.#encoder.identity = typeof identity === "boolean" ? identity : this.#identity;
    return this.#encoder;
  }

  #encodeAndKeep(value: unknown, keep: Keep): Uint8Array {
    const { data } = this.#segment;
    const encoded = this.#encoder.encodeIntoOwn(value, data);
    if (typeof encoded !== "number") return keep(encoded);
    return encoded < KEEP_FROM_BYTES ? this.#encoder.copyStart(encoded) : keep(data.subarray(0, encoded));
  }

  /** Moves the buffers and refs that the encoder collected for `inband` out of the encoder and into the result. */
  #takeOutput(inband: Uint8Array): EncodedValue {
    const encoder = this.#encoder;
    if (encoder.needsEnvelope) return this.#takeEnclosed(inband);
    if (encoder.buffers.length === 0 && encoder.references.length === 0)
      return { inband, buffers: NONE, references: NONE };
    const buffers = encoder.buffers.slice();
    const references = encoder.references.slice() as ObjectRef[];
    clearOutput(encoder);
    if (!references.every(isRef)) this.#refuseForeignRef();
    return { inband, buffers, references, home: this.#home };
  }

  #takeEnclosed(message: Uint8Array): EncodedValue {
    const buffers = this.#encoder.buffers.splice(0);
    const references = this.#encoder.references.splice(0);
    const indexes = references.flatMap((ref, i) =>
      ref instanceof Part ? i : isRef(ref) ? [] : this.#refuseForeignRef(),
    );
    const parts = indexes.length === 0 ? undefined : NONE;
    return {
      inband: enclose(message, indexes),
      buffers,
      references: references as ObjectRef[],
      parts,
      home: this.#home,
    };
  }

  #refuseForeignRef(): never {
    throw new InvalidArgumentError(
      "the value contains a ref of another copy of plasmid-store",
      { store: this.#home.name },
      `Put store.parse(String(ref)) instead. ${PEERS_ADVICE}`,
    );
  }
}

/** Writes a copy to `target` and returns its length. If it has buffers or refs, or won't fit, returns it as is. */
function smallOrWhole(copy: EncodedCopy, target: Uint8Array): number | EncodedValue {
  const { inband, buffers, references } = copy;
  if (buffers.length > 0 || references.length > 0 || inband.length > target.length) return copy;
  target.set(inband);
  return inband.length;
}

function newEncoder(mode: CodecMode, destination: Destination): Encoder {
  if (mode === "messages") return new MessageEncoder();
  const encoder = new Encoder({
    bufferThreshold: BUFFER_THRESHOLD,
    acceptReferences: true,
    code: mode === "code",
    automaticNames: true,
  });
  encoder.destination = destination;
  return encoder;
}

// The encoder would otherwise keep its last buffers and refs alive until the next call.
function clearOutput(encoder: Encoder): void {
  encoder.buffers.length = 0;
  encoder.references.length = 0;
}
