import type { Name } from "../codec/classes/callable.ts";
import * as f from "./format.ts";

/** An object's class, null prototype or frozen state. Plain objects have null instead of a `Kind`. */
export interface Kind {
  /** A combination of `IS_FROZEN` with at most one of `HAS_NO_PROTOTYPE` and `HAS_CLASS`. */
  readonly traits: number;
  readonly className: Name | null;
}

export function isFrozen(kind: Kind): boolean {
  return (kind.traits & f.IS_FROZEN) !== 0;
}

export function isSameKind(a: Kind | null, b: Kind | null): boolean {
  if (a === null || b === null) return a === b;
  return (
    a.traits === b.traits && a.className?.name === b.className?.name && a.className?.module === b.className?.module
  );
}
