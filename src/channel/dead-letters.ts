import { warnOnce } from "../base/arguments.ts";
import { InvalidArgumentError, StoreError } from "../base/errors.ts";
import { POSTPONED } from "../native/code.ts";
import { ChannelCalls, ENDED, FULL } from "./calls.ts";
import { type ChannelOptions, optionsOf } from "./options.ts";
import { DEAD_LETTER_RETRY_MS } from "./timeouts.ts";

/** Takes the messages that have used up their attempts out of a queue. */
export class DeadLetters {
  readonly #source: ChannelCalls;
  /** Opened in advance, because a full store has no space to create it. Undefined if the messages are dropped. */
  #target: ChannelCalls | undefined;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(source: ChannelCalls, name: string | undefined) {
    this.#source = source;
    if (name === undefined) return;
    if (optionsOf(source.words).mode === "fanout")
      throw this.#invalid("a fanout channel cannot have a deadLetter", "handle the last failure in the loop");
    if (name === source.name) throw this.#invalid("deadLetter is the channel itself", "name another channel");
    this.#target = this.#open(name, undefined);
  }

  /**
   * Moves a message to the dead-letter channel. If that has no room, the message stays in its own channel for a later
   * try. Returns false if the receiver does not hold the message.
   */
  reject(receiver: number, row: number): boolean {
    this.#replaceIfDestroyed();
    const code = this.#source.reject(receiver, row, this.#target);
    if (code === 0 || code === 1) return code === 1;
    // After a postponed move, this takes effect only if the move fails.
    if (!this.#source.retry(receiver, row, DEAD_LETTER_RETRY_MS)) return false;
    if (code === POSTPONED) return true;
    const [source, target] = [this.#source.name, this.#target?.name].map(name => JSON.stringify(name));
    const state = code === FULL ? "is full" : code === ENDED ? "has ended" : "cannot be opened";
    const text = `The dead-letter channel ${target} ${state}, so failed messages stay in ${source} for now.`;
    warnOnce(text, () => text);
    return true;
  }

  close(): void {
    this.#target?.close();
  }

  // Destroying the dead-letter channel is a way to empty it, and must not stop the workers.
  #replaceIfDestroyed(): void {
    const former = this.#target;
    try {
      if (!former?.isDestroyed) return;
      this.#target = this.#open(former.name, optionsOf(former.words));
      former.close();
    } catch (error) {
      // The move fails too, and `reject` reports that.
      if (!(error instanceof StoreError || error instanceof InvalidArgumentError)) throw error;
    }
  }

  #open(name: string, options: ChannelOptions | undefined): ChannelCalls {
    const target = ChannelCalls.open(this.#source.structures, name, options);
    if (optionsOf(target.words).mode === "queue") return target;
    target.close();
    throw this.#invalid(`the deadLetter ${JSON.stringify(name)} is a fanout channel`, 'use the mode "queue"');
  }

  #invalid(what: string, advice: string): InvalidArgumentError {
    return new InvalidArgumentError(what, { store: this.#source.segment.name }, advice);
  }
}
