import { holdRefs, type ObjectRef } from "../../object/ref.ts";
import { pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { PoolClient } from "../client/client.ts";
import { currentContext, currentJob } from "../client/context.ts";
import { definedTasks } from "../client/task.ts";
import { putArguments } from "../protocol/arguments.ts";
import type { CallError } from "../protocol/errors.ts";
import {
  type ActorAddress,
  type ActorId,
  type Answers,
  type FromClient,
  type HostEvents,
  type Question,
  type RefWords,
  type Subject,
  type SubmitMessage,
  type Welcome,
  wordsOf,
} from "../protocol/messages.ts";
import { type MethodCall, type NewActor, resultsOf, type TaskCall } from "../protocol/task-call.ts";
import type { Request } from "./request.ts";

/** Maximum calls per message, so that a large batch does not block the host for long. */
const MAX_CALLS = 1000;

const MAX_ITEM_ERROR_LENGTH = 2048;

/** An upper bound on the sequential calls that a client can make while a server delays its counts. */
const AMPLE_QUEUE_ROOM = 1000;

/** A pool whose host is in another process: a server's pool, or a worker's own pool as its tasks see it. */
export class LinkedPool extends PoolClient {
  /** @internal Only a `ConnectedPool` counts its calls. */
  unfinishedCount = 0;
  #store: Store;
  #welcome: Welcome;
  readonly #send: (message: FromClient) => void;
  #submitted: SubmitMessage[] = [];
  /** The `Definitions.loadCount` when calls were last sent. */
  #loadCount = 0;
  /** Retains the arguments and results of calls until the host acknowledges them. */
  readonly #unacknowledged: Request[] = [];
  /** The other requests, until their replies have been read. */
  readonly #unanswered = new Set<Request>();

  /** @internal */
  constructor(store: Store, welcome: Welcome, send: (message: FromClient) => void) {
    super();
    this.#store = store;
    this.#welcome = welcome;
    this.#send = send;
  }

  /**
   * The store that holds arguments and results.
   *
   * @example `const { store } = Pool.current;`
   */
  get store(): Store {
    return this.#store;
  }

  /**
   * The number of workers.
   *
   * @example `const { workers } = Pool.current;`
   */
  get workers(): number {
    return this.#welcome.workers;
  }

  // Whether the queue has enough room that delayed counts of finished tasks cannot make a call wait or fail.
  get #hasAmpleQueue(): boolean {
    return this.queueLimit - this.unfinishedCount > AMPLE_QUEUE_ROOM;
  }

  /** @internal */
  protected cancelSent(result: ObjectRef): void {
    this.flush();
    this.#send({ cancel: wordsOf(result) });
  }

  /** @internal */
  override reportFailedItem(result: ObjectRef, index: number, { task, message }: CallError): void {
    this.#send({ failedItem: index, result: wordsOf(result), task, message: message.slice(0, MAX_ITEM_ERROR_LENGTH) });
  }

  /** @internal */
  override resumeStream(checkpoint: ObjectRef, goesOn: boolean): void {
    if (this.isNode) this.#send({ gate: String(checkpoint), goesOn });
    else super.resumeStream(checkpoint, goesOn);
  }

  /** @internal */
  protected async startActor({ args, placement: given, ...named }: NewActor): Promise<ActorId> {
    const parent = currentJob();
    const stored = await putArguments(this.store, args);
    const near = given?.near && refsOf(this.store).tryBind(given.near);
    const placement = given && {
      options: given.options,
      needs: given.needs?.map(wordsOf),
      near: near && wordsOf(near),
    };
    const request = { ...named, args: wordsOf(stored), parent, placement };
    const inputs = near === undefined ? [stored] : [stored, near];
    return (await this.#await(answer => ({ createActor: request, answer }), inputs)) as ActorId;
  }

  /** @internal */
  async ask<Q extends Question>(question: Q, about: Subject<Q>): Promise<Answers[Q]> {
    return ((await this.#await(answer => ({ ask: question, about, answer }))) ?? undefined) as Answers[Q];
  }

  /** @internal */
  protected sendCall(actor: ActorAddress, call: MethodCall): void {
    const { method, args, result, actorCall } = call;
    const [caller, needs] = [(call.caller as number) || undefined, call.needs?.map(wordsOf)];
    const first = call.first && wordsOf(call.first);
    const message = {
      callActor: { actor, method, args: wordsOf(args), result: wordsOf(result), first, caller, needs, actorCall },
      isUnhurried: this.#hasAmpleQueue || undefined,
    };
    this.request({ message, results: resultsOf(call), inputs: [args] });
  }

  /** @internal Whether the host may not know of a call yet. */
  get hasUnacknowledged(): boolean {
    return this.#unacknowledged.length > 0;
  }

  /** @internal */
  onTaken({ taken, otherWorkers }: HostEvents["taken"]): void {
    for (const { hold } of this.#unacknowledged.splice(0, taken)) hold?.[Symbol.dispose]();
    this.otherWorkers = otherWorkers ?? this.otherWorkers;
  }

  /** @internal */
  override get isNode(): boolean {
    return this.#welcome.isNode;
  }

  /** @internal */
  add({ args, results, needs, near, ...named }: TaskCall): void {
    const { job: parent, call: actorCall } = currentContext() ?? {};
    const call = {
      ...named,
      args: wordsOf(args),
      results: results.map(wordsOf),
      ...(needs !== undefined && { needs: needs.map(wordsOf) }),
      ...(near !== undefined && { near: wordsOf(refsOf(this.store).tryBind(near)) }),
      ...(parent !== undefined && { parent }),
      ...(actorCall !== undefined && { actorCall }),
    };
    // A signal cancels only calls with a pending result, so that must exist until the host retains it.
    const hold = named.options.hasSignal ? holdRefs(results) : undefined;
    this.request({ call, results, inputs: near === undefined ? [args] : [args, near], hold });
  }

  // Sends the message that `build` returns, and returns the reply. `inputs` are retained until then.
  async #await(build: (answer: RefWords) => FromClient, inputs: readonly ObjectRef[] = []): Promise<unknown> {
    const answer = pendingOf(this.store).promise();
    const request = { message: build(wordsOf(answer)), results: [answer], inputs };
    try {
      this.request(request);
      return await this.store.get(answer);
    } finally {
      this.#unanswered.delete(request);
    }
  }

  /** @internal Sends a request to the host. Tasks are batched until the next microtask. */
  protected request(request: Request): void {
    if (request.call !== undefined) {
      this.#unacknowledged.push(request);
      if (this.#submitted.push(request.call) === 1) queueMicrotask(() => this.flush());
      return;
    }
    if ("callActor" in request.message) this.#unacknowledged.push(request);
    else this.#unanswered.add(request);
    this.flush();
    this.#send(request.message);
  }

  /** @internal The newest unacknowledged calls, whose messages take about `bytes` together. */
  protected lastRequests(bytes: number): Request[] {
    let at = this.#unacknowledged.length;
    for (let left = bytes; left > 0 && at > 0;) {
      const request = this.#unacknowledged[--at]!;
      left -= JSON.stringify(request.call ?? request.message).length + 1;
    }
    return this.#unacknowledged.slice(at);
  }

  /** @internal Removes and returns the requests that a host had neither acknowledged nor answered when it exited. */
  protected takeUnacknowledged(): Request[] {
    const requests = [...this.#unanswered, ...this.#unacknowledged.splice(0)];
    this.#unanswered.clear();
    this.#submitted = [];
    return requests;
  }

  /** @internal Switches to a new host, whose store and number of workers may differ. */
  protected setHost(store: Store, welcome: Welcome): void {
    this.#store = store;
    this.#welcome = welcome;
  }

  /** @internal */
  flush(): void {
    const submitted = this.#submitted;
    if (submitted.length === 0) return;
    this.#submitted = [];
    for (let at = 0; at < submitted.length; at += MAX_CALLS) {
      const hasNewCode = this.#loadCount !== definedTasks.loadCount || undefined;
      this.#loadCount = definedTasks.loadCount;
      const isUnhurried = (submitted.length === 1 && this.#hasAmpleQueue) || undefined;
      this.#send({ submit: submitted.slice(at, at + MAX_CALLS), hasNewCode, isUnhurried });
    }
  }
}
