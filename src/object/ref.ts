import { checkOptions, shown } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { isOfClass, markClass } from "../engine/hot-reload.ts";
import type { CachedViews } from "./cached-views.ts";
import { CLONE_GUARD, type CloneGuard } from "./clone-guard.ts";

/** The functions of a store that its refs call. */
export interface RefHome {
  /** Name of the store. */
  readonly name: string;
  /** True after the store was closed here, which ends its handles. */
  readonly closed: boolean;
  /** Pins the object. */
  pin(target: ObjectRef): void;
  /** Pins the object with options. Returns the name of the pin. */
  pinFor(target: ObjectRef, options: ExportOptions): PinName;
  /** Pins the object once for all JSON of this process. */
  pinForJson(target: ObjectRef): void;
  /** Where the object was made, if the store is a node of a cluster. */
  originOf(target: ObjectRef): Origin | undefined;
  /** Ends what the ref keeps. */
  release(target: ObjectRef): void;
}

/** The place where an object was made. Other nodes fetch it from there. */
export interface Origin {
  /** The number of the node, as 16 hexadecimal digits. */
  readonly node: string;
  /** The object's slot there. */
  readonly slot: number;
  /** The store does not know of another node. */
  readonly isHere?: boolean;
}

/** The origins of parsed refs that do not belong to a store yet. A field would make every ref larger. */
const parsedOrigins = new WeakMap<ObjectRef, Origin>();

/** Returns the origin in the text from which the ref was parsed. */
export function parsedOriginOf(ref: ObjectRef): Origin | undefined {
  return parsedOrigins.get(ref);
}

/**
 * The life of the pin of an exported ref. With both options, the first end counts.
 *
 * @example `const text = ref.export({ ttlMs: 60_000, owner: "process" });`
 */
export interface ExportOptions {
  /** The pin ends after this many milliseconds. Default: no limit. */
  ttlMs?: number;
  /** `"process"`: the pin ends when this process ends for any reason, or closes the store. Default: it outlives the process. */
  owner?: "process";
}

const EXPORT_OPTION_NAMES = new OptionNames<ExportOptions>("export", { ttlMs: 1, owner: 1 });

/** The part of an exported text that names one pin: its slot, and two words of its id. */
export type PinName = readonly [slot: number, first: number, second: number];

const TEXT =
  /^plasmid:([0-9a-f]{8})([0-9a-f]{8})([0-9a-f]{8})([0-9a-f]{8})@([0-9]{1,10})(?:\/([0-9a-f]{16}))?(?:!([0-9]{1,10})\.([0-9a-f]{8})([0-9a-f]{8}))?$/;
/** Names of objects are as a rule shorter. */
const SHORTEST_TEXT = "plasmid:".length + 32 + "@0".length;
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/** The engine writes the digits of bytes five times as fast as those of four numbers. */
const idBytes = new Uint8Array(16);
const idWords = new DataView(idBytes.buffer);

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}

/**
 * A reference to one object, for ever. As long as the program has a ref that belongs to a store, its object is not evicted. Refs can be
 * part of other values, which then keep the object. `export()` turns a ref into text for another process. `using` ends what a ref keeps
 * with its block.
 *
 * @example
 * ```ts
 * const ref: ObjectRef<Float64Array> = store.put(rows);
 * store.put({ rows: ref, label: "raw" }, { name: "raw" }); // keeps the rows, too
 * ```
 */
export class ObjectRef<T = unknown> implements Disposable {
  /** The type of the object's value. The field is never set. */
  declare readonly value?: T;
  /** @internal The views of an earlier get, which the next one returns again. The first property, so that structured clone warns. */
  cachedViews: CachedViews | CloneGuard;
  /** @internal The probable slot of the object in its table. */
  slot: number;
  /** @internal The words of the id, as signed numbers. */
  readonly a: number;
  /** @internal */
  readonly b: number;
  /** @internal */
  readonly c: number;
  /** @internal */
  readonly d: number;
  /** @internal The collection of this buffer ends the handle. Null: this ref does not keep its object. */
  handle: ArrayBuffer | null;
  /** @internal The store to which the ref belongs. */
  home: RefHome | null;

  /** @internal Programs get refs from stores and from `ObjectRef.parse`. */
  constructor(
    slot: number,
    a: number,
    b: number,
    c: number,
    d: number,
    handle: ArrayBuffer | null,
    home: RefHome | null,
  ) {
    this.cachedViews = CLONE_GUARD;
    this.slot = slot;
    this.a = a;
    this.b = b;
    this.c = c;
    this.d = d;
    this.handle = handle;
    this.home = home;
  }

