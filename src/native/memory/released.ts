import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { releaseKeptObjects } from "../../runtime/collector/collector.ts";
import { cc, type Pointer, ptr, toArrayBuffer } from "../../runtime/core/ffi.ts";
import { startInterval } from "../../runtime/time/clock.ts";
import type { Instance } from "./instance.ts";

/**
 * C source of the buffer deallocators. The garbage collector may run them at any time, so they only append their
 * argument to a queue; `drop` negates it to mark it as a store. `queue[0]` is the length, and there is room for one
 * entry per live buffer. Only native code changes the queue, so a collection cannot interrupt an update.
 */
const SOURCE = `
static double *queue;
static void add(double collected) { queue[0] += 1; queue[(int)queue[0]] = collected; }
void release(void *bytes, void *context) { add((double)(long long)context); }
void drop(void *bytes, void *context) { add(-(double)(long long)context); }
double take(void) { double last = queue[(int)queue[0]]; queue[0] -= 1; return last; }
void move(double *longer) {
  if (queue) for (int i = 0; i <= queue[0]; i++) longer[i] = queue[i];
  queue = longer;
}
`;

const INITIAL_ENTRIES = 1 << 16;
/** How often to empty the queue if the application makes no calls. */
const IDLE_MS = 250;

function compile() {
  const directory = mkdtempSync(join(tmpdir(), "plasmid-"));
  try {
    const source = join(directory, "released.c");
    writeFileSync(source, SOURCE);
    return cc({
      source,
      symbols: {
        move: { args: ["ptr"], returns: "void" },
        take: { args: [], returns: "f64" },
        release: { args: ["ptr", "ptr"], returns: "void" },
        drop: { args: ["ptr", "ptr"], returns: "void" },
      },
    }).symbols;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** A negative number identifies a store instead of a lease. */
function releaseIn(instance: Instance, owned: number): void {
  if (owned < 0) instance.exports.plasmid_drop(0, -owned);
  else instance.exports.host_release(owned);
  instance.runThreads();
}

/** Creates buffers and tracks when they are garbage-collected. */
export interface OwnedBuffers {
  /** Deallocators to pass to `create`. */
  readonly release: Pointer;
  readonly drop: Pointer;
  create(at: number, bytes: number, context: Pointer, deallocator: Pointer): ArrayBuffer;
  /** Call after detaching a buffer, to release its bytes early. */
  detached?(buffer: ArrayBuffer): void;
  /** Releases the leases, handles and stores of the buffers that were collected since the last call. */
  drain(): void;
}

/** Uses native deallocators if Bun's C compiler is available. Buffers are copies if the address `base` is unknown. */
export function ownedBuffers(instance: Instance, base: number | undefined): OwnedBuffers {
  if (base === undefined)
    return new RegisteredBuffers(instance, (at, bytes) => instance.bytesAt(at, bytes).slice().buffer);
  try {
    return new ReleasedBuffers(instance, base);
  } catch {
    return new RegisteredBuffers(instance, (at, bytes) => toArrayBuffer((base + at) as Pointer, 0, bytes));
  }
}

/** Tracks buffers with native deallocators, which run during garbage collection. */
class ReleasedBuffers implements OwnedBuffers {
  readonly release: Pointer;
  readonly drop: Pointer;
  readonly #native = compile();
  readonly #instance: Instance;
  readonly #base: number;
  #queue = new Float64Array(INITIAL_ENTRIES);
  #live = 0;

  /** @throws Error if this system has no compiler for deallocators. */
  constructor(instance: Instance, base: number) {
    this.#instance = instance;
    this.#base = base;
    startInterval(() => this.drain(), IDLE_MS).unref();
    this.#native.move(ptr(this.#queue));
    this.release = addressOf(this.#native.release);
    this.drop = addressOf(this.#native.drop);
  }

  create(at: number, bytes: number, context: Pointer, deallocator: Pointer): ArrayBuffer {
    this.#add();
    return toArrayBuffer((this.#base + at) as Pointer, 0, bytes, context, deallocator);
  }

  // Counts a new live buffer, and grows the queue if it no longer has room for all of them.
  #add(): void {
    if (++this.#live + 1 < this.#queue.length) return;
    const longer = new Float64Array(2 * this.#queue.length);
    this.#native.move(ptr(longer));
    this.#queue = longer;
  }

  drain(): void {
    for (; this.#queue[0] !== 0; this.#live--) releaseIn(this.#instance, this.#native.take());
  }
}

function addressOf(native: unknown): Pointer {
  return (native as { ptr: Pointer }).ptr;
}

/** A WeakRef retains its target until the event loop turns. This bounds what a synchronous loop retains that way. */
const MAX_KEPT = 4096;

/** Lives as long as a buffer. A WeakRef to the buffer itself would keep its memory through young collections. */
interface Marker {
  weak?: WeakRef<Marker>;
}

/** Tracks buffers without native code. Unlike a deallocator, it cannot follow a buffer's memory across a transfer. */
class RegisteredBuffers implements OwnedBuffers {
  readonly release = 1 as Pointer;
  readonly drop = 2 as Pointer;
  readonly #instance: Instance;
  readonly #wrap: (at: number, bytes: number) => ArrayBuffer;
  readonly #markers = new WeakMap<ArrayBuffer, Marker>();
  /** The argument of `releaseIn`, by marker. */
  readonly #live = new Map<WeakRef<Marker>, number>();
  readonly #registry = new FinalizationRegistry<WeakRef<Marker>>(weak => this.#end(weak));
  /** Cleared by a full collection, so `drain` can detect one before the registry's callbacks run in a later turn. */
  #canary = new WeakRef({});
  #created = 0;

  constructor(instance: Instance, wrap: (at: number, bytes: number) => ArrayBuffer) {
    this.#instance = instance;
    this.#wrap = wrap;
  }

  create(at: number, bytes: number, context: Pointer, deallocator: Pointer): ArrayBuffer {
    if (++this.#created % MAX_KEPT === 0) releaseKeptObjects();
    // Register the marker first, so that the lease is released even if `#wrap` fails to copy the bytes.
    const marker: Marker = {};
    marker.weak = new WeakRef(marker);
    this.#live.set(marker.weak, deallocator === this.drop ? -context : context);
    this.#registry.register(marker, marker.weak, marker.weak);
    const buffer = this.#wrap(at, bytes);
    this.#markers.set(buffer, marker);
    return buffer;
  }

  detached(buffer: ArrayBuffer): void {
    const marker = this.#markers.get(buffer);
    if (marker !== undefined) this.#end(marker.weak!);
  }

  drain(): void {
    if (this.#canary.deref() !== undefined) return;
    this.#canary = new WeakRef({});
    for (const weak of this.#live.keys()) if (weak.deref() === undefined) this.#end(weak);
  }

  #end(weak: WeakRef<Marker>): void {
    const owned = this.#live.get(weak);
    if (!this.#live.delete(weak)) return;
    this.#registry.unregister(weak);
    releaseIn(this.#instance, owned!);
  }
}
