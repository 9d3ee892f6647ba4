/** What has really happened to each task, and the checks of its starts and failures against that. */

import type { Refusal } from "../../../src/cluster/lineage/graph.ts";
import { PARKED_TASK_TIMEOUT_MS } from "../../../src/cluster/timeouts.ts";
import { isResubmittable } from "../../../src/tasks/protocol/messages.ts";
import type { Cause, JobFailure } from "../../../src/tasks/state-machine/events.ts";
import { RETRY_DELAY_MS, TIMEOUT_GRACE_MS } from "../../../src/tasks/timeouts.ts";
import { check, type Future } from "../../tasks/simulator/pool.ts";
import type { Actor, Invocation } from "./actor.ts";
import type { ServerCall } from "./call.ts";
import type { Node } from "./node.ts";
import { type ClusterProgram, STALL_MS } from "./scenario.ts";
import type { Server } from "./server.ts";

/** The time for placing a task, fetching its arguments and starting a worker. */
const OVERHEAD_MS = 150;

/** A call of a task's function. */
export interface Run {
  readonly node: Node;
  readonly at: number;
}

export class Task {
  readonly name: string;
  readonly needs: readonly Task[];
  /** The version of its module that its submitter has. */
  version: number;
  /** The attempt of the parent that has submitted it. */
  parent: ServerCall | undefined;
  readonly runs: Run[] = [];
  /** The node of the option `near`, or else the one with its arguments. */
  preferred: Node;
  submittedAt = Infinity;
  grantedAt = Infinity;
  endedAt = Infinity;
  /** How often it was granted to another node. */
  grants = 0;
  /** Why a scheduler has failed it. */
  failure: string | undefined;
  thrown = 0;
  /** How often its worker has crashed under it. */
  crashes = 0;
  /** How often a stopping server has given up on it, or its owner on the node that had it. */
  interruptions = 0;
  /** When a node last gave up on it, or on fetching its arguments. */
  interruptedAt = -1;
  /** How often it was submitted again, by its client or for a lost result. */
  resubmissions = 0;
  isCancelled = false;
  /** It has the option `near`, and actors have held what it needs on that node or its own. */
  wasCrowdedOut = false;
  /** The nodes where actors have held what its retry needs. */
  readonly crowdedNodes = new Set<Node>();
  /** It is a generator that has yielded a value, and its owner knows where. */
  hasYielded = false;
  isRead = false;
  /** Its owner has stopped, and has left it to the node that has it. */
  isLeftRunning = false;
  /** The lines that it has printed on other nodes, and that have not reached its client. */
  readonly unprinted = new Set<string>();
  /** Completed when its owner has first ended it. */
  readonly ended: Future = { waiters: [] };
  /** For the job of an actor: the calls that the owner has sent to its node, and what that node has said as it left. */
  readonly commanded: Invocation[] = [];
  mayRestart = true;

  /** `home` is the node that owns it. A subtask has no `client`, and neither has the job that places an `actor`. */
  constructor(
    readonly program: ClusterProgram,
    readonly home: Node,
    readonly client = 0,
    readonly actor?: Actor,
  ) {
    const { tasks, topLevel } = home.cluster;
    this.name = `task${program.id}${tasks.has(`task${program.id}`) ? `.${tasks.size}` : ""}`;
    this.needs = program.needs.map(index => topLevel[index]!);
    this.version = program.version ?? home.versionOf(program.module);
    this.preferred = home;
    tasks.set(this.name, this);
  }

  /** Its client has another version than its node. */
  get lacksCode(): boolean {
    return this.parent === undefined && this.version !== this.home.versionOf(this.program.module);
  }

  get hasClient(): boolean {
    return this.home.clients.has(this.client);
  }

  /** Whether the cluster has been free of faults, and of their effects, since the task was submitted. */
  get isUndisturbed(): boolean {
    return this.submittedAt >= this.home.cluster.calmAt;
  }

  get isResubmittable(): boolean {
    return isResubmittable(this.program.options) && !this.program.isStream;
  }

  /** How long it may take without faults, if no other task runs. */
  get maxMs(): number {
    const { steps, options, stalls } = this.program;
    const ms = steps.reduce((sum, step) => sum + ("ms" in step ? step.ms : 0), 0);
    const mayHang = options.timeoutMs !== undefined && (ms === Infinity || steps.some(step => "programs" in step));
    const retries = this.thrown + this.crashes;
    const attemptMs = mayHang ? options.timeoutMs! + TIMEOUT_GRACE_MS : ms;
    return (1 + retries) * (attemptMs + OVERHEAD_MS + (stalls ? STALL_MS : 0)) + (2 ** retries - 1) * RETRY_DELAY_MS;
  }

