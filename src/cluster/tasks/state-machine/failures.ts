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
  /** Until when nodes are avoided. The others may stay busy, or even be waiting for this job. */
  until = 0;
  /** The other node that has reported the failure of the last attempt, until that is counted. */
  reportedBy: string | undefined;

  /** Counts the last attempt, once the next one is due. */
  count(ownNode: string, now: number): void {
    const node = this.reportedBy ?? ownNode;
    this.reportedBy = undefined;
    this.#counts.set(node, this.#countOf(node) + 1);
    this.#since = now;
  }

  /** Avoids all but those of the `nodes` that can run the job where it has failed least often. */
  choose(job: Job, nodes: readonly string[]): void {
    const counts = nodes.map(node => this.#countOf(node));
    this.#maxCount = Math.min(...counts);
    const best = counts.filter(count => count === this.#maxCount).length;
    // This attempt is spare if each of the better nodes could still get one of the later ones.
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
