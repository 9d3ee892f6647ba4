import { TYPED_ARRAYS } from "../codec/buffers/typed-array.ts";
import { CLONE_GUARD } from "./clone-guard.ts";
import type { ObjectRef } from "./ref.ts";

/** The most in-band bytes that are kept of an object. */
const INBAND_BYTES = 4096;
/** The most objects that a store's cache remembers. */
const CACHED_OBJECTS = 1024;

/** The typed arrays that a value may be as a whole. */
const WHOLE = new Map(TYPED_ARRAYS.map(type => [type.prototype, type]));

/**
 * The result of a get of a large object for the next one: the in-band bytes, and weak references to the buffers. While somebody uses the
 * buffers, the next get decodes over them again. It takes no lease, because the buffers have one.
 */
export class CachedViews {
  /** A ref has its views as the first property. */
  readonly clone = CLONE_GUARD;
  readonly slot: number;
  readonly a: number;
  readonly b: number;
  readonly c: number;
  readonly d: number;
  readonly inband: Uint8Array;
  /** `Segment.privatized` when the buffers were leased. If it has grown since, they may show what this process wrote to them. */
  readonly privatized: number;
  readonly #first: WeakRef<ArrayBuffer>;
  readonly #more: WeakRef<ArrayBuffer>[] | null;
  // The type, if the value is one typed array: then it is made again without decoding.
  #type: (typeof TYPED_ARRAYS)[number] | null = null;
  #byteOffset = 0;
  #length = 0;

  constructor(ref: ObjectRef, inband: Uint8Array, buffers: readonly ArrayBuffer[], privatized: number) {
    this.slot = ref.slot;
    this.a = ref.a;
    this.b = ref.b;
    this.c = ref.c;
    this.d = ref.d;
    this.inband = inband;
    this.privatized = privatized;
    this.#first = new WeakRef(buffers[0]!);
    this.#more = buffers.length === 1 ? null : buffers.slice(1).map(buffer => new WeakRef(buffer));
  }

  /** True if an object of this shape is worth remembering. */
  static fits(inbandBytes: number, buffers: number, references: number): boolean {
    return inbandBytes <= INBAND_BYTES && buffers > 0 && references === 0;
  }

  /** Remembers the type and length of the decoded value if it is one typed array over the buffer. */
  learn(value: unknown): void {
    if (this.#more !== null || !ArrayBuffer.isView(value)) return;
    const type = WHOLE.get(Object.getPrototypeOf(value));
    if (type === undefined || value.buffer !== this.#first.deref()) return;
    this.#type = type;
    this.#byteOffset = value.byteOffset;
    this.#length = (value as Uint8Array).length;
  }

  /** A new typed array if the value is one, and its buffer lives and was not moved away; otherwise null. */
  view(): unknown {
    const type = this.#type;
    if (type === null) return null;
    const buffer = this.#first.deref();
    if (buffer === undefined || buffer.detached) return null;
    // The compiler inlines the allocation only for a constructor that it knows by name.
    if (type === Float64Array) return new Float64Array(buffer, this.#byteOffset, this.#length);
    if (type === Float32Array) return new Float32Array(buffer, this.#byteOffset, this.#length);
    if (type === Uint8Array) return new Uint8Array(buffer, this.#byteOffset, this.#length);
    if (type === Int32Array) return new Int32Array(buffer, this.#byteOffset, this.#length);
    return new type(buffer, this.#byteOffset, this.#length);
  }

  /** The buffers if all of them live and none was moved away; otherwise null. */
  buffers(): ArrayBuffer[] | null {
    const first = this.#first.deref();
    if (first === undefined || first.detached) return null;
    const buffers = [first];
    if (this.#more === null) return buffers;
    for (const more of this.#more) {
      const buffer = more.deref();
      if (buffer === undefined || buffer.detached) return null;
      buffers.push(buffer);
    }
    return buffers;
  }
}

/** The cached views of a store by slot. The oldest entry goes when there are too many. */
export class ViewCache {
  readonly #bySlot = new Map<number, CachedViews>();

  /** The views of the object whose ref is in `words`, or null. */
  find(words: Int32Array): CachedViews | null {
    const views = this.#bySlot.get(words[0]!);
    if (views === undefined) return null;
    const same = views.a === words[1] && views.b === words[2] && views.c === words[3] && views.d === words[4];
    if (!same) this.#bySlot.delete(words[0]!);
    return same ? views : null;
  }

  add(views: CachedViews): void {
    this.#bySlot.delete(views.slot);
    if (this.#bySlot.size >= CACHED_OBJECTS) {
      this.#bySlot.delete(this.#bySlot.keys().next().value!);
    }
    this.#bySlot.set(views.slot, views);
  }

  clear(): void {
    this.#bySlot.clear();
  }
}
