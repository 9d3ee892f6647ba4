import type { Callable } from "../../codec/classes/callable.ts";
import { nameOf } from "../../codec/classes/names.ts";
import { Encoder } from "../../codec/encoder.ts";
import type { Composite } from "../../codec/extension.ts";
import { reduced } from "../../codec/types/custom.ts";
import * as f from "../format.ts";
import type { Message } from "../read/value-reader.ts";
import { retain } from "../refs.ts";
import type { AreaBuilder } from "./area-builder.ts";
import { type ByteWriter, ENTRY_LIMIT } from "./byte-writer.ts";

/** Typed arrays of at least this many bytes are read in place, as in a store. */
const IN_PLACE_BYTES = 32768;

/** Receives the large buffers of a table. */
export type Buffers = Pick<AreaBuilder, "count" | "add">;

/** Records the highest format version of nested collections, because the outer collection must declare it too. */
class EmbeddedEncoder extends Encoder {
  nestedVersion = 1;
  /** Store options and `putAsync` don't help, because entries are encoded before a put. */
  readonly advice = {
    code: "give the collection a ref to it, from put() on a store opened with { code: true }",
    blob: "give the collection its bytes (await blob.bytes()), or a ref (await store.putAsync(blob))",
  };

  override fieldsOf(type: Composite, value: object): readonly unknown[] {
    const fields = super.fieldsOf(type, value);
    if (type === reduced && nameOf(fields[0] as Callable)?.module === f.MODULE) {
      this.nestedVersion = Math.max(this.nestedVersion, (fields[1] as [f.Layout])[0].version);
    }
    return fields;
  }
}

/** Encodes the parts of values that are not plain data, and collects their large buffers and refs. */
export class Messages {
  readonly #encoder: EmbeddedEncoder;
  readonly #buffers: Buffers;
  readonly refs: unknown[] = [];
  readonly #refNumbers = new WeakMap<object, number>();
  /** The entry that each buffer belongs to. */
  readonly #bufferOwners: number[] = [];
  readonly #refUses: [entry: number, ref: number][] = [];
  // The buffers and refs of the current entry, which may still be written again.
  #newBuffers: Uint8Array[] = [];
  readonly #newRefs = new Set<number>();

  constructor(buffers: Buffers) {
    this.#buffers = buffers;
    const index = (ref: object) => {
      const number = this.#refNumbers.getOrInsertComputed(ref, () => this.refs.push(retain(ref)) - 1);
      this.#newRefs.add(number);
      return number;
    };
    this.#encoder = new EmbeddedEncoder({
      bufferThreshold: IN_PLACE_BYTES,
      references: { index },
      automaticNames: true,
    });
    this.#encoder.sizeLimit = ENTRY_LIMIT;
  }

  /**
   * Writes the payload of an embedded message. Adds every object that it contains to `objects`, if given.
   *
   * @throws EncodeError
   */
  write(value: unknown, output: ByteWriter, p: number, objects: Set<object> | null): number {
    const encoder = this.#encoder;
    encoder.memo.history = objects;
    encoder.nestedVersion = 1;
    const bytes = encoder.encode(value);
    output.version = Math.max(output.version, encoder.nestedVersion);
    return this.copy(
      { bytes, buffers: encoder.buffers.splice(0), hasWholeBuffers: encoder.hasWholeBuffers },
      output,
      p,
    );
  }

  /** Writes the payload of a message that is encoded already. The numbers of its refs must be this table's. */
  copy({ bytes, buffers, hasWholeBuffers }: Message, output: ByteWriter, p: number): number {
    p = output.writeVarint(buffers.length * 2 + (hasWholeBuffers ? 1 : 0), p);
    for (const buffer of buffers) {
      p = output.writeVarint(this.#buffers.count + this.#newBuffers.push(buffer) - 1, p);
      p = output.writeVarint(buffer.length, p);
    }
    output.ensure(p, bytes.length);
    output.bytes.set(bytes, p);
    return p + bytes.length;
  }

  /** Forgets the buffers and refs of the messages since the last `commit`. */
  discard(): void {
    if (this.#newBuffers.length > 0) this.#newBuffers = [];
    if (this.#newRefs.size > 0) this.#newRefs.clear();
  }

  /** Stores the buffers and refs of the messages since the last `commit`, which belong to `entry`. */
  commit(entry: number): void {
    for (const buffer of this.#newBuffers) this.#bufferOwners[this.#buffers.add(buffer)] = entry;
    for (const ref of this.#newRefs) this.#refUses.push([entry, ref]);
    this.discard();
  }

  /** Drops the buffers and refs of replaced entries. */
  erase(isErased: (entry: number) => boolean, buffers: AreaBuilder): void {
    buffers.erase(buffer => isErased(this.#bufferOwners[buffer]!));
    const refs = this.refs.slice();
    this.refs.fill(null);
    for (const [entry, ref] of this.#refUses) if (!isErased(entry)) this.refs[ref] = refs[ref];
  }
}
