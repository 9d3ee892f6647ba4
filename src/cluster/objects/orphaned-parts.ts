import { nextTurn } from "../../base/clock.ts";
import { FreedError, NotSealedError, ObjectLostError } from "../../base/errors.ts";
import { isPart } from "../../codec/wire/envelope.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { gateOf, inspectorOf, nodeAccessOf, refsOf } from "../../store/access.ts";
import { formatNode } from "../../store/remote/origins.ts";
import type { Store } from "../../store/store.ts";
import { wordsOfRef } from "./ref-key.ts";

/**
 * Makes this node the home of the parts that it has copied from a node that is gone. A version that was derived here
 * needs them, and a full store would drop mere copies. `store` must have been opened with `openMessages`.
 */
export async function adoptParts(store: Store, gone: string): Promise<void> {
  const access = nodeAccessOf(store);
  const adopt = (remote: Uint32Array) => {
    const ref = refsOf(store).localRef(access.refs.borrowAt(remote));
    if (ref !== undefined && isUsedPart(store, ref)) access.rehome(wordsOfRef(ref));
  };
  for (const batch of access.retainedRemotes()) {
    for (const remote of batch) if (formatNode(remote[5]!, remote[6]!) === gone) gateOf(store).run(() => adopt(remote));
    await nextTurn();
    if (store.closed) return;
  }
}

function isUsedPart(store: Store, ref: ObjectRef): boolean {
  const info = inspectorOf(store).objectInfo(ref);
  if (info?.state !== "sealed" || info.contained === 0) return false;
  try {
    const lease = store.lease(ref);
    const result = isPart((lease.value as EncodedValue).inband);
    lease.finish();
    return result;
  } catch (error) {
    if ([NotSealedError, FreedError, ObjectLostError].some(type => error instanceof type)) return false;
    throw error;
  }
}
