import { UnsupportedValue } from "./classes/unsupported-reasons.ts";
import { type CloneOptions, Cloner } from "./cloner.ts";
import { BlobSource, bytesOfBlob } from "./types/blob.ts";

interface Outcome {
  readonly bytes: Uint8Array<ArrayBuffer> | null;
  /** Why there are none. */
  readonly error?: unknown;
}

/** How a value with Blobs is preserved while they are read. */
export interface BlobOptions extends CloneOptions {
  /** Large buffers stay views of the value's memory. Otherwise they are copied. */
  readonly keepsBuffers: boolean;
}

/**
 * The bytes of the Blobs in one value. Reading them is asynchronous, and the program may change the value meanwhile. So the value is cloned
 * first, with a placeholder for the bytes of each Blob, and the clone is encoded after the reads.
 */
export class Blobs extends BlobSource {
  /** The Blobs of the value. A placeholder is an index into this list. */
  private originals: Blob[] = [];
  /** The original of each Blob in the clone. */
  private readonly links = new Map<Blob, Blob>();
  private readonly outcomes = new Map<Blob, Outcome>();

  /** @throws UnsupportedValue if the Blob could not be read. */
  bytesOf(blob: Blob): Uint8Array<ArrayBuffer> {
    const outcome = this.outcomes.get(blob);
    if (outcome === undefined) return new Uint8Array(Uint32Array.of(this.originals.push(blob) - 1).buffer);
    if (outcome.bytes !== null) return outcome.bytes;
    throw new UnsupportedValue(`it can't be read: ${outcome.error}; leave it out`, { cause: outcome.error });
  }

  link(clone: Blob, placeholder: Uint8Array): void {
    this.links.set(clone, this.originals[new DataView(placeholder.buffer, placeholder.byteOffset).getUint32(0, true)]!);
  }

  /** Whether the last encoding has placeholders, so that it must be discarded. */
  get incomplete(): boolean {
    return this.originals.length > 0;
  }

  /** Encodes a value. Only one with Blobs needs a promise. `bounded` may limit the wait for their bytes. */
  run<T>(
    value: unknown,
    encode: (value: unknown) => T,
    options: BlobOptions,
    bounded: (reading: Promise<void>) => Promise<void> = reading => reading,
  ): T | Promise<T> {
    const encoded = encode(value);
    if (!this.incomplete) return encoded;
    const clone = new Cloner(options).clone(
      value,
      bytes => (options.keepsBuffers ? bytes : new Uint8Array(bytes)),
      this,
    );
    this.originals = [];
    return bounded(this.read()).then(() => encode(clone));
  }

  private async read(): Promise<void> {
    const reads = Array.from(this.links, async ([clone, blob]) => this.outcomes.set(clone, await bytesOrError(blob)));
    await Promise.all(reads);
  }
}

async function bytesOrError(blob: Blob): Promise<Outcome> {
  try {
    return { bytes: new Uint8Array(await bytesOfBlob(blob)) };
  } catch (error) {
    return { bytes: null, error };
  }
}
