import { isBlobState } from "../../runtime/values/native-class.ts";
import { accepts, currentClass, engineClass, getterOf, isPolyfill } from "../classes/intrinsics.ts";
import { UnsupportedValue } from "../classes/unsupported-reasons.ts";
import { type Builtin, type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";

const EngineBlob = engineClass<typeof Blob>("Blob");
const EngineFile = engineClass<typeof File>("File");
const readBytes = EngineBlob.prototype.arrayBuffer;
const typeOfBlob = getterOf<Blob, string>(EngineBlob.prototype, "type");
const nameOfFile = getterOf<File, string>(EngineFile.prototype, "name");
const timeOfFile = getterOf<File, number>(EngineFile.prototype, "lastModified");

const AWAIT_BLOB = "await encodeAsync() or putAsync(), or its bytes()";

/** Supplies the bytes of Blobs, which can only be read asynchronously. Callers set one as `encoder.attachment`. */
export abstract class BlobSource {
  /** Returns the bytes of a Blob, or a placeholder if they have not been read yet. */
  abstract bytesOf(blob: Blob): Uint8Array<ArrayBuffer>;
  /** Records that `clone` is a copy of the Blob for which `bytesOf` returned `placeholder`. */
  abstract link(clone: Blob, placeholder: Uint8Array): void;
}

/** A Blob or File: `[type, name, lastModified, bytes]`. The middle two are null for a Blob. */
export const blob: Composite<Blob> & Builtin<Blob> = {
  ...fixedFields(c.EXT_BLOB, 4),
  label: "Blob",
  mutators: [],
  contents: () => null,
  text: () => null,
  prototypes: [...new Set([EngineBlob.prototype, EngineFile.prototype])],
  isInstance: value => accepts(typeOfBlob, value),
  owns: (value, key) => isPolyfill(EngineBlob, value) || isBlobState(value as Blob, key),

  fields(value, encoder) {
    const blobs = encoder.attachment;
    if (!(blobs instanceof BlobSource))
      throw new UnsupportedValue(`its bytes can only be read asynchronously; ${encoder.advice?.blob ?? AWAIT_BLOB}`);
    return [...describeBlob(value), blobs.bytesOf(value)];
  },

  create([type, name, lastModified, bytes]) {
    if (typeof type !== "string" || !(bytes instanceof Uint8Array)) return null;
    const data = bytes as Uint8Array<ArrayBuffer>;
    if (name === null && lastModified === null) return new (currentClass(EngineBlob, "arrayBuffer"))([data], { type });
    if (typeof name !== "string" || typeof lastModified !== "number") return null;
    return new (currentClass(EngineFile, "arrayBuffer"))([data], name, { type, lastModified });
  },
};

/** Returns a Blob's metadata. In Bun, Blob and File share one prototype. */
function describeBlob(value: Blob): readonly [type: string, name: string | null, lastModified: number | null] {
  if (isPolyfill(EngineBlob, value)) {
    const { type, name, lastModified } = value as File;
    return typeof name === "string" ? [type, name, lastModified] : [type, null, null];
  }
  const type = typeOfBlob.call(value);
  return value instanceof EngineFile ? [type, nameOfFile.call(value), timeOfFile.call(value)] : [type, null, null];
}

/** Reads a Blob's bytes. Honors a subclass's `arrayBuffer` method, but not an own property of that name. */
export function bytesOfBlob(value: Blob): Promise<ArrayBuffer> {
  return Object.hasOwn(value, "arrayBuffer") ? readBytes.call(value) : value.arrayBuffer();
}
