import { race } from "../../base/race.ts";
import { timeouts } from "../../base/timeouts.ts";
import { WaitGroup } from "../../base/wait-group.ts";
import { isInProcess } from "../../native/backend.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import { type GatedStore, gateOf, pendingOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ServedCode } from "../code/served-code.ts";
import { Child, type WorkerSettings } from "../process/child.ts";
import { workerVersionError } from "../process/worker-version.ts";
import { freeArguments } from "../protocol/arguments.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import { cancelledCall, Failure, rejectResults } from "../protocol/failure.ts";
import {
  type ActorDetails,
  type ActorInfo,
  type ActorSource,
  type ActorTraits,
  type FromClient,
  type FromWorker,
  type WorkerReports,
  wordsOf,
} from "../protocol/messages.ts";
import { ACTOR_STOP_GRACE_MS } from "../timeouts.ts";
import { InlineActor } from "./inline-actor.ts";

/** A batch of this many calls is sent immediately, so that the actor can work while the caller submits more. */
const MAX_UNSENT = 256;

/** What the host needs to start or restart an actor. */
export interface ActorSettings extends ActorSource {
  /** The constructor's stored argument list. */
  readonly args: ObjectRef;
  readonly restarts: number;
  readonly concurrency: number;
  readonly detached: boolean;
}

/** How a host starts the processes of its actors. */
export interface ActorProcesses extends WorkerSettings {
  readonly code: ServedCode | undefined;
}

/** An actor's process, or its in-process stand-in. */
export type ActorProcess = Child | InlineActor;

interface Call {
  readonly number: number;
  readonly method: string;
  readonly args: ObjectRef;
  readonly result: ObjectRef;
  isCancelled: boolean;
}

/** The unfinished calls of an actor, in order. */
class PendingCalls {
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

/** Manages one actor's process and its pending calls. */
export class ActorHost {
  readonly #store: GatedStore;
  readonly #workers: ActorProcesses;
  readonly #settings: ActorSettings;
  readonly #onMessage: (message: FromClient, child: ActorProcess) => void;
  readonly #calls = new PendingCalls();
  /** Counts the pending calls while `dispose` waits for them to finish. */
  readonly #draining = new WaitGroup();
  readonly #unsent: Call[] = [];
  /** Called when the process has died and will not be restarted. */
  onEnd: () => void = () => undefined;
  /** Called when a call has finished. */
  onResult: (result: ObjectRef) => void = () => undefined;
  #child: ActorProcess;
  /** Aborted when the current process exits. */
  #exit = new AbortController();
  /** Resolves when the current process has constructed the actor, has failed to, or has exited. */
  #constructing: Promise<void> | undefined;
  readonly #disposed = Promise.withResolvers<void>();
  /** Undefined until the actor has been constructed for the first time. */
  #traits: ActorTraits | undefined;
  /** See `ActorDetails`. */
  #version: string | undefined;
  #lastNumber = 0;
  #restarts: number;
  #hasEnded = false;
  /** Why the actor has stopped, unless it was for one of the usual reasons. */
  #why: string | undefined;

  /** A pending object in the store that is fulfilled when the actor's constructor returns, or rejected if it throws. */
  readonly #made: ObjectRef;

  constructor(
    store: GatedStore,
    workers: ActorProcesses,
    settings: ActorSettings,
    made: ObjectRef,
    onMessage: (message: FromClient, child: ActorProcess) => void,
  ) {
    this.#store = store;
    this.#workers = workers;
    this.#settings = settings;
    this.#restarts = settings.restarts;
    this.#onMessage = onMessage;
    this.#made = made;
    this.#child = this.#start(made, false);
  }

  get callCount(): number {
    return this.#calls.size;
  }

  /** See `ActorId`. */
  get hasWith(): boolean {
    return this.#traits?.hasWith === true;
  }

  get details(): ActorDetails {
    const { type, module } = this.#settings;
    const { code } = this.#workers;
    const version = this.#version;
    return {
      type: withoutFingerprints(type),
      module,
      isStarting: this.#traits === undefined,
      ...(version !== undefined && { fullVersion: version, version: versions().relativePartOf(version) }),
      isOutdated: version !== undefined && this.#versionOf(code?.rules.successorOf(module, true) ?? module) !== version,
    };
  }

