/**
 * Disposal cannot see the exception that ends its block, but a pool knows that it has delivered one. If a wait has failed,
 * and its caller has not used the pool since, disposal cancels the calls that the caller was waiting for.
 */

import { attempt } from "../../base/attempt.ts";
import { isRef, type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { nextTurn } from "../../runtime/time/clock.ts";
import { gateOf, storeOfRef } from "../../store/access.ts";
import { errorIn, isPending, isStored } from "../protocol/arguments.ts";
import { type RefWords, wordsOf } from "../protocol/messages.ts";
import { cancelled } from "./call-sender.ts";

/** Minimum length of the list of consumers before the finished ones are removed from it. */
const MIN_PRUNE_LENGTH = 64;

const NO_CALLS: readonly OwnCall[] = [];
const NO_REFS: readonly ObjectRef[] = [];

/** The call whose arguments are being encoded. */
let encoding: OwnCall | undefined;

/** A call of a task or an actor, as its caller knows it. */
export class OwnCall {
  /** Empty until the results exist. These refs must not retain them. */
  results = NO_REFS;
  /** The calls whose results are in its arguments, at any depth. */
  inputs = NO_CALLS;
  /** Cancels work that has no result yet. */
  abort: (() => void) | undefined;
  isCancelled = false;
  #resolved: readonly ObjectRef[] = NO_REFS;

  /** `actor` is the `keyOf` the actor that is called. */
  constructor(
    readonly waits: Waits,
    readonly sequence: number,
    readonly actor: string | undefined,
  ) {}

  get isPending(): boolean {
    const store = this.results[0] && storeOfRef(this.results[0]);
    return store !== undefined && isPending(store, this.results[0]!);
  }

  get isStored(): boolean {
    const store = this.results[0] && storeOfRef(this.results[0]);
    return store !== undefined && isStored(store, this.results[0]!);
  }

  get hasSucceeded(): boolean {
    return !this.isCancelled && outcomeOf(this.results[0]) === "value";
  }

  /** Whether one of its arguments is a failed result, so that it will fail without reading the others. */
  get isDoomed(): boolean {
    return this.#resolved.some(ref => outcomeOf(ref) === "error");
  }

  /** Notes the arguments that are refs, and so are replaced by their values. */
  setResolved(args: readonly unknown[]): void {
    if (this.inputs.length > 0 && args.length > 1)
      this.#resolved = args.filter(isRef).map(ref => weakCopyOf(ref, ref.home));
  }

  setResult(result: ObjectRef): void {
    this.results = [weakCopyOf(result, result.home)];
  }

  /** Returns a signal that aborts with a TaskCancelledError if disposal cancels the call. */
  signal(name: string): AbortSignal {
    const controller = new AbortController();
    this.abort = () => controller.abort(cancelled(name));
    return controller.signal;
  }

  /** See `Waits.deliver`. */
  deliver<T>(wait: Promise<T>): Promise<T> {
    return this.waits.deliver([this], wait);
  }

  /** Until `endArguments`, the results that are encoded become inputs of this call. */
  beginArguments(): void {
    encoding = this;
  }

  endArguments(): void {
    encoding = undefined;
    if (this.inputs.length > 0) this.waits.addConsumer(this);
  }

  /** Its result is being read or encoded. */
  onUse(): void {
    if (encoding?.waits !== this.waits) return;
    if (encoding.inputs === NO_CALLS) encoding.inputs = [];
    (encoding.inputs as OwnCall[]).push(this);
  }
}

/** The waits of one caller for its calls in one pool. A caller is the application, a task or a call of an actor. */
export class Waits {
  /** Whether the last thing that the pool did for this caller was to deliver an error. */
  hasFailed = false;
  /** The calls of the waits that have failed since the last call. */
  readonly #failed = new Set<OwnCall>();
  /** The calls of each unsettled promise. */
  readonly #promised = new Set<readonly OwnCall[]>();
  /** The calls that have inputs, for as long as one of those may be unfinished, or may have such an input itself. */
  #consumers: OwnCall[] = [];
  #pruneAt = MIN_PRUNE_LENGTH;
  #lastSequence = 0;
  /** The last turn for which an outcome waits. See `deliver`. */
  #lastTurn: { readonly isError: boolean; readonly begun: Promise<void> } | undefined;

  /** Begins a call, which shows that the caller has handled any earlier error. */
  begin(actor?: string): OwnCall {
    this.hasFailed = false;
    if (this.#failed.size > 0) this.#failed.clear();
    return new OwnCall(this, ++this.#lastSequence, actor);
  }

  addConsumer(call: OwnCall): void {
    if (this.#consumers.push(call) < this.#pruneAt) return;
    this.#consumers = this.#consumers.filter(consumer => {
      consumer.inputs = consumer.inputs.filter(input => input.inputs.length > 0 || input.isPending);
      return consumer.inputs.length > 0;
    });
    this.#pruneAt = Math.max(MIN_PRUNE_LENGTH, 2 * this.#consumers.length);
  }

  onFailure(calls: readonly OwnCall[]): void {
    this.hasFailed = true;
    for (const call of calls) this.#failed.add(call);
  }

  /**
   * Returns the promise of a wait for `calls`. Errors get a turn of the event loop without values, so that one reaches the end
   * of its block before a value that arrived with it can lead to another call. Promises still settle in order.
   */
  deliver<T>(calls: readonly OwnCall[], wait: Promise<T>): Promise<T> {
    this.#promised.add(calls);
    return wait.then(
      value => {
        this.#promised.delete(calls);
        return this.#lastTurn === undefined ? value : this.#turnFor(false).then(() => value);
      },
      async error => {
        await this.#turnFor(true);
        this.#promised.delete(calls);
        this.onFailure(calls);
        throw error;
      },
    );
  }

  // Outcomes of one kind share a turn. A caller may await them in any order, and no rejection must seem unhandled meanwhile.
  #turnFor(isError: boolean): Promise<void> {
    if (this.#lastTurn?.isError === isError) return this.#lastTurn.begun;
    const begun = nextTurn().then(() => {
      if (this.#lastTurn?.begun === begun) this.#lastTurn = undefined;
    });
    this.#lastTurn = { isError, begun };
    return begun;
  }

  /** Returns the `abandoned` calls that disposal cancels, each only once. With `actor`, only the calls of that actor. */
  takeAbandoned(actor?: string): OwnCall[] {
    const calls = this.abandoned().filter(call => !call.isCancelled && (actor === undefined || call.actor === actor));
    for (const call of calls) call.isCancelled = true;
    return calls;
  }

  /**
   * Returns the calls of the failed waits and the unsettled promises, and their inputs, newest first, except what is needed
   * by a call that nothing waits for.
   */
  abandoned(): OwnCall[] {
    const abandoned = new Set([...this.#failed, ...[...this.#promised].flat()]);
    const needed = new Set<OwnCall>();
    for (const call of this.#consumers.toReversed()) {
      const isAbandoned = abandoned.has(call) && !needed.has(call);
      if (isAbandoned ? call.hasSucceeded : !call.isPending || call.isDoomed) continue;
      for (const input of call.inputs) (isAbandoned ? abandoned : needed).add(input);
    }
    const calls = [...abandoned].filter(call => call.waits === this && !needed.has(call));
    // Cancelling the oldest first would free its worker to start the next.
    return calls.sort((a, b) => b.sequence - a.sequence);
  }
}

/** The first result of each call that has one. */
export function wordsOfCalls(calls: readonly OwnCall[]): RefWords[] {
  return calls.flatMap(call => call.results.slice(0, 1).map(wordsOf));
}

/** Undefined if the result is pending or gone, or the store's lock is stuck. */
function outcomeOf(result: ObjectRef | undefined): "value" | "error" | undefined {
  const store = result && storeOfRef(result);
  if (store === undefined || !isStored(store, result!)) return undefined;
  return attempt(() => gateOf(store).tryNow(store => (errorIn(store, result!) ? "error" : "value")));
}
