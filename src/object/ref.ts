import { checkOptions, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import type { Duration } from "../base/units/duration.ts";
import {
  BORROW_REFERENCE,
  DESCRIBE_REFERENCE,
  RETAIN_REFERENCE,
  type ReferenceTarget,
} from "../codec/wire/constants.ts";
import { DEAD_ID_WORD } from "../native/code.ts";
import { type PinName, REF_WORDS, type RefId } from "../native/ref-id.ts";
import { isOfClass, markClass } from "../runtime/modules/hot-reload.ts";

/** The functions of a store that its refs call. */
export interface RefHome {
  /** Name of the store. */
  readonly name: string;
  /** True once this process has closed the store, which releases all handles. */
  readonly closed: boolean;
  /** Pins the object. */
  pin(target: ObjectRef): void;
  /** Adds a pin that ends as `options` specify, and returns what identifies that pin. */
  pinFor(target: ObjectRef, options: ExportOptions): PinName;
  /** Where the object was created, if the store is a node of a cluster. */
  originOf(target: ObjectRef): Origin | undefined;
  /** Gives a ref that has no store yet a hold on its object, unless that was freed or lost. */
  retain(target: ObjectRef): void;
  /** Estimates the size of the object and of what it contains. Returns 0 if the store cannot be read. */
  heldBytes(target: ObjectRef): number;
  /** Releases the ref's hold on its object. */
  release(target: ObjectRef): void;
}

/** Is notified when the application uses or releases a ref. */
export interface RefWatcher {
  /** Whether the ref was released after its call had ended. */
  readonly hasEnded: boolean;
  /** The ref is being read, or passed on to where it can be read. */
  onUse(): void;
  /** The ref is about to be released. */
  onDispose(): void;
  /** A wait for `targets`, of which the ref is the first with a watcher, has failed. */
  onFailedWait(targets: readonly unknown[], error: unknown): void;
}

/** The first watcher among these targets. */
export function watcherOf(targets: readonly unknown[]): RefWatcher | undefined {
  for (const target of targets) if (isRef(target) && target.watcher !== null) return target.watcher;
  return undefined;
}

/** Where an object was created. Other nodes fetch it from there. */
export interface Origin {
  /** The node id, as 16 hexadecimal digits. */
  readonly node: string;
  /** The object's slot on that node. */
  readonly slot: number;
  /** True if the object was created on this node, or the store does not know where it came from. */
  readonly isHere?: boolean;
}

/** The `Origin` of each parsed ref that has no store yet. Not a field, because that would make every ref larger. */
const parsedOrigins = new WeakMap<ObjectRef, Origin>();

/** Keeps the original of each borrowed ref, and so its object, alive. */
const lenders = new WeakMap<ObjectRef, ObjectRef>();

/** Returns the node and slot named in the string that the ref was parsed from, if it named a node. */
export function parsedOriginOf(ref: ObjectRef): Origin | undefined {
  return parsedOrigins.get(ref);
}

/**
 * The lifetime of an exported ref's pin. If both options are set, the pin is released by whichever comes first.
 *
 * @example `const text = ref.export({ ttl: 60_000, owner: "process" });`
 */
export interface ExportOptions {
  /** The pin expires after this many milliseconds, or after a time like `"1m"`. Default: no limit. */
  ttl?: Duration;
  /**
   * `"process"`: the pin is released when this process exits, dies or closes the store. Default: it outlives the
   * process.
   */
  owner?: "process";
}

declare const VALUE: unique symbol;

const EXPORT_OPTION_NAMES = new OptionNames<ExportOptions>("export", { ttl: 1, owner: 1 });

const TEXT =
  /^plasmid:([0-9a-f]{8})([0-9a-f]{8})([0-9a-f]{8})([0-9a-f]{8})@([0-9]{1,10})(?:\/([0-9a-f]{16}))?(?:!([0-9]{1,10})\.([0-9a-f]{8})([0-9a-f]{8}))?$/;
/** The length of the shortest ref string. `isRefText` skips its regex for shorter strings, such as most names. */
const MIN_TEXT_LENGTH = "plasmid:".length + 32 + "@0".length;
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/** Scratch space for `idText`: `toHex` is five times as fast as formatting four numbers. */
const idBytes = new Uint8Array(16);
const idWords = new DataView(idBytes.buffer);

/**
 * Each ref has a property with this value, so that structured clone throws instead of turning the ref into a plain object
 * that no store accepts. Node.js quotes the description in its error.
 */
const CLONE_GUARD = Symbol("an ObjectRef: send the text of ref.export({ ttl }), and pass it to store.parse()");

/** The bits of a ref's `#state`, which is one field because each more would make every ref larger. */
const MAY_BE_DEAD = 1;
const DISPOSAL_DEFERRED = 2;
/** The remaining bits count the pending calls that hold the ref. */
const ONE_HOLD = 4;

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}

