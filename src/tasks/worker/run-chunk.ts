import { AsyncLocalStorage } from "node:async_hooks";
import { isImmutable } from "../../object/encoded.ts";
import type { Store } from "../../store/store.ts";
import type { Cancellation } from "../client/context.ts";
import type { ArgumentList } from "../client/propagation.ts";
import { isIterator, ownTurn, whenReturned } from "../client/returned.ts";
import { resolveArguments } from "../protocol/arguments.ts";
import { type ChunkResult, Journal, messagesIn, type Packed, pack, unpack } from "../protocol/map-items.ts";

/** Runs the items of a chunk until one throws, or has a result that does not fit in the journal. The caller sends the rest again. */
export async function runChunk<T>(
  store: Store,
  run: (...args: never[]) => unknown,
  items: readonly Packed[],
  { chunk, shared }: ArgumentList,
  cancellation: Cancellation,
  deliver: (value: unknown) => T,
): Promise<T> {
  using journal =
    (chunk!.journal !== undefined && Journal.open(store, chunk!.journal)) || new Journal(store, chunk!.bytes);
  // A retry after a crash runs only the item that has caused it, so that each item has all its attempts.
  const isRetry = !journal.begin();
  let at = isRetry ? messagesIn(journal.records).length : 0;
  const end = Math.min(items.length, isRetry ? at + 1 : Infinity);
  const finish = (...last: [Packed?]) => deliver([journal.records, ...last] satisfies ChunkResult);
  const append = (message: Uint8Array) => journal.append(message) || message.slice();
  const collect = (result: unknown): T | undefined => {
    // This fails as it does without a chunk.
    if (isIterator(result)) return deliver(result);
    // A later attempt may be using the journal.
    if (cancellation.isAborted) cancellation.signal.throwIfAborted();
    const packed = pack(store, result, append);
    if (packed !== true) return finish(packed ?? [result]);
    return ++at < end ? undefined : finish();
  };
  // Undoes an item's `enterWith`, which would otherwise reach the later ones.
  const inChunkContext = AsyncLocalStorage.snapshot();
  let rest: never[] | undefined;
  while (at < end) {
    // Each item gets arguments of its own, because the function may change them.
    if (!rest?.every(isImmutable))
      rest = shared ? await resolveArguments(store, await store.get(shared), cancellation) : [];
    let item = unpack(store, items[at]);
    if (item instanceof Promise) item = await item;
    const turn = ownTurn();
    if (turn !== undefined) await turn;
    const returned = whenReturned(() => inChunkContext(run, item as never, ...rest!), collect);
    const delivery = returned instanceof Promise ? await returned : returned;
    if (delivery !== undefined) return delivery;
  }
  return finish();
}
