/** An AbortController that is made at the first use of its signal, because most tasks never look at it. */
export class Cancellation {
  #controller: AbortController | undefined;
  #isAborted = false;

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#isAborted) this.#controller.abort();
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#isAborted;
  }

  abort(): void {
    this.#isAborted = true;
    this.#controller?.abort();
  }
}

/** Whether a call is cancelled. It makes no signal for that. */
export function isAborted(cancellation: { readonly signal: AbortSignal }): boolean {
  return cancellation instanceof Cancellation ? cancellation.isAborted : cancellation.signal.aborted;
}
