import { join } from "node:path";
import { NodeUnavailableError, ObjectLostError } from "../../base/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Connection } from "../../rpc/connection.ts";
import { jsonLineOf } from "../../rpc/json-lines.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import type { OpenOptions } from "../../store/options.ts";
import { Store } from "../../store/store.ts";
import { beforeBlocking } from "../client/before-blocking.ts";
import { enterPool } from "../client/current.ts";
import { type Progress, ProgressBar } from "../client/progress.ts";
import { TaskQueueFullError } from "../protocol/errors.ts";
import type { ActorAddress, FromClient, ToClient } from "../protocol/messages.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { TraceEvent } from "../protocol/trace.ts";
import { LinkedPool } from "./linked-pool.ts";
import { openServerLink, type ServerLink } from "./server-link.ts";

/**
 * How to connect to the workers of a server: the options of `Store.open`, and these.
 *
 * @example `const options: ConnectOptions = { socket: "/run/plasmid/serve.sock" };`
 */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the directory of the stores. */
  socket?: string;
  /** The most tasks of this program that are not done. Default: 100,000. */
  queue?: number;
  /** Draws a progress bar while tasks of this program run, if the standard error is a terminal. Default: false. */
  progress?: boolean;
  /** Prints the console lines of this program's tasks and actors here, too. Default: true. */
  logs?: boolean;
}

/**
 * The workers of a server, as a program uses them: see `Pool.connect`.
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
  #isLost = false;

  private constructor(store: Store, link: ServerLink, limit: number, hasBar: boolean, logs: boolean) {
    super(store, link.welcome, message => this.#sendTo(message));
    this.#connection = link.connection;
    void link.connection.closed.then(() => this.lost());
    this.#limit = limit;
    this.#logs = logs;
    if (hasBar && process.stderr.isTTY) this.#bar = new ProgressBar(process.stderr, () => this.progress());
    // The server takes the calls while this thread is blocked.
    beforeBlocking(store, () => this.flush());
    this.#leave = enterPool(this);
  }

  /** @internal See `Pool.connect`. */
  static async open(name: string, options: ConnectOptions): Promise<ConnectedPool> {
    const { socket, queue = 100_000, progress = false, logs = true, ...opening } = options;
    const path = socket ?? join(directoryOf(opening), "serve.sock");
    let pool: ConnectedPool | undefined;
    const link = await openServerLink(path, name, message => pool?.receive(message));
    try {
      pool = new ConnectedPool(Store.open(name, { ...opening, mustExist: true }), link, queue, progress, logs);
    } catch (error) {
      link.connection.close();
      throw error;
    }
    return pool;
  }

  /** @internal */
  protected override get isQueueFull(): boolean {
    return this.#jobCount >= this.#limit && !this.#isClosed && !this.#isLost;
  }

  /** @internal */
  override receive(message: ToClient): void {
    super.receive(message);
    // The console survives an output that nobody reads.
    if ("printed" in message && this.#logs)
      console[message.isError ? "error" : "log"]("%s", message.printed.slice(0, -1));
    if ("running" in message) this.#runningCount = message.running;
    if (!("ended" in message)) return;
    this.#countEnds(message.ended, message.failed ?? 0);
    this.wake(message.ended);
  }

  /**
   * The numbers of this program's tasks, without nested ones. That of running tasks can be 100 ms old.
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
   * When and where the server's last 10,000 tasks ran, also those of other programs, in the format of Chrome's trace viewer.
   *
   * @throws (rejects) NodeUnavailableError if the server has ended.
   * @example
   * ```ts
   * const connected = await Pool.connect("features").catch(() => undefined);
   * console.log((await connected?.trace())?.length);
   * ```
   */
  async trace(): Promise<TraceEvent[]> {
    if (this.#isClosed || this.#isLost) throw this.#gone();
    return (await this.ask(answer => this.#sendTo({ trace: true, answer }))) as TraceEvent[];
  }

  #countEnds(ended: number, failed: number): void {
    this.#jobCount -= ended;
    this.#doneCount += ended;
    this.#failedCount += failed;
  }

  /**
   * Ends the connection, and closes the store. The server cancels the tasks of this program that are not done.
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
    if (this.#isClosed || this.#isLost) throw this.#gone();
    if (this.#jobCount >= this.#limit) throw new TaskQueueFullError(this.#limit);
  }

  /** @internal */
  override cancel(result: ObjectRef): void {
    if (!this.#isClosed && !this.#isLost) super.cancel(result);
  }

  // An actor ends with its server.
  /** @internal */
  override async endActor(actor: ActorAddress): Promise<void> {
    if (this.#isClosed || this.#isLost) return;
    try {
      await super.endActor(actor);
    } catch (error) {
      // The store can notice the server's death before its connection does.
      if (!this.#isLost && !(error instanceof ObjectLostError)) throw error;
    }
  }

  // Calls of tasks are sent after their turn. If the server has ended meanwhile, `lost` fails their results.
  #sendTo(message: FromClient): void {
    if (!this.#isClosed && !this.#isLost) this.#connection.write(jsonLineOf(message));
    else if (!("submit" in message)) throw this.#gone();
  }

  // The server was responsible for the results that it had taken, so their gets end by themselves.
  /** @internal */
  lost(): void {
    if (this.#isClosed) return;
    this.#isLost = true;
    this.#countEnds(this.#jobCount, this.#jobCount);
    this.failKept("the server of the pool ended before it took the task");
    this.wake(Infinity);
  }

  #gone(): Error {
    return new NodeUnavailableError("the server of this pool has ended", { store: this.store.name }, "connect again");
  }
}
