import { idText, type ObjectRef } from "../../object/ref.ts";

export interface Call {
  readonly number: number;
  readonly method: string;
  readonly args: ObjectRef;
  readonly result: ObjectRef;
  isCancelled: boolean;
}

/** The unfinished calls of an actor, in order. */
export class PendingCalls {
  readonly #byNumber = new Map<number, Call>();
  /** Exists only from a cancellation until the actor is idle. One signal or deadline can cancel all calls at once. */
  #byResult: Map<string, Call> | undefined;

  get size(): number {
    return this.#byNumber.size;
  }

  add(call: Call): void {
    this.#byNumber.set(call.number, call);
    this.#byResult?.set(idText(call.result), call);
  }

  find(result: ObjectRef): Call | undefined {
    if (this.size === 0) return undefined;
    this.#byResult ??= new Map(this.#byNumber.values().map(call => [idText(call.result), call]));
    return this.#byResult.get(idText(result));
  }

  take(number: number): Call | undefined {
    const call = this.#byNumber.get(number);
    this.#byNumber.delete(number);
    if (this.size === 0) this.#byResult = undefined;
    else if (call !== undefined) this.#byResult?.delete(idText(call.result));
    return call;
  }

  takeAll(): Call[] {
    const calls = [...this.#byNumber.values()];
    this.#byNumber.clear();
    this.#byResult = undefined;
    return calls;
  }
}
