import { timeouts } from "../../base/timeouts.ts";
import { collectIfDue } from "../../gc/thread.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import { coalesced, now, startInterval } from "../../runtime/time/clock.ts";
import { storeOfRef } from "../../store/access.ts";
import { isPending, isStored } from "../protocol/arguments.ts";
import { UNREAD_STREAM_POLL_MS } from "../timeouts.ts";
import type { Canceller } from "./signals.ts";

/** What a thread knows of its copy of a stream. It must not retain that copy, which keeps the generator running. */
export interface StreamUse {
  /** The task's result, as a non-owning ref. */
  readonly end: ObjectRef;
  /** The next cell to read, as a non-owning ref. */
  cell: ObjectRef;
  /** The pool that has submitted or read the stream here, if any. */
  pool?: WeakRef<Canceller & { readonly streams: OpenStreams }>;
  /** For a method's stream, the `keyOf` its actor. */
  readonly actor: string | undefined;
  /** False if another process may read the stream. */
  isPrivate: boolean;
  /** Whether `done` was accessed, so that another call may depend on it. */
  isAwaited: boolean;
  /** When the reader got its current value. Infinity while it waits for one, and -Infinity without a reader. */
  readAt: number;
  /** When the copy was last put aside or has survived a forced collection, and how many it has survived. */
  idle: { since: number; futile: number };
}

const isBeingRead = ({ readAt }: StreamUse) => readAt > now() - timeouts.idleReaderMs;

/** The streams of a pool that this process has not read to their end. */
export class OpenStreams extends Set<StreamUse> {
  /** The streams that are being read. An abandoned iterator never says so, but stops asking for values. */
  get read(): StreamUse[] {
    return [...this.values().filter(isBeingRead)];
  }

  /** Removes the streams that no other process or call can be waiting for, and returns the results of their tasks. */
  takePrivate(): ObjectRef[] {
    return [...this.values().filter(use => use.isPrivate && !use.isAwaited && this.delete(use))].map(({ end }) => end);
  }

  /** Until it is disposed of, cancels the generators of an actor that nothing reads, because they would never finish. */
  cancelUnread(actor: string, pool: Canceller): Disposable {
    const cancel = () => {
      const unread = this.values().filter(use => use.actor === actor && use.isPrivate && !use.isAwaited);
      for (const use of unread.toArray().reverse()) if (!isBeingRead(use) && this.delete(use)) pool.cancel(use.end);
    };
    cancel();
    const timer = startInterval(cancel, UNREAD_STREAM_POLL_MS).unref();
    return { [Symbol.dispose]: () => timer.cancel() };
  }
}

/** The copies in this thread that may keep a generator running. */
const held = new Set<StreamUse>();

/** Makes sure that a copy of a stream lets go of its generator soon after it is dropped. */
export function watchStream(stream: object, use: StreamUse): void {
  dropped.register(stream, use);
  held.add(use);
  inEmptyContext(collectLater);
}

// This takes a generator out of the queue. If `done` may be read, `sendStream` stops it instead, and stores the reason.
const dropped = new FinalizationRegistry<StreamUse>(use => {
  held.delete(use);
  const pool = use.pool?.deref();
  if (pool?.streams.delete(use) && use.isPrivate && !use.isAwaited) pool.cancel(use.end);
});

// An idle process may never collect by itself.
const collectLater = coalesced(() => {
  for (const use of held) if (!holdsGenerator(use)) held.delete(use);
  // A caller that only waits for `done` wants the generator to finish.
  const idle = [...held].filter(use => !isBeingRead(use) && !(use.isPrivate && use.isAwaited));
  if (idle.some(use => collectIfDue("full", "proxies", use.idle)))
    for (const use of idle) use.idle = { since: now(), futile: use.idle.futile + 1 };
  if (held.size > 0) collectLater();
}, UNREAD_STREAM_POLL_MS);

/** False once the generator has ended, or another copy has read on. */
function holdsGenerator({ end, cell }: StreamUse): boolean {
  const store = storeOfRef(end);
  return store !== undefined && isPending(store, end) && (isPending(store, cell) || isStored(store, cell));
}
