import { startTimeout, type Timeout } from "../../base/clock.ts";
import type { ToClient } from "../protocol/messages.ts";
import type { Job } from "../scheduler/job.ts";
import { RUNNING_REPORT_INTERVAL_MS } from "../timeouts.ts";

/** A program, a worker or another node whose requests the host serves. */
export interface Client {
  send(message: ToClient): void;
  /** Called at the end of each job of a call that is not nested. */
  onEnd?(job: Job): void;
}

interface Row {
  readonly client: Client;
  /** The ends that it has not heard of, and the failures among them. */
  ended: number;
  failed: number;
  /** The number that it has heard last. */
  running: number;
}

/** The clients of a host by their numbers. It tells them about their tasks, but not about nested ones. */
export class Clients {
  readonly #rows = new Map<number, Row>();
  readonly #jobs: () => ReadonlyMap<number, Job>;
  #owners = 0;
  #timer: Timeout | undefined;

  /** `jobs`: those that are not done. */
  constructor(jobs: () => ReadonlyMap<number, Job>) {
    this.#jobs = jobs;
  }

  /** Returns the client's number. */
  add(client: Client): number {
    this.#rows.set(++this.#owners, { client, ended: 0, failed: 0, running: 0 });
    return this.#owners;
  }

  has(owner: number): boolean {
    return this.#rows.has(owner);
  }

  delete(owner: number): void {
    this.#rows.delete(owner);
  }

  /** Without effect if the client has ended. */
  send(owner: number, message: ToClient): void {
    this.#rows.get(owner)?.client.send(message);
  }

  /** Tells how many tasks run, from now until all jobs are done. */
  watch(): void {
    if (this.#rows.size > 0)
      this.#timer ??= startTimeout(() => this.#tellRunning(), RUNNING_REPORT_INTERVAL_MS).unref();
  }

  ended(job: Job): void {
    if (job.parent !== undefined) return;
    this.#rows.get(job.owner)?.client.onEnd?.(job);
    this.countEnd(job.owner, job.hasFailed);
  }

  countEnd(owner: number, hasFailed: boolean): void {
    const row = this.#rows.get(owner);
    if (row === undefined) return;
    if (hasFailed) row.failed++;
    if (row.ended++ > 0) return;
    // Ends of the same turn share a message.
    queueMicrotask(() => {
      row.client.send({ ended: row.ended, ...(row.failed > 0 && { failed: row.failed }) });
      row.ended = 0;
      row.failed = 0;
    });
  }

  #tellRunning(): void {
    this.#timer = undefined;
    const counts = new Map<number, number>();
    for (const { owner, parent, worker, cancelAway } of this.#jobs().values())
      if (parent === undefined && (worker ?? cancelAway) !== undefined) counts.set(owner, (counts.get(owner) ?? 0) + 1);
    for (const [owner, row] of this.#rows) {
      const running = counts.get(owner) ?? 0;
      if (running !== row.running) row.client.send({ running });
      row.running = running;
    }
    if (this.#jobs().size > 0) this.watch();
  }
}
