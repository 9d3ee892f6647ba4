import { attempt } from "../base/attempt.ts";
import { isObject } from "./classes/intrinsics.ts";
import { customOf } from "./classes/serializers.ts";
import { nativeAncestor } from "./classes/unsupported-reasons.ts";
import { decode } from "./decode.ts";
import { encode } from "./encode.ts";
import { Encoder, type EncoderOptions } from "./encoder.ts";
import { ErrorCopier } from "./graph/error-copier.ts";
import { isHintKey, missedHints } from "./registry/hints.ts";
import { isOrigin } from "./types/error.ts";

/**
 * Returns a copy of a thrown value that an encoder with these options accepts. Never throws.
 *
 * The copy keeps messages, stacks, causes, `errors`, other properties and cycles, at any depth. An error of an
 * unregistered class becomes one of the nearest built-in class, with the values of its inherited properties; other
 * instances of such classes become plain objects. Properties that cannot be encoded, such as functions and sockets, are
 * omitted. If an object loses its `toJSON`, the properties that this hid become non-enumerable.
 * A reader that has loaded an exported class restores it from a hint. Buffers are shared with the original.
 */
export function encodableError(thrown: unknown, options?: EncoderOptions): unknown {
  const encoder = new Encoder({ ...options, plainErrors: false });
  return new ErrorCopier(encoder, { usesJson: false, hintsClasses: true }).run(thrown);
}

/**
 * Like `encodableError`, but only if a reader that has the same classes loses nothing: no class, property or hidden
 * state, at any depth.
 */
export function losslessError(thrown: unknown): { readonly copy: unknown } | undefined {
  // A reader need not have a class that this process lacked too.
  const copying = { usesJson: false, hintsClasses: true, dropsHints: true };
  const copy = new ErrorCopier(new Encoder({ plainErrors: false }), copying).run(thrown);
  const options = { automaticNames: true };
  return attempt(() => hasAllOf(decode(encode(copy, options), options), thrown)) ? { copy } : undefined;
}

/** Returns what `read` has decoded, unless an error or an object in one has stayed plain for lack of its class. */
export function withAllClasses<T>(read: () => T): T | undefined {
  const { count } = missedHints;
  const value = read();
  return missedHints.count === count ? value : undefined;
}

function hasAllOf(decoded: unknown, thrown: unknown): boolean {
  const pairs: [unknown, unknown][] = [[decoded, thrown]];
  const seen = new Set<object>();
  for (const [copy, original] of pairs) {
    if (Object.is(copy, original)) continue;
    if (!isObject(copy) || !isObject(original)) return false;
    if (Object.getPrototypeOf(copy) !== Object.getPrototypeOf(original)) return false;
    if (seen.has(original) || customOf(original) !== null) continue;
    seen.add(original);
    if (original instanceof Map || original instanceof Set) pairs.push([[...(copy as Set<unknown>)], [...original]]);
    // The other built-in objects are encoded whole, or not at all.
    else if (nativeAncestor(original) !== null && !(original instanceof Error || Array.isArray(original))) continue;
    for (const key of Reflect.ownKeys(original))
      if (!isOrigin(original, key) && !isHintKey(key)) pairs.push([Reflect.get(copy, key), Reflect.get(original, key)]);
  }
  return true;
}
