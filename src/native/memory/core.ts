import { type Pointer, type ToArrayBuffer, wasmBytes } from "../../runtime/core/ffi.ts";
import { MAX_TIMER_MS, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { Item } from "../layout.ts";
import { Arguments } from "./arguments.ts";
import { Instance } from "./instance.ts";
import { OwnedBuffers } from "./released.ts";

type Signatures = Record<string, { readonly args: readonly string[]; readonly returns: string }>;
type Argument = number | bigint | ArrayBufferView | null;
type Call = (...args: Argument[]) => unknown;

/** What an in-process store needs in addition to the functions of plasmid.h. Addresses are offsets in its memory. */
export interface MemoryHost {
  /** Calls `woken` when the core wakes this thread through the wake socket `fd`. */
  connect(fd: number, woken: () => void): { ref(): void; unref(): void; terminate(): void };
  /** Returns the paths of all stores in the WebAssembly core's emulated file system. */
  paths(): string[];
  /** Requires a deallocator. The result is a copy. */
  readonly toArrayBuffer: ToArrayBuffer;
  bytesAt(at: number, count: number): Uint8Array;
  u32(at: Pointer, offset: number): number;
  /** Makes the pointer at byte `field` of `words` stand for `array` when `words` is passed as items. */
  setPointer(words: Uint32Array, field: number, array: ArrayBufferView): void;
  /** Call after detaching a buffer whose bytes are no longer in use. */
  detached(buffer: ArrayBuffer): void;
  /** Call after a forced garbage collection, to release the leases and handles of the buffers that it has freed. */
  releaseCollected(): void;
  /** Call after a garbage collection, to free the closed stores that only garbage referred to. */
  freeCollected(): void;
}

/** Loads the WebAssembly core for in-process stores. Its functions have the same signatures as the native library's. */
export function openMemoryCore(signatures: Signatures, file: string): Record<string, unknown> & { host: MemoryHost } {
  const instance = new Instance(file);
  const args = new Arguments(instance);
  const released = new OwnedBuffers(instance);
  const calls = new Calls(instance, released, args);
  const core: Record<string, unknown> = {};
  for (const [name, { args, returns }] of Object.entries(signatures)) core[name] = calls.of(name, args, returns);
  return Object.assign(core, {
    release: released.release,
    drop: released.drop,
    host: {
      connect: (fd: number, woken: () => void) => connect(instance, fd, woken),
      paths: () => instance.paths(),
      toArrayBuffer: (at: Pointer, offset: number, bytes: number, context?: Pointer, deallocator?: Pointer) =>
        released.create(at + offset, bytes, context!, deallocator!),
      bytesAt: (at: number, count: number) => wasmBytes(instance.bytesAt(at, count)),
      u32: (at: Pointer, offset: number) => new Uint32Array(instance.upTo(at + offset + 4).buffer, at + offset, 1)[0]!,
      setPointer(words: Uint32Array, field: number, array: ArrayBufferView) {
        args.pointers.getOrInsertComputed(words, () => new Map()).set(field, array);
      },
      detached: (buffer: ArrayBuffer) => released.detached(buffer),
      releaseCollected: () => released.scan(),
      freeCollected() {
        released.drain();
        instance.runThreadsNow();
      },
    },
  });
}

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

  constructor(instance: Instance, released: OwnedBuffers, args: Arguments) {
    this.#instance = instance;
    this.#released = released;
    this.#arguments = args;
  }

  /** Wraps a WebAssembly export so that it has the native function's signature. */
  of(name: string, args: readonly string[], returns: string): Call {
    const call = this.#instance.exports[name] as Call;
    const result = this.#result(returns, name);
    if (name === "plasmid_create" || name === "plasmid_put_many") return this.#withItems(call);
    const hasArrays = args.some((type, i) => type === "ptr" && (i > 0 || args[1] === "ptr" || args.length === 1));
    const given = args.includes("u64") ? this.#withBigInts(call, args) : call;
    const whole = hasArrays ? this.#withArrays(given) : this.#plain(given);
    return result === undefined ? whole : (...args: Argument[]) => result(whole(...args));
  }

  #plain(call: Call): Call {
    return (...args) => {
      this.#released.drain();
      return call(...args);
    };
  }

  #withBigInts(call: Call, types: readonly string[]): Call {
    return (...args) => call(...args.map((arg, i) => (types[i] === "u64" ? BigInt(arg as number) : arg)));
  }

  #withArrays(call: Call): Call {
    return (...args) => {
      this.#released.drain();
      try {
        return call(...args.map(arg => (ArrayBuffer.isView(arg) ? this.#arguments.array(arg) : arg)));
      } finally {
        this.#arguments.end();
      }
    };
  }

  #withItems(call: Call): Call {
    return (store, given, count = 1) => {
      this.#released.drain();
      const words = given as Uint32Array;
      const items = new Uint8Array(words.buffer, words.byteOffset, Item.size * (count as number));
      try {
        const at = this.#arguments.deepCopy(words);
        const code = call(store, at, count);
        this.#arguments.itemResults(items, at);
        return code;
      } finally {
        this.#arguments.end();
      }
    };
  }

  #result(type: string, name: string): ((value: unknown) => unknown) | undefined {
    if (type === "cstring") return at => this.#instance.text(at as number);
    if (name === "plasmid_context") return Number;
    return type === "ptr" ? at => (at as number) >>> 0 : undefined;
  }
}
