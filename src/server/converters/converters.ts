import { availableParallelism } from "node:os";
import { whenAborted } from "../../base/async/race.ts";
import { WeightedSemaphore } from "../../base/async/weighted-semaphore.ts";
import { PACKAGE_ROOT } from "../../base/package-root.ts";
import { cutPieces } from "../../formats/pieces.ts";
import { launchOf } from "../../runtime/process/launch.ts";
import { startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { ownBundle } from "../../tasks/process/bundle.ts";
import { copyChunk } from "../http/body.ts";
import { badBody, HttpError, stoppingError } from "../http/http-error.ts";
import { expansionProblem } from "../memory/memory-limit.ts";
import { CONVERTER_IDLE_MS, CONVERTER_JOB_TIMEOUT_MS } from "../timeouts.ts";
import {
  CONVERTER_FLAG,
  type Converted,
  type Job,
  OVER_LIMIT_EXIT_CODE,
  type Reply,
  WAITING,
} from "./converter-messages.ts";

/** At least two, so that one long job does not delay all others. */
const MAX_CONVERTERS = Math.min(4, Math.max(2, availableParallelism()));
const WRITE_BYTES = 2 ** 20;

/**
 * Child processes that decode and encode large values, so that the server's event loop stays free. Unlike a thread, a
 * process can be stopped at any point, and then returns all of its memory.
 */
export class Converters {
  /** Limits the jobs that are working. A job gives up its slot once it waits, so that it delays no other queue. */
  readonly #slots = new WeightedSemaphore(MAX_CONVERTERS);
  /** Limits the processes, waiting or not. The writes to each store have a queue, and all other jobs share one. */
  readonly #queues = new Map<string | undefined, WeightedSemaphore>();
  readonly #idle = new Map<Converter, Timeout>();
  readonly #closed = new AbortController();
  readonly #timeoutMs: number;

  constructor(timeoutMs: number = CONVERTER_JOB_TIMEOUT_MS) {
    this.#timeoutMs = timeoutMs;
  }

  /** Runs a job once a converter is free. `signal` cancels it at any time. @throws HttpError, AbortedError */
  async run(job: Job, body: Uint8Array, signal: AbortSignal | undefined): Promise<Converted> {
    const cancelled = AbortSignal.any([this.#closed.signal, signal ?? this.#closed.signal]);
    const written = job.kind === "put" || job.kind === "removeEntries" ? job.store : undefined;
    const leave = await this.#queues.getOrInsert(written, new WeightedSemaphore(MAX_CONVERTERS)).take(1, cancelled);
    return await this.#runInSlot(job, body, cancelled).finally(leave);
  }

  async #runInSlot(job: Job, body: Uint8Array, cancelled: AbortSignal): Promise<Converted> {
    const release = await this.#slots.take(1, cancelled);
    let converter: Converter | undefined;
    const unwatch = whenAborted(cancelled, () => converter?.kill());
    let isLate = false;
    const timeout = startTimeout(() => {
      isLate = true;
      converter?.kill();
    }, this.#timeoutMs);
    try {
      if (cancelled.aborted) throw stoppingError();
      converter = this.#takeIdle() ?? new Converter();
      const { result, error, output, isSpent } = await converter.run(job, body, release);
      if (!isSpent) this.#keep(converter);
      else converter.retire();
      if (error === undefined) return { result, output };
      // An unexpected error is logged, and hidden from the client.
      throw error.code === "ERR_PLASMID_SERVER"
        ? new Error(error.message)
        : new HttpError(error.status, error.code, error.message);
    } catch (error) {
      if (isLate) {
        const what = `converting the value took longer than the limit of ${this.#timeoutMs / 1000} s: split it`;
        throw new HttpError(503, "ERR_PLASMID_TIMED_OUT", what);
      }
      throw cancelled.aborted ? stoppingError() : error;
    } finally {
      timeout.cancel();
      unwatch();
      release();
    }
  }

  close(): void {
    this.#closed.abort();
    while (this.#idle.size > 0) this.#takeIdle()?.retire();
  }

  #keep(converter: Converter): void {
    const retire = () => this.#idle.delete(converter) && converter.retire();
    this.#idle.set(converter, startTimeout(retire, CONVERTER_IDLE_MS));
  }

  #takeIdle(): Converter | undefined {
    for (const [converter, timeout] of this.#idle) {
      timeout.cancel();
      this.#idle.delete(converter);
      if (converter.isAlive) return converter;
    }
    return undefined;
  }
}

/** The server's side of one converter process; see routes/converter.ts. */
class Converter {
  readonly #child: Bun.Subprocess<"pipe", "pipe", "ignore">;
  readonly #output: AsyncIterator<Uint8Array>;
  #reply = Promise.withResolvers<Reply | undefined>();
  #onWait = () => {};

  constructor() {
    const { file = `${PACKAGE_ROOT}/src/cli/plasmid.js`, kind } = ownBundle() ?? {};
    const { command, cwd, env } = launchOf(file, [CONVERTER_FLAG, String(process.pid)], kind);
    this.#child = Bun.spawn(command, {
      cwd,
      // With little RAM, JavaScriptCore collects earlier. Otherwise garbage would use up a third of the memory limit.
      env: { ...env, BUN_JSC_forceRAMSize: String(2 ** 26) },
      stdio: ["pipe", "pipe", "ignore"],
      // Ctrl-C must reach only the server, which lets running requests finish.
      detached: true,
      serialization: "json",
      ipc: (message: Reply | typeof WAITING) => (message === WAITING ? this.#onWait() : this.#reply.resolve(message)),
      onExit: () => this.#reply.resolve(undefined),
    });
    this.#output = this.#child.stdout[Symbol.asyncIterator]();
  }

  get isAlive(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** @throws HttpError if the job exceeds the memory limit; Error if the process dies for another reason */
  async run(job: Job, body: Uint8Array, onWait: () => void): Promise<Reply & Converted> {
    this.#onWait = onWait;
    this.#reply = Promise.withResolvers();
    const { stdin } = this.#child;
    try {
      this.#child.send(job);
      for (const piece of cutPieces([body], 0, body.length, WRITE_BYTES)) {
        await stdin.write(piece);
        await stdin.flush();
      }
      const reply = (await this.#reply.promise)!;
      const output = new Uint8Array(reply.outputBytes);
      for (let at = 0; at < output.length;) at = copyChunk((await this.#output.next()).value, output, at);
      return { result: undefined, ...reply, output };
    } catch (cause) {
      this.kill();
      const code = await this.#child.exited;
      if (code === OVER_LIMIT_EXIT_CODE) throw badBody(expansionProblem("the body", job.settings.maxExpansion), 413);
      throw new Error(`a converter process has failed: ${this.#child.signalCode ?? `exit code ${code}`}`, { cause });
    }
  }

  /** Lets the process close its store and exit. */
  retire(): void {
    this.#child.disconnect();
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}
