import { ObjectRef } from "./ref.ts";

/** The maximum encoded size of a value that travels in a message. A larger one is copied less often through the store. */
export const MAX_INLINE_BYTES = 4096;

/** Stands for the object of a small value that is not in the store. To the core, it is a ref to no object. */
export class InlineRef extends ObjectRef {
  /** `encoded` has one character for each byte. */
  constructor(readonly encoded: string) {
    super(0, 0, 0, 0, 0, null, null);
  }
}
