// Manages the lifetime of buffers over leased memory. On Node.js, I/O may keep using a buffer's address even after a
// transfer, so a buffer that was exposed to the application is released only when it is garbage collected.

import { type Weak, weakRef } from "../runtime/collector/collector.ts";
import { GUARDS_IO, type Pointer, subBuffer, toArrayBuffer } from "../runtime/core/ffi.ts";
import type { Symbols } from "./symbols.ts";

interface Links {
  /** Undefined if the buffer owns ordinary memory. */
  readonly core: Symbols | undefined;
  /** The address of the leased bytes. */
  readonly at: number;
  /** The argument of `plasmid_release`. */
  readonly context: number;
  /** A second buffer, which keeps the bytes valid for as long as this object lives, even if it is detached. */
  owner: ArrayBuffer | undefined;
  /** Set by `markRevocable`, like `handedOut`. */
  isRevocable: boolean;
  handedOut: HandedOut | undefined;
  /** An object that this buffer keeps alive; see `retainWith`. */
  retained: object | undefined;
}

/** The views that `handOut` has made of one buffer. */
interface HandedOut {
  buffers: Weak<ArrayBuffer>[];
  sweepAt: number;
}

const MIN_SWEPT_BUFFERS = 64;

/** Used as a base constructor that returns its argument, so that a subclass can add a private field to any object. */
function identity(object: object): object {
  return object;
}

/** Stores a buffer's `Links` in a private field. WeakMap entries cost ten times the GC work, and survive minor GCs. */
class Linked extends (identity as unknown as new (object: object) => object) {
  readonly #links: Links;

  private constructor(buffer: ArrayBuffer, links: Links) {
    super(buffer);
    this.#links = links;
  }

  static add(buffer: ArrayBuffer, core?: Symbols, at = 0, context = 0): Links {
    const links = {
      core,
      at,
      context,
      owner: undefined,
      isRevocable: false,
      handedOut: undefined,
      retained: undefined,
    };
    return new Linked(buffer, links).#links;
  }

  static of(buffer: ArrayBufferLike): Links | undefined {
    return #links in buffer ? buffer.#links : undefined;
  }
}

function wrap(core: Symbols, at: number, bytes: number, context: number, isCounted: boolean): ArrayBuffer {
  const create = core.host?.toArrayBuffer ?? toArrayBuffer;
  const buffer = create(at as Pointer, 0, bytes, context as Pointer, core.release, isCounted);
  // A Worker can be terminated before this point. The core then ends the lease when the thread exits.
  core.plasmid_confirm_view(context);
  return buffer;
}

/** Returns a second buffer over the first `bytes` of `buffer`, keeping the bytes valid. On Bun, `buffer` must be leased. */
function share(buffer: ArrayBufferLike, bytes: number): ArrayBuffer | undefined {
  const slice = subBuffer(buffer, 0, bytes);
  if (slice !== undefined) return slice;
  const links = Linked.of(buffer);
  if (links?.core === undefined) return undefined;
  links.core.plasmid_share(links.context);
  return wrap(links.core, links.at, bytes, links.context, false);
}

function adopt(buffer: ArrayBuffer, core: Symbols | undefined, at: number, context?: number): ArrayBuffer {
  Linked.add(buffer, core, at, context);
  if (!GUARDS_IO) retainBytes(buffer);
  return buffer;
}

/** Wraps `bytes` (> 0) bytes at address `at`. Garbage-collecting the buffer releases the lease `context`. */
export function createView(core: Symbols, at: number, bytes: number, context: number, isCounted: boolean): ArrayBuffer {
  return adopt(wrap(core, at, bytes, context, isCounted), core, at, context);
}

/** If a leased buffer is a copy, returns the original bytes. Only in-process stores create such copies. */
export function originOf(buffer: ArrayBuffer): Uint8Array | undefined {
  const links = Linked.of(buffer);
  return links?.core?.host?.bytesAt(links.at, buffer.byteLength);
}

/** A leased buffer over mutable memory. It may be a copy, so this type allows access only through `arrayOver`. */
export type LiveBytes = Pick<ArrayBuffer, "byteLength">;

/** Returns an array over store memory, never a copy. Don't use it after releasing `bytes`: it may stay attached. */
export function arrayOver<A extends ArrayBufferView>(
  type: { readonly BYTES_PER_ELEMENT: number; new (buffer: ArrayBuffer, offset: number, length: number): A },
  bytes: LiveBytes,
  offset = 0,
  length: number = Math.floor((bytes.byteLength - offset) / type.BYTES_PER_ELEMENT),
): A {
  const origin = originOf(bytes as ArrayBuffer);
  if (origin === undefined) return new type(bytes as ArrayBuffer, offset, length);
  const array = new type(origin.buffer as ArrayBuffer, origin.byteOffset + offset, length);
  return Object.defineProperty(array, "lease", { value: bytes });
}

export function isLeased(buffer: ArrayBufferLike): boolean {
  return Linked.of(buffer)?.core !== undefined;
}

/** Keeps a buffer's bytes valid until the buffer object is collected, even if it is transferred or detached. */
export function retainBytes(buffer: ArrayBuffer): void {
  const links = Linked.of(buffer) ?? Linked.add(buffer);
  links.owner ??= share(buffer, 1);
}

