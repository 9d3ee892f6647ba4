import type { Name } from "./classes/callable.ts";
import { OpaqueName } from "./classes/opaque.ts";
import { Decoder } from "./decoder.ts";
import { Encoder, type EncoderOptions } from "./encoder.ts";
import type { Composite } from "./extension.ts";
import type { BlobSource } from "./types/blob.ts";
import * as c from "./wire/constants.ts";
import { type Destination, withPartValues } from "./wire/parts.ts";

/** Buffers of this size or more go straight to the clone. Smaller ones are copied into a message and out again. */
const MIN_BUFFER_BYTES = 4096;

/** The options of the encoder that will encode the clones. */
export interface CloneOptions
  extends Pick<EncoderOptions, "code" | "errorStacks" | "plainErrors" | "bufferThreshold" | "automaticNames"> {
  /** If true, the clone shares SharedArrayBuffers with the original. Otherwise they are refused. */
  readonly keepsShared?: boolean;
  /** The store that the clones are for. They share the original's parts. */
  readonly destination?: Destination;
  /** The module of the classes that have `REDUCE_FOR_STORE`. Their instances are rebuilt, so that they keep that method. */
  readonly builtModule?: string;
}

/**
 * Copies values that will be encoded later. A clone is only good for encoding: class instances become OpaqueValues,
 * so that no application code runs to rebuild them.
 */
export class Cloner {
  readonly #encoder: Encoder;
  readonly #decoder: CloneDecoder;
  readonly #scratch = new Uint8Array(MIN_BUFFER_BYTES);

  constructor(options: CloneOptions) {
    const { code, errorStacks, plainErrors, automaticNames, bufferThreshold = MIN_BUFFER_BYTES, keepsShared } = options;
    const shared = keepsShared ? [] : undefined;
    const common = { code, errorStacks, plainErrors, automaticNames };
    this.#encoder = new Encoder({ ...common, shared, bufferThreshold, acceptReferences: true });
    this.#encoder.destination = options.destination ?? null;
    this.#decoder = new CloneDecoder(options, shared);
  }

  /**
   * Clones a value. `copy` maps each large buffer to the one the clone should use. Blobs are rejected without `blobs`.
   *
   * @throws EncodeError
   */
  clone(value: unknown, copy: (bytes: Uint8Array) => Uint8Array, blobs: BlobSource | null = null): unknown {
    const encoder = this.#encoder;
    encoder.attachment = this.#decoder.blobs = blobs;
    const encoded = encoder.encodeIntoOwn(value, this.#scratch);
    const [source, end] = typeof encoded === "number" ? [this.#scratch, encoded] : [encoded, encoded.length];
    // `splice` empties the encoder's lists, which would otherwise keep the value's buffers and refs alive.
    const buffers = encoder.buffers.length === 0 ? null : encoder.buffers.splice(0).map(bytes => copy(bytes));
    const references = encoder.references.length === 0 ? null : withPartValues(encoder.references.splice(0));
    return this.#decoder.decodeFrom(source, 0, end, buffers, references);
  }
}

/** Decodes a message that this thread encoded, leaving class instances opaque. */
export class CloneDecoder extends Decoder {
  blobs: BlobSource | null = null;
  readonly #builtModule: string | undefined;

  constructor({ code, builtModule }: CloneOptions, shared?: SharedArrayBuffer[]) {
    super({ code, shared, automaticNames: code, unknown: "keep", maxWork: Infinity, maxResizable: Infinity });
    this.#builtModule = builtModule;
  }

  override resolve(name: Name, at: number): unknown {
    // With `code`, resolve names normally, because rebuilt functions need the real classes that they refer to.
    const isBuilt = this.code || (this.#builtModule !== undefined && name.module === this.#builtModule);
    return isBuilt ? super.resolve(name, at) : new OpaqueName(name.name, name.module);
  }

  override create(type: Composite, fields: readonly unknown[], slot: number, at: number): object {
    const object = super.create(type, fields, slot, at);
    if (type.code === c.EXT_BLOB) this.blobs?.link(object as Blob, fields[3] as Uint8Array);
    return object;
  }
}
