import { join } from "node:path";
import { isatty } from "node:tty";
import { NodeUnavailableError, ObjectLostError } from "../../base/errors.ts";
import { STDERR } from "../../base/write-all.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Connection } from "../../rpc/connection.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import { jsonLineOf } from "../../rpc/json-lines.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import type { OpenOptions } from "../../store/options.ts";
import { Store } from "../../store/store.ts";
import { beforeBlocking } from "../client/client.ts";
import { enterPool } from "../client/current.ts";
import { type Progress, ProgressBar } from "../client/progress.ts";
import { TaskQueueFullError } from "../protocol/errors.ts";
import type { ActorAddress, FromClient, HostEvents, ToClient } from "../protocol/messages.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { TraceEvent } from "../protocol/trace.ts";
import { LinkedPool } from "./linked-pool.ts";
import { openServerLink, type ServerLink } from "./server-link.ts";

/**
 * Options for `Pool.connect`. They extend those of `Store.open`.
 *
 * @example `const options: ConnectOptions = { socket: "/run/plasmid/serve.sock" };`
 */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the store directory. */
  socket?: string;
  /** Maximum number of this client's unfinished tasks. Default: 100,000. */
  queue?: number;
  /** Draws a progress bar while this client's tasks run, if stderr is a terminal. Default: false. */
  progress?: boolean;
  /** Also prints the console output of this client's tasks and actors in this process. Default: true. */
  logs?: boolean;
}

/**
 * A client of a server's worker pool. See `Pool.connect`.
 *
 * @example `const open = (): Promise<ConnectedPool> => Pool.connect("features");`
 */
export class ConnectedPool extends LinkedPool implements AsyncDisposable {
  readonly #connection: Connection;
  readonly #limit: number;
  readonly #leave: () => void;
  readonly #bar: ProgressBar | undefined;
  readonly #logs: boolean;
  #jobCount = 0;
  #runningCount = 0;
  #doneCount = 0;
  #failedCount = 0;
  #isClosed = false;
  #isDisconnected = false;

  private constructor(store: Store, link: ServerLink, limit: number, hasBar: boolean, logs: boolean) {
    super(store, link.welcome, message => this.#sendTo(message));
    this.#connection = link.connection;
    void link.connection.closed.then(() => this.#onDisconnect());
    this.#limit = limit;
    this.#logs = logs;
    if (hasBar && isatty(STDERR)) this.#bar = new ProgressBar(process.stderr, () => this.progress());
    // Send batched calls before this thread blocks, so that the server can run them meanwhile.
    beforeBlocking(store, () => this.flush());
    this.#leave = enterPool(this);
  }

  /** @internal See `Pool.connect`. */
  static async open(name: string, options: ConnectOptions): Promise<ConnectedPool> {
    const { socket, queue = 100_000, progress = false, logs = true, ...opening } = options;
    const path = socket ?? join(directoryOf(opening), "serve.sock");
    let receive: (message: ToClient) => void = ignore;
    const link = await openServerLink(path, name, message => receive(message));
    try {
      const pool = new ConnectedPool(Store.open(name, { ...opening, mustExist: true }), link, queue, progress, logs);
      receive = pool.#receive;
      return pool;
    } catch (error) {
      link.connection.close();
      throw error;
    }
  }

  /** @internal */
  protected override get isQueueFull(): boolean {
    return this.#jobCount >= this.#limit && !this.#isClosed && !this.#isDisconnected;
  }

  readonly #receive = dispatcher<HostEvents>({
    taken: message => this.onTaken(message),
    ended: ({ ended, failed = 0 }) => {
      this.#countFinished(ended, failed);
      this.wake(ended);
    },
    running: ({ running }) => (this.#runningCount = running),
    printed: ({ printed, isError }) => {
      // Unlike a write to process.stdout, console.log does not throw if the pipe is closed.
      if (this.#logs) console[isError ? "error" : "log"]("%s", printed.slice(0, -1));
    },
  });

  /**
   * Counts this client's tasks, excluding nested ones. The count of running tasks can be up to 100 ms old.
   *
   * @example
   * ```ts
   * const connected = await Pool.connect("features").catch(() => undefined);
   * console.log(connected?.progress().done);
   * ```
   */
  progress(): Progress {
    const running = Math.min(this.#runningCount, this.#jobCount);
    return { waiting: this.#jobCount - running, running, done: this.#doneCount, failed: this.#failedCount };
  }

  /**
   * Returns when and where the server's last 10,000 tasks ran, for all clients, in Chrome's trace event format.
   *
   * @throws (rejects) NodeUnavailableError if the server has stopped.
   * @example
   * ```ts
   * const connected = await Pool.connect("features").catch(() => undefined);
   * console.log((await connected?.trace())?.length);
   * ```
   */
  async trace(): Promise<TraceEvent[]> {
    if (this.#isClosed || this.#isDisconnected) throw this.#unavailableError();
    return (await this.ask(answer => this.#sendTo({ trace: true, answer }))) as TraceEvent[];
  }

  #countFinished(ended: number, failed: number): void {
    this.#jobCount -= ended;
    this.#doneCount += ended;
    this.#failedCount += failed;
  }

  /**
   * Closes the connection and the store. The server cancels this client's unfinished tasks.
   *
   * @example
   * ```ts
   * const connected = await Pool.connect("features").catch(() => undefined);
   * await connected?.close();
   * ```
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.flush();
    this.#isClosed = true;
    this.#bar?.end();
    this.#leave();
    this.#connection.close();
    this.wake(Infinity);
    this.store.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** @internal */
  protected override add(call: TaskCall): void {
    super.add(call);
    this.#jobCount++;
  }

  /** @internal */
  protected override checkSpace(): void {
    if (this.#isClosed || this.#isDisconnected) throw this.#unavailableError();
    if (this.#jobCount >= this.#limit) throw new TaskQueueFullError(this.#limit);
  }

  /** @internal */
  override cancel(result: ObjectRef): void {
    if (!this.#isClosed && !this.#isDisconnected) super.cancel(result);
  }

  // Actors exit with their server, so there is nothing to do after a disconnect.
  /** @internal */
  override async endActor(actor: ActorAddress): Promise<void> {
    if (this.#isClosed || this.#isDisconnected) return;
    try {
      await super.endActor(actor);
    } catch (error) {
      // The store can detect the server's death before the connection closes.
      if (!this.#isDisconnected && !(error instanceof ObjectLostError)) throw error;
    }
  }

  // Sends a message, or throws if disconnected. A `submit` is dropped instead, as no caller could catch the error.
  #sendTo(message: FromClient): void {
    if (!this.#isClosed && !this.#isDisconnected) this.#connection.write(jsonLineOf(message));
    else if (!("submit" in message)) throw this.#unavailableError();
  }

  // Fails the calls that the server never acknowledged. For the others, the store detects the server's exit.
  #onDisconnect(): void {
    if (this.#isClosed) return;
    this.#isDisconnected = true;
    this.#countFinished(this.#jobCount, this.#jobCount);
    this.failUnacknowledged("the pool's server stopped before it accepted the task");
    this.wake(Infinity);
  }

  #unavailableError(): Error {
    return new NodeUnavailableError("the pool's server has stopped", { store: this.store.name }, "connect again");
  }
}
