import { weakRef } from "../../runtime/collector/collector.ts";
import type { Listener, WaitQueue, Waker } from "../wait/wait-queue.ts";

const dropped = new FinalizationRegistry<() => void>(cleanUp => cleanUp());

/**
 * Notifies a listener without keeping it alive, and calls `onDropped` after it is collected. Returns a
 * function that ends the notifications.
 */
export function listenWeakly(waits: WaitQueue, listener: Listener, waker: Waker, onDropped: () => void): () => void {
  const weak = weakRef(listener);
  const unlisten = () => waits.unlisten(weak);
  waits.listen(weak, waker);
  dropped.register(listener, () => {
    unlisten();
    onDropped();
  });
  return unlisten;
}
