import { type Pointer, ptr, toArrayBuffer as toArrayBufferOf } from "bun:ffi";
import type { StoreError } from "../base/errors.ts";
import { OpenFlag } from "./code.ts";
import { failure } from "./failure.ts";
import { COPIED_IN_USE, DATA_BYTES, Exchange, NAME_BYTES, Options, setU64 } from "./layout.ts";
import type { ToArrayBuffer } from "./memory/released.ts";
import { OwnedBuffer } from "./owned-buffer.ts";
import { type Symbols, symbols } from "./symbols.ts";

/** The settings for spilling. Sizes are in bytes; 0 selects the default. */
export interface SpillSettings {
  /** Absolute paths. */
  folders: readonly string[];
  /** Greatest total size of the files. */
  limit: number;
  /** Size of a file that holds several objects. */
  fileBytes: number;
}

/** The settings of `plasmid_open`; 0 selects the core's default. */
export interface OpenSettings {
  /** Size of the heap in bytes; 0: that of the existing store. */
  capacity: number;
  maxObjects: number;
  maxClients: number;
  lockTimeoutMs: number;
  /** Without it, a new store does not spill. */
  spill?: SpillSettings;
  /** Bits of `OpenFlag`. */
  flags: number;
  /** Greatest total size of the objects that this process makes, in bytes; 0: no limit. */
  quota?: number;
}

// The declaration in bun-types leaves the last two parameters out. A store of this process counts its buffers.
let toArrayBuffer = toArrayBufferOf as ToArrayBuffer;

/** Up to here a loop is faster than a TextEncoder. */
const SHORT_NAME = 32;

const utf8 = new TextEncoder();

function cString(text: string): Uint8Array {
  return utf8.encode(`${text}\0`);
}

function setSpill(options: Uint32Array, spill: SpillSettings, folders: Uint8Array): void {
  setU64(options, Options.spillFolders, Number(ptr(folders)));
  setU64(options, Options.spillLimit, spill.limit);
  setU64(options, Options.spillFileBytes, spill.fileBytes);
  options[Options.spillCount / 4] = spill.folders.length;
}

// A handle's buffer needs an address and stands for a number; it is never read or written.
const PLACEHOLDER = new Uint8Array(4096);
const PLACEHOLDER_AT = ptr(PLACEHOLDER);

/**
 * One opened store of the core: its pointer, and views on the memory through which calls take and give (`plasmid_exchange`).
 * The hot paths call `core` themselves; the rest goes through `check`.
 */
export class Segment {
  /** The functions of the core. */
  readonly core: Symbols;
  /** `plasmid_store *`. */
  readonly at: Pointer;
  /** The exchange's header as signed words: ids are kept so. */
  words!: Int32Array;
  /** The header as unsigned words. */
  counts!: Uint32Array;
  /** `exchange.data`. */
  data!: Uint8Array;
  /** `exchange.data` as words. */
  dataWords!: Uint32Array;
  /** One word: it grows when a write to a view gives this process a private copy of an object's pages. */
  readonly privatized: Uint32Array;
  /** When it is collected, with this, the core closes a store that is still open, and frees its memory. */
  readonly anchor: ArrayBuffer;
  /** Name of the store, for messages. */
  readonly name: string;
  /** Address of the exchange. */
  readonly exchangeAt: number;
  /** The file is a copy of a store that was in use, and this is its first open. */
  isCopiedInUse = false;
  #nameData!: Uint8Array;
  readonly #contextBase: number;

  private constructor(name: string, core: Symbols, at: Pointer) {
    this.name = name;
    this.core = core;
    this.at = at;
    this.exchangeAt = Number(core.plasmid_exchange_of(at));
    this.#view(toArrayBuffer(this.exchangeAt as Pointer, 0, Exchange.size));
    this.anchor = toArrayBuffer(PLACEHOLDER_AT, 0, 1, at, core.drop);
    this.privatized = new Uint32Array(toArrayBuffer(core.plasmid_write_fault_count(at) as Pointer, 0, 4));
    this.#contextBase = Number(core.plasmid_context(at, 1)) - 1;
  }

  /**
   * Opens a store, and creates it if it is missing.
   *
   * @throws the errors of `plasmid_open`.
   */
  static open(directory: string, name: string, settings: OpenSettings): Segment {
    const core = symbols();
    if (core.host !== undefined) toArrayBuffer = core.host.toArrayBuffer;
    const options = new Uint32Array(Options.size / 4);
    setU64(options, Options.capacity, settings.capacity);
    options[Options.maxObjects / 4] = settings.maxObjects;
    options[Options.maxClients / 4] = settings.maxClients;
    options[Options.lockTimeoutMs / 4] = settings.lockTimeoutMs;
    options[Options.flags / 4] = settings.flags | OpenFlag.WARN;
    setU64(options, Options.quota, settings.quota ?? 0);
    const folders = cString(settings.spill?.folders.join("\0") ?? "");
    if (settings.spill !== undefined) setSpill(options, settings.spill, folders);
    const out = new BigUint64Array(1);
    const code = core.plasmid_open(cString(directory), cString(name), options, out);
    if (code < 0) throw failure(code, { store: name });
    const segment = new Segment(name, core, Number(out[0]) as Pointer);
    segment.isCopiedInUse = code === COPIED_IN_USE;
    return segment;
  }

