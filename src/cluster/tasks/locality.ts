import { race } from "../../base/race.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { bytesHere } from "../../tasks/protocol/arguments.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { NodeService } from "../node-service.ts";
import { PEER_RETRY_MS } from "../timeouts.ts";
import { checkNumbers, TaskPath } from "./task-messages.ts";

/** Argument lists up to this size are as cheap to send as the call itself, so they don't affect where it runs. */
const SHORT_LIST_BYTES = 4096;

const sum = (a: number, b: number) => a + b;

/** Returns the refs whose location decides which node runs a call: the `near` option, or else the ref arguments. */
export function decidingRefs({ needs = [], near }: TaskCall): readonly ObjectRef[] {
  return near === undefined ? needs : [near];
}

/**
 * Returns the node that holds the most bytes of a call's arguments, and sets `call.sizes`.
 *
 * @throws (rejects) if a size query fails
 */
export async function bestNodeFor(call: TaskCall, store: Store, node: NodeService): Promise<string> {
  const own = node.number;
  const { needs = [], near } = call;
  // The node that has an object, if this one does not.
  const homeOf = (ref: ObjectRef) => (bytesHere(store, ref) > 0 ? own : (store.internals.originOf(ref)?.node ?? own));
  const sizes = needs.map(ref => bytesHere(store, ref));
  call.sizes = sizes;
  const listBytes = bytesHere(store, call.args);
  let best = { node: own, bytes: sizes.reduce(sum, listBytes > SHORT_LIST_BYTES ? listBytes : 0) };
  const elsewhere = Map.groupBy(needs.keys(), i => homeOf(needs[i]!));
  elsewhere.delete(own);
  const queries = [...elsewhere].map(async ([other, indexes]) => {
    const texts = indexes.map(i => String(needs[i]));
    const found = checkNumbers(await node.request(other, TaskPath.BYTES, texts));
    for (const [at, i] of indexes.entries()) sizes[i] = found[at] ?? 0;
    const bytes = found.reduce(sum, 0);
    if (bytes > best.bytes) best = { node: other, bytes };
  });
  if (near !== undefined) {
    // The sizes then only serve the byte budget, so a slow node must not hold up the call.
    await race(Promise.allSettled(queries), { timeoutMs: PEER_RETRY_MS });
    return homeOf(near);
  }
  await Promise.all(queries);
  return best.node;
}
