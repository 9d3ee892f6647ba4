import { InvalidArgumentError, StoreError } from "../base/errors.ts";
import { warnOnce } from "../base/warnings.ts";
import { FailFlag, POSTPONED } from "../native/code.ts";
import type { ObjectRef } from "../object/ref.ts";
import { unixMs } from "../runtime/process/process.ts";
import type { Store } from "../store/store.ts";
import { ChannelCalls, ENDED, FULL } from "./calls.ts";
import { encodeFailure, FailureTable, tryPutFailure } from "./failures.ts";
import { type ChannelOptions, chosenOptions, type JobLimits } from "./options.ts";
import { DEAD_LETTER_RETRY_MS } from "./timeouts.ts";

/** The error reported for a message that has used up its attempts with no error recorded. */
const UNSETTLED = "the last attempt reported no error; its worker probably died or hung";

/** Dead letters can only move between queues, so this option sets the mode of both channels. */
const QUEUE = { mode: "queue" } as const;

/** Takes the messages that have used up their attempts out of a queue, and records why they failed. */
export class DeadLetters {
  readonly #store: Store;
  readonly #source: ChannelCalls;
  // The next three fields are allocated in advance, because a full store would have no space for them.
  /** Undefined if the messages are dropped. */
  #target: ChannelCalls | undefined;
  #targetFailures: FailureTable | undefined;
  /** A failure record without error details, used when the real one cannot be stored. */
  #spareFailure: ObjectRef | undefined;
  /** Holds the failures of messages that stay in the source channel until the dead-letter channel has room. */
  readonly #sourceFailures: FailureTable;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, source: ChannelCalls, limits: JobLimits | undefined) {
    this.#store = store;
    this.#source = source;
    this.#sourceFailures = new FailureTable(source);
    const name = limits?.deadLetter;
    if (name === undefined) return;
    source.adopt(QUEUE);
    if (source.fansOut)
      throw this.#invalid("a fanout channel cannot have a deadLetter", "handle the last failure in the loop");
    if (name === source.name) throw this.#invalid("deadLetter is the channel itself", "name another channel");
    this.#target = this.#open(name, undefined);
    this.#targetFailures = new FailureTable(this.#target);
    this.#spareFailure = this.#prepare(encodeFailure(source.name, limits!.maxAttempts));
  }

  /**
   * Moves a message whose last attempt has just failed with `error` to the dead-letter channel. If that has no room,
   * the message stays in its own channel for a later try. Returns false if the receiver does not hold the message. With
   * `isFallback`, a failure that the message already has takes precedence.
   */
  reject(receiver: number, row: number, attempts: number, error: unknown, isFallback = false): boolean {
    this.#replaceIfDestroyed();
    using failure = this.#target && this.#prepare(encodeFailure(this.#source.name, attempts, error, unixMs()));
    const flags = isFallback ? FailFlag.FALLBACK : 0;
    const move = () => this.#source.reject(receiver, row, this.#target, failure ?? this.#spareFailure, flags);
    let code = move();
    if ((code === FULL || code === ENDED) && !isFallback) {
      // The core can keep the failure only once the table exists.
      this.#sourceFailures.open({ creates: true });
      code = move();
    }
    if (code === 0 || code === 1) return code === 1;
    // If the move was postponed, this retry takes effect only if the move later fails.
    if (!this.#source.retry(receiver, row, DEAD_LETTER_RETRY_MS)) return false;
    if (code === POSTPONED) return true;
    const [source, target] = [this.#source.name, this.#target?.name].map(name => JSON.stringify(name));
    const state = code === FULL ? "is full" : code === ENDED ? "has ended" : "cannot be opened";
    const text = `The dead-letter channel ${target} ${state}, so failed messages stay in ${source} for now.`;
    warnOnce("PLASMID_DEAD_LETTER_POSTPONED", text);
    return true;
  }

  /** Like `reject`, for a message that arrived without attempts left: its receiver died, or the target had no room. */
  rejectExhausted(receiver: number, row: number, attempts: number): void {
    if (this.#target !== undefined) this.#sourceFailures.open({ creates: false });
    this.reject(receiver, row, attempts, UNSETTLED, true);
  }

  close(): void {
    this.#spareFailure?.[Symbol.dispose]();
    this.#sourceFailures[Symbol.dispose]();
    this.#targetFailures?.[Symbol.dispose]();
    this.#target?.[Symbol.dispose]();
  }

  #prepare(failure: Uint8Array): ObjectRef | undefined {
    return tryPutFailure(this.#store, this.#targetFailures!, failure);
  }

  // Destroying the dead-letter channel is a way to empty it, and must not stop the workers.
  #replaceIfDestroyed(): void {
    const former = this.#target;
    try {
      if (!former?.isDestroyed) return;
      this.#target = this.#open(former.name, chosenOptions(former.words));
      this.#targetFailures![Symbol.dispose]();
      this.#targetFailures = new FailureTable(this.#target);
      former[Symbol.dispose]();
    } catch (error) {
      // The move fails too, and `reject` reports that.
      if (!(error instanceof StoreError || error instanceof InvalidArgumentError)) throw error;
    }
  }

  #open(name: string, options: ChannelOptions | undefined): ChannelCalls {
    const target = ChannelCalls.open(this.#source.structures, name, { ...options, ...QUEUE });
    if (!target.fansOut) return target;
    target[Symbol.dispose]();
    throw this.#invalid(`the deadLetter ${JSON.stringify(name)} is a fanout channel`, 'use the mode "queue"');
  }

  #invalid(what: string, advice: string): InvalidArgumentError {
    return new InvalidArgumentError(what, { store: this.#source.segment.name }, advice);
  }
}
