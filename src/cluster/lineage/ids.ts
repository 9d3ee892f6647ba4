import { Code } from "../../native/code.ts";
import { type ObjectRef, refOfId } from "../../object/ref.ts";
import { inspectorOf, nodeAccessOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { Use } from "./messages.ts";

/** Returns a ref that retains a task's result, or undefined if this store has no entry for it. */
export function holdResult(store: Store, id: string): ObjectRef | undefined {
  return refsOf(store).tryHold(refOfId(id));
}

/** Returns the `Use` of each result in this store. An evictable copy does not count as referenced. */
export function usesOf(store: Store, ids: readonly string[]): Uint8Array {
  const refs = ids.map(refOfId);
  const isRetained = (ref: ObjectRef) => {
    const local = refsOf(store).localRef(ref);
    const info = local && inspectorOf(store).objectInfo(local);
    return info !== undefined && info.pins + info.contained + info.leases + info.handles > 0;
  };
  return Uint8Array.from(nodeAccessOf(store).states(refs), (code, i) => {
    if (code === Code.FREED) return Use.FREED;
    // The entry of a pending result lasts only while something refers to it.
    return code === Code.NOT_SEALED || (code !== Code.LOST && isRetained(refs[i]!)) ? Use.REFERENCED : Use.NONE;
  });
}
