import { AlreadySealedError, DraftBusyError, NotDraftError } from "../../base/errors.ts";
import type { Segment } from "../../native/segment.ts";
import { ObjectRef } from "../../object/ref.ts";
import { type PutCondition, setCondition } from "./put-condition.ts";

/**
 * A typed array over an ArrayBuffer.
 *
 * @example `const view: View = new Float64Array(10);`
 */
export type View =
  | Int8Array<ArrayBuffer>
  | Uint8Array<ArrayBuffer>
  | Uint8ClampedArray<ArrayBuffer>
  | Int16Array<ArrayBuffer>
  | Uint16Array<ArrayBuffer>
  | Int32Array<ArrayBuffer>
  | Uint32Array<ArrayBuffer>
  | Float16Array<ArrayBuffer>
  | Float32Array<ArrayBuffer>
  | Float64Array<ArrayBuffer>
  | BigInt64Array<ArrayBuffer>
  | BigUint64Array<ArrayBuffer>;

/**
 * The constructor of a view.
 *
 * @example
 * ```ts
 * const type: ViewConstructor = Float64Array;
 * store.allocate(type, 10).seal();
 * ```
 */
export interface ViewConstructor<V extends View = View> {
  readonly name: string;
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBuffer, byteOffset?: number, length?: number): V;
  new (length: number): V;
}

/**
 * Named typed arrays over one ArrayBuffer.
 *
 * @example `const views: Views = { x: new Float64Array(10), place: { y: new Int32Array(10) } };`
 */
export interface Views {
  readonly [name: string]: View | Views;
}

/** Makes the view of a draft over its buffer. */
export interface ViewMaker<V extends View | Views = View | Views> {
  readonly name: string;
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBuffer): V;
  new (length: number): V;
}

/** The functions of the store that a draft calls. */
export interface DraftHome {
  readonly segment: Segment;
  /** The ref for the handle `token`. Its words are in the exchange. */
  adopt(token: number): ObjectRef;
  /** Takes a handle on the object of these words. */
  hold(words: Int32Array): ObjectRef;
  /** The draft has ended. */
  ended(token: number): void;
}

/**
 * An object being built in place. Write into `view`, then `seal()`: no byte is copied. A draft left unsealed by `using`, or
 * dropped, is aborted.
 *
 * The view's memory is given to no other object before the garbage collector finds that nobody has the view any more: native code may
 * still work on it.
 *
 * @example
 * ```ts
 * using draft = store.allocate(Float32Array, 1000, { name: "frame" });
 * draft.view.fill(0.5);
 * draft.seal();
 * ```
 */
export class Draft<V extends View | Views = View> implements Disposable {
  readonly #home: DraftHome;
  /** @internal */
  readonly token: number;
  /** @internal Returns the condition under which the seal rebinds the name. */
  condition: (() => PutCondition) | undefined;
  readonly #words: Int32Array;
  readonly #type: ViewMaker<V>;
  /** The view's buffer. The draft ends when it is collected, or the buffer that replaced it when it was detached. */
  #buffer: ArrayBuffer | null;
  #state: "open" | "sealed" | "aborted" = "open";
  #detached = false;
  /** The program has the view, so nothing tells when its work on it ends. Otherwise nobody can write, and the core seals first. */
  #escaped = false;
  /** Undefined after the end. The empty view that the program then gets is made when it asks for it. */
  #view: V | undefined;
  #ref: ObjectRef<V> | undefined;

  /** @internal Made by `store.allocate`. `buffer` ends the draft. It is the view's buffer, unless that is empty. */
  constructor(
    home: DraftHome,
    token: number,
    words: Int32Array,
    type: ViewMaker<V>,
    buffer: ArrayBuffer,
    view: V = new type(buffer),
  ) {
    this.#home = home;
    this.token = token;
    this.#words = words;
    this.#type = type;
    this.#view = view;
    this.#buffer = buffer;
  }

  /** @internal The text of the ref, without taking a handle. */
  get text(): string {
    const [slot, a, b, c, d] = this.#words;
    return new ObjectRef(slot!, a!, b!, c!, d!, null, null).toString();
  }

  /** The array to fill, or the arrays by their names. Once the draft is sealed or aborted, their length is 0. */
  get view(): V {
    this.#escaped = true;
    return this.#view ?? this.#emptyView();
  }

  /**
   * @internal As `view`, for code that keeps no view and starts no work that outlives the draft. At the end, its memory is free at once,
   * instead of at a garbage collection.
   */
  get ownView(): V {
    return this.#view ?? this.#emptyView();
  }

