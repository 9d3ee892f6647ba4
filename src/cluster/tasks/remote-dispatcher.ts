import { now } from "../../base/clock.ts";
import { race } from "../../base/race.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { Failure } from "../../tasks/protocol/failure.ts";
import type { ActorAddress } from "../../tasks/protocol/messages.ts";
import { wordsOf } from "../../tasks/protocol/ref-words.ts";
import { rejectResults } from "../../tasks/protocol/reject-results.ts";
import type { Job } from "../../tasks/scheduler/job.ts";
import type { NodeService } from "../node-service.ts";
import { refKey } from "../objects/ref-key.ts";
import type { Report } from "../objects/report.ts";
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

/** A call that another node has. */
interface Away {
  readonly node: string;
  readonly task: string;
  readonly results: readonly ObjectRef[];
  /** The first cell of a generator's values. It is there before the task is done. */
  readonly firstCell: ObjectRef | undefined;
  /** The host's number for the program of a task. */
  readonly program?: number;
  /** The module for the node, which must stay until it has arrived there. */
  bundle?: ObjectRef;
  /** The node has the call, or may have it. */
  isSent: boolean;
  /** How often it was cancelled. */
  cancels: number;
  /** The node has yet to hear of that: the message must not overtake the call, or it got lost. */
  isCancelDue: boolean;
  /** It has its results on that node. */
  readonly finish: (hasFailed: boolean) => void;
  /** The node does not have it any more. */
  readonly lose: (why: string) => void;
}

/** The results on other nodes whose tasks are known, so that an error can name them. */
const MOST_KNOWN = 10_000;

/** The numbers of jobs are smaller. */
const FIRST_ACTOR_CALL = 2 ** 40;

