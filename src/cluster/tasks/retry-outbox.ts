import { NodeUnavailableError } from "../../base/errors.ts";

/** Numbers that other nodes are still to hear. They wait for a node that has left, because it may return without knowing that. */
export class RetryOutbox {
  readonly #send: (node: string, numbers: readonly number[]) => Promise<unknown>;
  readonly #numbers = new Map<string, Set<number>>();

  constructor(send: (node: string, numbers: readonly number[]) => Promise<unknown>) {
    this.#send = send;
  }

  add(node: string, number: number): void {
    this.#numbers.set(node, (this.#numbers.get(node) ?? new Set<number>()).add(number));
  }

  /** Sends the numbers that are due to the living nodes. */
  update(living: ReadonlySet<string>, isDue: (number: number) => boolean = () => true): void {
    for (const node of living) {
      const numbers = this.#numbers.get(node);
      const due = [...(numbers ?? [])].filter(isDue);
      for (const number of due) numbers!.delete(number);
      if (due.length > 0) void this.#tell(node, due);
    }
  }

  async #tell(node: string, numbers: readonly number[]): Promise<void> {
    try {
      await this.#send(node, numbers);
    } catch (error) {
      // A node of an earlier release refuses the message each time.
      if (error instanceof NodeUnavailableError) for (const number of numbers) this.add(node, number);
    }
  }
}
