import { NodeUnavailableError } from "../../base/errors.ts";

/**
 * Delivers lists of ids to peers, retrying until they are acknowledged. Ids for a peer that has left are kept, because
 * the peer may return without knowing that it was considered gone.
 */
export class RetryOutbox {
  readonly #send: (node: string, numbers: readonly number[]) => Promise<unknown>;
  readonly #numbers = new Map<string, Set<number>>();

  constructor(send: (node: string, numbers: readonly number[]) => Promise<unknown>) {
    this.#send = send;
  }

  add(node: string, number: number): void {
    this.#numbers.getOrInsert(node, new Set()).add(number);
  }

  /** Sends the ids that are due to the live peers. */
  update(live: ReadonlySet<string>, isDue: (number: number) => boolean = () => true): void {
    for (const node of live) {
      const numbers = this.#numbers.get(node);
      const due = [...(numbers ?? [])].filter(isDue);
      for (const number of due) numbers!.delete(number);
      if (due.length > 0) void this.#deliver(node, due);
    }
  }

  async #deliver(node: string, numbers: readonly number[]): Promise<void> {
    try {
      await this.#send(node, numbers);
    } catch (error) {
      // Retry only if the peer was unreachable. A peer that runs an older release would reject every attempt.
      if (error instanceof NodeUnavailableError) for (const number of numbers) this.add(node, number);
    }
  }
}
