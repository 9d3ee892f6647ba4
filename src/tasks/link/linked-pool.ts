import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { ActorId, ActorOptions, ActorPool } from "../client/actor.ts";
import { PoolClient } from "../client/client.ts";
import { currentJob } from "../client/context.ts";
import { Failure } from "../protocol/failure.ts";
import type { ActorAddress, FromClient, RefWords, SubmitMessage, ToClient, Welcome } from "../protocol/messages.ts";
import { checkRef, wordsOf } from "../protocol/ref-words.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import type { TaskCall } from "../protocol/task-call.ts";

/** Calls of one message. The host does other work between two messages. */
const MOST_CALLS = 1000;

/**
 * A pool in another process: that of a server, or the one to which a worker belongs.
 *
 * @example `const open = (): Promise<LinkedPool> => Pool.connect("features");`
 */
export class LinkedPool extends PoolClient implements ActorPool {
  readonly store: Store;
  readonly workers: number;
  readonly #send: (message: FromClient) => void;
  #submitted: SubmitMessage[] = [];
  /** The parameters and results of calls that the host has not taken yet. */
  readonly #kept: { readonly results: readonly ObjectRef[]; readonly others: readonly ObjectRef[] }[] = [];
  /** The answers that the host has not given yet. */
  readonly #answers = new Set<ObjectRef>();

  readonly #isNode: boolean;

  /** @internal */
  constructor(store: Store, { workers, isNode }: Welcome, send: (message: FromClient) => void) {
    super();
    this.#isNode = isNode;
    this.store = store;
    this.workers = workers;
    this.#send = send;
  }

  // A task must not wait for space that only its own end makes.
  /** @internal */
  protected get isQueueFull(): boolean {
    return false;
  }

  /**
   * See `PoolClient.cancel`.
   *
   * @example `pool.cancel(slow.submit(1000));`
   */
  cancel(result: ObjectRef): void {
    checkRef(result, "the task to cancel");
    if (this.cancelDelayed(result)) return;
    this.flush();
    this.#send({ cancel: wordsOf(result) });
  }

  /** @internal */
  override openGate(gate: ObjectRef, goesOn: boolean): void {
    if (this.#isNode) this.#send({ gate: String(gate), goesOn });
    else super.openGate(gate, goesOn);
  }

  /** @internal */
  async createActor(module: string, type: string, options: ActorOptions): Promise<ActorId> {
    const { args = [], ...rules } = options;
    const parent = currentJob();
    const kept = await this.putForActor(args);
    return (await this.ask(answer => {
      const request = { module, type, rules, args: wordsOf(kept), answer, ...(parent !== undefined && { parent }) };
      this.#send({ createActor: request });
      return kept;
    })) as ActorId;
  }

  /** @internal */
  async findActor(name: string): Promise<ActorId | undefined> {
    return ((await this.ask(answer => this.#send({ findActor: name, answer }))) as ActorId | null) ?? undefined;
  }

  /** @internal */
  protected sendCall(actor: ActorAddress, method: string, args: ObjectRef, result: ObjectRef): void {
    this.#kept.push({ results: [result], others: [args] });
    this.flush();
    this.#send({ callActor: { actor, method, args: wordsOf(args), result: wordsOf(result) } });
  }

  /** @internal */
  async endActor(actor: ActorAddress): Promise<void> {
    await this.ask(answer => this.#send({ endActor: actor, answer }));
  }

  /** @internal Takes a message of the host. */
  receive(message: ToClient): void {
    if (!("taken" in message)) return;
    this.#kept.splice(0, message.taken);
    this.otherWorkers = message.otherWorkers ?? this.otherWorkers;
  }

  /** @internal */
  protected override get isNode(): boolean {
    return this.#isNode;
  }

  /** @internal */
  protected add({ args, results, needs, near, ...call }: TaskCall): void {
    this.#kept.push({ results, others: near === undefined ? [args] : [args, near] });
    const parent = currentJob();
    const message = {
      ...call,
      args: wordsOf(args),
      results: results.map(wordsOf),
      ...(needs !== undefined && { needs: needs.map(wordsOf) }),
      ...(near !== undefined && { near: wordsOf(near) }),
    };
    const isFirst = this.#submitted.length === 0;
    this.#submitted.push(parent === undefined ? message : { ...message, parent });
    if (isFirst) queueMicrotask(() => this.flush());
  }

  /** @internal Sends a request, and returns the answer. `send` returns what must stay until then. */
  protected async ask(send: (answer: RefWords) => unknown): Promise<unknown> {
    const answer = this.store.internals.refs.promise();
    const kept = [send(wordsOf(answer))];
    this.#answers.add(answer);
    try {
      return await this.store.get(answer);
    } finally {
      this.#answers.delete(answer);
      kept.length = 0;
    }
  }

  /** @internal The host has ended. This process is still responsible for the results that the host had not taken. */
  protected failKept(message: string): void {
    const results = [...this.#answers, ...this.#kept.splice(0).flatMap(kept => kept.results)];
    rejectResults(this.store, results, new Failure({ kind: "died", message, task: "unknown", pid: 0 }));
  }

  /** @internal Sends the calls of this turn now. */
  flush(): void {
    const submitted = this.#submitted;
    this.#submitted = [];
    for (let at = 0; at < submitted.length; at += MOST_CALLS) {
      this.#send({ submit: submitted.slice(at, at + MOST_CALLS) });
    }
  }
}
