import { inspect } from "node:util";
import { showValue } from "../base/arguments.ts";
import { race, whenAborted } from "../base/race.ts";
import { TimeSlice } from "../base/time-slice.ts";
import type { Inbox, Received } from "./inbox.ts";
import { Job, type Loop } from "./job.ts";
import type { LeaseLimits, LeaseOptions } from "./options.ts";
import { MESSAGES_PER_CLOCK_READ, REDELIVERY_BACKOFF_MS, TIME_SLICE_MS } from "./timeouts.ts";

/** Options for `each`. */
export interface EachOptions extends LeaseOptions {
  /** Maximum number of messages processed at once; may be `Infinity`. Default: 1. */
  concurrency?: number;
  /** Stops `each` when aborted, after the running work has finished. Default: none. */
  signal?: AbortSignal;
  /**
   * Called with errors that `work` throws, and with a TimedOutError after `leaseTimeout`. It may settle the job with
   * `done` or `retry`. If it throws too, `each` rejects with that error. Default: a process warning.
   */
  onError?: (error: unknown, job: Job) => unknown;
}

interface EachSettings {
  readonly concurrency: number;
  readonly signal: AbortSignal | undefined;
  readonly onError: EachOptions["onError"];
  readonly limits: LeaseLimits;
}

/** Calls `work` with each of the inbox's messages, and then closes it. See `Channel.each`. */
export async function runEach<T>(
  inbox: Inbox,
  work: (value: T, job: Job<T>) => unknown,
  { concurrency, signal, limits, onError = (error, job) => warn(error, job, limits) }: EachSettings,
): Promise<void> {
  const loop: Loop = { inbox, backoff: REDELIVERY_BACKOFF_MS };
  const slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);
  const isTimed = limits.timeoutMs !== Infinity;
  let running = 0;
  let failure: { error: unknown } | undefined;
  let wake: (() => void) | undefined;
  const change = () =>
    new Promise<void>(resolve => {
      wake = resolve;
    });
  const attempt = async (job: Job<T>) => {
    try {
      const result = work(job.value, job);
      // Stop waiting at the time limit even if `work` ignores the signal, so that it can't hold its slot forever.
      await (isTimed ? race(result, { signal: job.signal }) : result);
      if (!job.done() && isTimed) job.signal.throwIfAborted();
    } catch (error) {
      await onError(error, job);
      job.retry();
    }
  };
  const run = async (job: Job<T>) => {
    running++;
    try {
      await attempt(job);
    } catch (error) {
      // `attempt` rejects only if `onError` throws.
      failure = { error };
      inbox.stop();
      job.retry({ delay: 0 });
    }
    running--;
    wake?.();
  };
  const removeAbortListener = signal && whenAborted(signal, () => inbox.stop());
  try {
    for (;;) {
      if (slice.isOver()) await slice.yield();
      let message: Received | undefined;
      try {
        message = await inbox.next();
      } catch (error) {
        await inbox.outlast(error);
        continue;
      }
      if (message !== undefined) void run(new Job<T>(loop, message));
      // The channel is empty, but a message that is still being processed may fail and be redelivered.
      else if (running > 0) await change();
      else if (inbox.isFinished) break;
      while (running >= concurrency) await change();
    }
    if (failure !== undefined) throw failure.error;
  } finally {
    removeAbortListener?.();
    inbox.close();
  }
}

function warn(error: unknown, job: Job, { maxAttempts, deadLetter }: LeaseLimits): void {
  const text = error instanceof Error ? inspect(error) : showValue(error);
  const last = deadLetter === undefined ? "dropped" : `moved to the channel ${JSON.stringify(deadLetter)}`;
  const fate = job.attempts < maxAttempts ? "redelivered" : last;
  process.emitWarning(`attempt ${job.attempts} of a message failed; it will be ${fate}: ${text}`, "PlasmidWarning");
}
