import { attempt } from "../../base/attempt.ts";
import type { EncodeContext, Repairs } from "../context.ts";
import { mayBeCopied } from "../types/error.ts";
import { unsupportedReason } from "./unsupported-value.ts";
import { contentsOf, hiddenKeyOf, Walk } from "./walk.ts";

type CopyError = (error: Error) => object;

/**
 * Finds the non-enumerable properties and the errors of unregistered classes under `root` from which an unsupported
 * value is reachable. Returns null if there are none, or if a getter throws. Visits each object once.
 */
export function findRepairs(encoder: EncodeContext, root: unknown, copyError: CopyError | null): Repairs | null {
  return attempt(() => repairsOf(encoder, root, copyError)) ?? null;
}

function repairsOf(encoder: EncodeContext, root: unknown, copyError: CopyError | null): Repairs | null {
  const bad = new Set<unknown>();
  // Maps each value to the objects that can't be encoded without it.
  const dependents = new Map<unknown, object[]>();
  // The non-enumerable properties, which their owners can do without.
  const hidden: { owner: object; key: unknown; value: unknown }[] = [];
  const seen = new Set<unknown>();
  const walk = new Walk(root);
  do {
    const { value } = walk;
    const parent = walk.parents.at(-1);
    if (parent !== undefined) {
      const key = hiddenKeyOf(parent);
      if (key !== undefined) hidden.push({ owner: parent.object, key, value });
      else dependents.getOrInsert(value, []).push(parent.object);
    }
    if (seen.has(value)) continue;
    seen.add(value);
    if (unsupportedReason(value, encoder) !== null) bad.add(value);
    else walk.enter(contentsOf(value, encoder));
  } while (walk.next());
  const copies = new Map<object, object>();
  // The iterator also visits the owners that the loop adds.
  for (const value of bad) {
    if (copyError !== null && mayBeCopied(value)) copies.set(value, copyError(value));
    else for (const owner of dependents.get(value) ?? []) bad.add(owner);
  }
  const omitted = new Map<object, Set<unknown>>();
  for (const { owner, key, value } of hidden) {
    if (bad.has(value) && !copies.has(value as object)) omitted.getOrInsert(owner, new Set()).add(key);
  }
  return omitted.size + copies.size === 0 ? null : { omitted, copies };
}
