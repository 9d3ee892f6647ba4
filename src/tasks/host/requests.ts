import { LockTimeoutError } from "../../base/errors.ts";
import { ObjectRef, parsedOriginOf, refAt } from "../../object/ref.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import { type GatedStore, gateOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { LockGate } from "../../store/wait/lock-gate.ts";
import { resumeStream, withoutValues } from "../client/stream.ts";
import type { ServedCode } from "../code/served-code.ts";
import { isPending, isStored } from "../protocol/arguments.ts";
import { Failure, failureOf, rejectResults, requestFailure } from "../protocol/failure.ts";
import type {
  ActorAddress,
  ActorId,
  ActorRequest,
  Answers,
  ClientRequests,
  FromClient,
  Question,
  RefWords,
  Subject,
  SubmitMessage,
} from "../protocol/messages.ts";
import { type MethodCall, resultsOf, type TaskCall } from "../protocol/task-call.ts";
import type { Scheduler } from "../scheduler/scheduler.ts";
import { fulfilWhenFits } from "../worker/fulfil.ts";
import type { ActorHost } from "./actor-host.ts";
import type { Actors } from "./actors.ts";
import type { Client, Clients } from "./clients.ts";
import type { Placement } from "./placement.ts";

/** The host's answer to each question. `asker` is the number of the actor that asks, if one does. */
export type Answerers = {
  readonly [Q in Question]: (about: Subject<Q>, owner: number, asker?: number) => Answers[Q] | Promise<Answers[Q]>;
};

/** The parts of a `TaskHost` that perform requests. */
interface Host {
  readonly scheduler: Scheduler;
  readonly clients: Clients;
  readonly placement: Placement | undefined;
  readonly answers: Answerers;
  accept(call: TaskCall, owner: number, parent: number | undefined): void;
  cancel(store: Store, result: ObjectRef): void;
  actorModule(module: string, owner: number): string;
  createActor: Actors["create"];
  callActor(actor: ActorAddress, call: MethodCall): void;
  countCall(client: number | undefined, hasFailed: boolean): void;
  originOf(job: number): MethodCall["origin"];
  release(ref: ObjectRef): void;
}

/** The sender of a request, and the progress of its handling. */
interface Sender {
  readonly client: Client;
  readonly owner: number;
  /** Set if the client is an actor. */
  readonly actor: ActorHost | undefined;
  /** How many of the request's calls have been accepted. After a lock timeout, handling resumes at this index. */
  taken: number;
}

/** Turns the messages of other processes into calls of their host, and takes over the objects that they name. */
export class Requests {
  readonly #host: Host;
  readonly #store: GatedStore;
  readonly #gate: LockGate<Store>;
  readonly #served: ServedCode | undefined;

  constructor(host: Host, store: GatedStore, served: ServedCode | undefined) {
    this.#host = host;
    this.#store = store;
    this.#gate = gateOf(store);
    this.#served = served;
  }

  /** Handles a request. `owner` is the client's id (0 for workers). */
  receive(message: FromClient, client: Client, owner: number, actor?: ActorHost): void {
    const sender = { client, owner, actor, taken: 0 };
    this.#gate.run(store => this.#handle(message, store, sender));
  }

