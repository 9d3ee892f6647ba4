import { inspect } from "node:util";
import { checkOptions, showValue } from "../base/arguments.ts";
import { race, whenAborted } from "../base/async/race.ts";
import { TimeSlice } from "../base/async/time-slice.ts";
import { TimedOutError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import type { Duration } from "../base/units/duration.ts";
import { warn } from "../base/warnings.ts";
import { checkSignal, timeoutOf } from "../store/wait/wait-options.ts";
import type { Inbox } from "./inbox.ts";
import { Job, type Loop } from "./job.ts";
import type { JobLimits, LeaseOptions } from "./options.ts";
import { MESSAGES_PER_CLOCK_READ, REDELIVERY_BACKOFF_MS, TIME_SLICE_MS } from "./timeouts.ts";

/** Options for `each`. */
export interface EachOptions extends LeaseOptions {
  /** Maximum number of messages processed at once; may be `Infinity`. Default: 1. */
  concurrency?: number;
  /** Aborting it makes `each` reject, after the running work has finished. To resolve, use `stop`. Default: none. */
  signal?: AbortSignal;
  /**
   * Called with errors that `work` throws, and with a TimedOutError after `leaseTimeout`. It may settle the job with
   * `done` or `retry`. If it throws too, `each` rejects with that error. Default: a process warning.
   */
  onError?: (error: unknown, job: Job) => unknown;
}

/** Options for `Consumer.stop`. */
export interface StopOptions {
  /**
   * How long the running jobs may take: milliseconds, or a string like `"30s"`. After that, their signals abort, and
   * their messages return to the channel as failed attempts. Default: no limit.
   */
  timeout?: Duration;
}

/** The promise that `each` returns. It resolves when the channel has ended, or the loop has been stopped. */
export interface Consumer extends Promise<void> {
  /**
   * Takes no more messages, waits for the running jobs, and then settles like `each`. The other messages stay in the
   * channel. A job must not await it, because it would wait for itself.
   *
   * @throws (rejects) InvalidArgumentError; the error with which `each` rejects.
   * @example
   * ```ts
   * const consumer = jobs.each(work, { concurrency: 4 });
   * await consumer.stop({ timeout: "30s" });
   * ```
   */
  stop(options?: StopOptions): Promise<void>;
}

const STOP_OPTION_NAMES = new OptionNames<StopOptions>("stop", { timeout: 1 });

/** Adds `stop` to the promise of an `each` loop. `onStop` must end the loop within `timeoutMs`. */
export function consumerOf(finished: Promise<void>, onStop: (timeoutMs: number) => void = () => {}): Consumer {
  const stop = (options?: StopOptions) => {
    try {
      checkOptions(options, "{ timeout: 5000 }", STOP_OPTION_NAMES);
      onStop(timeoutOf(options));
      return finished;
    } catch (error) {
      return Promise.reject(error);
    }
  };
  return Object.defineProperty(finished, "stop", { value: stop }) as Consumer;
}

/** A consumer that takes no messages. It waits for `stop`, because its caller may restart a loop that ends. */
export function idleConsumer(): Consumer {
  const { promise, resolve } = Promise.withResolvers<void>();
  return consumerOf(promise, () => resolve());
}

interface EachSettings {
  /** The name of the store. */
  readonly store: string;
  readonly concurrency: number;
  readonly signal: AbortSignal | undefined;
  readonly onError: EachOptions["onError"];
  readonly limits: JobLimits;
}

/** Calls `work` with each of the inbox's messages, and then closes it. See `Channel.each`. */
export function runEach<T>(
  inbox: Inbox,
  work: (value: T, job: Job<T>) => unknown,
  { store, concurrency, signal, limits, onError = (error, job) => warnOfFailure(error, job, limits) }: EachSettings,
): Consumer {
  const loop: Loop = { inbox, backoff: REDELIVERY_BACKOFF_MS };
  const slice = new TimeSlice(TIME_SLICE_MS, MESSAGES_PER_CLOCK_READ);
  const isTimed = limits.timeoutMs !== Infinity;
  let running = 0;
  /** True once `stop` has given up on the running jobs. */
  let isAbandoned = false;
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
      if (isAbandoned) return;
      job.noteThrown(error);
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
  const receive = async () => {
    const removeAbortListener = signal && whenAborted(signal, () => inbox.stop());
    try {
      while (!isAbandoned) {
        // Always wait, so that `each` has returned before the first job, and finished jobs are settled before the next.
        await (slice.isOver() && slice.yield());
        try {
          // Start the job in the turn in which its message is taken, so that none starts after a stop.
          let message = inbox.take();
          if (message instanceof Promise) message = await message;
          if (message !== undefined) void run(new Job<T>(loop, message));
          else if (!inbox.isFinished) await inbox.wait();
          // The channel is empty, but a message that is still being processed may fail and be redelivered.
          else if (running > 0 && !isAbandoned) await change();
          else break;
        } catch (error) {
          await inbox.outlast(error);
        }
        while (running >= concurrency && !isAbandoned) await change();
      }
      if (failure !== undefined) throw failure.error;
    } finally {
      removeAbortListener?.();
      inbox.close();
    }
    checkSignal({ ...(signal && { signal }) }, store);
  };
  const finished = receive();
  const abandon = (timeoutMs: number) => {
    isAbandoned = true;
    const what = `the job was still running ${timeoutMs} ms after its loop was stopped`;
    inbox.abandon(new TimedOutError(what, { store }, "Pass a longer timeout to stop."));
    wake?.();
  };
  return consumerOf(finished, timeoutMs => {
    inbox.stop();
    if (timeoutMs !== Infinity) race(finished, { timeoutMs, onTimeout: () => abandon(timeoutMs) }).catch(() => {});
  });
}

function warnOfFailure(error: unknown, job: Job, { maxAttempts, deadLetter }: JobLimits): void {
  const text = error instanceof Error ? inspect(error) : showValue(error);
  const last = deadLetter === undefined ? "dropped" : `moved to the channel ${JSON.stringify(deadLetter)}`;
  const fate = job.attempts < maxAttempts ? "redelivered" : last;
  warn("PLASMID_JOB_FAILED", `attempt ${job.attempts} of a message failed; it will be ${fate}: ${text}`);
}
