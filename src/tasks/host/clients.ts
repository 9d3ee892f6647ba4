import { type WarningCode, warn } from "../../base/warnings.ts";
import { coalesced } from "../../runtime/time/clock.ts";
import { type ClientExecutable, isResubmittable, type JobOptions, type ToClient } from "../protocol/messages.ts";
import { outcomeOfJob } from "../scheduler/task-history.ts";
import { isAssigned, type Job } from "../state-machine/job.ts";
import { RUNNING_REPORT_INTERVAL_MS } from "../timeouts.ts";

/** An application, worker or other node that sends requests to the host. */
export interface Client {
  send(message: ToClient): void;
  /** See `RESUBMITS_HEADER`. */
  readonly resubmits?: boolean;
  /** Set if the client is a compiled program. */
  readonly executable?: ClientExecutable | undefined;
  /** Called when one of the client's top-level jobs finishes. */
  onEnd?(job: Job): void;
}

interface Entry {
  readonly client: Client;
  /** Finished jobs and actor calls not yet reported to the client, and how many of them failed. */
  readonly ended: { count: number; failed: number };
  readonly returned: { count: number; failed: number };
  /** The running count last reported to the client. */
  running: number;
}

/** A host's clients, by number. Reports the progress of their top-level tasks to them. */
export class Clients {
  readonly #entries = new Map<number, Entry>();
  readonly #jobs: () => ReadonlyMap<number, Job>;
  readonly #calls: () => (number | undefined)[];
  #lastNumber = 0;
  readonly #reportLater = coalesced(() => this.#reportRunning(), RUNNING_REPORT_INTERVAL_MS);

  /** `jobs` returns the unfinished jobs, and `calls` the `client` of each actor call that is running, or undefined for one that waits. */
  constructor(jobs: () => ReadonlyMap<number, Job>, calls: () => (number | undefined)[]) {
    this.#jobs = jobs;
    this.#calls = calls;
  }

  /** Registers a client and returns its number. */
  add(client: Client): number {
    this.#entries.set(++this.#lastNumber, {
      client,
      ended: { count: 0, failed: 0 },
      returned: { count: 0, failed: 0 },
      running: 0,
    });
    return this.#lastNumber;
  }

  /** Whether this client has disconnected. */
  hasEnded(owner: number): boolean {
    return owner !== 0 && !this.#entries.has(owner);
  }

  executableOf(owner: number): ClientExecutable | undefined {
    return this.#entries.get(owner)?.client.executable;
  }

  delete(owner: number): void {
    this.#entries.delete(owner);
  }

  /** Sends a message to a client. No-op if it has disconnected. */
  send(owner: number, message: ToClient): void {
    this.#entries.get(owner)?.client.send(message);
  }

  /** Emits a warning in this process, and in the clients that submitted the jobs. */
  warn(jobs: readonly Pick<Job, "owner">[], warning: string, code: WarningCode): void {
    warn(code, warning);
    for (const owner of new Set(jobs.map(job => job.owner))) this.send(owner, { warning, code });
  }

  /** Lets a client exceed its `queue` option by `allowance` calls. */
  allow(owner: number, allowance: number): void {
    const entry = this.#entries.get(owner);
    entry?.client.send({ running: entry.running, allowance });
  }

  /** Tells the clients that will resubmit tasks to hold back new ones. */
  announceStop(): void {
    for (const { client } of this.#entries.values()) if (client.resubmits) client.send({ stopping: true });
  }

  /** Whether a client submits this top-level task again if the server stops. */
  resubmits(owner: number, options: JobOptions): boolean {
    return isResubmittable(options) && this.#entries.get(owner)?.client.resubmits === true;
  }

  /** Periodically sends each client its number of running tasks, until all jobs are done. */
  watch(): void {
    if (this.#entries.size > 0) this.#reportLater();
  }

  ended(job: Job): void {
    if (job.parent !== undefined) return;
    this.#entries.get(job.owner)?.client.onEnd?.(job);
    this.countEnd(job.owner, outcomeOfJob(job) === "failed");
  }

  /** Counts a task as "ended", or an actor call as "returned". */
  countEnd(owner: number, hasFailed: boolean, kind: "ended" | "returned" = "ended"): void {
    const entry = this.#entries.get(owner);
    if (entry === undefined) return;
    const tally = entry[kind];
    if (hasFailed) tally.failed++;
    if (tally.count++ > 0) return;
    // Report all that finish in the current tick in one message.
    queueMicrotask(() => {
      const { count, failed } = tally;
      entry.client.send({
        ...(kind === "ended" ? { ended: count } : { returned: count }),
        ...(failed > 0 && { failed }),
      });
      tally.count = tally.failed = 0;
    });
  }

  #reportRunning(): void {
    const counts = new Map<number, number>();
    for (const { owner, parent } of this.#jobs().values().filter(isAssigned))
      if (parent === undefined) counts.set(owner, (counts.get(owner) ?? 0) + 1);
    const calls = this.#calls();
    for (const client of calls) if (client) counts.set(client, (counts.get(client) ?? 0) + 1);
    for (const [owner, entry] of this.#entries) {
      const running = counts.get(owner) ?? 0;
      if (running !== entry.running) entry.client.send({ running });
      entry.running = running;
    }
    const jobs = this.#jobs().values();
    if (calls.length > 0 || jobs.some(({ call }) => call.actor === undefined)) this.watch();
  }
}
