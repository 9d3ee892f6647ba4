import { UnsupportedValue } from "./classes/unsupported-reasons.ts";
import { type CloneOptions, Cloner } from "./cloner.ts";
import { BlobSource, bytesOfBlob } from "./types/blob.ts";

interface Outcome {
  readonly bytes: Uint8Array<ArrayBuffer> | null;
  /** The read error, if `bytes` is null. */
  readonly error?: unknown;
}

/** Options for the clone that preserves a value while its Blobs are read. */
export interface BlobOptions extends CloneOptions {
  /** If true, the clone shares large buffers with the value instead of copying them. */
  readonly keepsBuffers: boolean;
}

/**
 * Reads the Blobs in one value. The caller may mutate the value during the asynchronous reads, so it is cloned first,
 * with a placeholder for each Blob's bytes, and the clone is encoded afterwards.
 */
export class Blobs extends BlobSource {
  /** The Blobs found in the value. Until a Blob is read, its index in this list is encoded in place of its bytes. */
  private originals: Blob[] = [];
  /** Maps each Blob in the clone to its original. */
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

  /** Whether the last encoded message has placeholders for unread Blobs, and so must be discarded. */
  get incomplete(): boolean {
    return this.originals.length > 0;
  }

  /** Encodes a value, synchronously unless it contains Blobs. `bounded` can add a timeout to the reads. */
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
