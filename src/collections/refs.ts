// A collection owns its refs: disposing of a ref that was put in, or read out, must not release the collection's hold.
// The codec accepts any object as a reference, so the methods may be missing.

import { BORROW_REFERENCE, RETAIN_REFERENCE } from "../codec/wire/constants.ts";

type Copyable = Partial<Record<typeof RETAIN_REFERENCE | typeof BORROW_REFERENCE, () => unknown>> | null | undefined;

/** Returns a ref for the collection to keep. */
export function retain(ref: unknown): unknown {
  return (ref as Copyable)?.[RETAIN_REFERENCE]?.() ?? ref;
}

/** Returns a ref to hand out. */
export function borrow(ref: unknown): unknown {
  return (ref as Copyable)?.[BORROW_REFERENCE]?.() ?? ref;
}
