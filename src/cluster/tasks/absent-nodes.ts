import { NodeUnavailableError } from "../../base/errors.ts";
import type { Job } from "../../tasks/scheduler/job.ts";
import type { NodeService } from "../node-service.ts";
import { ASK_LOAD, checkLoad, TaskPath } from "./task-messages.ts";

/** The nodes that take no tasks for now, because they or this one cannot reach the directory, and the jobs that only they could run. */
export class AbsentNodes {
  readonly #node: NodeService;
  readonly #absent = new Set<string>();
  /** In order. */
  #postponed: Job[] = [];

  constructor(node: NodeService) {
    this.#node = node;
  }

  /** Notes the answer of a node that it takes no tasks. */
  add(node: string): void {
    this.#absent.add(node);
  }

  has(node: string): boolean {
    // The others are about to take this node for dead, and to cancel its tasks.
    if (!this.#node.isDirectoryAvailable) this.#absent.add(node);
    return this.#absent.has(node);
  }

  postpone(job: Job): void {
    this.#postponed.push(job);
  }

  /** Looks for nodes that are back or have left. Then `place` gets the postponed jobs, before any later job can overtake them. */
  update(living: ReadonlySet<string>, place: (job: Job) => void): void {
    this.#postponed = this.#postponed.filter(({ state }) => state === "away");
    if (!this.#node.isDirectoryAvailable) return;
    const remove = (node: string) => {
      if (this.#absent.delete(node)) for (const job of this.#postponed.splice(0)) place(job);
    };
    for (const node of [...this.#absent]) {
      if (living.has(node)) void this.#takesTasks(node).then(isBack => isBack && remove(node));
      else remove(node);
    }
  }

  async #takesTasks(node: string): Promise<boolean> {
    try {
      return checkLoad(await this.#node.ask(node, TaskPath.IDLE, ASK_LOAD)).workers > 0;
    } catch (error) {
      // A node without --workers refuses the message. Jobs must not wait for it.
      return !(error instanceof NodeUnavailableError);
    }
  }
}
