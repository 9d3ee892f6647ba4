import { now } from "../../base/clock.ts";
import { race } from "../../base/race.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { Job } from "../../tasks/core/job.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { Failure } from "../../tasks/protocol/failure.ts";
import type { ActorAddress } from "../../tasks/protocol/messages.ts";
import { wordsOf } from "../../tasks/protocol/ref-words.ts";
import { rejectResults } from "../../tasks/protocol/reject-results.ts";
import type { NodeService } from "../node-service.ts";
import type { ErrorLog } from "../objects/fetcher.ts";
import { refKey } from "../objects/ref-key.ts";
import { MODULE_REFUSAL_TTL_MS } from "../timeouts.ts";
import { AbsentNodes } from "./absent-nodes.ts";
import type { ModuleTexts } from "./module-texts.ts";
import { RetryOutbox } from "./retry-outbox.ts";
import { StoredBundles } from "./stored-bundles.ts";
import {
  checkReplies,
  checkStates,
  type DoneCalls,
  type Reply,
  type SentActorCall,
  type SentCall,
  TaskPath,
} from "./task-messages.ts";

/** A call dispatched to another node. */
interface RemoteCall {
  readonly node: string;
  readonly task: string;
  readonly results: readonly ObjectRef[];
  /** For a generator, the head of its linked list of values. It is available before the task finishes. */
  readonly firstCell: ObjectRef | undefined;
  /** The host's id for the client that submitted the task. */
  readonly program?: number;
  /** A ref that keeps the module's bundle alive until the remote node has fetched it. */
  bundle?: ObjectRef;
  /** True once the call was sent to the remote node, even if the node did not confirm receiving it. */
  isSent: boolean;
  /** Number of times the call was cancelled. */
  cancels: number;
  /** A cancellation still has to be sent: either the call itself was not sent yet, or the last attempt failed. */
  isCancelDue: boolean;
  /** Called when the results are ready on the remote node. */
  readonly finish: (hasFailed: boolean) => void;
  /** Called when the remote node has lost the call. */
  readonly lose: (why: string) => void;
}

/** Maximum number of remote results whose task name is remembered, for the error message if a result is lost. */
const MAX_RESULT_ORIGINS = 10_000;

/** The first number for actor calls. It is above all job numbers, so the two never collide. */
const FIRST_ACTOR_CALL = 2 ** 40;

