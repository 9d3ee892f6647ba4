/** A lazily created AbortController, because most tasks never use their signal. */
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

/** Checks for cancellation without creating the signal. */
export function isAborted(cancellation: { readonly signal: AbortSignal }): boolean {
  return cancellation instanceof Cancellation ? cancellation.isAborted : cancellation.signal.aborted;
}