  /**
   * Destroys the store of this name.
   *
   * @throws StoreNotFoundError if it does not exist.
   */
  static destroy(directory: string, name: string): void {
    const code = symbols().plasmid_destroy(cString(directory), cString(name));
    if (code < 0) throw failure(code, { store: name });
  }

  /** Closes the store; its calls fail from now on. `inUse`: one of them is not over, and has the exchange. */
  close(inUse = false): void {
    if (inUse) this.core.plasmid_keep_exchange(this.at);
    // The core gives the exchange to another store, perhaps another thread's: what is still written goes nowhere.
    this.#view(new ArrayBuffer(Exchange.size));
    this.core.plasmid_close(this.at);
  }

  /** Returns the code if it is not negative. @throws the error of a negative code. */
  check(code: number, object?: string): number {
    if (code < 0) throw this.failure(code, object);
    return code;
  }

  /** Returns the error for a negative code of this store. `detailed`: the core has left a detail. */
  failure(code: number, object?: string, detailed?: boolean): StoreError {
    return failure(code, { store: this.name, object }, detailed);
  }

  /** Puts a name into the exchange; returns its length in bytes. The name has been checked. */
  writeName(name: string): number {
    return this.writeShortName(name) || utf8.encodeInto(name, this.#nameData).written;
  }

  /** As `writeName`, for 1 to 32 characters of ASCII. Returns 0 for other texts, of which it may have written a part. */
  writeShortName(name: string): number {
    const data = this.#nameData;
    const { length } = name;
    if (length > SHORT_NAME) return 0;
    for (let i = 0; i < length; i++) {
      const code = name.charCodeAt(i);
      if (code > 127) return 0;
      data[i] = code;
    }
    return length;
  }

  /** Puts the bytes of a name into the exchange; returns their number. */
  writeNameBytes(name: Uint8Array): number {
    this.#nameData.set(name);
    return name.length;
  }

  /** A buffer whose collection ends the handle `token`. */
  handle(token: number): ArrayBuffer {
    return this.handleOf(this.contextOf(token));
  }

  /** Returns a buffer whose collection ends the handle with the context of a reference row. Its length is the number of refs that share it. */
  handleOf(context: number, refs = 1): ArrayBuffer {
    return toArrayBuffer(PLACEHOLDER_AT, 0, refs, context as Pointer, this.core.release);
  }

  /** Returns the argument of `plasmid_release` for a token's buffer. */
  contextOf(token: number): number {
    return this.#contextBase + token;
  }

  /** `bytes` (not 0) bytes of the mapping, whose collection ends the lease `context`. */
  view(address: number, bytes: number, context: number): ArrayBuffer {
    return toArrayBuffer(address as Pointer, 0, bytes, context as Pointer, this.core.release);
  }

  /**
   * Detaches a buffer, but keeps its bytes until the buffer object itself is collected. Native code (an addon, a function called through
   * bun:ffi) may still work on them: it keeps that object alive meanwhile, and the engine knows nothing else of it. `context`: as given to
   * `view`; 0: the buffer has memory of its own. False: the engine's own input or output is in flight, and the buffer stays as it was.
   */
  detach(buffer: ArrayBuffer, context: number): boolean {
    if (context === 0) {
      const memory = buffer.transfer();
      if (buffer.detached) OwnedBuffer.set(buffer, memory);
      return buffer.detached;
    }
    if (!OwnedBuffer.has(buffer)) {
      this.core.plasmid_share(context as Pointer);
      OwnedBuffer.set(buffer, this.handleOf(context));
    }
    return this.detachAndRelease(buffer);
  }

  /** Detaches a buffer and gives its bytes back: nobody works on them any more. False: input or output is in flight. */
  detachAndRelease(buffer: ArrayBuffer): boolean {
    // transfer() would have the collector count the bytes once more.
    buffer.transfer(0);
    if (this.core.host !== undefined && buffer.detached) this.core.host.detached(buffer);
    return buffer.detached;
  }

  /** Returns `bytes` (not 0) bytes at an address, without keeping them: the caller must do that. */
  borrow(address: number, bytes: number): ArrayBuffer {
    return toArrayBuffer(address as Pointer, 0, bytes);
  }

  /** An array of `bytes` (not 0) bytes that must not be read or written: only its length is real. */
  placeholder(bytes: number): ArrayBuffer {
    return toArrayBuffer(PLACEHOLDER_AT, 0, bytes);
  }

  #view(exchange: ArrayBuffer): void {
    this.words = new Int32Array(exchange, 0, Exchange.name / 4);
    this.counts = new Uint32Array(exchange, 0, Exchange.name / 4);
    this.data = new Uint8Array(exchange, Exchange.data, DATA_BYTES);
    this.dataWords = new Uint32Array(exchange, Exchange.data, DATA_BYTES / 4);
    this.#nameData = new Uint8Array(exchange, Exchange.name, NAME_BYTES);
  }
}
