import { UnsupportedValue } from "./classes/unsupported-reasons.ts";
import { type CloneOptions, Cloner } from "./cloner.ts";
import { BlobSource, bytesOfBlob } from "./types/blob.ts";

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
  private readonly outcomes = new Map<Blob, PromiseSettledResult<Uint8Array<ArrayBuffer>>>();

  /** @throws UnsupportedValue if the Blob could not be read. */
  bytesOf(blob: Blob): Uint8Array<ArrayBuffer> {
    const outcome = this.outcomes.get(blob);
    if (outcome === undefined) return new Uint8Array(Uint32Array.of(this.originals.push(blob) - 1).buffer);
    if (outcome.status === "fulfilled") return outcome.value;
    throw new UnsupportedValue(`it can't be read: ${outcome.reason}; leave it out`, { cause: outcome.reason });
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
    const links = [...this.links];
    const outcomes = await Promise.allSettled(links.map(async ([, blob]) => new Uint8Array(await bytesOfBlob(blob))));
    for (const [i, [clone]] of links.entries()) this.outcomes.set(clone, outcomes[i]!);
  }
}
