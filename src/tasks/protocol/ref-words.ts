import { InvalidArgumentError } from "../../base/errors.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import type { RefWords } from "./messages.ts";

export function wordsOf({ slot, a, b, c, d }: ObjectRef): RefWords {
  return [slot, a, b, c, d];
}

/** Validates a user-supplied ref. `what` names it in the error. @throws InvalidArgumentError */
export function checkRef(ref: unknown, what: string): asserts ref is ObjectRef {
  if (isRef(ref)) return;
  const found = ref === null || typeof ref !== "object" ? String(ref) : `a ${ref.constructor?.name ?? "object"}`;
  throw new InvalidArgumentError(`${what} is ${found}`, {}, "pass a ref; for a stream, pass its `done`");
}
