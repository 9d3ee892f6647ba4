// A collection owns its refs: disposing of a ref that was put in, or read out, must not release the collection's hold.
// The codec accepts any object as a reference, so the methods may be missing.

import { BORROW_REFERENCE, RETAIN_REFERENCE } from "../codec/wire/constants.ts";

type Copyable = Partial<Record<typeof RETAIN_REFERENCE | typeof BORROW_REFERENCE, () => unknown>> | null | undefined;

/** Returns a copy of a ref that the collection owns. */
export function retain(ref: unknown): unknown {
  return (ref as Copyable)?.[RETAIN_REFERENCE]?.() ?? ref;
}

/** Returns a copy of a ref for the caller. Disposing of it doesn't affect the collection. */
export function borrow(ref: unknown): unknown {
  return (ref as Copyable)?.[BORROW_REFERENCE]?.() ?? ref;
}
