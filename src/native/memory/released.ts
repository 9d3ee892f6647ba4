import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cc, type Pointer, ptr, type ToArrayBuffer, toArrayBuffer } from "../../runtime/ffi.ts";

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

/** Callbacks that release what a collected buffer owned. */
export interface ReleaseCallbacks {
  release(context: number): void;
  drop(store: number): void;
}

/** Creates buffers and tracks when they are garbage-collected. */
export interface OwnedBuffers {
  /** Deallocators to pass to `create`. */
  readonly release: Pointer;
  readonly drop: Pointer;
  create: ToArrayBuffer;
  /** Call after detaching a buffer, to release its bytes early. */
  detached?(buffer: ArrayBuffer): void;
  /** Runs the callbacks for buffers collected since the last call. Returns whether there were any. */
  drain(): boolean;
}

/** Uses native deallocators if Bun's C compiler is available, and a FinalizationRegistry otherwise. */
export function ownedBuffers(callbacks: ReleaseCallbacks): OwnedBuffers {
  try {
    return new ReleasedBuffers(callbacks);
  } catch {
    return new RegisteredBuffers(callbacks);
  }
}

/** Tracks buffers with native deallocators, which run during garbage collection. */
class ReleasedBuffers implements OwnedBuffers {
  readonly release: Pointer;
  readonly drop: Pointer;
  readonly #native = compile();
  readonly #callbacks: ReleaseCallbacks;
  #queue = new Float64Array(INITIAL_ENTRIES);
  #live = 0;

  /** @throws Error if this system has no compiler for deallocators. */
  constructor(callbacks: ReleaseCallbacks) {
    this.#callbacks = callbacks;
    this.#native.move(ptr(this.#queue));
    this.release = addressOf(this.#native.release);
    this.drop = addressOf(this.#native.drop);
  }

  create(at: Pointer, offset: number, bytes: number, context?: Pointer, deallocator?: Pointer): ArrayBuffer {
    this.#add();
    return toArrayBuffer(at, offset, bytes, context, deallocator);
  }

  // Counts a new live buffer, and grows the queue if it no longer has room for all of them.
  #add(): void {
    if (++this.#live + 1 < this.#queue.length) return;
    const longer = new Float64Array(2 * this.#queue.length);
    this.#native.move(ptr(longer));
    this.#queue = longer;
  }

  drain(): boolean {
    if (this.#queue[0] === 0) return false;
    while (this.#queue[0] !== 0) {
      const collected = this.#native.take();
      this.#live--;
      if (collected < 0) this.#callbacks.drop(-collected);
      else this.#callbacks.release(collected);
    }
    return true;
  }
}

function addressOf(native: unknown): Pointer {
  return (native as { ptr: Pointer }).ptr;
}

/** Placeholders for the deallocator addresses. */
const RELEASE = 1 as Pointer;
const DROP = 2 as Pointer;

/** The lease, handle or store that a buffer owns. */
interface Owned {
  readonly context: number;
  readonly isStore: boolean;
}

/** Fallback without a C compiler. Collected buffers are reported only in a later event loop iteration. */
export class RegisteredBuffers implements OwnedBuffers {
  readonly release: Pointer = RELEASE;
  readonly drop: Pointer = DROP;
  readonly #owned = new WeakMap<ArrayBuffer, Owned>();
  readonly #registry = new FinalizationRegistry<Owned>(owned => this.#collected.push(owned));
  readonly #callbacks: ReleaseCallbacks;
  #collected: Owned[] = [];

  constructor(callbacks: ReleaseCallbacks) {
    this.#callbacks = callbacks;
  }

  create(at: Pointer, offset: number, bytes: number, context?: Pointer, deallocator?: Pointer): ArrayBuffer {
    const buffer = toArrayBuffer(at, offset, bytes);
    const owned = { context: context as number, isStore: deallocator === DROP };
    this.#owned.set(buffer, owned);
    this.#registry.register(buffer, owned, buffer);
    return buffer;
  }

  detached(buffer: ArrayBuffer): void {
    const owned = this.#owned.get(buffer);
    if (owned === undefined || !this.#registry.unregister(buffer)) return;
    this.#collected.push(owned);
  }

  drain(): boolean {
    if (this.#collected.length === 0) return false;
    const collected = this.#collected;
    this.#collected = [];
    for (const { context, isStore } of collected) {
      if (isStore) this.#callbacks.drop(context);
      else this.#callbacks.release(context);
    }
    return true;
  }
}
