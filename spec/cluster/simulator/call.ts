import type { Guest } from "../../../src/cluster/tasks/core/events.ts";
import type { Job } from "../../../src/tasks/core/job.ts";
import type { Call, Result } from "../../tasks/simulator/pool.ts";
import type { Entry, Node } from "./node.ts";
import type { ClusterProgram } from "./scenario.ts";
import type { Task } from "./task.ts";

/** A task on one server. */
export class ServerCall implements Call {
  job!: Job;
  /** The attempt was discarded. */
  isVoid = false;
  hasStarted = false;
  readonly needs: readonly Entry[];
  #entry: Entry;

  constructor(
    readonly task: Task,
    node: Node,
    readonly guest?: Guest,
  ) {
    this.#entry = node.entryOf(task);
    this.needs = task.needs.map(need => node.entryOf(need));
  }

  get program(): ClusterProgram {
    return this.task.program;
  }

  get result(): Result | undefined {
    return this.#entry.result;
  }

  get waiters(): (() => void)[] {
    return this.#entry.waiters;
  }

  get thrown(): number {
    return this.task.thrown;
  }

  set thrown(count: number) {
    this.task.thrown = count;
  }

  get crashes(): number {
    return this.task.crashes;
  }

  set crashes(count: number) {
    this.task.crashes = count;
  }

  get wasCancelled(): boolean {
    return this.isVoid || this.job.state === "cancelled";
  }

  /** Makes sure that the attempt stores nothing. */
  discard(): void {
    this.isVoid = true;
    this.#entry = { waiters: [] };
  }

  end(result: Result): void {
    this.#entry.result ??= result;
  }
}
