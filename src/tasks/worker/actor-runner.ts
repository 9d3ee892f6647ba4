import { isPromise } from "node:util/types";
import { showValue } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { timeouts } from "../../base/timeouts.ts";
import { warnOnce } from "../../base/warnings.ts";
import { reader } from "../../codec/automatic/reader.ts";
import { InlineRef } from "../../object/inline-ref.ts";
import { type ObjectRef, refAt } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import { nextTurn, now, startInterval, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { gateOf, pendingOf, refsOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { type Actor, type ActorType, actorProcess, definedActors } from "../client/actor.ts";
import { membersOf } from "../client/actor-members.ts";
import { Cancellation, contextOf, runInContext } from "../client/context.ts";
import { isIterator } from "../client/returned.ts";
import { freeArguments, isPending, resolveArguments } from "../protocol/arguments.ts";
import { setRelocation, withoutFingerprints } from "../protocol/definitions.ts";
import {
  cancelledCall,
  type ErrorText,
  errorTextOf,
  type Failure,
  failureOf,
  rejectResults,
} from "../protocol/failure.ts";
import {
  type ActorCommands,
  type ActorMessage,
  type ActorTraits,
  type Assignment,
  type CallMessage,
  CONSTRUCTOR_CALL,
  type MethodRun,
  type RefWords,
} from "../protocol/messages.ts";
import { resultsOf } from "../protocol/task-call.ts";
import { ACTOR_MESSAGE_POLL_MS, ACTOR_REPORT_DELAY_MS } from "../timeouts.ts";
import { CallClock } from "./call-clock.ts";
import type { HostLink } from "./host-link.ts";
import { importModule } from "./import-module.ts";
import { outsideReplay } from "./replay.ts";
import { type RunnableCall, runCall } from "./run-call.ts";

/** Maximum number of finished calls batched into one report. */
const MAX_UNREPORTED = 256;

type Instance = Record<string | symbol, unknown>;
type QueuedCall = CallMessage & { list: ObjectRef; copiedArgs?: unknown };

/** Returns the method that `await using` would call, if there is one. */
function disposerOf(object: Instance): (() => unknown) | undefined {
  const method = object[Symbol.asyncDispose] ?? object[Symbol.dispose];
  return typeof method === "function" ? method.bind(object) : undefined;
}

async function instantiate({ name, type, factory }: Actor<ActorType>, args: never[]): Promise<{ object: Instance }> {
  const object: unknown = factory === undefined ? new type(...args) : await factory.apply(type, args);
  if (isPromise(object)) {
    object.catch(ignore);
    const advice = `Move the asynchronous work into a static method, and write actor(import.meta, "${name}", TheClass, { create: TheClass.load })`;
    throw new TypeError(`the constructor of actor "${name}" returned a promise. ${advice}`);
  }
  if (Object(object) !== object)
    throw new TypeError(`the create function of actor "${name}" returned ${showValue(object)}. Return the instance`);
  // Wrapped, because the instance may have a method named `then`.
  return { object: object as Instance };
}

/** Constructs one actor and runs its calls in order. */
export class ActorRunner {
  readonly #store: Store;
  readonly #message: ActorMessage;
  readonly #onFailure: () => void;
  readonly #link: HostLink;
  readonly #queue: QueuedCall[] = [];
  /** Undefined until the actor is constructed, and again once it is stopping. */
  #object: Instance | undefined;
  #undisposed: Instance | undefined;
  readonly #running = new Map<number, Cancellation>();
  /** Provides the signal of the constructor, and of whatever that has started. */
  readonly #life = new Cancellation();
  /** When incoming messages were last read. */
  #polledAt = 0;
  #isPolling = false;
  /** Calls finished since the last report. */
  readonly #done: number[] = [];
  #failed: number[] | undefined;
  #runs: Record<number, MethodRun> | undefined;
  #timer: Timeout | undefined;
  /** The number of generators that wait for their readers. */
  #pausedCount = 0;

  /** `onFailure` is called if the actor cannot be constructed. */
  constructor(store: Store, message: ActorMessage, link: HostLink, onFailure: () => void) {
    this.#link = link;
    this.#store = store;
    this.#message = message;
    this.#onFailure = onFailure;
    void inEmptyContext(() => outsideReplay(() => this.#construct()));
  }

  // A result may need the space of the calls that wait behind it. A last resort, since they then cannot survive a restart.
  readonly #moveQueuedArguments = (): void => {
    for (const call of this.#queue) {
      // Its group may take it back.
      if (call.ticket !== undefined || call.list instanceof InlineRef) continue;
      call.copiedArgs ??= attempt(() => valuesOf(this.#store).resolver.copyOf(call.list));
      if (call.copiedArgs !== undefined) freeArguments(this.#store, call.list);
    }
  };

  get isIdle(): boolean {
    return this.#object !== undefined && this.#running.size + this.#queue.length === 0;
  }

  add({ call: calls, values }: ActorCommands["call"]): void {
    let at = 0;
    for (const call of calls as QueuedCall[]) {
      const { args } = call;
      call.list =
        typeof args === "number" ? new InlineRef(values.slice(at, at + args)) : refsOf(this.#store).borrowAt(args);
      if (typeof args === "number") at += args;
      this.#queue.push(call);
    }
    this.#polledAt = now();
    this.#next();
  }

  /** Drops the call if it is queued, or aborts its signal if it is running. */
  cancel(job: number): void {
    this.#running.get(job)?.abort();
    // Timeouts cancel the oldest calls first and signals the newest, so search from the nearer end of the queue.
    const isOld = 2 * job < (this.#queue[0]?.job ?? 0) + (this.#queue.at(-1)?.job ?? 0);
    const at = this.#queue[isOld ? "findIndex" : "findLastIndex"](call => call.job === job);
    if (at < 0) return;
    const [call] = this.#queue.splice(at, 1) as [QueuedCall];
    const results = resultsOf(call).map(words => refAt(words));
    rejectResults(this.#store, results, cancelledCall(`${this.#message.type}.${call.method}`));
    this.#report(job, true, call.replies);
  }

  /** Discards the queued calls, aborts the running ones, and starts no new ones. The host fails them all. */
  end(): void {
    this.#queue.length = 0;
    this.#object = undefined;
    for (const cancellation of [...this.#running.values(), this.#life]) cancellation.abort();
  }

  /** Ends the calls, runs the actor's dispose method, and notifies the host. */
  async dispose(): Promise<void> {
    this.end();
    this.#link.send({ disposed: true, thrown: await this.runDisposer() });
  }

  /** Runs the dispose method once. Returns the text of its error, and logs that, because often nobody is waiting. */
  async runDisposer(): Promise<string | undefined> {
    const object = this.#undisposed;
    this.#undisposed = undefined;
    try {
      if (object !== undefined) await inEmptyContext(() => disposerOf(object)?.());
      return undefined;
    } catch (error) {
      console.error(`The dispose method of actor "${withoutFingerprints(this.#message.type)}" failed:`, error);
      return attempt(() => String(error)) || "an error";
    }
  }

  async #construct(): Promise<void> {
    const { module, type, file, args, made, isRestart, relocation } = this.#message;
    try {
      if (relocation !== undefined) setRelocation(relocation);
      reader.file = module;
      if (definedActors.find(module, type) === undefined) {
        actorProcess.isImporting = true;
        await importModule(file ?? module).finally(() => (actorProcess.isImporting = false));
      }
      const definition = definedActors.find(module, type);
      if (definition === undefined) {
        const why = definedActors.conflictOf(module, type) ?? `does not define the actor "${type}"`;
        throw new Error(`the module ${module} ${why}`);
      }
      const values = await resolveArguments(this.#store, (await this.#store.get(refAt(args))) as unknown[]);
      const context = contextOf(type, undefined, this.#life, this.#assignmentOf(CONSTRUCTOR_CALL));
      const { object } = await runInContext(context, () => instantiate(definition, values));
      const { onRestart } = isRestart ? object : ({} as Instance);
      if (typeof onRestart === "function") await runInContext(context, () => onRestart.call(object));
      this.#undisposed = object;
      // An actor in the host's process can be stopped while it starts, and nothing else would dispose of it then.
      if (this.#life.isAborted) return void (await this.runDisposer());
      this.#object = object;
      const traits: ActorTraits = {
        hasWith: typeof object.with === "function",
        members: attempt(() => membersOf(object, definition.type)),
        isDisposable: disposerOf(object) !== undefined,
      };
      pendingOf(this.#store).fulfil(refAt(made), traits);
      this.#next();
    } catch (error) {
      rejectResults(this.#store, [refAt(made)], failureOf(error, { task: type, pid: process.pid }));
      this.#onFailure();
    } finally {
      this.#life.end();
    }
  }

  #assignmentOf(call: number): Assignment {
    const { number: actor, assignment } = this.#message;
    return { attempt: assignment.attempt, resources: assignment.resources, actor, call };
  }

  #next(): void {
    if (this.#isPolling || this.#queue.length === 0) return;
    if (now() - this.#polledAt > ACTOR_MESSAGE_POLL_MS) {
      void this.#pollMessages();
      return;
    }
    while (this.#object !== undefined && this.#queue.length > 0 && this.#running.size < this.#message.concurrency)
      void inEmptyContext(this.#callNext);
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

  readonly #callNext = () => this.#call(this.#object!, this.#queue.shift()!);

  async #call(object: Instance, queued: QueuedCall): Promise<void> {
    const { job, method, list, copiedArgs, first, ticket, replies } = queued;
    let isReported = false;
    const invokeMethod = (...values: never[]) => {
      if (typeof object[method] !== "function" || method === "constructor")
        throw new TypeError(`the actor has no method "${method}"`);
      const value = (object[method] as (...args: unknown[]) => unknown).apply(object, values);
      if (isIterator(value) === (first !== undefined)) return value;
      if (first !== undefined) throw new TypeError(`"${method}" is no generator any more: look the actor up again`);
      const advice = `Declare it as async *${method}(), or return an array`;
      throw new TypeError(`"${method}" returned an iterator, but the handle knows no such generator method. ${advice}`);
    };
    const task = `${this.#message.type}.${method}`;
    let clock: CallClock | undefined;
    const start = this.#message.origin === undefined ? undefined : now();
    let error: ErrorText | undefined;
    const call: RunnableCall = {
      task,
      args: list,
      copiedArgs,
      makeRoom: this.#moveQueuedArguments,
      results: resultsOf(queued).map(words => refsOf(this.#store).borrowAt(words)),
      onPause: first && (() => this.#watchPause(task, clock)),
      mayRetry: false,
      retriesOnCrash: queued.isRetryable === true,
      assignment: this.#assignmentOf(job),
      onFailure: start === undefined ? undefined : (failure: Failure) => (error = errorTextOf(failure)),
      // A caller that gives up fails the result first. Its cancellation may still be on the way.
      mayStart: timeoutMs => {
        if (!pendingOf(this.#store).isPending(call.results[0]!)) return false;
        if (timeoutMs !== undefined) clock = new CallClock(job, timeoutMs, report => this.#link.send(report));
        clock?.start();
        return true;
      },
      // A reply also reports the call.
      reply: replies && (value => (isReported = this.#link.reply(job, value))),
      onStored:
        replies &&
        (outcome => {
          if (isReported) this.#link.wake();
          else if (outcome === "done") this.#report(job, false, true);
          isReported ||= outcome === "done";
        }),
    };
    const cancellation = new Cancellation();
    this.#running.set(job, cancellation);
    if (ticket !== undefined && !(await this.#claim(ticket))) {
      this.#running.delete(job);
      return this.#next();
    }
    const outcome = await runCall(this.#store, call, { run: invokeMethod, options: {} }, cancellation);
    clock?.stop();
    if (outcome === "cancelled") {
      if (this.#object === undefined) return; // The host reports why the actor has stopped.
      rejectResults(this.#store, call.results, cancelledCall(task, process.pid));
    }
    // Wait until the error is stored: after a crash, the host assumes that only the oldest pending calls had started.
    if (outcome !== "done" && isPending(this.#store, call.results[0]!))
      await this.#store.wait([call.results[0]!]).catch(ignore);
    this.#running.delete(job);
    const isSlow = start !== undefined && this.#noteRun(job, start, error);
    // A group sends the next calls only when it hears of these.
    const isUrgent = replies || isSlow || (ticket !== undefined && this.#done.length + 1 >= this.#queue.length);
    if (!isReported) this.#report(job, outcome !== "done", isUrgent);
    this.#next();
    if (this.isIdle) this.#link.onIdle();
  }

  // A reader that awaits another call of this actor within its loop would otherwise hang silently.
  #watchPause(task: string, clock: CallClock | undefined): () => void {
    const check = () => {
      const [next] = this.#queue;
      if (next === undefined || this.#pausedCount < this.#message.concurrency) return;
      const what = `An actor may be deadlocked: the generator "${withoutFingerprints(task)}" waits for its reader, and a call of "${next.method}" waits for the generator`;
      const advice = "Read the stream to its end before you await another call, or raise the actor's concurrency";
      warnOnce("PLASMID_STALLED", task, () => `${what}. ${advice}.`);
    };
    const timer = startInterval(check, timeouts.actorWarningMs).unref();
    this.#pausedCount++;
    clock?.stop();
    return () => {
      clock?.start();
      this.#pausedCount--;
      timer.cancel();
    };
  }

  // Returns false if the group has taken the call back. See `Loan`.
  #claim(ticket: RefWords): Promise<boolean> {
    const claim = (store: Store) => store.free(refsOf(store).borrowAt(ticket));
    // In a closed or destroyed store, the call fails by itself.
    return gateOf(this.#store)
      .retry(claim)
      .catch(() => true);
  }

  // Returns whether to report the call at once, because the next call may block the thread for as long.
  #noteRun(job: number, start: number, error: ErrorText | undefined): boolean {
    const ms = now() - start;
    const times = [
      Math.round((start + performance.timeOrigin - this.#message.origin!) * 1000),
      Math.round(ms * 1000),
    ] as const;
    this.#runs ??= {};
    this.#runs[job] = error === undefined ? times : [...times, error];
    return ms > ACTOR_REPORT_DELAY_MS || error !== undefined;
  }

  // Batches the reports of finished calls. The delay is harmless for callers that wait in the store.
  #report(job: number, hasFailed: boolean, isUrgent = false): void {
    if (hasFailed) this.#failed = [...(this.#failed ?? []), job];
    if (this.#done.push(job) === MAX_UNREPORTED || isUrgent || this.#message.reportsAtOnce) this.#flush();
    else this.#timer ??= startTimeout(() => this.#flush(), ACTOR_REPORT_DELAY_MS);
  }

  #flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#link.send({ called: this.#done.splice(0), failed: this.#failed, runs: this.#runs });
    this.#failed = this.#runs = undefined;
  }
}
