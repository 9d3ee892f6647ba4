import { nextTurn, now, startTimeout, type Timeout } from "../../base/clock.ts";
import type { Store } from "../../store/store.ts";
import { actorConflictOf, findActorType } from "../client/actor.ts";
import { resolveArguments } from "../protocol/arguments.ts";
import { cancelledCall, failureOf } from "../protocol/failure.ts";
import type { ActorMessage, CallMessage, FromWorker } from "../protocol/messages.ts";
import { refOf } from "../protocol/ref-words.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import { ACTOR_MESSAGE_POLL_MS, ACTOR_REPORT_DELAY_MS } from "../timeouts.ts";
import { Cancellation } from "./cancellation.ts";
import { importModule } from "./import-module.ts";
import { runCall } from "./run-call.ts";
import { isIterator } from "./send-stream.ts";

/** Maximum number of finished calls batched into one report. */
const MAX_UNREPORTED = 256;

/** Constructs one actor and runs its calls in order. */
export class ActorRunner {
  readonly #store: Store;
  readonly #send: (message: FromWorker) => void;
  readonly #message: ActorMessage;
  readonly #onFailure: () => void;
  readonly #queue: CallMessage[] = [];
  #object: Record<string, unknown> | undefined;
  readonly #running = new Map<number, Cancellation>();
  /** When incoming messages were last read. */
  #polledAt = 0;
  #isPolling = false;
  /** Calls finished since the last report. */
  readonly #done: number[] = [];
  #timer: Timeout | undefined;

  /** `onFailure` is called if the actor cannot be constructed. */
  constructor(store: Store, message: ActorMessage, send: (message: FromWorker) => void, onFailure: () => void) {
    this.#store = store;
    this.#message = message;
    this.#send = send;
    this.#onFailure = onFailure;
    void this.#construct();
  }

  add(calls: readonly CallMessage[]): void {
    this.#queue.push(...calls);
    this.#polledAt = now();
    this.#next();
  }

  /** Drops the call if it is queued, or aborts its signal if it is running. */
  cancel(job: number): void {
    this.#running.get(job)?.abort();
    const at = this.#queue.findIndex(call => call.job === job);
    if (at < 0) return;
    const [{ method, result }] = this.#queue.splice(at, 1) as [CallMessage];
    rejectResults(this.#store, [refOf(result)], cancelledCall(`${this.#message.type}.${method}`));
    this.#report(job);
  }

  /** Discards the queued calls and starts no new ones. */
  end(): void {
    this.#queue.length = 0;
    this.#object = undefined;
  }

  async #construct(): Promise<void> {
    const { module, type, file, args, made, isRestart } = this.#message;
    try {
      if (findActorType(module, type) === undefined) await importModule(file ?? module);
      const Type = findActorType(module, type);
      if (Type === undefined)
        throw new Error(
          `the module ${module} ${actorConflictOf(module, type) ?? `does not define the actor "${type}"`}`,
        );
      const object = new Type(...(await this.#resolve(args))) as Record<string, unknown>;
      if (isRestart && typeof object.onRestart === "function") await object.onRestart();
      this.#object = object;
      this.#store.internals.writer.fulfil(refOf(made), true);
      this.#next();
    } catch (error) {
      rejectResults(this.#store, [refOf(made)], failureOf(error, { task: type, pid: process.pid }));
      this.#onFailure();
    }
  }

  #next(): void {
    if (this.#isPolling || this.#queue.length === 0) return;
    if (now() - this.#polledAt > ACTOR_MESSAGE_POLL_MS) {
      void this.#pollMessages();
      return;
    }
    while (this.#object !== undefined && this.#queue.length > 0 && this.#running.size < this.#message.concurrency)
      void this.#call(this.#object, this.#queue.shift()!);
  }

  // Lets pending messages from the host arrive. That takes two event loop turns, since I/O is polled between them.
  async #pollMessages(): Promise<void> {
    this.#isPolling = true;
    await nextTurn();
    await nextTurn();
    this.#isPolling = false;
    this.#polledAt = now();
    this.#next();
  }

  async #call(object: Record<string, unknown>, { job, method, args, result }: CallMessage): Promise<void> {
    const run = (...values: never[]) => {
      if (typeof object[method] !== "function" || method === "constructor")
        throw new TypeError(`the actor has no method "${method}"`);
      const value = (object[method] as (...args: unknown[]) => unknown).apply(object, values);
      if (!isIterator(value)) return value;
      throw new TypeError(`actor method "${method}" is a generator, but only tasks can be: return an array`);
    };
    const task = `${this.#message.type}.${method}`;
    const call = {
      task,
      code: false,
      defined: { run, options: {} },
      args: this.#store.internals.refs.borrow(args),
      results: [this.#store.internals.refs.borrow(result)],
      mayRetry: false,
    };
    const cancellation = new Cancellation();
    this.#running.set(job, cancellation);
    if ((await runCall(this.#store, call, cancellation)) === "cancelled")
      rejectResults(this.#store, call.results, cancelledCall(task, process.pid));
    this.#running.delete(job);
    this.#report(job);
    this.#next();
  }

  // Batches the reports of finished calls. The delay is harmless: callers read their results from the store.
  #report(job: number): void {
    if (this.#done.push(job) === MAX_UNREPORTED) this.#flush();
    else this.#timer ??= startTimeout(() => this.#flush(), ACTOR_REPORT_DELAY_MS);
  }

  #flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#send({ called: this.#done.splice(0) });
  }

  async #resolve(args: CallMessage["args"]): Promise<never[]> {
    return await resolveArguments(this.#store, (await this.#store.get(refOf(args))) as unknown[]);
  }
}
