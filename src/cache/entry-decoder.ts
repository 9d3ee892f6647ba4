import { shortName } from "../codec/automatic/name.ts";
import type { Name } from "../codec/classes/callable.ts";
import type { ReaderOptions } from "../codec/classes/resolver.ts";
import { DECODES_LAZILY } from "../codec/classes/serializers.ts";
import type { Composite } from "../codec/extension.ts";
import { DecodeError, Decoder } from "../codec/index.ts";
import { EXT_REDUCED } from "../codec/wire/constants.ts";
import { envelopeOf } from "../codec/wire/envelope.ts";
import { type Entry, unpackEntry } from "./entry.ts";
import { EntryBytes } from "./entry-bytes.ts";

/**
 * An entry's times follow its value, so finding them takes a second pass over its bytes. They are checked before
 * the first class is looked up, and in a message of this size before anything is decoded.
 */
const CHECK_FIRST_BYTES = 1 << 14;

/** A collection decodes its entries later. This many are decoded at once, the first time that a thread reads it. */
const TRIED_ENTRIES = 64;
const MAX_TRIED_VALUES = 1 << 16;

/** Takes the place of an entry's value that was not decoded. */
export class Undecoded {
  /** @param error undefined if the entry was dead */
  constructor(
    readonly error?: DecodeError,
    readonly className?: string,
  ) {}
}

const DEAD = new Undecoded();

/**
 * Decodes a cache's entries, whose classes an earlier deploy may have had. If an entry is dead, or its value can't be
 * decoded, the result is the packed entry with an `Undecoded` value.
 */
export class EntryDecoder extends Decoder {
  readonly #isAlive: (entry: Entry) => boolean;
  #source: Uint8Array | undefined;
  #entryBytes: EntryBytes | undefined;
  #isChecked = false;
  /** Identifies the entry that is being decoded, once it has been checked. */
  #createdAt: number | undefined;
  #hasTried = false;
  /** The `createdAt` of the entries whose collections have been tried. */
  readonly #tried = new Set<number | undefined>();
  /** The class or builder that is being looked up or called. */
  #className: string | undefined;

  constructor(options: ReaderOptions, isAlive: (entry: Entry) => boolean) {
    super(options, true);
    this.#isAlive = isAlive;
  }

  override decodeFrom(
    source: Uint8Array,
    start: number,
    end: number,
    buffers: ArrayLike<ArrayBufferLike | Uint8Array> | null,
    references: ArrayLike<unknown> | null,
  ): unknown {
    this.#isChecked = this.#hasTried = false;
    try {
      if (end - start >= CHECK_FIRST_BYTES) this.#check(source, start, end);
      const value = super.decodeFrom(source, start, end, buffers, references);
      if (this.#hasTried) this.#tried.add(this.#createdAt);
      return value;
    } catch (error) {
      const packed = error === DEAD || error instanceof DecodeError ? this.#header(source, start, end) : undefined;
      const className = this.#className;
      this.#className = undefined;
      if (packed === undefined) throw error;
      return packed.with(0, error instanceof DecodeError ? new Undecoded(error, className) : DEAD);
    }
  }

  override resolve(name: Name, at: number): unknown {
    if (!this.#isChecked) this.#check(this.bytes, this.start, this.end);
    this.#className = shortName(name);
    const value = super.resolve(name, at);
    this.#className = undefined;
    return value;
  }

  override create(type: Composite, fields: readonly unknown[], slot: number, at: number): object {
    const [build] = fields;
    const isCollection = type.code === EXT_REDUCED && typeof build === "function" && DECODES_LAZILY in build;
    try {
      const object = super.create(type, fields, slot, at);
      if (isCollection) this.#try(object as Iterable<unknown>);
      return object;
    } catch (error) {
      if (!isCollection) this.#className = fields.find(field => typeof field === "function")?.name;
      throw error;
    }
  }

  // The collection itself checks the classes of its shapes. That misses those with a serializer, or with one instance.
  #try(collection: Iterable<unknown>): void {
    if (this.#tried.has(this.#createdAt)) return;
    if (this.#tried.size >= MAX_TRIED_VALUES) this.#tried.clear();
    this.#hasTried = true;
    let count = 0;
    for (const _ of collection) if (++count === TRIED_ENTRIES) break;
  }

  #check(source: Uint8Array, start: number, end: number): void {
    this.#isChecked = true;
    const entry = unpackEntry(this.#header(source, start, end));
    this.#createdAt = entry?.createdAt;
    if (entry !== undefined && !this.#isAlive(entry)) throw DEAD;
  }

  #header(source: Uint8Array, start: number, end: number): unknown[] | undefined {
    if (source !== this.#source) this.#entryBytes = new EntryBytes(source);
    this.#source = source;
    return this.#entryBytes!.header(envelopeOf(source, start, end)?.start ?? start, end);
  }
}
