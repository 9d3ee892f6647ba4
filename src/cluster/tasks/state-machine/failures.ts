/** Keeps a retry away from the nodes where its task has failed, because the fault may be theirs. */

import type { Job } from "../../../tasks/state-machine/job.ts";
import { PARKED_TASK_TIMEOUT_MS, SPARE_RETRY_WAIT_MS } from "../../timeouts.ts";

/** Where the attempts of one job have failed. */
export class Failures {
  readonly #counts = new Map<string, number>();
  /** Nodes with more failures than this are avoided. */
  #maxCount = 0;
  /** When the current retry became due. */
  #since = 0;
  /** When the job stops avoiding nodes. Needed because the preferred nodes may stay busy, or wait for this job. */
  until = 0;
  /** The node on which the last attempt failed, until the retry is due. Undefined for this node. */
  reportedBy: string | undefined;

  /** Records the failure of the last attempt. Called when the retry is due. */
  count(node: string, now: number): void {
    this.#counts.set(node, this.#countOf(node) + 1);
    this.#since = now;
  }

  /** Of the `nodes` that can run the job, prefers those where it has failed least often, and avoids the rest. */
  choose(job: Job, nodes: readonly string[]): void {
    const counts = nodes.map(node => this.#countOf(node));
    this.#maxCount = Math.min(...counts);
    const best = counts.filter(count => count === this.#maxCount).length;
    // Use the shorter wait if enough retries remain to try each of the preferred nodes later.
    const waitMs = job.retriesLeft >= best ? SPARE_RETRY_WAIT_MS : PARKED_TASK_TIMEOUT_MS;
    this.until = best === nodes.length ? 0 : this.#since + waitMs;
  }

  avoids(node: string, now: number): boolean {
    return now < this.until && this.#countOf(node) > this.#maxCount;
  }

  #countOf(node: string): number {
    return this.#counts.get(node) ?? 0;
  }
}
