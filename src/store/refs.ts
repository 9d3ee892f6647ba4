import { showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { PEERS_ADVICE } from "../base/package-root.ts";
import { Code } from "../native/code.ts";
import { isGone } from "../native/failure.ts";
import { type RefId, writeRef } from "../native/ref-id.ts";
import type { Segment } from "../native/segment.ts";
import { BareRef } from "../object/bare-ref.ts";
import { releaseLeases } from "../object/lease-rows.ts";
import { isRef, ObjectRef, type Origin, parsedOriginOf, type RefHome, refAt, weakCopyOf } from "../object/ref.ts";
import { isOfOtherCopy } from "../runtime/modules/hot-reload.ts";
import { checkObjectName } from "./name.ts";
import { Origins } from "./remote/origins.ts";
import { RemoteRows, remoteRef } from "./remote/remote-refs.ts";
import { formatTarget, type Target, targetFailure, targetOf } from "./target.ts";

/** Creates the refs of one store, attaches refs that were parsed or created elsewhere, and looks up names. */
export class Refs {
  readonly origins: Origins;
  readonly #segment: Segment;
  readonly #home: RefHome;
  #name: string | undefined;
  #nameBytes = 0;

  constructor(segment: Segment, home: RefHome) {
    this.#segment = segment;
    this.#home = home;
    this.origins = new Origins(segment);
  }

  /** Creates a ref that owns the native handle `token`. `words` holds the object's slot and id at index `at`. */
  adopt(token: number, words: Int32Array = this.#segment.words, at = 0): ObjectRef {
    return refAt(words, at, this.#home, this.#segment.handle(token));
  }

  /** Like `adopt`, but the caller must release `token`. */
  bare(token: number, words: Int32Array = this.#segment.words, at = 0): BareRef {
    return new BareRef(token, words, at, this.#home);
  }

  /**
   * Writes a name to the exchange buffer, unless it is already there. Returns its length in bytes.
   *
   * @throws BadNameError
   */
  writeName(name: string): number {
    if (name === this.#name) return this.#nameBytes;
    this.#name = undefined;
    // A short ASCII name needs no validation: it is too short to be mistaken for the string form of a ref.
    const short = typeof name === "string" ? this.#segment.writeShortName(name) : 0;
    this.#nameBytes = short || this.#segment.writeName(checkObjectName(name));
    this.#name = name;
    return this.#nameBytes;
  }

  /** Writes a binary (non-UTF-8) name to the exchange buffer. Returns its length. */
  writeBytes(name: Uint8Array): number {
    this.#name = undefined;
    return this.#segment.writeNameBytes(name);
  }

  /** Writes a string to the exchange buffer without validating it as a name. Returns its length in bytes. */
  writeKey(key: string): number {
    this.#name = undefined;
    return this.#segment.writeName(key);
  }

  /** Returns a new ref with its own handle. @throws FreedError, ObjectLostError. */
  hold(ref: RefId): ObjectRef {
    return this.adopt(this.#segment.check(this.#segment.byRef.retain(ref)));
  }

  /** Like `hold`, but returns undefined if the object was freed or lost. */
  tryHold(ref: RefId): ObjectRef | undefined {
    const code = this.#segment.byRef.retain(ref);
    return code === Code.FREED || code === Code.LOST ? undefined : this.adopt(this.#segment.check(code));
  }

  /**
   * Attaches a ref that was parsed, or whose Store is closed, to this store, so that it retains its object.
   *
   * @throws InvalidArgumentError if it is not a ref; FreedError, ObjectLostError.
   */
  bind(ref: ObjectRef): ObjectRef {
    this.#check(ref);
    if (ref.home !== null && !ref.home.closed) return ref;
    if (Object.isFrozen(ref)) return this.bind(twinOf(ref));
    const code = this.#segment.byRef.retain(ref);
    const origin = code === Code.LOST ? parsedOriginOf(ref) : undefined;
    const token = origin === undefined ? code : this.#promise(ref, origin);
    // Stringify the ref only on failure: that costs more than the rest of this function.
    if (token < 0) throw this.#segment.failure(token, String(ref));
    ref.slot = this.#segment.words[0]!;
    ref.handle = this.#segment.handle(token);
    ref.home = this.#home;
    return ref;
  }

  // Creates a placeholder for an object on another node; the first read fetches it. Returns a token or an error code.
  #promise(ref: ObjectRef, origin: Origin): number {
    const { core, at, words } = this.#segment;
    const rows = new RemoteRows(1).set(0, remoteRef(ref, origin));
    const code = core.plasmid_promise(at, rows.words, 1);
    if (code < 0) return code;
    writeRef(words, 0, rows.ref(0));
    return rows.field(0, "token");
  }

  /** Like `bind`, but ignores a freed or lost object. @throws InvalidArgumentError if the argument is not a ref. */
  tryBind(ref: ObjectRef): ObjectRef {
    try {
      return this.bind(ref);
    } catch (error) {
      if (!isGone(error)) throw error;
      return ref;
    }
  }

  /** Calls `tryBind` on each ref that doesn't already belong to this store. */
  bindAll(refs: readonly ObjectRef[]): void {
    for (let i = 0; i < refs.length; i++) if (refs[i]?.home !== this.#home) this.tryBind(refs[i]!);
  }

  /** Returns a ref without a handle, for reading an object that something else retains. */
  borrow(ref: RefId): ObjectRef {
    return weakCopyOf(ref, this.#home);
  }

  /** Like `borrow`, for the ref that is packed at `at`. */
  borrowAt(words: ArrayLike<number>, at = 0): ObjectRef {
    return refAt(words, at, this.#home);
  }

  /** Parses a ref string without retaining its object. @throws InvalidArgumentError if it is malformed. */
  parse(text: string): ObjectRef {
    const ref = ObjectRef.parse(text);
    ref.home = this.#home;
    return ref;
  }

  /** Looks up a name without retaining its object. Returns undefined if the name is unbound. */
  lookUp(name: string): ObjectRef | undefined {
    const { core, at, words } = this.#segment;
    const code = core.plasmid_find(at, this.writeName(name));
    if (code === Code.NOT_FOUND) return undefined;
    if (code < 0) throw this.#segment.failure(code, JSON.stringify(name));
    return this.borrowAt(words);
  }

  /** Looks up an object by id. Returns a ref that doesn't retain it, or undefined if the object isn't in this store. */
  localRef(ref: RefId): ObjectRef | undefined {
    const { byRef, words } = this.#segment;
    const token = this.#segment.checkLock(byRef.retain(weakCopyOf(ref, null, 0)));
    if (token < 0) return undefined;
    const local = refAt(words);
    this.forget(token);
    return local;
  }

  originOf(ref: RefId): Origin | undefined {
    return this.origins.originOf(ref);
  }

  /** Whether the store is a node of a cluster. Lock-free, unlike `originOf`. */
  get isNode(): boolean {
    return this.origins.node !== undefined;
  }

  /** Retains an object without creating a ref. Returns a token for `forget` or `adopt`, or a negative error code. */
  retain(ref: RefId): number {
    return this.#segment.byRef.retain(ref);
  }

  /** Releases the object that a token retains. */
  forget(token: number): void {
    this.#segment.core.plasmid_forget(this.#segment.at, token);
  }

  /** Releases the refs' handles now instead of at the next garbage collection. */
  release(refs: readonly ObjectRef[]): void {
    releaseLeases(this.#segment, [], refs);
  }

  find(name: string): ObjectRef | undefined {
    const target = targetOf(name);
    if (typeof target !== "string") return this.tryBind(target).handle === null ? undefined : target;
    const ref = this.lookUp(name);
    if (ref === undefined) return undefined;
    const code = this.#segment.byRef.retain(ref);
    // The object was freed, or the name rebound, since the lookup.
    if (code === Code.FREED || code === Code.LOST) return this.find(name);
    if (code < 0) throw this.#segment.failure(code, JSON.stringify(name));
    return this.adopt(code);
  }

  contains(given: Target): boolean {
    const target = targetOf(given, this.#home);
    if (typeof target === "string") return this.lookUp(target) !== undefined;
    const code = this.#segment.byRef.state(this.tryBind(target));
    if (code === Code.NOT_SEALED || code === Code.FREED || code === Code.LOST) return false;
    if (code < 0) throw this.#segment.failure(code, formatTarget(target));
    return true;
  }

  free(target: Target): boolean {
    const code = this.tryCall(target, this.#segment.byRef.free);
    if (code === Code.NOT_FOUND || code === Code.FREED || code === Code.LOST) return false;
    if (code < 0) throw this.#segment.failure(code, formatTarget(target));
    return true;
  }

  /**
   * Calls a core function on the target's current object and returns its code, or NOT_FOUND for an unbound name. If
   * `bind` is true, a foreign ref is bound to this store first.
   */
  tryCall(given: Target, call: (ref: RefId) => number, bind = true): number {
    const target = targetOf(given, this.#home);
    for (;;) {
      const named = typeof target === "string";
      const ref = named ? this.lookUp(target) : bind ? this.tryBind(target) : this.#check(target);
      if (ref === undefined) return Code.NOT_FOUND;
      const code = call(ref);
      // The name was rebound between the two calls: look it up again.
      if (!named || (code !== Code.FREED && code !== Code.LOST)) return code;
    }
  }

  /** Like `tryCall`, but throws if the code is negative. */
  call(target: Target, call: (ref: RefId) => number, bind = true): number {
    const code = this.tryCall(target, call, bind);
    if (code < 0) throw targetFailure(this.#segment, code, target);
    return code;
  }

  #check(ref: ObjectRef): ObjectRef {
    if (isRef(ref)) return ref;
    if (isOfOtherCopy(ref, ObjectRef.prototype)) {
      const what = `${ref} is a ref from another copy of plasmid-store`;
      throw new InvalidArgumentError(
        what,
        { store: this.#segment.name },
        `pass it as a string: String(ref). ${PEERS_ADVICE}`,
      );
    }
    throw new InvalidArgumentError(
      `neither an ObjectRef nor a name: ${showValue(ref)}`,
      { store: this.#segment.name },
      "pass a ref from put() or ObjectRef.parse(), or the object's name",
    );
  }
}

/** A frozen ref cannot store a handle, so an unfrozen copy (its twin) holds the handle while the ref is alive. */
const twins = new WeakMap<ObjectRef, ObjectRef>();

function twinOf(ref: ObjectRef): ObjectRef {
  return twins.getOrInsertComputed(ref, () => ObjectRef.parse(String(ref)));
}
