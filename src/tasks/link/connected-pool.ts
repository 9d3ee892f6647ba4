import { join } from "node:path";
import { checkString } from "../../base/arguments.ts";
import { race } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError, LockTimeoutError, NodeUnavailableError, ObjectLostError } from "../../base/errors.ts";
import { type Duration, wholeMsOption } from "../../base/units/duration.ts";
import { warn } from "../../base/warnings.ts";
import { idText, type ObjectRef, refAt } from "../../object/ref.ts";
import type { Connection } from "../../rpc/connection.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import { jsonLineOf } from "../../rpc/json-lines.ts";
import { attachmentOf, gateOf, inspectorOf, maintenanceOf } from "../../store/access.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import { type OpenOptions, storeOptionsOf } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import { stopped } from "../client/call-sender.ts";
import { enterPool } from "../client/current.ts";
import { type Progress, showProgress } from "../client/progress.ts";
import type { Closable, CloseOptions } from "../client/shutdown.ts";
import { PendingResults } from "../client/signals.ts";
import { freeArguments } from "../protocol/arguments.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import {
  type ActorAddress,
  type ActorId,
  type Answers,
  type HostEvents,
  isResubmittable,
  type Question,
  type Subject,
} from "../protocol/messages.ts";
import type { MethodCall, NewActor, TaskCall } from "../protocol/task-call.ts";
import type { TraceEvent } from "../protocol/trace.ts";
import { RECONNECT_TIMEOUT_MS } from "../timeouts.ts";
import { LinkedPool } from "./linked-pool.ts";
import { isActorCall, type Request, rejectRequest, storeOf, type TaskRequest, UnsentRequests } from "./request.ts";
import { Resubmissions } from "./resubmissions.ts";
import { awaitServerLink, reconnect, type ServerAddress, type ServerLink } from "./server-link.ts";

/** Options for `Pool.connect`. They extend those of `Store.open`. */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the store directory. */
  socket?: string;
  /** Maximum number of this client's unfinished tasks. Default: 100,000. */
  queue?: number;
  /** Draws a progress bar while this client's tasks run, if stderr is a terminal. Default: false. */
  progress?: boolean;
  /** Also prints the console output of this client's tasks and actors in this process. Default: true. */
  logs?: boolean;
  /** With false, the pool keeps its process alive only while calls are pending, and need not be closed. Default: true. */
  keepAlive?: boolean;
  /**
   * How long a call waits for a stopped server to come back: milliseconds, or a string like `"1m"`. With 0, calls throw
   * while it is away, and no task is resubmitted. The pool keeps trying to reconnect in any case. Default: 30,000.
   */
  reconnectTimeout?: Duration;
  /**
   * How long `Pool.connect` waits for a server that has not started yet: milliseconds, or a string like `"30s"`. Default:
   * 0, or no limit if there is a `signal`.
   */
  timeout?: Duration;
  /** Aborts that wait with an AbortedError. It has no effect once the pool is connected. Default: none. */
  signal?: AbortSignal;
}

interface Settings extends Required<Pick<ConnectOptions, "queue" | "progress" | "logs" | "keepAlive">> {
  readonly server: ServerAddress;
  readonly reconnectTimeoutMs: number;
}

/**
 * A client of a server's worker pool. See `Pool.connect`.
 *
 * @example `await using pool = await Pool.connect("features");`
 */
export class ConnectedPool extends LinkedPool implements AsyncDisposable {
  readonly #settings: Settings;
  readonly #leave: () => void;
  readonly #endProgress: (() => void) | undefined;
  readonly #closing = new AbortController();
  readonly #unsentRequests: UnsentRequests;
  readonly #resubmissions = new Resubmissions();
  readonly #actorCalls = new PendingResults();
  /** Undefined while the pool is disconnected or closed. */
  #connection: Connection | undefined;
  /** The server has announced that it is shutting down. It only finishes the tasks that are running. */
  #isServerStopping = false;
  /** Why the last attempt to reconnect failed. */
  #connectError: Error | undefined;
  #hasCalled = false;
  /** The number of unfinished actor calls. */
  #callCount = 0;
  #runningCount = 0;
  #doneCount = 0;
  #failedCount = 0;

