/** The core's library is also a Node-API addon: see csrc/node. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Pointer } from "./ffi.ts";

/** `isCounted` is 1 if the bytes should count towards the next garbage collection, otherwise 0. */
type CreateBuffer = (at: number, bytes: number, context: number, deallocator: number, isCounted: number) => ArrayBuffer;

/** An opaque value of the addon. */
export type External = { readonly external: unique symbol };

/** The exports of csrc/node/addon.c. The optional ones are missing if V8 lacks their functions or fails a self-test. */
export interface Addon {
  /** The functions of plasmid.h. */
  readonly core: Record<string, unknown>;
  /** The addresses of `plasmid_release` and `plasmid_drop`, and of a deallocator that unmaps `context` bytes. */
  readonly release: Pointer;
  readonly drop: Pointer;
  readonly unmap: Pointer;
  /** The address of this thread's event loop. Null without libuv. */
  readonly eventLoop: Pointer | null;
  /** Calls the deallocator as soon as the memory is released. */
  readonly promptBuffer?: CreateBuffer;
  /** Calls the deallocator in a later turn of the event loop. */
  readonly deferredBuffer: CreateBuffer;
  /** Returns a buffer over a range of another, which keeps those bytes valid. */
  readonly subBuffer?: (buffer: ArrayBuffer, offset: number, bytes: number) => ArrayBuffer;
  /** Creates an unreachable buffer, and returns the argument for one call of `awaitRelease`. */
  readonly createGarbage?: () => Pointer;
  /** Blocks until V8 has released that buffer. Returns 0 on timeout. */
  readonly awaitRelease?: (garbage: Pointer, timeoutMs: number) => number;
  /** Counts an object's own keys that are not indexes. */
  readonly countNames?: (object: object) => number;
  /**
   * Returns `BARE_OBJECT + n` for an ordinary object without elements that has n named properties, including
   * private ones; `BARE_ARRAY` for an array without named properties; and 0 if the hidden class proves neither.
   */
  readonly readHiddenClass?: (object: object) => number;
  /** Returns the same in the low 11 bits, and the object's identity hash above them. */
  readonly summarize?: (object: object) => number;
  /** Returns the result of a fulfilled promise, and any other value as it is. */
  readonly peek?: (value: unknown) => unknown;
  addressOf(view: ArrayBufferView | ArrayBufferLike): Pointer;
  readU32(at: Pointer, offset: number): number;
  /** Deno closes only the descriptors that it has opened itself. */
  closeFile(descriptor: number): void;
  /** Returns null if the file cannot be mapped. */
  mapFile(descriptor: number, bytes: number): Pointer | null;
  /** Calls a function as the event loop would, and so in an empty async context. */
  makeCallback(work: () => void): void;
  weakRef(target: object): Pointer;
  deref(ref: Pointer): object | undefined;
  deleteRef(ref: Pointer): void;
  /** See `exitFromThread`. */
  exit(code: number): void;
  /** Owns the descriptor. Calls back with false if it fails. Returns null if the event loop cannot watch it. */
  watch(descriptor: number, callback: (isReadable: boolean) => void): External | null;
  setReferenced(watcher: External, isReferenced: boolean): void;
  unwatch(watcher: External, closes: boolean): void;
}

export const BARE_ARRAY = 1;
export const BARE_OBJECT = 2;

/** Filled in when the core is loaded. The codec works without it; see `loadForCodec`. */
export const addon = {} as Addon;

/** Objects that the codec checks without the addon, before the time that this loses equals that of loading it. */
const OBJECTS_BEFORE_LOAD = 10_000;
let objectsLeft = OBJECTS_BEFORE_LOAD;

function unknown(_object: object): number {
  if (objectsLeft > 0 && --objectsLeft === 0 && addon.core === undefined) loadForCodec();
  return 0;
}

/** Two functions of the addon, once they have passed their test. They run for every object, and `addon` is slow to read. */
export const hiddenClasses = { areReadable: false, read: unknown, summarize: unknown };

export function loadAddon(path: string): void {
  Object.assign(addon, open(path));
  useHiddenClasses(addon);
}

function open(path: string): Addon {
  const module = { exports: {} };
  process.dlopen(module, path);
  return module.exports as Addon;
}

/**
 * Takes only the functions that speed up the codec, in a process without a store. Unlike a store, it never compiles the
 * core, and does without it if anything fails.
 */
function loadForCodec(): void {
  const { env, platform, arch, versions } = process;
  if (platform !== "linux" || env.PLASMID_BACKEND || versions.electron !== undefined) return;
  try {
    // The bundle is two levels below the package's root.
    const libraryIn = (directory: string) => join(import.meta.dir, "..", "..", directory, "libplasmid.so");
    const built = ["build/release", ...["", "-glibc", "-musl"].map(libc => `prebuilds/linux-${arch}${libc}`)];
    const path = env.PLASMID_LIBRARY || built.map(libraryIn).find(path => existsSync(path));
    if (path === undefined) return;
    const opened = open(path);
    Object.assign(addon, { countNames: opened.countNames });
    useHiddenClasses(opened);
  } catch {
    // Addons are disabled, or the file system is mounted noexec.
  }
}

function useHiddenClasses({ readHiddenClass: read, summarize }: Addon): void {
  if (read && summarize && passesSelfTest(read)) Object.assign(hiddenClasses, { areReadable: true, read, summarize });
}

/** Tests each field that the function reads, because the layout of a hidden class is internal to V8. */
function passesSelfTest(read: (object: object) => number): boolean {
  const hide = <T>(object: T, key: PropertyKey) => Object.defineProperty(object, key, { value: 1 });
  const dictionary = { a: 1, b: 2, c: 3 };
  Reflect.deleteProperty(dictionary, "a");
  const proven = [{}, { a: 1, b: 2 }, hide({ a: 1, b: 2 }, "c"), hide({}, Symbol.iterator), [], [0.5]];
  const others = [dictionary, { 0: 1 }, Object.freeze({ 0: 1 }), hide([], "a"), new Map(), new Proxy({}, {})];
  if (others.some(object => read(object) !== 0)) return false;
  return (
    proven.map(object => read(object)).join() ===
    [...[0, 2, 3, 1].map(names => BARE_OBJECT + names), BARE_ARRAY, BARE_ARRAY].join()
  );
}
