import type { Guest } from "../../../src/cluster/tasks/state-machine/events.ts";
import type { Job } from "../../../src/tasks/state-machine/job.ts";
import type { Call, Result } from "../../tasks/simulator/pool.ts";
import type { ActorHost } from "./actor-host.ts";
import type { Entry, Node } from "./node.ts";
import type { ClusterProgram } from "./scenario.ts";
import type { Task } from "./task.ts";

/** A task on one server. */
export class ServerCall implements Call {
  job!: Job;
  /** The attempt was discarded. */
  isVoid = false;
  wasOnWorker = false;
  /** It has been queued in the scheduler, for space or for a worker. */
  hasWaited = false;
  hasStarted = false;
  /** It is a generator, and has yielded. */
  isSpent = false;
  /** What the task does on this node. */
  readonly program: ClusterProgram;
  /** The version of its module that a worker loads. */
  version: number;
  /** When the task queue got it, and when it then learned where its arguments are, or got its argument list. */
  queuedAt = Infinity;
  readyAt = Infinity;
  /** Where the values of a generator appear, as far as this server has been told. */
  streamsOn: Node | undefined;
  /** The node that it was last granted to. */
  runner: Node | undefined;
  /** For the job of an actor, its host on this server. */
  host: ActorHost | undefined;
  readonly needs: readonly Entry[];
  #entry: Entry;

  constructor(
    readonly task: Task,
    node: Node,
    readonly guest?: Guest,
  ) {
    const { program } = task;
    const { breakage } = node.setup;
    if (breakage === "throws") this.program = { ...program, throws: Infinity };
    else if (breakage === "crashes") this.program = { ...program, steps: [{ type: "crash", times: Infinity }] };
    else this.program = program;
    this.version = task.version;
    this.#entry = node.entryOf(task);
    this.needs = task.needs.map(need => node.entryOf(need));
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
