import type { OpaqueValue } from "../codec/index.ts";

/** The extension type code with which the codec encodes a class instance (see docs/internals/format.md). */
const INSTANCE = 41;

/** Returns the properties or collection entries of an object whose class is not registered in this process. */
export function opaqueParts({ type, class: name, parts }: OpaqueValue): unknown {
  if (type !== INSTANCE) {
    const rest = parts.filter(part => part !== name);
    return rest.length === 1 ? rest[0] : rest;
  }
  // An instance's `parts` are a nil, its class, and then alternating keys and values.
  const keys = parts.filter((_, i) => i >= 2 && i % 2 === 0);
  return Object.fromEntries(keys.map((key, i) => [key, parts[2 * i + 3]]));
}
