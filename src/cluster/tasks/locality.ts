import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { NodeService } from "../node-service.ts";
import { checkNumbers, TaskPath } from "./task-messages.ts";

/** A shorter list of parameters costs no more than the message about its call. */
const SHORT_LIST_BYTES = 4096;

/** The refs that decide about the place of a call. */
export function decidingRefs({ needs = [], near }: TaskCall): readonly ObjectRef[] {
  return near === undefined ? needs : [near];
}

/** The size of an object; 0 if this node does not have its bytes. */
export function bytesHere(store: Store, ref: ObjectRef): number {
  try {
    const info = store.internals.server.objectInfo(ref);
    return info?.state === "sealed" || info?.state === "spilled" ? info.bytes : 0;
  } catch {
    return 0;
  }
}

/** The node that has most bytes of a call's parameters. @throws (rejects) if another node does not tell its sizes */
export async function bestNodeFor(call: TaskCall, store: Store, node: NodeService): Promise<string> {
  const own = node.number;
  const listBytes = bytesHere(store, call.args);
  let most = { node: own, bytes: listBytes > SHORT_LIST_BYTES ? listBytes : 0 };
  const elsewhere = new Map<string, ObjectRef[]>();
  for (const ref of decidingRefs(call)) {
    const home = store.internals.originOf(ref)?.node ?? own;
    const here = bytesHere(store, ref);
    if (home === own || here > 0) most.bytes += here;
    else elsewhere.set(home, [...(elsewhere.get(home) ?? []), ref]);
  }
  if (call.near !== undefined) return [...elsewhere.keys()][0] ?? own;
  await Promise.all(
    [...elsewhere].map(async ([other, refs]) => {
      const sizes = checkNumbers(await node.ask(other, TaskPath.BYTES, refs.map(String)));
      const bytes = sizes.reduce((sum, size) => sum + size, 0);
      if (bytes > most.bytes) most = { node: other, bytes };
    }),
  );
  return most.node;
}
