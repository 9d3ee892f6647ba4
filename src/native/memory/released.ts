import { releaseKeptObjects } from "../../runtime/collector/collector.ts";
import type { Pointer } from "../../runtime/core/ffi.ts";
import type { Instance } from "./instance.ts";

/** A WeakRef retains its target until the event loop turns. This bounds what a synchronous loop retains that way. */
const MAX_KEPT = 4096;

/** Lives as long as a buffer. A WeakRef to the buffer itself would keep its memory through young collections. */
interface Marker {
  weak?: WeakRef<Marker>;
}

/**
 * Creates buffers and tracks when they are garbage-collected. They are copies, because WebAssembly memory cannot be
 * protected from writes.
 */
export class OwnedBuffers {
  /** Stand-ins for the deallocators, to pass to `create`. */
  readonly release = 1 as Pointer;
  readonly drop = 2 as Pointer;
  readonly #instance: Instance;
  readonly #markers = new WeakMap<ArrayBuffer, Marker>();
  /** The context of each marker. A negative number identifies a store instead of a lease. */
  readonly #live = new Map<WeakRef<Marker>, number>();
  readonly #registry = new FinalizationRegistry<WeakRef<Marker>>(weak => this.#end(weak));
  /** Cleared by a full collection, so `drain` can detect one before the registry's callbacks run in a later turn. */
  #canary = new WeakRef({});
  #created = 0;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  create(at: number, bytes: number, context: Pointer, deallocator: Pointer): ArrayBuffer {
    if (++this.#created % MAX_KEPT === 0) releaseKeptObjects();
    // Register the marker first, so that the lease is released even if the copy fails.
    const marker: Marker = {};
    marker.weak = new WeakRef(marker);
    this.#live.set(marker.weak, deallocator === this.drop ? -context : context);
    this.#registry.register(marker, marker.weak, marker.weak);
    const buffer = this.#instance.bytesAt(at, bytes).slice().buffer;
    this.#markers.set(buffer, marker);
    return buffer;
  }

  /** Call after detaching a buffer, to release its bytes early. */
  detached(buffer: ArrayBuffer): void {
    const marker = this.#markers.get(buffer);
    if (marker !== undefined) this.#end(marker.weak!);
  }

  /** Releases the leases, handles and stores of the buffers that were collected since the last call. */
  drain(): void {
    if (this.#canary.deref() === undefined) this.scan();
  }

  /** Like `drain`, but also finds what a young collection has freed. */
  scan(): void {
    this.#canary = new WeakRef({});
    for (const weak of this.#live.keys()) if (weak.deref() === undefined) this.#end(weak);
  }

  #end(weak: WeakRef<Marker>): void {
    const owned = this.#live.get(weak)!;
    if (!this.#live.delete(weak)) return;
    this.#registry.unregister(weak);
    if (owned < 0) this.#instance.exports.plasmid_drop(0, -owned);
    else this.#instance.exports.host_release(owned);
    this.#instance.runThreads();
  }
}
