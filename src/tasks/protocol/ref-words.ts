import { InvalidArgumentError } from "../../base/errors.ts";
import { isRef, ObjectRef } from "../../object/ref.ts";
import type { RefWords } from "./messages.ts";

export function wordsOf({ slot, a, b, c, d }: ObjectRef): RefWords {
  return [slot, a, b, c, d];
}

/** A ref that does not keep its object until a store binds it. */
export function refOf(words: RefWords): ObjectRef {
  return new ObjectRef(...words, null, null);
}

/** Checks a ref that a program gives. `what`: its purpose. @throws InvalidArgumentError */
export function checkRef(ref: unknown, what: string): asserts ref is ObjectRef {
  if (isRef(ref)) return;
  const found = ref === null || typeof ref !== "object" ? String(ref) : `a ${ref.constructor?.name ?? "object"}`;
  throw new InvalidArgumentError(`${what} is ${found}`, {}, "give a ref; a stream has one as its `done`");
}
