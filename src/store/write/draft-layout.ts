import { isPlainObject, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { kindOfPrototype, TYPED_ARRAYS } from "../../codec/buffers/typed-array.ts";
import { isSerialized } from "../../codec/classes/serializers.ts";
import type { View, ViewConstructor, ViewFactory, Views } from "./draft.ts";

/**
 * Describes a draft's arrays as `[type, length]` pairs by name. Objects may be nested.
 *
 * @example `store.allocate({ id: [Int32Array, 1000], place: { x: [Float32Array, 1000], y: [Float32Array, 1000] } })`
 */
export interface DraftLayout {
  readonly [name: string]: readonly [type: ViewConstructor, length: number] | DraftLayout;
}

/** The views of a layout, under the same names. */
export type ViewsOf<L extends DraftLayout> = {
  [K in keyof L]: L[K] extends readonly [new (length: number) => infer V extends View, number]
    ? V
    : L[K] extends DraftLayout
      ? ViewsOf<L[K]>
      : never;
};

/** Presents several arrays as one array of `length` bytes, so that the code for a single array can allocate them. */
export interface LaidOut {
  readonly type: ViewFactory<Views>;
  readonly length: number;
}

/** All arrays share one buffer, and each is aligned to a cache line. */
const ALIGNMENT = 64;
const MAX_DEPTH = 64;

interface Placement {
  readonly type: ViewConstructor;
  readonly offset: number;
  readonly length: number;
}

type Placements = [name: string, place: Placement | Placements][];

/** Caches the last result of `layOut`. Drafts often repeat a layout, and reusing its `type` avoids re-encoding it. */
let last: (LaidOut & { readonly text: string }) | undefined;

/** Assigns an offset to each array of a layout. @throws InvalidArgumentError if the layout is malformed. */
export function layOut(layout: DraftLayout): LaidOut {
  const places: Placements = [];
  let length = 0;
  let text = "";
  const add = (from: DraftLayout, to: Placements, path: string, depth: number) => {
    if (!isPlainObject(from) || depth > MAX_DEPTH) throw invalid(path, from);
    text += "{";
    for (const [name, field] of Object.entries(from)) {
      const at = path === "" ? name : `${path}.${name}`;
      text += JSON.stringify(name);
      if (!Array.isArray(field)) {
        const nested: Placements = [];
        add(field as DraftLayout, nested, at, depth + 1);
        to.push([name, nested]);
        continue;
      }
      const [type, count] = field as [ViewConstructor, number];
      const kind = typeof type === "function" ? kindOfPrototype(type.prototype as object) : -1;
      if (TYPED_ARRAYS[kind] === undefined || !Number.isSafeInteger(count) || count < 0) throw invalid(at, field);
      // Reject types with a custom serializer: it would read the elements, which are not written yet.
      if (isSerialized(type.prototype as object)) throw invalid(at, field);
      // An empty array occupies no bytes, so any offset will do.
      const offset = count === 0 ? 0 : Math.ceil(length / ALIGNMENT) * ALIGNMENT;
      if (count > 0) length = offset + count * type.BYTES_PER_ELEMENT;
      to.push([name, { type, offset, length: count }]);
      text += `${kind},${count};`;
    }
    text += "}";
  };
  add(layout, places, "", 0);
  if (places.length === 0) throw invalid("", layout);
  if (last?.text !== text) last = { text, length, type: factoryOf(places) };
  return last;
}

/** Returns a constructor that builds all views over one buffer, and is called like a typed array constructor. */
function factoryOf(places: Placements): ViewFactory<Views> {
  const build = (places: Placements, buffer: ArrayBuffer): Views => {
    const views = places.map(([name, place]) => {
      if (Array.isArray(place)) return [name, build(place, buffer)];
      // A sealed or aborted draft has an empty buffer.
      const { type, offset, length } = place;
      return [name, buffer.byteLength === 0 ? new type(buffer) : new type(buffer, offset, length)];
    });
    return Object.fromEntries(views) as Views;
  };
  function Layout(source: ArrayBuffer | number): Views {
    return build(places, typeof source === "number" ? new ArrayBuffer(source) : source);
  }
  Object.defineProperty(Layout, "name", { value: `{ ${places.map(([name]) => name).join(", ")} }` });
  return Object.assign(Layout, { BYTES_PER_ELEMENT: 1 }) as unknown as ViewFactory<Views>;
}

function invalid(path: string, value: unknown): InvalidArgumentError {
  const place = path === "" ? "the layout of the draft" : `the part ${JSON.stringify(path)} of the draft's layout`;
  return new InvalidArgumentError(
    `${place} is ${Array.isArray(value) ? `[${value.map(nameOf).join(", ")}]` : nameOf(value)}`,
    {},
    "Pass a typed array constructor and a length for each name: { x: [Float64Array, 1000] }.",
  );
}

function nameOf(value: unknown): string {
  if (typeof value === "function") return value.name;
  return typeof value === "object" && value !== null ? "an object without arrays" : showValue(value);
}
