// The lifetime of the buffers over leased memory. On Node.js, I/O may use the address of any buffer that it was given,
// even after a transfer. So there, a buffer that the application has seen is released only when its object is collected.

import { GUARDS_IO, type Pointer, ptr, subBuffer, toArrayBuffer } from "../runtime/ffi.ts";
import type { Symbols } from "./symbols.ts";

interface Links {
  /** Undefined if the buffer owns ordinary memory. */
  readonly core: Symbols | undefined;
  /** The argument of `plasmid_release`. */
  readonly context: number;
  /** A second buffer, which keeps the bytes valid for as long as this object lives, even if it is detached. */
  owner: ArrayBuffer | undefined;
  /** On Bun, the buffer that `handOut` uses in place of this one. */
  alias: ArrayBuffer | undefined;
  /** Lives at least as long as this buffer. */
  retained: object | undefined;
}

/** Used as a base constructor that returns its argument, so that a subclass can add a private field to any object. */
function identity(object: object): object {
  return object;
}

/** A private field, because a WeakMap entry costs the collector ten times as much, and outlasts young collections. */
class Linked extends (identity as unknown as new (object: object) => object) {
  readonly #links: Links;

  private constructor(buffer: ArrayBuffer, links: Links) {
    super(buffer);
    this.#links = links;
  }

  static add(buffer: ArrayBuffer, core?: Symbols, context = 0): Links {
    return new Linked(buffer, { core, context, owner: undefined, alias: undefined, retained: undefined }).#links;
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

/** Returns a buffer over a part of another, which keeps its bytes valid. Bun can do that only for leased memory. */
function share(buffer: ArrayBufferLike, offset: number, bytes: number): ArrayBuffer | undefined {
  const part = subBuffer(buffer, offset, bytes);
  if (part !== undefined) return part;
  const links = Linked.of(buffer);
  if (links?.core === undefined) return undefined;
  const at = ptr(buffer as ArrayBuffer) + offset;
  links.core.plasmid_share(links.context);
  return wrap(links.core, at, bytes, links.context, false);
}

function adopt(buffer: ArrayBuffer, core: Symbols | undefined, context: number | undefined): ArrayBuffer {
  Linked.add(buffer, core, context);
  if (!GUARDS_IO) retainBytes(buffer);
  return buffer;
}

/** Returns a buffer over `bytes` (not 0) at an address. Garbage-collecting it releases the lease `context`. */
export function createView(core: Symbols, at: number, bytes: number, context: number, isCounted: boolean): ArrayBuffer {
  return adopt(wrap(core, at, bytes, context, isCounted), core, context);
}

/** Whether a buffer holds a lease, and is not a copy. */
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
  return alias && adopt(alias, links?.core, links?.context);
}

/**
 * Returns the bytes of a view in another buffer, which the application may transfer or keep without affecting the first.
 * Bun copies them unless they are leased.
 */
export function handOut({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array<ArrayBuffer> {
  const links = Linked.of(buffer);
  if (!GUARDS_IO || links?.core === undefined || byteLength === 0) {
    // Each caller gets its own. A buffer that lives briefly needs only a young collection.
    const alias = aliasOf(buffer, byteOffset, byteLength);
    return alias === undefined ? new Uint8Array(buffer, byteOffset, byteLength).slice() : new Uint8Array(alias);
  }
  // Bun would count the size of each alias as new garbage, so callers share one until it is transferred.
  if (links.alias === undefined || links.alias.detached) {
    links.alias = aliasOf(buffer)!;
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
  if (links?.core === undefined) {
    if (!GUARDS_IO) return true;
    const memory = buffer.transfer();
    if (buffer.detached) (links ?? Linked.add(buffer)).owner = memory;
    return buffer.detached;
  }
  if (GUARDS_IO) {
    retainBytes(buffer);
    if (!detach(links.core, buffer)) return false;
  }
  links.core.plasmid_end_use(links.context);
  return true;
}

/**
 * Detaches a buffer that is no longer in use, and releases its bytes. On Node.js, the application must not have seen it.
 *
 * @returns false if Bun has I/O in flight on it
 */
export function release(core: Symbols, buffer: ArrayBuffer): boolean {
  if (!GUARDS_IO) Linked.of(buffer)?.owner?.transfer(0);
  return detach(core, buffer);
}

function detach(core: Symbols, buffer: ArrayBuffer): boolean {
  // Pass 0, because otherwise the garbage collector would count the bytes again for the new buffer.
  buffer.transfer(0);
  if (core.host !== undefined && buffer.detached) core.host.detached(buffer);
  return buffer.detached;
}