  /** The number of attempts that faults may have ended. */
  get #lostAttempts(): number {
    return this.crashes + this.interruptions;
  }

  fits({ setup: { slots, resources, defect } }: Node): boolean {
    const { options } = this.program;
    for (const name in options.resources) if (options.resources[name]! > (resources[name] ?? 0)) return false;
    return (options.cpus ?? 1) <= slots && defect !== "noWorkers";
  }

  /** Whether a node has the workers, the resources and the code for it, and works with its owner. */
  canRunOn(node: Node, { version }: { version: number } = node): boolean {
    const { module } = this.program;
    const { defect, breakage, allowsCode } = node.setup;
    if (!this.fits(node) || breakage === "failsToStart") return false;
    if (node === this.home) return !this.lacksCode;
    const hasCode = module !== "b" || version === this.version || (allowsCode && !this.lacksCode);
    return hasCode && defect === undefined && this.home.setup.defect === undefined && !this.parent?.job.call.file;
  }

  /** `isGivenUp`: the owner has written this attempt off, which a paused or isolated node learns only later. */
  checkStart(node: Node, version: number, isGivenUp = false): void {
    this.runs.push({ node, at: node.cluster.clock.now });
    const repeats = this.program.options.idempotent ? this.#lostAttempts + this.resubmissions : 0;
    check(
      this.runs.length <= 1 + this.thrown + repeats && (isGivenUp || !this.isRead),
      () => `started again: ${this.name}`,
    );
    const maxRuns = 1 + this.program.options.retries;
    check(
      this.runs.length <= maxRuns || !this.isUndisturbed || this.resubmissions > 0,
      () => `started again: ${this.name}, without a retry`,
    );
    check(version === this.version, () => `wrong code: ${this.name} runs version ${version} on ${node.id}`);
  }

  interrupt(): void {
    this.interruptions++;
    this.interruptedAt = this.home.cluster.clock.now;
  }

  /** Checks that the owner gives up an attempt only after a fault of its own or of the `runner`. */
  checkLostAttempt(runner: Node, { kind, message }: JobFailure): void {
    const { clock, troubledAt, calmAt } = this.home.cluster;
    const { timeoutMs = Infinity } = this.program.options;
    // Nobody waits for a silent node to confirm a cancellation or a timeout.
    const isOver = this.#isAbandoned || clock.now >= troubledAt + timeoutMs;
    const isJustified =
      kind === "cancelled"
        ? isOver && this.grantedAt < calmAt
        : Math.max(runner.doubtedUntil, this.home.doubtedUntil, this.interruptedAt) >= this.grantedAt;
    check(isJustified && message.includes(`node ${runner.id} `), () => `innocent task failed: ${message}`);
    this.interruptions++;
  }

  /** Checks that the scheduler of `server` fails the task only for a documented reason that has really occurred. */
  checkFailure(cause: Cause, server: Server, hasCrashed: boolean): void {
    const why = typeof cause === "string" ? cause : cause.message;
    this.failure = why;
    check(typeof cause === "string" || cause.pid === 0, () => `blames a process: ${why}`);
    check(this.#mayFail(cause, server, hasCrashed), () => `innocent task failed: ${this.name} (${why})`);
    this.home.cluster.seen.add(`failure ${typeof cause === "string" ? cause : `of kind ${cause.kind}`}`);
  }

  /** Checks that the error of a function is final only if it has no retry left, or is that of a subtask. */
  checkError({ job, isVoid }: ServerCall): void {
    const { options, steps } = this.program;
    const isFinal = this.thrown + this.#lostAttempts > options.retries || steps.some(({ type }) => type === "children");
    check(isFinal || isVoid, () => `innocent task failed: ${this.name} has ${job.retriesLeft} retries left`);
  }

  /** Checks that a result is lost only after a fault, and is recomputed unless the docs exclude that. */
  checkLoss({ cause }: Pick<Refusal, "cause">): void {
    const { cluster } = this.home;
    const isExcluded =
      !this.isResubmittable ||
      (cause === "dropped" && cluster.scenario.lineageBytes < 1 << 20) ||
      (cause === "limit" && cluster.losses > this.program.options.retries);
    const isJustified = (isExcluded && this.#lostAttempts + cluster.losses > 0) || this.#isAbandoned;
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
    if (cause === "timeout") return cluster.clock.now >= (this.runs[0]?.at ?? Infinity) + timeoutMs;
    if (cause === "noWorkers") return server.node.setup.breakage === "failsToStart";
    if (cause === "diedImporting") return hasCrashed;
    const mayBeLost = this.#lostAttempts > (idempotent && !this.hasYielded ? retries - this.thrown : 0);
    // A worker may crash before it has reported an error that would be retried.
    if (cause === "died") return hasCrashed && (mayBeLost || (!idempotent && this.thrown > 0));
    if (typeof cause === "string") return false;
    if (cause.kind === "died") return mayBeLost;
    const isParkedOut = cluster.clock.now >= Math.max(cluster.troubledAt, this.submittedAt) + PARKED_TASK_TIMEOUT_MS;
    if (cause.kind === "node") return cause.message.includes("could not fetch") ? this.interruptedAt >= 0 : isParkedOut;
    // A timeout also ends the wait for a node that is silent or unavailable.
    const waitedFrom = cause.message.includes("to come back") ? this.submittedAt : cluster.troubledAt;
    const isOverdue = cluster.clock.now >= Math.max(cluster.troubledAt, waitedFrom + timeoutMs);
    if (cause.kind === "cancelled") return isOverdue && (mayBeLost || !cause.message.includes("has not answered"));
    const { excused } = cluster;
    const isCandidate = (node: Node) => node === this.home || !(excused.has(node) || excused.has(this.home));
    return (
      cause.kind === (this.lacksCode ? "version" : "task") &&
      !cluster.nodes.some(node => isCandidate(node) && this.canRunOn(node, node.setup))
    );
  }
}
