import { MAX_TIMER_MS, startInterval, type Timeout } from "../../base/clock.ts";
import { type Pointer, type ToArrayBuffer, toArrayBuffer } from "../../runtime/ffi.ts";
import { BufferRow, Exchange, Item, Structure, setU64, u64 } from "../layout.ts";
import { Arguments } from "./arguments.ts";
import { bytesAt, Instance } from "./instance.ts";
import { type OwnedBuffers, ownedBuffers } from "./released.ts";

type Signatures = Record<string, { readonly args: readonly string[]; readonly returns: string }>;
type Argument = number | bigint | ArrayBufferView | null;
type Call = (...args: Argument[]) => unknown;

/** What an in-process store needs in addition to the functions of plasmid.h. */
export interface MemoryHost {
  /** Calls `woken` when the core wakes this thread through the wake socket `fd`. */
  connect(fd: number, woken: () => void): { ref(): void; unref(): void; terminate(): void };
  /** Returns the paths of all stores in the WebAssembly core's emulated file system. */
  paths(): string[];
  readonly toArrayBuffer: ToArrayBuffer;
  /** Call after detaching a buffer whose bytes are no longer in use. */
  detached(buffer: ArrayBuffer): void;
  /** Call after a garbage collection, to free the closed stores that only garbage referred to. */
  freeCollected(): void;
}

/** Loads the WebAssembly core for in-process stores. Its functions have the same signatures as the native library's. */
export function openMemoryCore(signatures: Signatures, file: string): Record<string, unknown> & { host: MemoryHost } {
  const instance = new Instance(file);
  const { exports } = instance;
  const released = ownedBuffers({
    release: context => exports.host_release(context),
    drop: store => exports.plasmid_drop(0, store),
  });
  const calls = new Calls(instance, released);
  startInterval(() => calls.releaseCollected(), IDLE_MS).unref();
  const core: Record<string, unknown> = {};
  for (const [name, { args, returns }] of Object.entries(signatures)) core[name] = calls.of(name, args, returns);
  return Object.assign(core, {
    release: released.release,
    drop: released.drop,
    host: {
      connect: (fd: number, woken: () => void) => connect(instance, fd, woken),
      paths: () => instance.paths(),
      toArrayBuffer: (at: Pointer, offset: number, bytes: number, context?: Pointer, deallocator?: Pointer) =>
        deallocator === undefined
          ? toArrayBuffer(at, offset, bytes)
          : released.create(at, offset, bytes, context, deallocator),
      detached: (buffer: ArrayBuffer) => released.detached?.(buffer),
      freeCollected() {
        calls.releaseCollected();
        instance.runThreadsNow();
      },
    },
  });
}

/** How often to release the leases and handles of garbage-collected buffers if the application makes no calls. */
const IDLE_MS = 250;

function connect(instance: Instance, fd: number, woken: () => void) {
  instance.listeners.set(fd, woken);
  let hold: Timeout | undefined;
  const unref = () => hold?.cancel();
  return {
    ref() {
      unref();
      hold = startInterval(() => {}, MAX_TIMER_MS);
    },
    unref,
    terminate() {
      unref();
      instance.listeners.delete(fd);
      instance.exports.host_socket_close(fd);
    },
  };
}

class Calls {
  readonly #instance: Instance;
  readonly #released: OwnedBuffers;
  readonly #arguments: Arguments;

  constructor(instance: Instance, released: OwnedBuffers) {
    this.#instance = instance;
    this.#released = released;
    this.#arguments = new Arguments(instance);
  }

  /** Wraps a WebAssembly export so that it has the native function's signature. */
  of(name: string, args: readonly string[], returns: string): Call {
    const call = this.#instance.exports[name] as Call;
    const result = this.#result(returns, name);
    if (name === "plasmid_create" || name === "plasmid_put_many") return this.#withItems(call);
    if (name.startsWith("plasmid_lease")) return this.#withRows(this.#plain(call));
    const hasArrays = args.some((type, i) => type === "ptr" && (i > 0 || args[1] === "ptr" || args.length === 1));
    const given = args.includes("u64") ? this.#withBigInts(call, args) : call;
    const whole = hasArrays ? this.#withArrays(given) : this.#plain(given);
    const converted = result === undefined ? whole : (...args: Argument[]) => result(whole(...args));
    return name === "plasmid_structure_open" ? this.#withStructure(converted) : converted;
  }

  /** Releases the leases, handles and stores of garbage-collected buffers, and schedules the core's cleanup thread. */
  releaseCollected(): void {
    if (this.#released.drain()) this.#instance.runThreads();
  }

  #plain(call: Call): Call {
    return (...args) => {
      this.releaseCollected();
      return call(...args);
    };
  }

  #withBigInts(call: Call, types: readonly string[]): Call {
    return (...args) => call(...args.map((arg, i) => (types[i] === "u64" ? BigInt(arg as number) : arg)));
  }

  #withArrays(call: Call): Call {
    return (...args) => {
      this.releaseCollected();
      try {
        return call(...args.map(arg => (ArrayBuffer.isView(arg) ? this.#arguments.array(arg) : arg)));
      } finally {
        this.#arguments.end();
      }
    };
  }

  #withItems(call: Call): Call {
    return (store, given, count = 1) => {
      this.releaseCollected();
      const items = ArrayBuffer.isView(given)
        ? new Uint8Array(given.buffer, given.byteOffset, given.byteLength)
        : bytesAt(given as number, Item.size * (count as number));
      try {
        const at = this.#arguments.items(items);
        const code = call(store, at, count);
        this.#arguments.itemResults(items, at);
        return code;
      } finally {
        this.#arguments.end();
      }
    };
  }

  // Wraps a lease call, translating the WebAssembly addresses in its result rows to host addresses.
  #withRows(call: Call): Call {
    return (store, ...ref) => {
      const code = call(store, ...ref);
      if ((code as number) < 0) return code;
      const { exports } = this.#instance;
      const exchange = this.#words(exports.plasmid_exchange_of(store as number) >>> 0, Exchange.name);
      const rows = u64(exchange, Exchange.rows);
      const count = exchange[Exchange.buffers >> 2]!;
      for (let i = 0; i < count; i++) this.#toHostAddress(this.#words(rows + i * BufferRow.size, 8), BufferRow.address);
      for (const field of [Exchange.inbandAt, Exchange.rows, Exchange.referenceRows])
        this.#toHostAddress(exchange, field);
      return code;
    };
  }

  #withStructure(call: Call): Call {
    return (store, bytes, row) => {
      const token = call(store, bytes, row);
      if ((token as number) > 0) this.#toHostAddress(row as Uint32Array, Structure.at);
      return token;
    };
  }

  #toHostAddress(words: Uint32Array, field: number): void {
    const at = u64(words, field);
    if (at !== 0) setU64(words, field, at + this.#instance.base);
  }

  #words(at: number, bytes: number): Uint32Array {
    return new Uint32Array(this.#instance.upTo(at + bytes).buffer, at, bytes / 4);
  }

  #result(type: string, name: string): ((value: unknown) => unknown) | undefined {
    const { base } = this.#instance;
    if (type === "cstring") return at => this.#instance.text(at as number);
    if (name === "plasmid_context") return Number;
    return type === "ptr" ? at => ((at as number) >>> 0) + base : undefined;
  }
}