/**
 * A reference that always identifies the same object. The object stays while a ref bound to a store is alive.
 * A stored value that contains a ref keeps that object alive too. `export()` turns a ref into a string for another
 * process. `using` releases the ref at the end of the block.
 *
 * @example
 * ```ts
 * const ref: ObjectRef<Float64Array> = store.put(rows);
 * store.put({ rows: ref, label: "raw" }, { name: "raw" }); // also keeps the rows alive
 * ```
 */
export class ObjectRef<T = unknown> implements Disposable {
  /** Only carries the type of the value, which `await store.get(ref)` returns. @public */
  declare readonly [VALUE]?: T;
  /** @internal */
  readonly cloneGuard: symbol = CLONE_GUARD;
  /** @internal The object's slot in the table. Only a hint. */
  slot: number;
  /** @internal The words of the id, as signed numbers. */
  readonly a: number;
  /** @internal */
  readonly b: number;
  /** @internal */
  readonly c: number;
  /** @internal */
  readonly d: number;
  // These differ between refs to one object, so they are hidden from deep comparisons.
  #handle: ArrayBuffer | null;
  #home: RefHome | null;
  #state = 0;
  #watcher: RefWatcher | null = null;

  /** @internal Applications get refs from a store or from `ObjectRef.parse`. */
  constructor(
    slot: number,
    a: number,
    b: number,
    c: number,
    d: number,
    handle: ArrayBuffer | null,
    home: RefHome | null,
  ) {
    this.slot = slot;
    this.a = a;
    this.b = b;
    this.c = c;
    this.d = d;
    this.#handle = handle;
    this.#home = home;
  }

  /** @internal Garbage collecting this buffer releases the handle. Null if this ref does not keep its object alive. */
  get handle(): ArrayBuffer | null {
    return this.#handle;
  }

  /** @internal */
  set handle(handle: ArrayBuffer | null) {
    this.#handle = handle;
  }

  /** @internal The store to which the ref belongs. */
  get home(): RefHome | null {
    return this.#home;
  }

  /** @internal */
  set home(home: RefHome | null) {
    this.#home = home;
  }