/** Gives tasks of this node to others, calls their actors, and takes the results. */
export class RemoteDispatcher {
  readonly absent: AbsentNodes;
  readonly #node: NodeService;
  readonly #store: Store;
  readonly #host: TaskHost;
  readonly #texts: ModuleTexts;
  readonly #log: Report;
  /** This host since its start. */
  readonly #epoch = crypto.randomUUID();
  readonly #away = new Map<number, Away>();
  /** The programs whose tasks other nodes have got. Those nodes end the named actors of a program when they hear of its end. */
  readonly #programs = new RetryOutbox((node, parts) =>
    this.#node.ask(node, TaskPath.ENDED, { epoch: this.#epoch, parts }),
  );
  /** The tasks that have failed with their node, which may still run them. The second cancellation ends a worker. */
  readonly #orphans = new RetryOutbox((node, parts) =>
    this.#node.ask(node, TaskPath.CANCEL, { epoch: this.#epoch, parts: [...parts, ...parts] }),
  );
  readonly #bundles: StoredBundles;
  /** The messages with bundles that a node has not answered. Later calls must not overtake them, and keep their order by sharing one promise. */
  readonly #resending = new Map<string, { count: number; readonly end: PromiseWithResolvers<void> }>();
  readonly #placeAgain: (job: Job) => void;
  /** Why nodes do not run a module, by module and node. */
  readonly #refused = new Map<string, Map<string, { readonly why: string; readonly until: number }>>();
  /** Calls of actors that are not sent yet, by node. */
  readonly #unsent = new Map<string, SentActorCall[]>();
  #actorCalls = 0;
  /** The calls of actors that are not done, by their results. */
  readonly #calls = new Map<string, { readonly number: number; readonly ended: Promise<void> }>();
  /** The task and the node of each result, the oldest first. */
  readonly #known = new Map<string, { task: string; node: string }>();

  /** `placeAgain` takes a job that is to run again after the end of its node. */
  constructor(
    node: NodeService,
    store: Store,
    host: TaskHost,
    texts: ModuleTexts,
    log: Report,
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

  /** Whether the node may run tasks of this module. */
  isPossible(node: string, { call }: Pick<Job, "call">): boolean {
    // The module of this node, if there is one, is not the version in the bundle.
    if (call.file !== undefined) return false;
    return (this.#refused.get(call.module)?.get(node)?.until ?? 0) <= now();
  }

  /** The jobs that a node has, without generators, which mostly wait for their readers. */
  jobCountOf(node: string): number {
    let count = 0;
    for (const [number, away] of this.#away)
      if (away.node === node && number < FIRST_ACTOR_CALL && away.firstCell === undefined) count++;
    return count;
  }

  /** Why other nodes do not run the module of a job; an empty text if none has refused it. */
  refusalOf(job: Job): string {
    const refusals = [...(this.#refused.get(job.call.module) ?? [])].filter(([node]) => !this.isPossible(node, job));
    return refusals.map(([node, { why }]) => `Node ${this.#node.nameOf(node)} cannot run it: ${why}.`).join(" ");
  }

  #refuse(node: string, { call: { module } }: Job, why: string): void {
    const nodes = this.#refused.get(module) ?? new Map();
    this.#refused.set(module, nodes.set(node, { why, until: now() + MODULE_REFUSAL_TTL_MS }));
  }

  /** Sends jobs that the scheduler has given away. Returns those that the node does not take. */
  async send(node: string, jobs: readonly Job[]): Promise<Job[]> {
    for (const job of jobs) this.#add(node, job);
    if (this.#resending.has(node)) await this.#resending.get(node)!.end.promise;
    const parts = jobs.map(job => this.#sentCall(job));
    const { unknown, left } = await this.#offer(node, jobs, parts);
    const back = new Set([...left, ...(await this.#resend(node, unknown))]);
    return jobs.filter(job => back.has(job));
  }

  /** Calls an actor of another node. */
  callActor({ number: actor, node }: ActorAddress, method: string, args: ObjectRef, result: ObjectRef): void {
    const number = FIRST_ACTOR_CALL + ++this.#actorCalls;
    const key = refKey(wordsOf(result));
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#calls.set(key, { number, ended });
    const finish = () => {
      // The parameters had to stay until the actor had them.
      for (const ref of [args, result]) this.#host.release(ref);
      this.#calls.delete(key);
      resolve();
    };
    const lose = (why: string) => {
      const message = `the actor of call "${method}" is gone: ${why}`;
      rejectResults(this.#store, [result], new Failure({ kind: "actor", message, task: method, pid: 0 }));
      finish();
    };
    this.#away.set(number, {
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

  /** Cancels the call of an actor with this result, if there is one. */
  cancelCall(result: ObjectRef): void {
    const call = this.#calls.get(refKey(wordsOf(result)));
    if (call !== undefined) this.#cancel(call.number);
  }

  /** Resolves when the call of an actor with this result has ended; undefined if there is none. */
  callEnded(result: ObjectRef): Promise<void> | undefined {
    return this.#calls.get(refKey(wordsOf(result)))?.ended;
  }

  /** The results of some calls are on the node that ran them, and are fetched when somebody reads them. */
  finish(node: string, { epoch, parts, lines = [] }: DoneCalls): void {
    if (epoch !== this.#epoch) return;
    for (const { program, printed, isError } of lines) this.#host.print(program, { printed, isError });
    for (const { number, slots, hasFailed } of parts) this.#finish(node, number, slots, hasFailed === true);
  }

  /** Looks for calls whose node has left, has started again, or could not tell their end. */
  async update(living: ReadonlySet<string>): Promise<void> {
    const numbers = new Map<string, number[]>();
    // The end of a program must not overtake its calls.
    const busy = new Set<number | undefined>();
    for (const [number, { node, program, isSent }] of this.#away) {
      busy.add(program);
      if (!isSent) continue;
      if (!living.has(node)) this.#lose(number, `node ${this.#node.nameOf(node)} has left`);
      else if (numbers.has(node)) numbers.get(node)!.push(number);
      else numbers.set(node, [number]);
      this.#sendCancel(number);
    }
    this.#programs.update(living, program => !busy.has(program) && this.#host.hasEnded(program));
    this.#orphans.update(living);
    await Promise.all(
      [...numbers].map(async ([node, parts]) => {
        const states = checkStates(await this.#node.ask(node, TaskPath.STATES, { epoch: this.#epoch, parts }));
        for (const [i, state] of states.entries()) {
          if (state === "unknown") this.#lose(parts[i]!, `node ${this.#node.nameOf(node)} was restarted or cut off`);
          else if (state !== "running") this.#finish(node, parts[i]!, state.slots, state.hasFailed === true);
        }
      }),
    );
  }

  #add(node: string, job: Job): void {
    const { number, call, owner: program } = job;
    this.#programs.add(node, program);
    this.#away.set(number, {
      node,
      program,
      task: call.task,
      results: call.results,
      firstCell: call.stream ? call.results[1] : undefined,
      isSent: false,
      cancels: 0,
      isCancelDue: false,
      finish: hasFailed => this.#host.scheduler.finishAway(job, hasFailed),
      lose: why => {
        const message = `${why} while it ran task "${call.task}"`;
        if (this.#host.scheduler.takeBackAway(job, { kind: "died", message, pid: 0 })) this.#placeAgain(job);
        else this.#orphans.add(node, number);
      },
    });
    job.cancelAway = () => this.#cancel(number);
  }

  #cancel(number: number): void {
    const away = this.#away.get(number);
    if (away === undefined) return;
    away.cancels++;
    away.isCancelDue = true;
    this.#sendCancel(number);
  }

  #sendCancel(number: number): void {
    const away = this.#away.get(number);
    if (!away?.isSent || !away.isCancelDue) return;
    away.isCancelDue = false;
    const message = { epoch: this.#epoch, parts: Array(away.cancels).fill(number) };
    this.#node.ask(away.node, TaskPath.CANCEL, message).catch(() => (away.isCancelDue = true));
  }

  #sent(numbers: readonly number[]): void {
    for (const number of numbers) {
      const away = this.#away.get(number);
      if (away === undefined || away.isSent) continue;
      away.isSent = true;
      this.#sendCancel(number);
      if (away.firstCell !== undefined)
        this.#store.internals.node.redirect(wordsOf(away.firstCell), { node: away.node, slot: 0 });
    }
  }

  #finish(node: string, number: number, slots: readonly number[], hasFailed: boolean): void {
    const away = this.#away.get(number);
    if (away?.node !== node) return;
    this.#away.delete(number);
    for (const [i, result] of away.results.entries()) {
      const words = wordsOf(result);
      if (this.#store.internals.node.redirect(words, { node, slot: slots[i] ?? 0 }))
        this.#known.set(refKey(words), { task: away.task, node });
    }
    for (const key of this.#known.keys()) {
      if (this.#known.size <= MOST_KNOWN) break;
      this.#known.delete(key);
    }
    away.finish(hasFailed);
  }

  #explainLoss(words: ArrayLike<number>): boolean {
    const known = this.#known.get(refKey(words));
    if (known === undefined) return false;
    const { task, node } = known;
    const message = `the result of task "${task}" was only on node ${this.#node.nameOf(node)}, which has ended`;
    // Now this process is to make the object.
    if (!this.#store.internals.node.redirect(words)) return false;
    rejectResults(
      this.#store,
      [this.#store.internals.node.refOf(words)],
      new Failure({ kind: "lost", message, task, pid: 0 }),
    );
    return true;
  }

  #lose(number: number, why: string): void {
    const away = this.#away.get(number);
    this.#away.delete(number);
    away?.lose(why);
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
        this.#refuse(node, job, "it lacks this version of the code, and has no --allow-code");
    this.#forget(left);
    return { unknown, left };
  }

  async #ask(node: string, parts: readonly SentCall[]): Promise<Reply[]> {
    if (parts.length === 0) return [];
    try {
      return checkReplies(await this.#node.ask(node, TaskPath.RUN, { epoch: this.#epoch, parts }));
    } catch (error) {
      this.#log("another node does not answer to the tasks of this one", error);
      // The node may have got them. `update` asks it.
      return parts.map(() => "taken");
    }
  }

  async #resend(node: string, jobs: readonly Job[]): Promise<Job[]> {
    if (jobs.length === 0) return [];
    const sending = this.#sendBundles(node, jobs);
    const open = this.#resending.get(node) ?? { count: 0, end: Promise.withResolvers<void>() };
    this.#resending.set(node, open);
    open.count++;
    void race(Promise.allSettled([sending]), { timeoutMs: timeouts.taskOrderMs }).then(() => {
      if (--open.count > 0) return;
      this.#resending.delete(node);
      open.end.resolve();
    });
    return await sending;
  }

  // A module that cannot travel runs at home.
  async #sendBundles(node: string, jobs: readonly Job[]): Promise<Job[]> {
    const parts: SentCall[] = [];
    const [bundled, staying]: [Job[], Job[]] = [[], []];
    for (const job of jobs) {
      const call = this.#sentCall(job);
      try {
        const bundle = await this.#bundles.refOf(call.module, call.version);
        const away = this.#away.get(job.number);
        if (away !== undefined) away.bundle = bundle;
        parts.push({ ...call, bundleRef: String(bundle) });
        bundled.push(job);
      } catch (error) {
        this.#log("a module cannot be sent to another node", error);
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
      this.#away.delete(job.number);
      job.cancelAway = undefined;
    }
  }

  // One message at a time, because two could overtake each other.
  async #sendActorCalls(node: string): Promise<void> {
    const unsent = this.#unsent.get(node)!;
    while (unsent.length > 0) {
      const parts = unsent.splice(0);
      try {
        await this.#node.ask(node, TaskPath.CALL_ACTOR, { epoch: this.#epoch, parts });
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
      options,
    };
  }
}
