import { Code } from "../../native/code.ts";
import { REF_WORDS } from "../../native/ref-id.ts";
import { type ObjectRef, refAt, unpackRefs } from "../../object/ref.ts";
import { inspectorOf, nodeAccessOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { Use } from "./messages.ts";

/** Converts ids from `idText` to refs of five words each. Their slots are 0, which finds any result by its id. */
export function wordsOfIds(ids: readonly string[]): Int32Array {
  const bytes = new DataView(Uint8Array.fromHex(ids.join("")).buffer);
  const words = new Int32Array(ids.length * REF_WORDS);
  for (let i = 0; i < ids.length; i++)
    for (let word = 1; word < REF_WORDS; word++) words[i * REF_WORDS + word] = bytes.getInt32((i * 4 + word - 1) * 4);
  return words;
}

/** Returns a ref that retains a task's result, or undefined if this store has no entry for it. */
export function holdResult(store: Store, id: string): ObjectRef | undefined {
  return refsOf(store).tryHold(refAt(wordsOfIds([id])));
}

/** Returns the `Use` of each result in this store. A copy that only stays as a cache does not count as referenced. */
export function usesOf(store: Store, ids: readonly string[]): Uint8Array {
  const isRetained = (id: string) => {
    const ref = refsOf(store).localRef(refAt(wordsOfIds([id])));
    const info = ref && inspectorOf(store).objectInfo(ref);
    return info !== undefined && info.pins + info.contained + info.leases + info.handles > 0;
  };
  return Uint8Array.from(nodeAccessOf(store).states(unpackRefs(wordsOfIds(ids))), (code, i) => {
    if (code === Code.FREED) return Use.FREED;
    // The entry of a pending result lasts only while something refers to it.
    return code === Code.NOT_SEALED || (code !== Code.LOST && isRetained(ids[i]!)) ? Use.REFERENCED : Use.NONE;
  });
}
