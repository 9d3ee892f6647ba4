import type { Importer, ReaderOptions } from "../codec/classes/resolver.ts";
import { Decoder, type DecoderOptions } from "../codec/index.ts";
import type { DecodedViews } from "../codec/tables/decoded-views.ts";
import { RETAIN_REFERENCE } from "../codec/wire/constants.ts";
import { envelopeOf } from "../codec/wire/envelope.ts";
import { type FromStore, withPartValues } from "../codec/wire/parts.ts";
import { Exchange, u64 } from "../native/layout.ts";
import type { Segment } from "../native/segment.ts";
import type { CodecMode, CodecSettings, ExchangeGuard } from "./codec-settings.ts";
import type { EncodedCopy } from "./encoded.ts";
import type { ValueHome } from "./item.ts";
import { leasedBuffers, leasedReferences, type Placement, releaseLeases } from "./lease-rows.ts";
import { isLongMessage, LONG_MESSAGE, LongText } from "./long-text.ts";
import { MessageDecoder, messageOf } from "./message-codec.ts";
import { Unassembled } from "./parts.ts";
import { isRef, type ObjectRef } from "./ref.ts";

/** Up to this size, decoding a message again is cheaper than a young garbage collection. */
export const SHORT_MESSAGE_BYTES = 1 << 14;

const NONE: never[] = [];

/** A decoded value and its buffers, each of which holds a lease. */
export interface ValueWithBuffers {
  value: unknown;
  buffers: ArrayBuffer[];
  /** The refs in the value. */
  references: readonly ObjectRef[];
  /** A copy of the message. Set only if it has no refs and at most `SHORT_MESSAGE_BYTES`. */
  inband?: Uint8Array;
}

/** An object that has not been decoded yet. It can still be decoded after it has been freed. */
export interface LeasedMessage {
  readonly inband: Uint8Array;
  /** The leased buffer behind `inband`. Empty if `inband` is a copy. */
  readonly inbandLease: readonly ArrayBuffer[];
  readonly buffers: ArrayBuffer[];
  readonly references: readonly ObjectRef[];
}

/** Decodes the objects that the core has copied to the exchange buffer, or leased. */
export class ObjectDecoder {
  /** Set during `withLongMessages`, until the object itself has been leased. */
  #skipsLongMessage = false;
  #runsNoCode = false;
  readonly #exchange: ExchangeGuard;
  readonly #segment: Segment;
  readonly #home: ValueHome;
  readonly #mode: CodecMode;
  /** Collections keep this object, and so see later changes. */
  readonly #decoding: DecoderOptions & ReaderOptions & FromStore;
  #decoder: Decoder;
  #createDecoder = (options: ReaderOptions): Decoder => new Decoder(options, true);

  constructor(
    exchange: ExchangeGuard,
    segment: Segment,
    home: ValueHome,
    { mode, classes }: CodecSettings,
    store: string,
  ) {
    this.#exchange = exchange;
    this.#segment = segment;
    this.#home = home;
    this.#mode = mode;
    // There are no limits against malicious input, because only this user can write to the store.
    const limits = { maxWork: Infinity, maxResizable: Infinity };
    this.#decoding = { ...classes, ...limits, store, code: mode === "code", automaticNames: true };
    this.#decoder = this.#newDecoder();
  }

  /** Runs `work` without disturbing a value that an outer call is decoding. */
  nested<T>(work: () => T): T {
    const outer = this.#decoder;
    this.#decoder = this.#newDecoder();
    try {
      return work();
    } finally {
      this.#decoder = outer;
    }
  }

  /**
   * Declares that this process runs no application code. If decoding fails, nothing can then have kept the value's
   * buffers, so their leases are released immediately. Instances of unknown classes decode to placeholders.
   */
  disallowUserCode(): void {
    this.#runsNoCode = true;
    Object.assign(this.#decoding, { unknown: "keep", automaticNames: false });
  }

  /** Lets reads import the modules of automatic names. */
  importWith(importer: Importer): void {
    this.#decoding.importer = importer;
  }

  /** The options with which this store resolves names, for messages that are decoded elsewhere. */
  get resolveOptions(): ReaderOptions {
    return this.#decoding;
  }

  #newDecoder(): Decoder {
    return this.#mode === "messages" ? new MessageDecoder() : this.#createDecoder(this.#decoding);
  }

