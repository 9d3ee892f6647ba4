import { ObjectRef, type RefHome } from "./ref.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/**
 * A ref that `putBare` reuses for each object it stores, which saves allocating 300 bytes per put. It has no handle:
 * only `token` keeps the object alive, so the caller must release that token or build a normal ref from it.
 */
export class BareRef extends ObjectRef {
  token = 0;

  constructor(home: RefHome) {
    super(0, 0, 0, 0, 0, null, home);
  }

  /** Points this ref at another object. `words` holds the slot and the id. */
  set(token: number, words: Int32Array): this {
    const ref = this as Mutable<this>;
    ref.slot = words[0]!;
    ref.a = words[1]!;
    ref.b = words[2]!;
    ref.c = words[3]!;
    ref.d = words[4]!;
    ref.token = token;
    return this;
  }
}
