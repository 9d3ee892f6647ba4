import { ObjectRef, type RefHome } from "./ref.ts";

/**
 * A ref without a handle, which takes 300 bytes and a finalizer. Only `token` keeps the object alive, so the ref's
 * owner must release that token.
 */
export class BareRef extends ObjectRef {
  readonly token: number;

  /** `words` holds the slot and the id, starting at `at`. */
  constructor(token: number, words: Int32Array, at: number, home: RefHome) {
    super(words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!, words[at + 4]!, null, home);
    this.token = token;
  }
}