  /** Replaces the decoder of this store's objects, and lets reads fail early for the classes in a collection. */
  decodeWith(createDecoder: (options: ReaderOptions) => Decoder): void {
    this.#decoding.checksClasses = true;
    this.#createDecoder = createDecoder;
    this.#decoder = this.#newDecoder();
  }

  /** Whether this is the codec of the store's server; see `disallowUserCode`. */
  get isServer(): boolean {
    return this.#runsNoCode;
  }

  /** Runs `lease` without decoding long messages: a string yields a `LongText`, any other value `LONG_MESSAGE`. */
  withLongMessages<R>(lease: () => R): R {
    this.#skipsLongMessage = true;
    try {
      return lease();
    } finally {
      this.#skipsLongMessage = false;
    }
  }

  /** Decodes a copy. The result has its own buffers and refs. */
  decodeCopy(copy: EncodedCopy): unknown {
    const copies = copy.buffers.map(bytes => bytes.slice());
    const table = this.tableOf(copy).map(ref => (isRef(ref) ? ref[RETAIN_REFERENCE]() : ref));
    return this.#decoder.decode(copy.inband, copies, table);
  }

  /** Returns a copy's references, with the values of its parts. */
  tableOf({ inband, references }: EncodedCopy): readonly object[] {
    const parts = envelopeOf(inband)?.parts;
    return withPartValues(references).map((ref, i) =>
      parts?.includes(i) && isRef(ref) ? this.#home.readPart(ref) : ref,
    );
  }

  /** Decodes a message that is not in the exchange buffer. */
  decode(inband: Uint8Array, buffers: readonly ArrayBuffer[], references: readonly unknown[]): unknown {
    return this.#decoder.decode(inband, buffers, references);
  }

