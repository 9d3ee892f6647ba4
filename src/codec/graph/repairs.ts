import { getOrInsert } from "../../runtime/values/maps.ts";
import type { EncodeContext, Repairs } from "../context.ts";
import { isUnknownError } from "../types/error.ts";
import { contentsOf, isReference, unsupportedReason } from "./unsupported-value.ts";

type CopyError = (error: Error) => object;

/** A non-enumerable ("hidden") property and its value. */
interface Hidden {
  readonly owner: object;
  readonly key: unknown;
  readonly value: unknown;
}

/**
 * Finds the non-enumerable properties and the errors of unregistered classes under `root` from which an unsupported
 * value is reachable. Returns null if there are none, or if a getter throws. Visits each object once.
 */
export function findRepairs(encoder: EncodeContext, root: unknown, copyError: CopyError | null): Repairs | null {
  try {
    const search = new Search(encoder);
    search.run(root);
    return search.found(copyError);
  } catch {
    return null;
  }
}

class Search {
  /** Maps each value to the objects that can't be encoded without it. */
  private readonly dependents = new Map<unknown, object[]>();
  private readonly hidden: Hidden[] = [];
  private readonly bad = new Set<unknown>();
  private readonly seen = new Set<unknown>();
  private readonly pending: object[] = [];

  constructor(private readonly encoder: EncodeContext) {}

  run(root: unknown): void {
    this.visit(root);
    for (let owner = this.pending.pop(); owner !== undefined; owner = this.pending.pop()) {
      for (const { children, hiddenAt } of contentsOf(owner, this.encoder)) {
        for (let i = 0; i < children.length; i++) {
          const value = children[i];
          if (!mayFail(value)) continue;
          this.visit(value);
          const key = hiddenAt?.(i);
          if (key !== undefined) this.hidden.push({ owner, key, value });
          else getOrInsert(this.dependents, value, []).push(owner);
        }
      }
    }
  }

  found(copyError: CopyError | null): Repairs | null {
    const copies = new Map<object, object>();
    const pending = [...this.bad];
    for (let value = pending.pop(); value !== undefined; value = pending.pop()) {
      if (copyError !== null && isUnknownError(value)) {
        copies.set(value, copyError(value));
        continue;
      }
      for (const owner of this.dependents.get(value) ?? []) {
        if (this.bad.has(owner)) continue;
        this.bad.add(owner);
        pending.push(owner);
      }
    }
    const omitted = new Map<object, Set<unknown>>();
    for (const { owner, key, value } of this.hidden) {
      if (this.bad.has(value) && !copies.has(value as object)) getOrInsert(omitted, owner, new Set()).add(key);
    }
    return omitted.size + copies.size === 0 ? null : { omitted, copies };
  }

  private visit(value: unknown): void {
    if (!mayFail(value) || this.seen.has(value)) return;
    this.seen.add(value);
    if (unsupportedReason(value, this.encoder) !== null) this.bad.add(value);
    else if (typeof value !== "symbol" && !isReference(value)) this.pending.push(value);
  }
}

/** Whether encoding a value could fail. Only objects, functions and symbols can. */
function mayFail(value: unknown): value is object | symbol {
  return (typeof value === "object" && value !== null) || typeof value === "function" || typeof value === "symbol";
}
