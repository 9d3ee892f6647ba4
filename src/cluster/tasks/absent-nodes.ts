import { NodeUnavailableError } from "../../base/errors.ts";
import type { Job } from "../../tasks/core/job.ts";
import type { NodeService } from "../node-service.ts";
import { ASK_LOAD, checkLoad, TaskPath } from "./task-messages.ts";

/**
 * Tracks peers that temporarily accept no tasks, and holds the jobs that only those peers can run. A peer is absent
 * while either it or this node cannot reach the cluster directory.
 */
export class AbsentNodes {
  readonly #node: NodeService;
  readonly #absent = new Set<string>();
  /** Jobs that wait for an absent peer, in submission order. */
  #postponed: Job[] = [];

  constructor(node: NodeService) {
    this.#node = node;
  }

  /** Records that a peer has replied "absent", meaning that it accepts no tasks for now. */
  add(node: string): void {
    this.#absent.add(node);
  }

  has(node: string): boolean {
    // While this node cannot reach the directory, treat all peers as absent: they would soon cancel its tasks.
    if (!this.#node.isDirectoryAvailable) this.#absent.add(node);
    return this.#absent.has(node);
  }

  postpone(job: Job): void {
    this.#postponed.push(job);
  }

  /** Checks whether absent peers have returned or left for good. If one has, passes the postponed jobs to `place`. */
  update(live: ReadonlySet<string>, place: (job: Job) => void): void {
    this.#postponed = this.#postponed.filter(({ state }) => state === "away");
    if (!this.#node.isDirectoryAvailable) return;
    const remove = (node: string) => {
      if (this.#absent.delete(node)) for (const job of this.#postponed.splice(0)) place(job);
    };
    for (const node of [...this.#absent]) {
      if (live.has(node)) void this.#acceptsTasks(node).then(isBack => isBack && remove(node));
      else remove(node);
    }
  }

  async #acceptsTasks(node: string): Promise<boolean> {
    try {
      return checkLoad(await this.#node.request(node, TaskPath.IDLE, ASK_LOAD)).workers > 0;
    } catch (error) {
      // A node without --workers rejects the request. Count it as back, so that jobs stop waiting for it.
      return !(error instanceof NodeUnavailableError);
    }
  }
}
