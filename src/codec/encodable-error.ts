import { Encoder, type EncoderOptions } from "./encoder.ts";
import { ErrorCopier } from "./graph/error-copier.ts";

/**
 * Returns a copy of a thrown value that an encoder with these options accepts. Never throws.
 *
 * The copy keeps messages, stacks, causes, `errors`, other properties and cycles, at any depth. An error of an
 * unregistered class becomes one of the nearest built-in class, with the values of its inherited properties; other
 * instances of such classes become plain objects. Properties that cannot be encoded, such as functions and sockets, are
 * omitted. A reader that has loaded an exported class restores it from a hint. Buffers are shared with the original.
 */
export function encodableError(thrown: unknown, options?: EncoderOptions): unknown {
  return new ErrorCopier(new Encoder({ ...options, plainErrors: false }), false, true).run(thrown);
}
