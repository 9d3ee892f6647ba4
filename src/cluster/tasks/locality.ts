import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { NodeService } from "../node-service.ts";
import { checkNumbers, TaskPath } from "./task-messages.ts";

/** Argument lists up to this size are as cheap to send as the call itself, so they don't affect where it runs. */
const SHORT_LIST_BYTES = 4096;

/** Returns the refs whose location decides which node runs a call: the `near` option, or else the ref arguments. */
export function decidingRefs({ needs = [], near }: TaskCall): readonly ObjectRef[] {
  return near === undefined ? needs : [near];
}

/** An object's size, or 0 if this node does not hold its data. */
export function bytesHere(store: Store, ref: ObjectRef): number {
  try {
    const info = store.internals.server.objectInfo(ref);
    return info?.state === "sealed" || info?.state === "spilled" ? info.bytes : 0;
  } catch {
    return 0;
  }
}

/** Returns the node that holds the most bytes of a call's arguments. @throws (rejects) if a size query fails */
export async function bestNodeFor(call: TaskCall, store: Store, node: NodeService): Promise<string> {
  const own = node.number;
  const listBytes = bytesHere(store, call.args);
  let best = { node: own, bytes: listBytes > SHORT_LIST_BYTES ? listBytes : 0 };
  const elsewhere = new Map<string, ObjectRef[]>();
  for (const ref of decidingRefs(call)) {
    const home = store.internals.originOf(ref)?.node ?? own;
    const here = bytesHere(store, ref);
    if (home === own || here > 0) best.bytes += here;
    else elsewhere.set(home, [...(elsewhere.get(home) ?? []), ref]);
  }
  if (call.near !== undefined) return [...elsewhere.keys()][0] ?? own;
  await Promise.all(
    [...elsewhere].map(async ([other, refs]) => {
      const sizes = checkNumbers(await node.request(other, TaskPath.BYTES, refs.map(String)));
      const bytes = sizes.reduce((sum, size) => sum + size, 0);
      if (bytes > best.bytes) best = { node: other, bytes };
    }),
  );
  return best.node;
}
