import { VersionError } from "../../base/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { ActorOptions, ActorPool, FoundActor } from "../client/actor.ts";
import type { ActorId } from "../client/actor-proxy.ts";
import { PoolClient } from "../client/client.ts";
import { currentJob } from "../client/context.ts";
import { Failure } from "../protocol/failure.ts";
import type {
  ActorAddress,
  ActorInfo,
  FromClient,
  HostEvents,
  RefWords,
  SubmitMessage,
  Welcome,
} from "../protocol/messages.ts";
import { checkRef, wordsOf } from "../protocol/ref-words.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import type { TaskCall } from "../protocol/task-call.ts";

/** Maximum calls per message, so that a large batch does not block the host for long. */
const MAX_CALLS = 1000;

/**
 * A pool whose host is in another process: a server's pool, or a worker's own pool as its tasks see it.
 *
 * @example `const open = (): Promise<LinkedPool> => Pool.connect("features");`
 */
export class LinkedPool extends PoolClient implements ActorPool {
  readonly store: Store;
  readonly workers: number;
  readonly #send: (message: FromClient) => void;
  #submitted: SubmitMessage[] = [];
  /** Retains the arguments and results of calls until the host acknowledges them. */
  readonly #unacknowledged: { readonly results: readonly ObjectRef[]; readonly others: readonly ObjectRef[] }[] = [];
  /** The pending objects into which the host will write its replies to outstanding requests. */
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

  // Never full: a task waiting for room in the queue could deadlock, because it counts toward the limit itself.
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
    const retained = await this.putForActor(args);
    return (await this.ask(answer => {
      const request = { module, type, rules, args: wordsOf(retained), answer, ...(parent !== undefined && { parent }) };
      this.#send({ createActor: request });
      return retained;
    })) as ActorId;
  }

  /** @internal */
  async findActor(name: string): Promise<FoundActor | undefined> {
    return ((await this.ask(answer => this.#send({ findActor: name, answer }))) as FoundActor | null) ?? undefined;
  }

  /** @internal */
  async listActors(): Promise<ActorInfo[]> {
    const actors = await this.ask(answer => this.#send({ listActors: true, findActor: "", answer }));
    if (Array.isArray(actors)) return actors;
    const advice = "Upgrade the server, or use `plasmid actors`.";
    throw new VersionError("the server's release cannot list actors for a client", { store: this.store.name }, advice);
  }

  /** @internal */
  protected sendCall(actor: ActorAddress, method: string, args: ObjectRef, result: ObjectRef): void {
    this.#unacknowledged.push({ results: [result], others: [args] });
    this.flush();
    this.#send({ callActor: { actor, method, args: wordsOf(args), result: wordsOf(result) } });
  }

  /** @internal */
  async endActor(actor: ActorAddress): Promise<void> {
    await this.ask(answer => this.#send({ endActor: actor, answer }));
  }

  /** @internal */
  onTaken({ taken, otherWorkers }: HostEvents["taken"]): void {
    this.#unacknowledged.splice(0, taken);
    this.otherWorkers = otherWorkers ?? this.otherWorkers;
  }

  /** @internal */
  protected override get isNode(): boolean {
    return this.#isNode;
  }

  /** @internal */
  protected add({ args, results, needs, near, ...call }: TaskCall): void {
    this.#unacknowledged.push({ results, others: near === undefined ? [args] : [args, near] });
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

  /** @internal Sends a request and returns the reply. The return value of `send` is retained until then. */
  protected async ask(send: (answer: RefWords) => unknown): Promise<unknown> {
    const answer = this.store.internals.refs.promise();
    const retained = [send(wordsOf(answer))];
    this.#answers.add(answer);
    try {
      return await this.store.get(answer);
    } finally {
      this.#answers.delete(answer);
      retained.length = 0;
    }
  }

  /** @internal Fails the results that the host had not acknowledged before it exited; this process still owns them. */
  protected failUnacknowledged(message: string): void {
    const results = [...this.#answers, ...this.#unacknowledged.splice(0).flatMap(call => call.results)];
    rejectResults(this.store, results, new Failure({ kind: "died", message, task: "unknown", pid: 0 }));
  }

  /** @internal Sends the batched calls now, instead of in the next microtask. */
  flush(): void {
    const submitted = this.#submitted;
    this.#submitted = [];
    for (let at = 0; at < submitted.length; at += MAX_CALLS) {
      this.#send({ submit: submitted.slice(at, at + MAX_CALLS) });
    }
  }
}