  /**
   * Returns the ref of an exported text. The ref keeps its object from its first use with a store on. `store.parse` returns one that
   * keeps its object at once.
   *
   * @throws InvalidArgumentError if the text is not that of a ref.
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
   * Pins the object, and returns text for `ObjectRef.parse` in any process. The text is valid until `unpin` or `free`. With options, the
   * pin ends by itself, or when a reader replaces it by a ref: `store.parse(text, { adopt: true })`.
   *
   * @throws InvalidArgumentError if the ref does not belong to a store yet; FreedError, ObjectLostError; with options TableFullError.
   * @example `const text = ref.export({ ttlMs: 60_000 }); // "plasmid:…"`
   */
  export(options?: ExportOptions): string {
    checkOptions(options, "{ ttlMs: 60_000 }", EXPORT_OPTION_NAMES);
    const home = homeOf(this);
    if (options?.ttlMs === undefined && options?.owner === undefined) {
      home.pin(this);
      return this.toString();
    }
    const [slot, first, second] = home.pinFor(this, options);
    return `${this}!${slot >>> 0}.${hex(first)}${hex(second)}`;
  }

  /**
   * Returns the text for JSON. All JSON of a process shares one pin per object. After the process has ended or closed the store, the object
   * stays until nothing else can be evicted or spilled. `export` returns text that is valid in any case.
   *
   * @throws the errors of `export`.
   * @example `const json = JSON.stringify({ features: ref });`
   */
  toJSON(): string {
    homeOf(this).pinForJson(this);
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
   * Returns the text without pinning the object. The text is valid as long as something else keeps the object. In a cluster it also names
   * the node that has the object.
   *
   * @example
   * ```ts
   * console.log(`${ref}`); // "plasmid:…"
   * ```
   */
  toString(): string {
    const origin = this.home === null || this.home.closed ? parsedOriginOf(this) : this.home.originOf(this);
    return origin === undefined ? localText(this) : `plasmid:${idText(this)}@${origin.slot}/${origin.node}`;
  }

  /**
   * Ends what this ref keeps: at the end of its block with `using`, instead of at a garbage collection. The ref still names its object, and
   * can be used as long as something else keeps that. Other refs to the object keep it. A second call does nothing.
   *
   * @example
   * ```ts
   * {
   *   using ref = store.put(rows, { name: "rows", replace: true });
   * } // only the name refers to the object now
   * ```
   */
  [Symbol.dispose](): void {
    if (this.handle !== null) this.home?.release(this);
  }

  /** Returns the text for console.log, without pinning the object. */
  [INSPECT](): string {
    return `ObjectRef(${this.toString()})`;
  }

  get [Symbol.toStringTag](): string {
    return "ObjectRef";
  }
}

/** The id as 32 hexadecimal digits. */
export function idText({ a, b, c, d }: Pick<ObjectRef, "a" | "b" | "c" | "d">): string {
  idWords.setInt32(0, a);
  idWords.setInt32(4, b);
  idWords.setInt32(8, c);
  idWords.setInt32(12, d);
  return idBytes.toHex();
}

/** The text that lists of this store's objects have, without a node. */
export function localText(ref: ObjectRef): string {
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
    `this is not the text of an ObjectRef: ${shown(text)}`,
    {},
    "Pass the result of ref.export().",
  );
}

/** A ref, a Buffer or the result of `String#match` stands for its text. */
function isTextLike(value: unknown): boolean {
  return isRef(value) || value instanceof String || value instanceof Buffer || Array.isArray(value);
}

/** Is this the text of a ref? Then it is never a name. */
export function isRefText(text: string): boolean {
  return text.length >= SHORTEST_TEXT && TEXT.test(text);
}

/** Returns the name of the pin in an exported text, if it has one. @throws InvalidArgumentError if the text is not that of a ref. */
export function pinNameOf(text: string): PinName | undefined {
  const [slot, first, second] = matchText(text).slice(7);
  if (slot === undefined) return undefined;
  return [Number(slot) | 0, Number.parseInt(first!, 16) | 0, Number.parseInt(second!, 16) | 0];
}

markClass(ObjectRef.prototype, "ObjectRef");

/** Whether a value is a ref, also one of an earlier load of this package. */
export function isRef(value: unknown): value is ObjectRef {
  return isOfClass(value, ObjectRef.prototype);
}

// The codec recognizes refs by this mark.
Object.defineProperty(ObjectRef.prototype, Symbol.for("plasmid.ref"), { value: true });
