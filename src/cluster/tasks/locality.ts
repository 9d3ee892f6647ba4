import { race } from "../../base/async/race.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { bytesHere } from "../../tasks/protocol/arguments.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { NodeService } from "../node-service.ts";
import { PEER_RETRY_MS } from "../timeouts.ts";
import { checkNumbers, TaskPath } from "./task-messages.ts";

/** Argument lists up to this size are as cheap to send as the call itself, so they don't affect where it runs. */
const SHORT_LIST_BYTES = 4096;

const sum = (a: number, b: number) => a + b;

/**
 * Returns the node of the `near` option, or else the one that holds the most bytes of a call's arguments. Sets
 * `call.sizes`. The result is a promise only if other nodes must be asked.
 */
export function bestNodeFor(call: TaskCall, store: Store, node: NodeService): string | Promise<string> {
  const own = node.number;
  const { needs = [], near } = call;
  // An object counts as local if this node has a copy.
  const homeOf = (ref: ObjectRef, bytes: number) => (bytes > 0 ? own : (refsOf(store).originOf(ref)?.node ?? own));
  const nearHome = near && homeOf(near, bytesHere(store, near));
  if (needs.length === 0 && nearHome !== undefined) return nearHome;
  const sizes = needs.map(ref => bytesHere(store, ref));
  call.sizes = sizes;
  const listBytes = bytesHere(store, call.args);
  let best = { node: own, bytes: sizes.reduce(sum, listBytes > SHORT_LIST_BYTES ? listBytes : 0) };
  const elsewhere = Map.groupBy(needs.keys(), i => homeOf(needs[i]!, sizes[i]!));
  elsewhere.delete(own);
  const queries = [...elsewhere].map(async ([other, indexes]) => {
    const texts = indexes.map(i => String(needs[i]));
    const found = checkNumbers(await node.peers.send(other, TaskPath.BYTES, texts));
    for (const [at, i] of indexes.entries()) sizes[i] = found[at] ?? 0;
    const bytes = found.reduce(sum, 0);
    if (bytes > best.bytes) best = { node: other, bytes };
  });
  const choose = () => nearHome ?? best.node;
  if (queries.length === 0) return choose();
  const answered = Promise.allSettled(queries);
  // With `near`, the sizes only serve the limit on input bytes, so a slow node must not hold up the call.
  return (near === undefined ? answered : race(answered, { timeoutMs: PEER_RETRY_MS })).then(choose);
}