  /**
   * The object's ref. Before the seal, a get of it waits.
   *
   * @throws ObjectLostError if the draft was aborted before anyone asked for the ref.
   */
  get ref(): ObjectRef<V> {
    this.#ref ??= this.#home.hold(this.#words) as ObjectRef<V>;
    return this.#ref;
  }

  /** True once sealed. */
  get sealed(): boolean {
    return this.#state === "sealed";
  }

  /**
   * Makes the object readable and unchangeable, and detaches the view. All writing must be done by then, that of native code included.
   *
   * @throws DraftBusyError if the view can't be detached (its buffer was moved, or input or output is in flight): nothing has
   * changed then. NameTakenError: the view is detached, and `seal` may be called again when the name is free.
   * AlreadySealedError, NotDraftError.
   * @example
   * ```ts
   * using draft = store.allocate(Float32Array, 1000);
   * const ref = draft.seal();
   * ```
   */
  seal(): ObjectRef<V> {
    const { segment } = this.#home;
    if (this.#state === "sealed") throw new AlreadySealedError("the draft was sealed already", this.#context());
    if (this.#state === "aborted") throw new NotDraftError("the draft was aborted", this.#context());
    if (this.#escaped) this.#detach();
    setCondition(segment, this.condition?.());
    const token = segment.core.plasmid_seal(segment.at, this.token);
    if (token < 0) this.#failSeal(token);
    // A ref that was disposed before the seal keeps nothing.
    if (this.#ref === undefined || this.#ref.handle === null) this.#ref = this.#home.adopt(token) as ObjectRef<V>;
    else segment.core.plasmid_forget(segment.at, token);
    this.#end("sealed");
    return this.#ref;
  }

  /**
   * Drops the draft. Pending gets of it fail with ObjectLostError. A second call does nothing. If the view's buffer was transferred, this
   * happens when it is collected.
   *
   * @throws DraftBusyError if input or output on the view is in flight; AlreadySealedError.
   * @example
   * ```ts
   * const draft = store.allocate(Float32Array, 1000);
   * draft.abort();
   * ```
   */
  abort(): void {
    if (this.#state === "sealed") throw new AlreadySealedError("the draft was sealed already", this.#context());
    if (this.#state === "aborted") return;
    // A buffer that was transferred cannot come back. The draft ends when the last view of it is collected.
    if (this.#escaped && !this.#detached && this.#buffer!.detached) this.#leave();
    else {
      if (this.#escaped) this.#detach();
      this.#abort();
    }
  }

  /** Aborts the draft if it is not sealed. One whose view can't be detached is aborted when the view is collected. */
  [Symbol.dispose](): void {
    if (this.#state !== "open") return;
    try {
      if (this.#escaped) this.#detach();
    } catch {
      this.#leave();
      return;
    }
    this.#abort();
  }

  /** Leaves the end of the draft to the collector, because somebody may still write to its view. */
  #leave(): void {
    this.#state = "aborted";
    this.#buffer = null;
    this.#home.ended(this.token);
  }

  #abort(): void {
    const { segment } = this.#home;
    // A closed or destroyed store has aborted the draft already.
    segment.core.plasmid_abort(segment.at, this.token);
    this.#end("aborted");
    segment.core.plasmid_drain(segment.at);
  }

  /** The draft continues without its view. Nobody has one that `seal` did not detach. */
  #failSeal(code: number): never {
    const error = this.#home.segment.failure(code, this.#text());
    this.#view = undefined;
    throw error;
  }

  // The core has sealed or aborted the draft, and a view that the program has is detached. This object must not keep its memory.
  #end(state: "sealed" | "aborted"): void {
    this.#state = state;
    if (!this.#detached) this.#home.segment.detachAndRelease(this.#buffer!);
    this.#buffer = null;
    this.#view = undefined;
    this.#home.ended(this.token);
  }

  #emptyView(): V {
    const nothing = new ArrayBuffer(0);
    this.#view = new this.#type(nothing);
    nothing.transfer();
    return this.#view;
  }

  #detach(): void {
    if (this.#detached) return;
    const buffer = this.#buffer!;
    const { segment } = this.#home;
    if (buffer.detached) throw new DraftBusyError("the draft's buffer was moved away", this.#context());
    this.#detached = segment.detach(buffer, segment.contextOf(this.token));
    if (!this.#detached) throw new DraftBusyError("the draft's view is in use", this.#context());
  }

  #text(): string {
    return `${this.#type.name} draft in slot ${this.#words[0]}`;
  }

  #context() {
    return { store: this.#home.segment.name, object: this.#text() };
  }
}
