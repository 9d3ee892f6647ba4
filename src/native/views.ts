// Manages the lifetime of buffers over leased memory. On Node.js, I/O may keep using a buffer's address even after a
// transfer, so a buffer that was exposed to the application is released only when it is garbage collected.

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
  /** On Bun, the buffer that `handOut` uses in place of this one. */
  alias: ArrayBuffer | undefined;
  /** An object that this buffer keeps alive; see `retainWith`. */
  retained: object | undefined;
}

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
    return new Linked(buffer, { core, at, context, owner: undefined, alias: undefined, retained: undefined }).#links;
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

/** Returns a second buffer over a range of `buffer`, keeping the bytes valid. On Bun, `buffer` must be leased. */
function share(buffer: ArrayBufferLike, offset: number, bytes: number): ArrayBuffer | undefined {
  const slice = subBuffer(buffer, offset, bytes);
  if (slice !== undefined) return slice;
  const links = Linked.of(buffer);
  if (links?.core === undefined) return undefined;
  links.core.plasmid_share(links.context);
  return wrap(links.core, links.at + offset, bytes, links.context, false);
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
  links.owner ??= share(buffer, 0, 1);
}

/** Keeps `object` alive for as long as a leased buffer. */
export function retainWith(buffer: ArrayBuffer, object: object): void {
  const links = Linked.of(buffer);
  if (links !== undefined) links.retained = object;
}

/** Returns a new buffer over a part of another, which holds the same lease. Never fails for a leased buffer. */
export function aliasOf(
  buffer: ArrayBufferLike,
  offset = 0,
  bytes: number = buffer.byteLength,
): ArrayBuffer | undefined {
  const links = Linked.of(buffer);
  const alias = bytes === 0 ? undefined : share(buffer, offset, bytes);
  return alias && adopt(alias, links?.core, (links?.at ?? 0) + offset, links?.context);
}

/**
 * Returns the address of a view's original bytes if this process has written to its object, or else "intact".
 * Returns "itself" if the view is their only copy, which a write would destroy.
 */
function sealedAddressOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Pointer | "itself" | "intact" {
  const links = Linked.of(buffer);
  if (links?.core === undefined || links.core.host !== undefined || byteLength === 0) return "itself";
  const at = (links.at + byteOffset) as Pointer;
  const sealed = links.core.plasmid_sealed_bytes(links.context, at) as Pointer | null;
  return sealed === at ? "itself" : (sealed ?? "intact");
}

/** Returns the view, or a copy of the bytes as they were sealed if this process has written to its object. */
export function sealedBytes(view: Uint8Array): Uint8Array {
  const at = sealedAddressOf(view);
  if (typeof at === "string") return view;
  const copy = new Uint8Array(toArrayBuffer(at, 0, view.length)).slice();
  return sealedAddressOf(view) === at ? copy : sealedBytes(view);
}

/**
 * Returns a view's sealed bytes in a separate ArrayBuffer, which the application may transfer, keep or write to. They
 * are copied, unless `sealedBytes` could recover them after a write.
 */
export function handOut(view: ArrayBufferView): Uint8Array {
  const { buffer, byteOffset, byteLength } = view;
  if (sealedAddressOf(view) !== "intact") {
    const bytes = sealedBytes(new Uint8Array(buffer, byteOffset, byteLength));
    const copy = bytes.buffer === buffer ? bytes.slice() : bytes;
    // Callers can't tell the copy from a view, so it too must survive a transfer during I/O.
    if (!GUARDS_IO) retainBytes(copy.buffer as ArrayBuffer);
    return copy;
  }
  // Each caller gets its own alias, because a short-lived buffer is freed by a young-generation collection.
  if (!GUARDS_IO) return new Uint8Array(aliasOf(buffer, byteOffset, byteLength)!);
  const links = Linked.of(buffer)!;
  // Bun would count the size of each alias as new garbage, so callers share one until it is transferred.
  if (links.alias === undefined || links.alias.detached) {
    // Like `retainBytes`, but confirmed together with the alias, or a Worker terminated in between would leak the lease.
    links.core!.plasmid_share(links.context);
    const owner = toArrayBuffer(links.at as Pointer, 0, 1, links.context as Pointer, links.core!.release, false);
    links.alias = aliasOf(buffer)!;
    Linked.of(links.alias)!.owner = owner;
    retainWith(links.alias, buffer);
  }
  return new Uint8Array(links.alias, byteOffset, byteLength);
}

/** Adds the buffers that `handOut` shares among its callers. They must be detached along with the originals. */
export function withAliases(buffers: readonly ArrayBuffer[]): ArrayBuffer[] {
  const all = [...buffers];
  for (const buffer of all) {
    const alias = Linked.of(buffer)?.alias;
    if (alias !== undefined) all.push(alias);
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
  links?.core?.plasmid_end_use(links.context);
  return true;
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