  readonly #handle = dispatcher<Omit<ClientRequests, "printed">, [store: Store, sender: Sender], FromClient>({
    submit: ({ submit, hasNewCode }, store, sender) => {
      if (hasNewCode) this.#served?.expire();
      for (; sender.taken < submit.length; sender.taken++) this.#accept(store, submit[sender.taken]!, sender);
      const otherWorkers = this.#host.scheduler.queue?.otherWorkers;
      sender.client.send({ taken: submit.length, ...(otherWorkers !== undefined && { otherWorkers }) });
      this.#host.clients.watch();
    },
    cancel: ({ cancel }, store) => this.#host.cancel(store, refAt(cancel)),
    failedItem: item => this.#host.scheduler.history.journal?.onFailedItem(item),
    gate: ({ gate, goesOn }, store) => this.#resumeStream(store, gate, goesOn),
    callActor: ({ callActor: sent }, store, { client, owner, actor }) => {
      const { method, actor: address } = sent;
      // Negate the client's ID so that it cannot collide with a job number, which is positive.
      const caller = actor?.number ?? sent.caller ?? -owner;
      const origin = actor?.originOf(sent.actorCall) ?? (owner === 0 ? this.#host.originOf(caller) : undefined);
      const isTaken = this.#attempt(store, method, resultsOf(sent), false, ([result, cell]) => {
        // Only its readers may hold a stream.
        if (cell !== undefined) this.#host.release(cell);
        const first = cell && refsOf(store).borrow(cell);
        const args = refsOf(store).bind(refAt(sent.args));
        const needs = sent.needs?.map(words => refsOf(store).borrowAt(words));
        this.#host.callActor(address, {
          method,
          args,
          result: result!,
          first,
          caller,
          owner: actor?.owner ?? (caller > 0 ? this.#host.scheduler.jobs.get(caller)?.owner : -caller),
          client: owner,
          needs,
          isReceived: true,
          origin,
        });
      });
      if (!isTaken) this.#host.countCall(owner, true);
      client.send({ taken: 1 });
      this.#host.clients.watch();
    },
    createActor: ({ createActor, answer }, store, sender) =>
      this.#answer(store, answer, store => this.#createFor(store, createActor, sender)),
    ask: ({ ask, about, answer }, store, { owner, actor }) =>
      this.#answer(store, answer, () => this.#host.answers[ask](about as never, owner, actor?.number)),
  });

  #accept(store: Store, message: SubmitMessage, { owner, actor }: Sender): void {
    const { args, results, options, parent, needs, near, actorCall, ...named } = message;
    const isResubmitted = this.#host.clients.resubmits(owner, options);
    const isTaken = this.#attempt(store, named.task, results, isResubmitted, promised => {
      // Only its readers may hold a stream.
      if (named.stream) this.#host.release(promised[1]!);
      const call = {
        ...named,
        args: refsOf(store).bind(refAt(args)),
        results: named.stream ? withoutValues(store, promised) : promised,
        options,
        ...(needs !== undefined && { needs: needs.map(words => refsOf(store).borrowAt(words)) }),
        // The caller may have disposed of its ref meanwhile.
        ...(near !== undefined && { near: refsOf(store).tryHold(refAt(near)) }),
      };
      // If the submitting task or actor was loaded from another node's bundle, load this task from it too.
      const file = this.#host.scheduler.jobs.get(parent ?? 0)?.call.file ?? actor?.settings.file;
      this.#host.accept(file === undefined || call.code ? call : { ...call, file }, owner, parent);
      actor?.queue.addSubtask(store, actorCall, call.results[0]!);
    });
    if (!isTaken && parent === undefined) this.#host.clients.countEnd(owner, true);
  }

  #resumeStream(store: Store, text: string, goesOn: boolean): void {
    const checkpoint = ObjectRef.parse(text);
    const node = parsedOriginOf(checkpoint)?.node;
    if (this.#host.placement === undefined || node === undefined || node === this.#host.placement.node)
      resumeStream(store, checkpoint, goesOn);
    else this.#host.placement.resumeStream(node, text, goesOn);
  }

  async #createFor(store: Store, request: ActorRequest, { owner, actor }: Sender): Promise<ActorId> {
    const { module, type, rules, args, parent, placement: sent } = request;
    const job = this.#host.scheduler.jobs.get(parent ?? 0);
    // If the creating task or actor was loaded from another node's bundle, load this actor from it too.
    const file = job?.call.file ?? actor?.settings.file;
    const bind = (words: RefWords) => refsOf(store).bind(refAt(words));
    const needs = sent?.needs?.map(words => refsOf(store).borrowAt(words));
    const placement = sent && {
      options: { ...sent.options, idempotent: false, retries: 0 },
      needs,
      near: sent.near && refsOf(store).tryHold(refAt(sent.near)),
    };
    // A placed actor's module is checked later, when its job is submitted.
    const source =
      file !== undefined ? { module, file } : { module: placement ? module : this.#host.actorModule(module, owner) };
    return await this.#host.createActor(
      store,
      { ...source, type, args: bind(args), placement },
      rules,
      job?.owner ?? owner,
    );
  }

  // Takes ownership of a client's promised results and runs `work`. If `work` throws, rejects them and returns false.
  // With `isShared`, the client remains their owner, so that they stay pending if this process exits.
  #attempt(
    store: Store,
    task: string,
    results: readonly RefWords[],
    isShared: boolean,
    work: (promised: ObjectRef[]) => void,
  ): boolean {
    let promised: ObjectRef[] = [];
    try {
      const take = (ref: ObjectRef) => (isShared && refsOf(store).tryHold(ref)) || pendingOf(store).promise(ref);
      // The first cell of a stream that was dropped is gone already, but its `done` must still be settled.
      const isGone = (ref: ObjectRef) => !isPending(store, ref) && !isStored(store, ref);
      promised = results.map(words => refAt(words)).map((ref, i) => (i > 0 && isGone(ref) ? ref : take(ref)));
      work(promised);
      return true;
    } catch (error) {
      // The gate repeats the request.
      if (error instanceof LockTimeoutError) throw error;
      // `promised` is empty if taking ownership failed. The results are then gone, so there is nothing to reject.
      rejectResults(store, promised, failureOf(error, { task, pid: 0 }));
      return false;
    }
  }

  #answer(store: Store, words: RefWords, work: (store: Store) => unknown): void {
    const isAwaited = this.#attempt(store, "actor", [words], false, ([answer]) => void this.#reply(answer!, work));
    // The client has exited, but its request still takes effect.
    if (!isAwaited) this.#gate.retry(work).catch(ignore);
  }

  async #reply(answer: ObjectRef, work: (store: Store) => unknown): Promise<void> {
    let value: unknown;
    try {
      value = (await this.#gate.retry(work)) ?? null;
    } catch (error) {
      value = requestFailure(error, { task: "actor", pid: process.pid });
    }
    if (value instanceof Failure) rejectResults(this.#store, [answer], value);
    else if (!this.#store.closed) await this.#gate.retry(store => fulfilWhenFits(store, answer, value)).catch(ignore);
    // If the reply is a new actor, also release the ref that keeps it alive, or it would live until our next GC.
    const token = (value as Partial<ActorId> | null)?.token;
    if (!this.#store.closed) refsOf(this.#store).release(token === undefined ? [answer] : [answer, token]);
  }
}