/** Keeps `object` alive for as long as a leased buffer. */
export function retainWith(buffer: ArrayBuffer, object: object): void {
  const links = Linked.of(buffer);
  if (links !== undefined) links.retained = object;
}

/** Returns a new buffer over the bytes of another, which holds the same lease. Never fails for a leased buffer. */
export function aliasOf(buffer: ArrayBufferLike): ArrayBuffer | undefined {
  const links = Linked.of(buffer);
  const alias = buffer.byteLength === 0 ? undefined : share(buffer, buffer.byteLength);
  return alias && adopt(alias, links?.core, links?.at ?? 0, links?.context);
}

/** The application can't tell a copy from a view, so it too must survive a transfer during I/O. */
function asCopy({ buffer }: Uint8Array<ArrayBuffer>): ArrayBuffer {
  if (!GUARDS_IO) retainBytes(buffer);
  return buffer;
}

/** Copies leased bytes for the application. Bun would count a view of them as new memory, and collect twice as often. */
export function copyAt(core: Symbols, at: number, bytes: number): ArrayBuffer {
  const copy = Buffer.allocUnsafeSlow(bytes);
  core.plasmid_copy(copy, at as Pointer, bytes);
  return asCopy(copy);
}

const rangeLease = new Float64Array(2);

/**
 * Returns the bytes of a view that the application never sees, in a buffer and at addresses of their own. The application
 * may transfer, keep or write to the result. The core decides whether to map the bytes again, or have them copied.
 */
export function handOut({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  const links = Linked.of(buffer);
  const core = links?.core?.host === undefined && byteLength > 0 ? links?.core : undefined;
  if (core?.plasmid_lease_range(links!.context, (links!.at + byteOffset) as Pointer, byteLength, rangeLease) !== 1)
    return new Uint8Array(asCopy(new Uint8Array(buffer, byteOffset, byteLength).slice()));
  const view = createView(core, rangeLease[0]!, byteLength, rangeLease[1]!, false);
  const { handedOut } = links!;
  // A collection inside an entry hands out views of this one.
  if (handedOut !== undefined) markRevocable(view);
  if (handedOut !== undefined && handedOut.buffers.push(weakRef(view)) >= handedOut.sweepAt) {
    handedOut.buffers = handedOut.buffers.filter(weak => weak.deref() !== undefined);
    handedOut.sweepAt = Math.max(MIN_SWEPT_BUFFERS, 2 * handedOut.buffers.length);
  }
  return new Uint8Array(view);
}

/** Declares that a lease or `retireAfter` may end this buffer. On Bun, `withHandedOut` then finds its later views. */
export function markRevocable(buffer: ArrayBuffer): void {
  const links = Linked.of(buffer);
  if (links === undefined) return;
  links.isRevocable = true;
  if (GUARDS_IO) links.handedOut ??= { buffers: [], sweepAt: MIN_SWEPT_BUFFERS };
}

export function isRevocableView(value: unknown): boolean {
  return ArrayBuffer.isView(value) && Linked.of(value.buffer)?.isRevocable === true;
}

/** Adds the views that `handOut` has made of revocable buffers. They retain the object too. */
export function withHandedOut(buffers: readonly ArrayBuffer[]): ArrayBuffer[] {
  const all = [...buffers];
  for (const buffer of all)
    for (const weak of Linked.of(buffer)?.handedOut?.buffers ?? []) {
      const view = weak.deref();
      if (view !== undefined) all.push(view);
    }
  return all;
}

/**
 * Ends the use of a buffer that the application has seen. Its bytes stay until the buffer object is collected, because
 * native code may still use them. Only Bun detaches it.
 *
 * @returns false, leaving the buffer unchanged, if Bun has I/O in flight on it
 */
export function revoke(buffer: ArrayBuffer): boolean {
  const links = Linked.of(buffer);
  if (GUARDS_IO && links?.core !== undefined && links.core.host === undefined) {
    retainBytes(buffer);
    if (!detach(links.core, buffer)) return false;
  } else if (GUARDS_IO) {
    // The buffer owns its memory, so detaching it must not free that.
    const memory = buffer.transfer();
    if (!buffer.detached) return false;
    (links ?? Linked.add(buffer)).owner = memory;
  }
  endUse(buffer);
  return true;
}

/** Records that the application is done with a buffer, which only waits to be collected. */
export function endUse(buffer: ArrayBuffer): void {
  const links = Linked.of(buffer);
  links?.core?.plasmid_end_use(links.context);
}

/**
 * Detaches an unused buffer and releases its bytes. On Node.js, it must never have been exposed to the application.
 *
 * @returns false if Bun has I/O in flight on it
 */
export function release(core: Symbols, buffer: ArrayBuffer): boolean {
  if (!detach(core, buffer)) return false;
  const owner = Linked.of(buffer)?.owner;
  return owner === undefined || detach(core, owner);
}

function detach(core: Symbols, buffer: ArrayBuffer): boolean {
  // Pass 0, because otherwise the garbage collector would count the bytes again for the new buffer.
  buffer.transfer(0);
  if (core.host !== undefined && buffer.detached) core.host.detached(buffer);
  return buffer.detached;
}