  /** Runs `read`, and records the arrays that it decodes in `views`. Excludes nested reads by deserializers. */
  recording<T>(views: DecodedViews, read: () => T): T {
    if (this.#exchange.busy) return this.#exchange.reentrant(() => this.recording(views, read));
    const decoder = this.#decoder;
    const outer = decoder.views;
    decoder.views = views;
    try {
      return read();
    } finally {
      decoder.views = outer;
    }
  }

  /** Decodes the object that the core copied to `start` of the exchange's data. */
  copied(start: number, inband: number, buffers: number): unknown {
    this.#exchange.busy = true;
    try {
      const { data } = this.#segment;
      const copies = buffers === 0 ? null : copiedBuffers(this.#segment, start, inband, buffers);
      return this.#decoder.decodeFrom(data, start, start + inband, copies, null);
    } finally {
      this.#exchange.busy = false;
    }
  }

  /** Decodes the object that `plasmid_peek` just copied to the exchange. */
  peeked(bytes: number): unknown {
    const { counts } = this.#segment;
    const buffers = counts[Exchange.buffers >> 2]!;
    if (buffers !== 0) return this.copied(0, counts[Exchange.inband >> 2]!, buffers);
    this.#exchange.busy = true;
    try {
      return this.#decoder.decodeFrom(this.#segment.data, 0, bytes, null, null);
    } finally {
      this.#exchange.busy = false;
    }
  }

  /** Like `peeked`, but also returns the value's buffers. They are copies, so they hold no leases. */
  peekedWithBuffers(): ValueWithBuffers {
    const { counts, data } = this.#segment;
    const inband = counts[Exchange.inband >> 2]!;
    const count = counts[Exchange.buffers >> 2]!;
    const buffers = count === 0 ? [] : copiedBuffers(this.#segment, 0, inband, count);
    this.#exchange.busy = true;
    try {
      const value = this.#decoder.decodeFrom(data, 0, inband, buffers, null);
      return { value, buffers, references: NONE };
    } finally {
      this.#exchange.busy = false;
    }
  }

  /** Returns the object that was just leased as a message, whose views and refs must be released. */
  leasedMessage(): LeasedMessage {
    const segment = this.#segment;
    const bytes = segment.counts[Exchange.inband >> 2]!;
    const token = segment.counts[Exchange.inbandToken >> 2]!;
    const at = u64(segment.counts, Exchange.inbandAt);
    const buffers = leasedBuffers(segment, "views");
    const references = leasedReferences(segment, this.#home);
    if (token === 0) return { inband: segment.data.slice(0, bytes), buffers, references, inbandLease: [] };
    const lease = segment.view(at, bytes, segment.contextOf(token));
    return { inband: new Uint8Array(lease), buffers, references, inbandLease: [lease] };
  }

  release({ inbandLease, buffers, references }: LeasedMessage): void {
    releaseLeases(this.#segment, [...inbandLease, ...buffers], references);
  }

  /**
   * Decodes the object that `plasmid_lease` just leased. The value is `Unassembled` if the object has parts. With
   * `keepsMessage`, the result may have `inband`, from which the value can be decoded again.
   */
  leased(placement: Placement, keepsMessage = false): ValueWithBuffers {
    const segment = this.#segment;
    const { counts } = segment;
    const inband = counts[Exchange.inband >> 2]!;
    let token = counts[Exchange.inbandToken >> 2]!;
    const at = u64(counts, Exchange.inbandAt);
    const buffers = leasedBuffers(segment, placement);
    const references = leasedReferences(segment, this.#home);
    this.#exchange.busy = true;
    try {
      const source = at === 0 ? segment.data : segment.borrow(at, inband);
      if (token !== 0 && placement !== "copies" && this.#staysInPlace(source)) {
        const view = new Uint8Array(segment.view(at, inband, segment.contextOf(token), placement === "private"));
        token = 0;
        const value = this.#mode === "messages" ? messageOf(view, buffers, references) : new LongText(view);
        return { value, buffers: [...buffers, view.buffer], references };
      }
      const parts = references.length === 0 || this.#mode === "messages" ? NONE : envelopeOf(source, 0, inband)?.parts;
      const isSkipped = this.#skipsLongMessage && isLongMessage(inband, buffers);
      // The value's parts are leased next, and must be decoded.
      this.#skipsLongMessage = false;
      if (parts?.length) return { value: new Unassembled(source.slice(0, inband), parts), buffers, references };
      if (isSkipped) return { value: LONG_MESSAGE, buffers, references };
      const isKept = keepsMessage && inband <= SHORT_MESSAGE_BYTES && references.length === 0;
      const message = isKept ? source.slice(0, inband) : undefined;
      const value = this.#decoder.decodeFrom(source, 0, inband, buffers, references);
      return { value, buffers, references, inband: message };
    } catch (error) {
      if (this.#runsNoCode) releaseLeases(segment, buffers, references);
      throw error;
    } finally {
      this.#exchange.busy = false;
      if (token !== 0) segment.core.plasmid_forget(segment.at, token);
    }
  }

  // Whether to return a view of the encoded bytes instead of decoding them. That view then keeps their lease.
  #staysInPlace(message: Uint8Array): boolean {
    return this.#mode === "messages" || (this.#skipsLongMessage && LongText.isSingleString(message));
  }
}

// Copies out an object's buffers. Their {offset, bytes} table follows the in-band bytes at the next multiple of 8.
function copiedBuffers({ data, dataWords }: Segment, start: number, inband: number, count: number): ArrayBuffer[] {
  const buffers = new Array<ArrayBuffer>(count);
  for (let i = 0, at = start + ((inband + 7) & ~7); i < count; i++, at += 16) {
    const from = start + u64(dataWords, at);
    buffers[i] = data.slice(from, from + u64(dataWords, at + 8)).buffer;
  }
  return buffers;
}