  /**
   * @internal Whether the ref comes from a stored value or a collection. A put refuses a ref whose object is gone, but
   * accepts such a ref: freeing an object must not keep its containers from being updated, merged or copied.
   */
  get mayBeDead(): boolean {
    return (this.#state & MAY_BE_DEAD) !== 0;
  }

  /** @internal */
  set mayBeDead(mayBeDead: boolean) {
    this.#state = mayBeDead ? this.#state | MAY_BE_DEAD : this.#state & ~MAY_BE_DEAD;
  }

  /** @internal Set for the result of a task or an actor call. */
  get watcher(): RefWatcher | null {
    return this.#watcher;
  }

  /** @internal */
  set watcher(watcher: RefWatcher | null) {
    this.#watcher = watcher;
  }

  /**
   * Parses an exported string. The ref keeps its object alive only from its first use with a store. `store.parse`
   * returns a ref that does so immediately.
   *
   * @throws InvalidArgumentError if the string is not a ref.
   * @example `const ref = ObjectRef.parse<Float64Array>(text);`
   */
  static parse<T = unknown>(text: string): ObjectRef<T> {
    const match = matchText(text);
    const [a, b, c, d] = match.slice(1, 5).map(word => Number.parseInt(word, 16) | 0);
    const ref = new ObjectRef<T>(Number(match[5]) | 0, a!, b!, c!, d!, null, null);
    if (match[6] !== undefined) parsedOrigins.set(ref, { node: match[6], slot: Number(match[5]) });
    return ref;
  }

  /**
   * Pins the object, and returns a string that any process can pass to `ObjectRef.parse`. The string is valid until
   * `unpin` or `free`. With options, the pin is released automatically, or when a reader adopts it with
   * `store.parse(text, { adopt: true })`.
   *
   * @throws InvalidArgumentError if the ref does not belong to a store yet; FreedError, ObjectLostError; with options TableFullError.
   * @example `const text = ref.export({ ttl: 60_000 }); // "plasmid:…"`
   */
  export(options?: ExportOptions): string {
    checkOptions(options, "{ ttl: 60_000 }", EXPORT_OPTION_NAMES);
    const home = homeOf(this);
    if (options?.ttl === undefined && options?.owner === undefined) {
      home.pin(this);
      return this.toString();
    }
    const [slot, first, second] = home.pinFor(this, options);
    return `${this}!${slot >>> 0}.${hex(first)}${hex(second)}`;
  }

  /**
   * Returns the string of `toString`, which does not pin the object. Use `export` for a string that stays valid.
   *
   * @example `const json = JSON.stringify({ features: ref });`
   */
  toJSON(): string {
    return this.toString();
  }

  /**
   * Returns whether both refs are to the same object.
   *
   * @example `console.log(ref.equals(store.parse(ref.toString()))); // true`
   */
  equals(other: ObjectRef): boolean {
    return this.a === other?.a && this.b === other.b && this.c === other.c && this.d === other.d;
  }

  /**
   * Returns the ref as a string, without pinning the object. The string is valid only while something else keeps the
   * object alive. In a cluster it also identifies the node that holds the object.
   *
   * @example
   * ```ts
   * console.log(`${ref}`); // "plasmid:…"
   * ```
   */
  toString(): string {
    this.watcher?.onUse();
    return textOf(this);
  }

  /**
   * Releases this ref's hold on the object now, rather than at garbage collection. The ref remains usable as long as
   * something else, such as another ref, keeps the object alive. Calling it again does nothing. A pending call that was
   * given the ref keeps the object until it settles.
   *
   * @example
   * ```ts
   * {
   *   using ref = store.put(rows, { name: "rows", replace: true });
   * } // only the name holds the object now
   * ```
   */
  [Symbol.dispose](): void {
    if (this.#state < ONE_HOLD) this.#release();
    else this.#state |= DISPOSAL_DEFERRED;
  }

  /** @internal Defers disposal until the matching `endHold`. See `holdRefs`. */
  beginHold(): void {
    this.#state += ONE_HOLD;
  }

  /** @internal */
  endHold(): void {
    this.#state -= ONE_HOLD;
    if ((this.#state & ~MAY_BE_DEAD) !== DISPOSAL_DEFERRED) return;
    this.#state &= MAY_BE_DEAD;
    this.#release();
  }

  #release(): void {
    this.watcher?.onDispose();
    if (this.handle !== null) this.home?.release(this);
  }

  /** @internal Returns a copy with a hold of its own, for a container. */
  [RETAIN_REFERENCE](): ObjectRef {
    const copy = unboundCopyOf(this);
    if (this.home?.closed === false) {
      this.home.retain(copy);
      if (copy.handle !== null) copy.mayBeDead = true;
      // Clear the slot, because nothing holds it: the store could later mistake the dead ref for another store's ref.
      else if (copy.mayBeDead) copy.slot = 0;
    }
    copy.home = this.home;
    return copy;
  }

  /** @internal Returns a copy that relies on this ref's hold. Disposing of the copy releases nothing. */
  [BORROW_REFERENCE](): ObjectRef {
    const copy = unboundCopyOf(this);
    copy.home = this.home;
    lenders.set(copy, this);
    return copy;
  }

  /** @internal */
  [DESCRIBE_REFERENCE](): ReferenceTarget {
    return { id: idText(this), heldBytes: () => this.home?.heldBytes(this) ?? 0 };
  }

  /** Returns the text for console.log, without pinning the object. */
  [INSPECT](): string {
    return `ObjectRef(${textOf(this)})`;
  }

  get [Symbol.toStringTag](): string {
    return "ObjectRef";
  }
}

/**
 * Keeps the refs among `values` from being released until the result is disposed, so that a call that waits is not
 * affected if its caller disposes of them. It needs no call to the core, and so works while the lock is stuck.
 */
export function holdRefs(values: readonly unknown[]): Disposable {
  const refs = values.filter(isRef);
  for (const ref of refs) ref.beginHold();
  return {
    [Symbol.dispose]() {
      for (const ref of refs.splice(0)) ref.endHold();
    },
  };
}

/** A ref to no object. */
export const NO_REF: ObjectRef = new ObjectRef(0, 0, 0, 0, 0, null, null);

/** Reads the ref that is packed at `at`, in signed or unsigned words. Without a `handle` it retains nothing. */
export function refAt(
  words: ArrayLike<number>,
  at = 0,
  home: RefHome | null = null,
  handle: ArrayBuffer | null = null,
): ObjectRef {
  const slot = words[at]! | 0;
  return new ObjectRef(
    slot,
    words[at + 1]! | 0,
    words[at + 2]! | 0,
    words[at + 3]! | 0,
    words[at + 4]! | 0,
    handle,
    home,
  );
}

/** The reverse of `packRefs`. The refs retain nothing. */
export function unpackRefs(words: ArrayLike<number>): ObjectRef[] {
  return Array.from({ length: words.length / REF_WORDS }, (_, i) => refAt(words, i * REF_WORDS));
}

/** Returns another ref to the same object, which retains nothing. With a `slot` of 0, lookups go by the id alone. */
export function weakCopyOf(ref: RefId, home: RefHome | null = null, slot = ref.slot): ObjectRef {
  return new ObjectRef(slot, ref.a, ref.b, ref.c, ref.d, null, home);
}

/** Returns a ref that counts as freed in every store, and that a put accepts. Different refs give different results. */
export function deadCopyOf({ a, b }: Pick<RefId, "a" | "b">): ObjectRef {
  const ref = refAt([0, a, b, DEAD_ID_WORD, DEAD_ID_WORD]);
  ref.mayBeDead = true;
  return ref;
}

function textOf(ref: ObjectRef): string {
  const origin = ref.home === null || ref.home.closed ? parsedOriginOf(ref) : ref.home.originOf(ref);
  return origin === undefined ? localText(ref) : `plasmid:${idText(ref)}@${origin.slot}/${origin.node}`;
}

function unboundCopyOf(ref: ObjectRef): ObjectRef {
  ref.watcher?.onUse();
  const copy = weakCopyOf(ref);
  copy.mayBeDead = ref.mayBeDead;
  const origin = parsedOrigins.get(ref);
  if (origin !== undefined) parsedOrigins.set(copy, origin);
  return copy;
}

/** The id as 32 hexadecimal digits. */
export function idText({ a, b, c, d }: RefId): string {
  idWords.setInt32(0, a);
  idWords.setInt32(4, b);
  idWords.setInt32(8, c);
  idWords.setInt32(12, d);
  return idBytes.toHex();
}

/** The reverse of `idText`. The ref retains nothing, and has slot 0, so lookups go by the id alone. */
export function refOfId(text: string): ObjectRef {
  idBytes.set(Uint8Array.fromHex(text));
  const word = (index: number) => idWords.getInt32(4 * index);
  return new ObjectRef(0, word(0), word(1), word(2), word(3), null, null);
}

/** Returns the ref string without a node id, as it appears in object listings. */
export function localText(ref: RefId): string {
  return `plasmid:${idText(ref)}@${ref.slot >>> 0}`;
}

function homeOf(ref: ObjectRef): RefHome {
  if (ref.home !== null) return ref.home;
  throw new InvalidArgumentError(
    `${ref} does not belong to a store yet`,
    {},
    "Get the ref from store.parse(text), or use it with the store first.",
  );
}

function matchText(text: string): RegExpExecArray {
  const match = typeof text === "string" || isTextLike(text) ? TEXT.exec(text) : null;
  if (match !== null) return match;
  throw new InvalidArgumentError(
    `this is not an ObjectRef string: ${showValue(text)}`,
    {},
    "Pass the result of ref.export().",
  );
}

/** Whether the value is accepted in place of a ref string: a ref, a String, a Buffer or a `String#match` result. */
function isTextLike(value: unknown): boolean {
  return isRef(value) || value instanceof String || value instanceof Buffer || Array.isArray(value);
}

/** Whether a string is a ref. Such a string is never treated as an object name. */
export function isRefText(text: string): boolean {
  return text.length >= MIN_TEXT_LENGTH && TEXT.test(text);
}

/** Returns the pin named in an exported string, if any. @throws InvalidArgumentError if the string is not a ref. */
export function pinNameOf(text: string): PinName | undefined {
  const [slot, first, second] = matchText(text).slice(7);
  if (slot === undefined) return undefined;
  return [Number(slot) | 0, Number.parseInt(first!, 16) | 0, Number.parseInt(second!, 16) | 0];
}

markClass(ObjectRef.prototype, "ObjectRef");

/** Whether a value is a ref, including one created by an earlier load of this package. */
export function isRef(value: unknown): value is ObjectRef {
  return isOfClass(value, ObjectRef.prototype);
}

// The codec recognizes refs by this mark.
Object.defineProperty(ObjectRef.prototype, Symbol.for("plasmid.ref"), { value: true });