  #versionOf(module: string): string {
    return this.#workers.code?.executable ?? versions().versionOf(module);
  }

  get report(): Omit<ActorInfo, "name"> {
    const { type, isOutdated } = this.details;
    const restarts = this.#settings.restarts - Math.max(0, this.#restarts);
    return { type, pid: this.#child.pid, calls: this.#calls.size, restarts, isOutdated };
  }

  /** Waits for the constructor. @throws (rejects) TaskError, ActorDiedError */
  async constructed(): Promise<void> {
    await gateOf(this.#store).retry(store => store.get(this.#made));
    await this.#constructing;
  }

  get endedActor(): EndedActor {
    const why = this.#why ?? "it was disposed, its creator exited, or its pool closed";
    return { type: this.#settings.type, why, pid: this.#child.pid };
  }

  call(method: string, args: ObjectRef, result: ObjectRef): void {
    const call = { number: ++this.#lastNumber, method, args, result, isCancelled: false };
    this.#calls.add(call);
    // Send all calls made in the current tick as one message.
    const count = this.#unsent.push(call);
    if (count === 1) queueMicrotask(() => this.#send(this.#unsent.splice(0)));
    else if (count === MAX_UNSENT && this.#child instanceof Child) this.#send(this.#unsent.splice(0));
  }

  /** Cancels the call with this result, whether or not it has started. Returns false if there is no such call. */
  cancel(result: ObjectRef): boolean {
    const call = this.#calls.find(result);
    if (call === undefined) return false;
    call.isCancelled = true;
    // Drop an unsent call here. If it were sent, the actor could start it before reading the cancellation.
    const at = this.#unsent.indexOf(call);
    if (at < 0) this.#child.send({ cancel: call.number });
    else this.#drop(this.#unsent.splice(at, 1)[0]!);
    return true;
  }

  #drop({ number, method, result }: Call): void {
    rejectResults(this.#store, [result], cancelledCall(`${this.#settings.type}.${method}`));
    this.#finish(number);
  }

  /** Gives pending calls a grace period, and disposes of the actor. Failed calls report `why`. Call `exit` next. */
  async dispose(why = this.#why): Promise<void> {
    this.#why = why;
    const graceMs = this.#hasEnded ? 0 : ACTOR_STOP_GRACE_MS;
    this.#hasEnded = true;
    this.#send(this.#unsent.splice(0));
    this.#draining.set(this.#child.hasEnded ? 0 : this.#calls.size);
    // Also wait for a running constructor, because what it opens can only be disposed of once it has returned.
    await Promise.all([this.#draining.wait(graceMs), race(this.#constructing, { timeoutMs: graceMs })]);
    if (this.#traits?.isDisposable && !this.#child.hasEnded) await this.#callDisposer();
  }

  /** Stops the actor's process. */
  async exit(): Promise<void> {
    await this.#child.end();
    freeArguments(this.#store, this.#settings.args);
  }

  async #callDisposer(): Promise<void> {
    const timeoutMs = timeouts.actorDisposeMs;
    const what = `Actor "${withoutFingerprints(this.#settings.type)}" was stopped by force`;
    const onTimeout = () =>
      process.emitWarning(`${what}: its dispose method did not finish within ${timeoutMs} ms.`, "PlasmidWarning");
    this.#child.send({ dispose: true });
    await race(this.#disposed.promise, { timeoutMs, onTimeout, signal: this.#exit.signal, onAbort: ignore });
  }

  #start(made: ObjectRef, isRestart: boolean): ActorProcess {
    const onMessage = (message: FromWorker) => this.#receive(message, child);
    const onExit = () => gateOf(this.#store).run(store => this.#onExit(store, child));
    const { program, open, code, inlineStore, onOutput } = this.#workers;
    const child: ActorProcess = isInProcess()
      ? new InlineActor(inlineStore!, onMessage, onExit)
      : new Child(program, { onOutput, directory: open.directory }).open(open, onMessage, onExit);
    const { args, restarts: _, detached, ...settings } = this.#settings;
    settings.module = code?.rules.successorOf(settings.module) ?? settings.module;
    // A restart loads the current files. A bundle from another node has no files here to compare it with.
    if (detached && settings.file === undefined) this.#version = this.#versionOf(settings.module) || undefined;
    child.send({ actor: { ...settings, args: wordsOf(args), made: wordsOf(made), isRestart } });
    this.#exit = new AbortController();
    this.#constructing = this.#readTraits(made, this.#exit.signal);
    return child;
  }

  async #readTraits(made: ObjectRef, signal: AbortSignal): Promise<void> {
    try {
      this.#traits = (await gateOf(this.#store).retry(store => store.get(made, { signal }))) as ActorTraits;
    } catch {
      // `constructed` reports a failed start, and the calls report a failed restart.
    }
  }

  #send(calls: readonly Call[]): void {
    if (calls.length === 0) return;
    this.#child.send({
      call: calls.map(({ number, method, args, result }) => ({
        job: number,
        method,
        args: wordsOf(args),
        result: wordsOf(result),
      })),
    });
  }

  readonly #receive = dispatcher<WorkerReports, [ActorProcess], FromClient>(
    {
      called: ({ called }) => {
        for (const number of called) this.#finish(number);
      },
      disposed: () => this.#disposed.resolve(),
      ready: ignore,
      isBlocked: ignore,
      blocked: ignore,
      isFull: ignore,
      done: ignore,
      retry: ignore,
      answered: ignore,
      retire: ignore,
      hasStopHooks: ignore,
      stale: ignore,
    },
    (request, child) => this.#onMessage(request, child),
  );

  #finish(number: number): void {
    const call = this.#calls.take(number);
    if (this.#calls.size === 0) this.#draining.set(0);
    if (call === undefined) return;
    freeArguments(this.#store, call.args);
    this.onResult(call.result);
  }

  // Restarts the actor if allowed and resends its calls, except the oldest `concurrency`, which may have started.
  #onExit(store: Store, child: ActorProcess): void {
    this.#draining.set(0);
    this.#exit.abort();
    if (this.#store.closed) return;
    this.#unsent.length = 0;
    const isPending = ({ result }: Pick<Call, "result">) => pendingOf(store).isPending(result);
    const isConstructed = !isPending({ result: this.#made });
    // This needs the store's lock, so it comes before anything that cannot be repeated.
    const made = isConstructed && !this.#hasEnded && this.#restarts > 0 ? pendingOf(store).promise() : this.#made;
    const { pending = [], settled = [] } = Object.groupBy(this.#calls.takeAll(), call =>
      isPending(call) ? "pending" : "settled",
    );
    for (const { args } of settled) freeArguments(this.#store, args);
    const wasStopped = this.#hasEnded;
    const mayRestart = !wasStopped && this.#restarts-- > 0;
    const versionError = mayRestart ? workerVersionError(this.#workers.program) : undefined;
    const why = versionError === undefined ? child.reason : `${child.reason}\n${versionError.message}`;
    const willRestart = mayRestart && versionError === undefined;
    if (!willRestart && !wasStopped) this.#why = why;
    this.#hasEnded ||= !willRestart;
    const started = willRestart ? pending.splice(0, this.#settings.concurrency) : pending.splice(0);
    for (const call of started) this.#fail(call, this.#why ?? why);
    if (!willRestart) {
      if (!isConstructed) rejectResults(this.#store, [this.#made], actorGone(this.#settings.type, why, child.pid));
      if (!wasStopped) this.onEnd();
      return;
    }
    this.#child = this.#start(made, isConstructed);
    for (const call of pending) this.#calls.add(call);
    for (const call of pending) if (call.isCancelled) this.#drop(call);
    this.#send(pending.filter(({ isCancelled }) => !isCancelled));
  }

  #fail({ method, args, result }: Call, why: string): void {
    rejectResults(this.#store, [result], actorGone(`${this.#settings.type}.${method}`, why, this.#child.pid));
    freeArguments(this.#store, args);
  }
}

// Loaded lazily, because only detached actors need it.
function versions(): typeof import("../code/version.ts") {
  return require("../code/version.ts");
}

/** Details of a stopped actor, for the errors of later calls. */
export interface EndedActor {
  readonly type: string;
  readonly why: string;
  readonly pid: number;
}

/** The failure of a call whose actor has stopped or died. */
export function actorGone(task: string, why: string, pid: number): Failure {
  return new Failure({ kind: "actor", message: `the actor of call "${task}" is gone: ${why}`, task, pid });
}
