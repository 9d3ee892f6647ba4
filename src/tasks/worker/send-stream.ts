import { whenAborted } from "../../base/async/race.ts";
import { Code } from "../../native/code.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import { now, startInterval } from "../../runtime/time/clock.ts";
import { gateOf, maintenanceOf, pendingOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { type AnyIterator, ownTurn, whenReturned } from "../client/returned.ts";
import { MAX_GROUP_LENGTH, type StreamCell } from "../client/stream.ts";
import { isPending, isStored } from "../protocol/arguments.ts";
import { Failure, failureOf, rejectResults } from "../protocol/failure.ts";
import type { Outcome } from "../state-machine/events.ts";
import { UNREAD_STREAM_POLL_MS } from "../timeouts.ts";
import { fulfilWhenFits, type PendingResults, putWhenFits } from "./fulfil.ts";

/** Fraction of the store that a generator may fill between two pauses. With more, a pipeline could run out of space. */
const GROUP_SHARE = 1 / 32;

/** The smallest possible store capacity. */
const MIN_CAPACITY = 2 ** 20;

/**
 * Stores a generator's values as a linked list of cells, pausing at checkpoints for the reader. `results` holds
 * the `done` ref and the first cell. If cancelled, the reader gets the reason from `done`. An error before the first
 * value leaves both pending, if `retryOn` accepts it.
 *
 * Only the copies of the stream hold the list, and a reader frees each cell. So the pending cell at its end is gone
 * exactly when nobody can read on, which cancels the generator.
 */
export async function sendStream(
  store: Store,
  { task, results, cancellation, used, errors, onPause }: PendingResults,
  values: AnyIterator,
  retryOn: ((error: unknown) => boolean) | undefined,
): Promise<Outcome> {
  const [end, first] = results as [ObjectRef, ObjectRef | undefined];
  if (first === undefined)
    throw new TypeError("the task returned a generator, but is not a generator function: write `function*`");
  let cell = first;
  let count = 0;
  let maxBytes: number | undefined;
  // Reading the capacity takes the store's lock, so skip it for small values.
  const isLarge = (bytes: number) => {
    if (bytes <= MIN_CAPACITY * GROUP_SHARE) return false;
    maxBytes ??= store.stats().capacity * GROUP_SHARE;
    return bytes > maxBytes;
  };
  /** The number and size of the values produced since the last checkpoint, where the generator pauses for its reader. */
  let group = { count: MAX_GROUP_LENGTH, bytes: 0 };
  let isDone: boolean | undefined;
  const resume = () => values.next();
  let checkpoint: ObjectRef | undefined;
  let isUnread = false;
  /** When the generator started, moved forward by each pause. */
  let startedAt = now();
  const shouldStop = () => {
    isUnread ||= !cancellation.signal.aborted && !isPending(store, cell);
    if (isUnread) cancellation.abort();
    return cancellation.signal.aborted;
  };
  const hasLeft = () => checkpoint !== undefined && isStored(store, checkpoint) && store.peek(checkpoint) === false;
  // A call that has been failed for its timeout may never yield again, and its reader would wait for that.
  const wakeReader = () => count > 0 && isStored(store, end) && pendingOf(store).fail(cell, Code.LOST);
  const poll = startInterval(() => {
    // A process that has died may have been the last to hold the stream.
    gateOf(store).tryNow(() => store.closed || maintenanceOf(store).reap());
    // A task is failed only after a grace period, and its process may live on.
    if (shouldStop()) gateOf(store).tryNow(() => store.closed || wakeReader());
  }, UNREAD_STREAM_POLL_MS).unref();
  const ended = new AbortController();
  // Outside the task's context, where the wait would make the task count as blocked.
  const abortIfLeft = (gate: ObjectRef) =>
    inEmptyContext(() =>
      store.get(gate, { signal: ended.signal }).then(goesOn => goesOn || cancellation.abort(), ignore),
    );
  const forgetSignal = whenAborted(cancellation.signal, () => gateOf(store).run(wakeReader, ignore));
  try {
    while (!shouldStop() && !hasLeft()) {
      const turn = ownTurn();
      if (turn !== undefined) await turn;
      const stored = await whenReturned(resume, ({ done, value }) => {
        isDone = done === true;
        // A generator that has yielded never runs again, so it has no further use for its stored arguments.
        return isDone ? undefined : putWhenFits(store, value, cancellation.signal, { ...used, isNeeded: false });
      });
      if (stored === undefined) break;
      // The list holds its values and cells. This worker's refs would keep them until its next collection.
      using item = stored.ref;
      const { bytes } = stored;
      // An aborted attempt must not write the first cell, because a retry may be using it by now.
      if (count === 0 && cancellation.signal.aborted) break;
      const next = pendingOf(store).promise();
      const isCheckpoint = group.count === MAX_GROUP_LENGTH || isLarge(group.bytes + bytes);
      const last = isCheckpoint ? checkpoint : undefined;
      if (isCheckpoint) {
        checkpoint = pendingOf(store).promise();
        void abortIfLeft(checkpoint);
      }
      group = isCheckpoint ? { count: 1, bytes } : { count: group.count + 1, bytes: group.bytes + bytes };
      count++;
      await fulfilWhenFits(store, cell, {
        item,
        next,
        gate: isCheckpoint ? checkpoint : undefined,
      } satisfies StreamCell);
      next[Symbol.dispose]();
      cell = next;
      // Pause until the reader has moved past the previous group of values, so that at most two groups are unread.
      if (last === undefined) continue;
      const ranMs = now() - startedAt;
      const goesOn = await waitForReader(store, last, cancellation.signal, onPause?.(ranMs));
      startedAt = now() - ranMs;
      if (goesOn) continue;
      checkpoint = last;
      break;
    }
    if (!isDone) await values.return?.();
  } catch (error) {
    errors?.push(error);
    const hasYielded = isDone !== undefined;
    isDone = false;
    if (!cancellation.signal.aborted) {
      if (!hasYielded && retryOn?.(error) === true) return "retry";
      rejectResults(store, [cell], failureOf(error, { task, pid: process.pid }));
      throw error;
    }
  } finally {
    poll.cancel();
    ended.abort();
    forgetSignal();
  }
  const failCancelled = (ref: ObjectRef, why: string) => {
    const message = `task "${task}" was cancelled: ${why}`;
    rejectResults(store, [ref], new Failure({ kind: "cancelled", message, task, pid: process.pid, isRequested: true }));
  };
  // A reader that has left its loop has asked for the end, however the generator then came to stop.
  if (cancellation.isAbandoned || (!isDone && cancellation.signal.aborted && !hasLeft())) {
    if (count > 0) pendingOf(store).fail(cell, Code.LOST);
    if (!isUnread) return "cancelled";
    failCancelled(end, "nobody can read its stream any more. Hold the stream, not only its done");
    return "failed";
  }
  // A second loop over a stopped generator's stream must not take the values so far for all.
  if (isDone) await fulfilWhenFits(store, cell, null);
  else failCancelled(cell, "its reader left the loop. To read on later, keep the stream's iterator");
  await fulfilWhenFits(store, end, count);
  return "done";
}

/** Pauses a generator until its reader asks for more. Returns false if the reader stopped or the task was cancelled. */
async function waitForReader(
  store: Store,
  checkpoint: ObjectRef,
  signal: AbortSignal,
  onResume?: () => void,
): Promise<boolean> {
  try {
    return (await store.get(checkpoint, { signal })) === true;
  } catch (error) {
    if (signal.aborted) return false;
    throw error;
  } finally {
    onResume?.();
  }
}