  private constructor(link: ServerLink, settings: Settings) {
    super(link.store, link.welcome, message => this.#connection?.write(jsonLineOf(message)));
    this.#settings = settings;
    this.queueLimit = settings.queue;
    this.#unsentRequests = new UnsentRequests(settings.reconnectTimeoutMs, request => this.#onExpiry(request));
    if (settings.progress) this.#endProgress = showProgress(() => this.progress());
    this.#flushBeforeBlocking();
    if (settings.keepAlive === false) this.shutdown.keepAliveWhileBusy(this.#closable);
    attachmentOf(this.store).staysOpen = true;
    this.#leave = enterPool(this);
    this.#attach(link);
  }

  /** @internal See `Pool.connect`. */
  static async open(name: string, options: ConnectOptions): Promise<ConnectedPool> {
    const { socket, queue = 100_000, progress = false, logs = true, keepAlive = true } = options;
    const reconnectTimeoutMs =
      wholeMsOption(options, "reconnectTimeout", 0, Infinity, { store: name }) ?? RECONNECT_TIMEOUT_MS;
    if (socket !== undefined) checkString(socket, "socket");
    const opening = storeOptionsOf(options);
    const path = socket ?? join(directoryOf(opening), "serve.sock");
    const server = { path, store: name, opening, resubmits: reconnectTimeoutMs > 0 };
    const link = await awaitServerLink(server, options);
    return new ConnectedPool(link, { server, queue, progress, logs, keepAlive, reconnectTimeoutMs });
  }

  /**
   * Whether the server is accepting this client's calls. False from its shutdown until the pool has reconnected.
   *
   * @example
   * ```ts
   * await using pool = await Pool.connect("features");
   * console.log(pool.isConnected);
   * ```
   */
  get isConnected(): boolean {
    return this.#connection !== undefined && !this.#isServerStopping;
  }

  readonly #receive = dispatcher<HostEvents>({
    taken: message => this.onTaken(message),
    ended: ({ ended, failed = 0 }) => {
      this.#countFinished(ended, failed);
      this.#resubmissions.onEnded(this.store, ended, this.unfinishedCount === 0);
    },
    returned: ({ returned, failed = 0 }) => this.#countReturned(returned, failed),
    stopping: () => (this.#isServerStopping = true),
    running: ({ running, allowance }) => {
      this.#runningCount = running;
      if (allowance !== undefined) this.tasks.allow(allowance);
    },
    warning: ({ warning, code }) => warn(code, warning),
    printed: ({ printed, isError }) => {
      // Unlike a write to process.stdout, console.log does not throw if the pipe is closed.
      if (this.#settings.logs) console[isError ? "error" : "log"]("%s", printed.slice(0, -1));
    },
  });

  /**
   * Counts this client's tasks and actor calls, excluding nested ones. The running count can be up to 100 ms old, the others 5 ms.
   *
   * @example
   * ```ts
   * await using pool = await Pool.connect("features");
   * console.log(pool.progress().done);
   * ```
   */
  progress(): Progress {
    const unfinished = this.unfinishedCount + this.#callCount;
    const running = Math.min(this.#runningCount, unfinished);
    const waiting = unfinished - running + this.sender.deferred.all.size;
    return { waiting, running, done: this.#doneCount, failed: this.#failedCount };
  }

  /**
   * Returns when and where the server's last 10,000 tasks and actor calls ran, for all clients, in Chrome's trace event format.
   *
   * @throws (rejects) NodeUnavailableError if the server has stopped and does not come back in time.
   * @example
   * ```ts
   * import { writeFile } from "node:fs/promises";
   * await using pool = await Pool.connect("features");
   * await writeFile("trace.json", JSON.stringify(await pool.trace()));
   * ```
   */
  async trace(): Promise<TraceEvent[]> {
    this.checkOpen();
    return await this.ask("trace", undefined);
  }

  #countReturned(count: number, failed: number): void {
    this.#callCount -= count;
    this.#doneCount += count;
    this.#failedCount += failed;
  }

  #countFinished(ended: number, failed: number): void {
    this.unfinishedCount -= ended;
    this.#doneCount += ended;
    this.#failedCount += failed;
    this.tasks.wake(ended);
  }

  /**
   * Waits for this client's tasks and actor calls, then closes the connection and the store.
   *
   * New calls are refused. After 30 seconds or `timeout`, the unfinished calls are cancelled, and the promise rejects.
   * `drain: false` cancels them at once, also during an earlier `close`. `drain: true` leaves the store open for reading
   * results, until a later `close()`.
   *
   * Disposal does the same as `close()`, also when an error ends its block.
   *
   * @throws (rejects) UnfinishedCallsError, after the pool has closed; InvalidArgumentError
   * @example
   * ```ts
   * const pool = await Pool.connect("features");
   * await pool.close({ timeout: "1m" });
   * ```
   */
  close(options?: CloseOptions): Promise<void> {
    return this.shutdown.close(this.#closable, options);
  }

  readonly #closable: Closable = {
    store: () => this.store,
    isIdle: signal => this.#isIdle(signal),
    countCalls: (max, signal) => this.#countCalls(max, signal),
    stop: () => this.#stop(),
  };

  // Only the server knows of subtasks, and which calls are cancelled. If it cannot tell, the client's own counts apply.
  async #countCalls(max: number, signal: AbortSignal): Promise<number> {
    if (!this.#hasCalled) return 0;
    const count =
      this.isConnected && (await race(this.ask("countCalls", { max, isAll: false }), { signal }).catch(ignore));
    if (typeof count === "number") return count;
    const actorCalls = this.#actorCalls.prune(this.store).length;
    return Math.max(this.unfinishedCount, Number(!this.#resubmissions.isEmpty)) + actorCalls;
  }

  async #isIdle(signal: AbortSignal): Promise<boolean> {
    // Check resubmissions too: a stopping server reports tasks as finished when it leaves them to be resubmitted.
    if (this.unfinishedCount > 0 || !this.#resubmissions.isEmpty) return false;
    try {
      // A result on another node stays pending here until something waits for it.
      await this.store.wait(
        this.#actorCalls.prune(this.store).map(words => refAt(words)),
        { signal },
      );
      // Only the server knows of the calls that tasks and actors have made.
      return !(this.isConnected && (await this.ask("countCalls", { max: 1, isAll: true })));
    } catch (error) {
      return !(error instanceof LockTimeoutError);
    }
  }

  #stop(): void {
    this.sender.close();
    attachmentOf(this.store).staysOpen = false;
    // The store may stay open, so every result must be settled, even if the server does not respond.
    for (const words of this.#actorCalls.prune(this.store).toReversed()) this.cancel(refAt(words));
    this.flush();
    const unanswered = this.takeUnacknowledged();
    this.#closing.abort();
    this.queueLimit = Infinity;
    this.#endProgress?.();
    this.#leave();
    this.#connection?.close();
    this.#connection = undefined;
    // Closing must succeed even if the store's lock is stuck.
    const sent = attempt(() => this.#resubmissions.takeAll(this.store, false)) ?? [];
    // Other processes may be waiting for these results, for which no server is responsible.
    for (const request of [...unanswered, ...sent, ...this.#unsentRequests.takeAll()])
      rejectRequest(request, "cancelled", what => `the pool of ${what} was closed`);
    this.tasks.wake(Infinity);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** @internal */
  override add(call: TaskCall): void {
    this.checkOpen();
    this.unfinishedCount++;
    super.add(call);
  }

  /** @internal */
  protected override async startActor(actor: NewActor): Promise<ActorId> {
    try {
      return await super.startActor(actor);
    } catch (error) {
      // Closing the pool also closes the store in which the answer was awaited.
      throw this.#closing.signal.aborted ? stopped(withoutFingerprints(actor.type)) : error;
    }
  }

  /** @internal */
  protected override sendCall(actor: ActorAddress, call: MethodCall): void {
    super.sendCall(actor, call);
    this.#callCount++;
    this.#actorCalls.add(this.store, call.result);
  }

  /** @internal */
  protected override request(request: Request): void {
    this.checkOpen();
    this.#hasCalled = true;
    // A stopping server still runs its actors, but would cancel new tasks.
    const isTooLate = this.#isServerStopping && request.call !== undefined;
    if (this.#connection === undefined || isTooLate) {
      this.#unsentRequests.add(request);
    } else if (storeOf(request) !== this.store) {
      this.#fail(request, "node", what => `the server's store was recreated, so the arguments of ${what} are gone`);
    } else {
      if (this.#isResubmittable(request)) this.#resubmissions.add(request);
      super.request(request);
    }
  }

  /** @internal */
  override checkOpen(): void {
    const context = { store: this.store.name };
    if (this.#closing.signal.aborted) throw new NodeUnavailableError("the pool is closed", context, "connect again");
    if (this.#connection === undefined && this.#settings.reconnectTimeoutMs === 0)
      throw new NodeUnavailableError("the pool's server has stopped", context, "retry once it has restarted");
  }

  /** @internal */
  protected override cancelSent(result: ObjectRef): void {
    if (this.#closing.signal.aborted) return;
    super.cancelSent(result);
    this.#resubmissions.cancel(result);
    const queued = this.#unsentRequests.take(result);
    if (queued !== undefined) this.#fail(queued, "cancelled", what => `${what} was cancelled`);
  }

  /** @internal */
  override async ask<Q extends Question>(question: Q, about: Subject<Q>): Promise<Answers[Q]> {
    if (question !== "endActor" && question !== "countRunning") return await super.ask(question, about);
    // Actors and running tasks end with their server, so there are none to wait for after a disconnect.
    const connection = this.#connection;
    try {
      return connection === undefined ? (0 as Answers[Q]) : await super.ask(question, about);
    } catch (error) {
      // The store can detect the server's death before the connection closes.
      if (this.#connection === connection && !(error instanceof ObjectLostError)) throw error;
      return 0 as Answers[Q];
    }
  }

  #isResubmittable(request: Request): request is TaskRequest {
    return this.#settings.server.resubmits && request.call !== undefined && isResubmittable(request.call.options);
  }

  // Sends batched calls before this thread blocks, so that the server can run them meanwhile.
  #flushBeforeBlocking(): void {
    attachmentOf(this.store).pendingReads.beforeBlocking.push(missing => {
      this.flush();
      const unsent = new Set(
        this.lastRequests(this.#connection?.bufferedBytes ?? 0).flatMap(({ results }) => results.map(idText)),
      );
      if (!missing.some(ref => unsent.has(idText(ref)) || this.#unsentRequests.has(ref))) return;
      const what = "getSync would deadlock: the call cannot be sent to the server while this thread is blocked";
      throw new InvalidArgumentError(what, { store: this.store.name }, "write await pool.get(ref)");
    });
  }

  #attach(link: ServerLink): void {
    this.#connection = link.connection;
    if (this.#settings.keepAlive === false) link.connection.unref();
    link.onMessage = this.#receive;
    void link.connection.closed.then(() => this.#onDisconnect());
  }

  // The results of acknowledged calls that are not resubmitted are lost once the store detects the server's exit.
  #onDisconnect(): void {
    if (this.#closing.signal.aborted) return;
    const hasCrashed = !this.#isServerStopping;
    this.#connection = undefined;
    this.#isServerStopping = false;
    this.#connectError = undefined;
    const unacknowledged = this.takeUnacknowledged();
    // Acknowledgements lag. A call that the server had taken must fail with the same error as an acknowledged one.
    if (unacknowledged.some(request => request.call !== undefined || isActorCall(request)))
      maintenanceOf(this.store).reap();
    for (const request of unacknowledged)
      if (!this.#isResubmittable(request))
        rejectRequest(
          request,
          "died",
          what => `the pool's server stopped before it confirmed ${what}, which may have run`,
        );
    gateOf(this.store).run(store => this.#reconnect(store, hasCrashed));
  }

  #reconnect(store: Store, hasCrashed: boolean): void {
    if (this.#closing.signal.aborted) return;
    const queued = [...this.#resubmissions.takeAll(store, hasCrashed), ...this.#unsentRequests.takeAll()];
    for (const request of queued) this.#unsentRequests.add(request);
    // This can be negative, because a stopping server reports the tasks that it leaves to the client as cancelled.
    const lost = this.unfinishedCount - queued.filter(({ call }) => call !== undefined).length;
    this.#runningCount = 0;
    this.tasks.allow(0);
    this.#countFinished(lost, Math.max(0, lost));
    const lostCalls = this.#callCount - queued.filter(isActorCall).length;
    this.#countReturned(lostCalls, lostCalls);
    void reconnect(this.#settings.server, this.#closing.signal, {
      onLink: link => this.#onReconnect(link),
      onError: error => (this.#connectError = error),
    });
  }

  #onReconnect(link: ServerLink): void {
    if (inspectorOf(link.store).id === inspectorOf(this.store).id) {
      link.store.close();
      this.setHost(this.store, link.welcome);
    } else {
      // The old store is not closed, because the application may still be reading from it.
      attachmentOf(this.store).staysOpen = false;
      attachmentOf(link.store).staysOpen = true;
      this.setHost(link.store, link.welcome);
      this.sender.onNewStore();
      this.#flushBeforeBlocking();
      const text = `The server has recreated the store "${link.store.name}". pool.store is now the new store, and refs to objects of the old one are invalid in it.`;
      warn("PLASMID_STORE_RECREATED", text);
    }
    this.#attach(link);
    for (const request of this.#unsentRequests.takeAll()) this.request(request);
  }

  #onExpiry(request: Request): void {
    const ms = this.#settings.reconnectTimeoutMs;
    const why = this.#connectError?.message ?? "Check that it restarts.";
    this.#fail(request, "node", what => `the pool's server has stopped, and ${what} waited ${ms} ms for it. ${why}`);
    // Otherwise they would be sent a few at a time, and each would wait as long again.
    const error = () => new NodeUnavailableError("the pool's server has stopped", { store: this.store.name }, why);
    this.sender.fail(call => (call.actor ? undefined : error()));
  }

  // Fails a request that no server has.
  #fail(...[request, kind, describe]: Parameters<typeof rejectRequest>): void {
    rejectRequest(request, kind, describe);
    const [args] = request.inputs;
    if (args !== undefined) freeArguments(storeOf(request), args);
    const failed = Number(kind !== "cancelled");
    if (request.call !== undefined) this.#countFinished(1, failed);
    else if (isActorCall(request)) this.#countReturned(1, failed);
  }
}
