/** What has really happened to each task, and the checks of its starts and failures against that. */

import type { Refusal } from "../../../src/cluster/lineage/graph.ts";
import type { Cause } from "../../../src/tasks/core/events.ts";
import { isResubmittable } from "../../../src/tasks/protocol/messages.ts";
import { RETRY_DELAY_MS, TIMEOUT_GRACE_MS } from "../../../src/tasks/timeouts.ts";
import { check } from "../../tasks/simulator/pool.ts";
import type { ServerCall } from "./call.ts";
import type { Node } from "./node.ts";
import type { ClusterProgram } from "./scenario.ts";
import type { Server } from "./server.ts";

/** The time for placing a task, fetching its arguments and starting a worker. */
const OVERHEAD_MS = 150;

export class Task {
  readonly name: string;
  readonly needs: readonly Task[];
  /** The attempt of the parent that has submitted it. */
  parent: ServerCall | undefined;
  starts = 0;
  firstStartAt = Infinity;
  thrown = 0;
  /** How often its worker has crashed under it. */
  crashes = 0;
  /** How often a stopping server has given up on it, or a silent node has had it for longer than its timeout. */
  interruptions = 0;
  /** How often it was submitted again, by its client or for a lost result. */
  resubmissions = 0;
  isCancelled = false;

  /** `home` is the node that owns it. */
  constructor(
    readonly program: ClusterProgram,
    readonly home: Node,
  ) {
    const { tasks, topLevel } = home.cluster;
    this.name = `task${program.id}${tasks.values().some(other => other.program === program) ? `.${tasks.size}` : ""}`;
    this.needs = program.needs.map(index => topLevel[index]!);
    tasks.set(this.name, this);
  }

  get isResubmittable(): boolean {
    return isResubmittable(this.program.options);
  }

  /** How long it may take without faults, if no other task runs. */
  get maxMs(): number {
    const { steps, options } = this.program;
    const ms = steps.reduce((sum, step) => sum + ("ms" in step ? step.ms : 0), 0);
    const mayHang = options.timeoutMs !== undefined && (ms === Infinity || steps.some(step => "programs" in step));
    const attemptMs = mayHang ? options.timeoutMs! + TIMEOUT_GRACE_MS : ms;
    return (1 + this.thrown) * (attemptMs + OVERHEAD_MS) + this.thrown * RETRY_DELAY_MS;
  }

  /** The number of attempts that faults may have ended. */
  get #lostAttempts(): number {
    return this.crashes + this.interruptions + this.home.cluster.losses;
  }

  checkStart(): void {
    const repeats = this.program.options.idempotent ? this.#lostAttempts + this.resubmissions : 0;
    check(++this.starts <= 1 + this.thrown + repeats, () => `started again: ${this.name}`);
    this.firstStartAt = Math.min(this.firstStartAt, this.home.cluster.clock.now);
  }

  /** Checks that the scheduler of `server` fails the task only for a documented reason that has really occurred. */
  checkFailure(cause: Cause, server: Server, hasCrashed: boolean): void {
    const why = typeof cause === "string" ? cause : cause.message;
    check(this.#mayFail(cause, server, hasCrashed), () => `innocent task failed: ${this.name} (${why})`);
    this.home.cluster.seen.add(`failure ${typeof cause === "string" ? cause : `of kind ${cause.kind}`}`);
  }

  /** Checks that a result is lost only after a fault, and is recomputed unless the docs exclude that. */
  checkLoss({ cause }: Pick<Refusal, "cause">): void {
    const { cluster } = this.home;
    const isExcluded =
      !this.isResubmittable ||
      (cause === "dropped" && cluster.scenario.lineageBytes < 1 << 20) ||
      (cause === "limit" && cluster.losses > this.program.options.retries);
    const isJustified = (isExcluded && this.#lostAttempts > 0) || this.#isAbandoned;
    check(isJustified, () => `innocent task failed: ${this.name} (lost, ${cause})`);
    cluster.seen.add(`loss ${cause}`);
  }

  get #isAbandoned(): boolean {
    const { parent } = this;
    return this.isCancelled || (parent !== undefined && (parent.wasCancelled || parent.task.#isAbandoned));
  }

  #mayFail(cause: Cause, server: Server, hasCrashed: boolean): boolean {
    const { cluster } = this.home;
    const { idempotent, retries, timeoutMs = Infinity } = this.program.options;
    if (cause === "request" || cause === "closed") {
      const isStopped = server.isStopping && server.node === this.home;
      return this.#isAbandoned || (isStopped && (!this.isResubmittable || this.parent !== undefined));
    }
    if (cause === "timeout") return cluster.clock.now >= this.firstStartAt + timeoutMs;
    if (cause === "diedImporting") return hasCrashed;
    const mayBeLost = this.#lostAttempts > (idempotent ? retries - this.thrown : 0);
    // A worker may crash before it has reported an error that would be retried.
    if (cause === "died") return hasCrashed && (mayBeLost || (!idempotent && this.thrown > 0));
    if (typeof cause === "string") return false;
    if (cause.kind === "died") return mayBeLost;
    if (cause.kind === "node") return cause.message.includes("could not fetch") && cluster.losses > 0;
    // A timeout also ends the wait for a node that is silent or unavailable.
    const isOverdue = cluster.clock.now >= cluster.troubledAt + timeoutMs;
    if (cause.kind === "cancelled") return isOverdue && (mayBeLost || !cause.message.includes("has not answered"));
    return cause.kind === "task" && !cluster.nodes.some(node => this.#canRunOn(node));
  }

  #canRunOn(node: Node): boolean {
    const { options, module } = this.program;
    const { slots, hasGpu, defect } = node.setup;
    if ((options.cpus ?? 1) > slots || (options.resources !== undefined && !hasGpu)) return false;
    if (node === this.home) return true;
    const isUsable = (other: Node) =>
      !other.cluster.excused.has(other) && [undefined, "lacksModule"].includes(other.setup.defect);
    return isUsable(node) && isUsable(this.home) && !(defect === "lacksModule" && module === "b");
  }
}