/** Sends this node's tasks and actor calls to other nodes, and collects the results. */
export class RemoteDispatcher {
  readonly absent: AbsentNodes;
  readonly #node: NodeService;
  readonly #store: Store;
  readonly #host: TaskHost;
  readonly #texts: ModuleTexts;
  readonly #log: ErrorLog;
  /** A random id that changes when the server restarts. */
  readonly #epoch = crypto.randomUUID();
  readonly #remoteCalls = new Map<number, RemoteCall>();
  /** The clients that have sent tasks to each peer. When a client disconnects, those peers are notified. */
  readonly #clients = new RetryOutbox((node, parts) =>
    this.#node.request(node, TaskPath.ENDED, { epoch: this.#epoch, parts }),
  );
  /** Tasks to cancel on nodes that were presumed dead. Each is cancelled twice: the second time kills its worker. */
  readonly #orphans = new RetryOutbox((node, parts) =>
    this.#node.request(node, TaskPath.CANCEL, { epoch: this.#epoch, parts: [...parts, ...parts] }),
  );
  readonly #bundles: StoredBundles;
  /**
   * Counts, per node, the unanswered messages that resend calls with a module bundle. Later calls to that node await
   * `end`, so that they cannot overtake the resent calls or each other.
   */
  readonly #resending = new Map<string, { count: number; readonly end: PromiseWithResolvers<void> }>();
  readonly #placeAgain: (job: Job) => void;
  /** Reasons why nodes have refused a module, by module and node. */
  readonly #refused = new Map<string, Map<string, { readonly why: string; readonly until: number }>>();
  /** Actor calls not yet sent, by node. */
  readonly #unsent = new Map<string, SentActorCall[]>();
  #actorCalls = 0;
  /** Unfinished actor calls, by result ref. */
  readonly #pendingActorCalls = new Map<string, { readonly number: number; readonly ended: Promise<void> }>();
  /** The task and node of each remote result, oldest first. */
  readonly #resultOrigins = new Map<string, { task: string; node: string }>();

  /** `placeAgain` receives jobs to retry after their node was lost. */
  constructor(
    node: NodeService,
    store: Store,
    host: TaskHost,
    texts: ModuleTexts,
    log: ErrorLog,
    placeAgain: (job: Job) => void,
  ) {
    this.#placeAgain = placeAgain;
    this.absent = new AbsentNodes(node);
    this.#bundles = new StoredBundles(store, texts);
    this.#node = node;
    this.#store = store;
    this.#host = host;
    this.#texts = texts;
    this.#log = log;
    node.explainLosses(words => this.#explainLoss(words));
  }

  /** Whether the node is eligible to run the job's module. */
  isPossible(node: string, { call }: Pick<Job, "call">): boolean {
    // A job that runs from a peer's bundle cannot be forwarded: this node lacks that version of the module's source.
    if (call.file !== undefined) return false;
    return (this.#refused.get(call.module)?.get(node)?.until ?? 0) <= now();
  }

  /** Number of jobs dispatched to a node, excluding generators, which mostly wait for their consumers. */
  jobCountOf(node: string): number {
    let count = 0;
    for (const [number, remote] of this.#remoteCalls)
      if (remote.node === node && number < FIRST_ACTOR_CALL && remote.firstCell === undefined) count++;
    return count;
  }

  /** Explains why peers have refused the job's module, or returns "" if none has. */
  refusalOf(job: Job): string {
    const refusals = [...(this.#refused.get(job.call.module) ?? [])].filter(([node]) => !this.isPossible(node, job));
    return refusals.map(([node, { why }]) => `Node ${this.#node.nameOf(node)} cannot run it: ${why}.`).join(" ");
  }

  #refuse(node: string, { call: { module } }: Job, why: string): void {
    this.#refused.getOrInsert(module, new Map()).set(node, { why, until: now() + MODULE_REFUSAL_TTL_MS });
  }

  /** Sends jobs that the scheduler has released for remote execution. Returns those that the node rejects. */
  async send(node: string, jobs: readonly Job[]): Promise<Job[]> {
    for (const job of jobs) this.#add(node, job);
    if (this.#resending.has(node)) await this.#resending.get(node)!.end.promise;
    const parts = jobs.map(job => this.#sentCall(job));
    const { unknown, left } = await this.#offer(node, jobs, parts);
    const rejected = new Set([...left, ...(await this.#resend(node, unknown))]);
    return jobs.filter(job => rejected.has(job));
  }

  /** Calls an actor on another node. */
  callActor({ number: actor, node }: ActorAddress, method: string, args: ObjectRef, result: ObjectRef): void {
    const number = FIRST_ACTOR_CALL + ++this.#actorCalls;
    const key = refKey(wordsOf(result));
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#pendingActorCalls.set(key, { number, ended });
    const finish = () => {
      // The call has finished, so this node no longer needs to hold its arguments or result.
      for (const ref of [args, result]) this.#host.release(ref);
      this.#pendingActorCalls.delete(key);
      resolve();
    };
    const lose = (why: string) => {
      const message = `the actor of call "${method}" is gone: ${why}`;
      rejectResults(this.#store, [result], new Failure({ kind: "actor", message, task: method, pid: 0 }));
      finish();
    };
    this.#remoteCalls.set(number, {
      node: node!,
      task: method,
      results: [result],
      firstCell: undefined,
      isSent: false,
      cancels: 0,
      isCancelDue: false,
      finish,
      lose,
    });
    const call = { number, actor, method, args: String(args), result: String(result) };
    const unsent = this.#unsent.get(node!);
    if (unsent !== undefined) {
      unsent.push(call);
      return;
    }
    this.#unsent.set(node!, [call]);
    queueMicrotask(() => void this.#sendActorCalls(node!));
  }

  /** Cancels the actor call that produces `result`, if there is one. */
  cancelCall(result: ObjectRef): void {
    const call = this.#pendingActorCalls.get(refKey(wordsOf(result)));
    if (call !== undefined) this.#cancel(call.number);
  }

  /** Resolves when the actor call that produces `result` finishes. Undefined if there is no such call. */
  callEnded(result: ObjectRef): Promise<void> | undefined {
    return this.#pendingActorCalls.get(refKey(wordsOf(result)))?.ended;
  }

  /** Handles a peer's report of finished calls. Their results stay on that node and are fetched on demand. */
  finish(node: string, { epoch, parts, lines = [] }: DoneCalls): void {
    if (epoch !== this.#epoch) return;
    for (const { program, printed, isError } of lines) this.#host.print(program, { printed, isError });
    for (const { number, slots, hasFailed } of parts) this.#finish(node, number, slots, hasFailed === true);
  }

  /** Detects calls whose node has left or restarted, or whose completion message was lost. */
  async update(live: ReadonlySet<string>): Promise<void> {
    const numbers = new Map<string, number[]>();
    // Collect the clients with unfinished calls. Peers are told of a client's disconnect only after its calls end.
    const busy = new Set<number | undefined>();
    for (const [number, { node, program, isSent }] of this.#remoteCalls) {
      busy.add(program);
      if (!isSent) continue;
      if (!live.has(node)) this.#lose(number, `node ${this.#node.nameOf(node)} has left`);
      else numbers.getOrInsert(node, []).push(number);
      this.#sendCancel(number);
    }
    this.#clients.update(live, program => !busy.has(program) && this.#host.hasEnded(program));
    this.#orphans.update(live);
    await Promise.all(
      [...numbers].map(async ([node, parts]) => {
        const states = checkStates(await this.#node.request(node, TaskPath.STATES, { epoch: this.#epoch, parts }));
        for (const [i, state] of states.entries()) {
          if (state === "unknown") this.#lose(parts[i]!, `node ${this.#node.nameOf(node)} was restarted or cut off`);
          else if (state !== "running") this.#finish(node, parts[i]!, state.slots, state.hasFailed === true);
        }
      }),
    );
  }

  #add(node: string, job: Job): void {
    const { number, call, owner: program } = job;
    this.#clients.add(node, program);
    this.#remoteCalls.set(number, {
      node,
      program,
      task: call.task,
      results: call.results,
      firstCell: call.stream ? call.results[1] : undefined,
      isSent: false,
      cancels: 0,
      isCancelDue: false,
      finish: hasFailed => this.#host.scheduler.finishRemote(job, hasFailed),
      lose: why => {
        const message = `${why} while it ran task "${call.task}"`;
        if (this.#host.scheduler.takeBackRemote(job, { kind: "died", message, pid: 0 })) this.#placeAgain(job);
        else this.#orphans.add(node, number);
      },
    });
    job.cancelRemote = () => this.#cancel(number);
  }

  #cancel(number: number): void {
    const remote = this.#remoteCalls.get(number);
    if (remote === undefined) return;
    remote.cancels++;
    remote.isCancelDue = true;
    this.#sendCancel(number);
  }

  #sendCancel(number: number): void {
    const remote = this.#remoteCalls.get(number);
    if (!remote?.isSent || !remote.isCancelDue) return;
    remote.isCancelDue = false;
    const message = { epoch: this.#epoch, parts: Array(remote.cancels).fill(number) };
    this.#node.request(remote.node, TaskPath.CANCEL, message).catch(() => (remote.isCancelDue = true));
  }

  #sent(numbers: readonly number[]): void {
    for (const number of numbers) {
      const remote = this.#remoteCalls.get(number);
      if (remote === undefined || remote.isSent) continue;
      remote.isSent = true;
      this.#sendCancel(number);
      if (remote.firstCell !== undefined)
        this.#store.internals.node.redirect(wordsOf(remote.firstCell), { node: remote.node, slot: 0 });
    }
  }

  #finish(node: string, number: number, slots: readonly number[], hasFailed: boolean): void {
    const remote = this.#remoteCalls.get(number);
    if (remote?.node !== node) return;
    this.#remoteCalls.delete(number);
    for (const [i, result] of remote.results.entries()) {
      const words = wordsOf(result);
      if (this.#store.internals.node.redirect(words, { node, slot: slots[i] ?? 0 }))
        this.#resultOrigins.set(refKey(words), { task: remote.task, node });
    }
    for (const key of this.#resultOrigins.keys()) {
      if (this.#resultOrigins.size <= MAX_RESULT_ORIGINS) break;
      this.#resultOrigins.delete(key);
    }
    remote.finish(hasFailed);
  }

  #explainLoss(words: ArrayLike<number>): boolean {
    const origin = this.#resultOrigins.get(refKey(words));
    if (origin === undefined) return false;
    const { task, node } = origin;
    const message = `the result of task "${task}" was only on node ${this.#node.nameOf(node)}, which is gone`;
    // Stop expecting the result from the lost node and make it a local pending object, which can hold the error.
    if (!this.#store.internals.node.redirect(words)) return false;
    rejectResults(
      this.#store,
      [this.#store.internals.node.refOf(words)],
      new Failure({ kind: "lost", message, task, pid: 0 }),
    );
    return true;
  }

  #lose(number: number, why: string): void {
    const remote = this.#remoteCalls.get(number);
    this.#remoteCalls.delete(number);
    remote?.lose(why);
  }

  async #offer(
    node: string,
    jobs: readonly Job[],
    parts: readonly SentCall[],
  ): Promise<{ unknown: Job[]; left: Job[] }> {
    const replies = await this.#ask(node, parts);
    this.#sent(jobs.flatMap(({ number }, i) => (replies[i] === "taken" ? [number] : [])));
    const unknown = jobs.filter((_, i) => replies[i] === "unknown");
    const left = jobs.filter((_, i) => replies[i] !== "taken" && replies[i] !== "unknown");
    if (replies.includes("absent")) this.absent.add(node);
    for (const [i, job] of jobs.entries())
      if (replies[i] === "refused")
        this.#refuse(node, job, "it lacks this version of the code, and was started without --allow-code");
    this.#forget(left);
    return { unknown, left };
  }

  async #ask(node: string, parts: readonly SentCall[]): Promise<Reply[]> {
    if (parts.length === 0) return [];
    try {
      return checkReplies(await this.#node.request(node, TaskPath.RUN, { epoch: this.#epoch, parts }));
    } catch (error) {
      this.#log("sending tasks to another node failed", error);
      // The node may have received the calls despite the error, so count them as accepted. `update` checks later.
      return parts.map(() => "taken");
    }
  }

  async #resend(node: string, jobs: readonly Job[]): Promise<Job[]> {
    if (jobs.length === 0) return [];
    const sending = this.#sendBundles(node, jobs);
    const open = this.#resending.getOrInsert(node, { count: 0, end: Promise.withResolvers<void>() });
    open.count++;
    void race(Promise.allSettled([sending]), { timeoutMs: timeouts.taskOrderMs }).then(() => {
      if (--open.count > 0) return;
      this.#resending.delete(node);
      open.end.resolve();
    });
    return await sending;
  }

  // Resends jobs along with bundles of their modules. Returns those that could not be bundled or were rejected.
  async #sendBundles(node: string, jobs: readonly Job[]): Promise<Job[]> {
    const parts: SentCall[] = [];
    const [bundled, staying]: [Job[], Job[]] = [[], []];
    for (const job of jobs) {
      const call = this.#sentCall(job);
      try {
        const bundle = await this.#bundles.refOf(call.module, call.version);
        const remote = this.#remoteCalls.get(job.number);
        if (remote !== undefined) remote.bundle = bundle;
        parts.push({ ...call, bundleRef: String(bundle) });
        bundled.push(job);
      } catch (error) {
        this.#log("sending a module to another node failed", error);
        this.#refuse(node, job, (error as Error).message);
        staying.push(job);
      }
    }
    const { unknown, left } = await this.#offer(node, bundled, parts);
    this.#forget([...staying, ...unknown]);
    return [...staying, ...unknown, ...left];
  }

  #forget(jobs: readonly Job[]): void {
    for (const job of jobs) {
      this.#remoteCalls.delete(job.number);
      job.cancelRemote = undefined;
    }
  }

  // Sends one message at a time, to keep the calls in order.
  async #sendActorCalls(node: string): Promise<void> {
    const unsent = this.#unsent.get(node)!;
    while (unsent.length > 0) {
      const parts = unsent.splice(0);
      try {
        await this.#node.request(node, TaskPath.CALL_ACTOR, { epoch: this.#epoch, parts });
        this.#sent(parts.map(({ number }) => number));
      } catch (error) {
        for (const { number } of parts) this.#lose(number, `node ${this.#node.nameOf(node)} does not answer: ${error}`);
      }
    }
    this.#unsent.delete(node);
  }

  #sentCall({ number, call, owner }: Job): SentCall {
    const { module, task, code = false, each = false, stream = false, args, results, needs = [], options } = call;
    const text = (ref: ObjectRef) => String(ref);
    return {
      number,
      program: owner,
      module,
      version: code ? "" : this.#texts.versionOf(module),
      task,
      code,
      each,
      stream,
      args: text(args),
      results: results.map(text),
      needs: needs.map(text),
      ...(call.sizes !== undefined && { sizes: [...call.sizes] }),
      options,
    };
  }
}
