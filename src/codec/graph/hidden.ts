import { getOrInsert } from "../../runtime/values/maps.ts";
import type { EncodeContext, HiddenProperties } from "../context.ts";
import { contentsOf, isReference, unsupportedReason } from "./unsupported-value.ts";

/** A non-enumerable ("hidden") property and its value. */
interface Hidden {
  readonly owner: object;
  readonly key: unknown;
  readonly value: unknown;
}

/**
 * Finds the non-enumerable properties under `root` from which an unsupported value is reachable. Returns null if there
 * are none, or if a getter throws. Visits each object once.
 */
export function findHidden(encoder: EncodeContext, root: unknown): HiddenProperties | null {
  try {
    const search = new Search(encoder);
    search.run(root);
    return search.found();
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

  found(): HiddenProperties | null {
    const pending = [...this.bad];
    for (let value = pending.pop(); value !== undefined; value = pending.pop()) {
      for (const owner of this.dependents.get(value) ?? []) {
        if (this.bad.has(owner)) continue;
        this.bad.add(owner);
        pending.push(owner);
      }
    }
    const found = new Map<object, Set<unknown>>();
    for (const { owner, key, value } of this.hidden) {
      if (this.bad.has(value)) getOrInsert(found, owner, new Set()).add(key);
    }
    return found.size === 0 ? null : found;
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
