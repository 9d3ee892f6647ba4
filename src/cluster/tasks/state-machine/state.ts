import type { Job } from "../../../tasks/state-machine/job.ts";
import { JobQueue } from "../../../tasks/state-machine/job-queue.ts";
import { type Amounts, Resources } from "../../../tasks/state-machine/resources.ts";
import type { State as Scheduler } from "../../../tasks/state-machine/state.ts";
import type { Batch, Effect, Guest, GuestClient, Member, Message, MessageOf, Offer, Requirements } from "./events.ts";
import type { Failures } from "./failures.ts";
import { Sequencer } from "./sequencer.ts";

export interface Config {
  readonly node: string;
  /** Identifies this run of the server, as in `Member`. */
  readonly epoch: string;
  /** How long a task may hold up later ones to keep their order, in milliseconds. */
  readonly orderMs: number;
  /** A node that has not answered for this many milliseconds gets no more tasks. */
  readonly silentMs: number;
  /** After this many milliseconds without an answer, it counts as dead even if the directory lists it. */
  readonly lostMs: number;
  /** How long nodes may take to register again after Redis has returned, in milliseconds. */
  readonly settleMs: number;
  /** How long a task that no node can run waits for one to join, in milliseconds. Default: 0. */
  readonly scaleUpMs?: number;
}

/** The stream of tasks that any idle node may take. */
export const ANY_STREAM = "any";
export const nodeStream = (node: string): string => `node:${node}`;
export const resourceStream = (name: string): string => `resource:${name}`;

/** The name of the surplus of jobs without requirements. */
export const PLAIN_SURPLUS = "";

export function surplusName({ call: { options } }: Job): string {
  const { cpus, resources } = options;
  return cpus === undefined && resources === undefined ? PLAIN_SURPLUS : JSON.stringify([cpus, resources]);
}

export const isSurplus = (offer: Offer): boolean => !offer.isStuck && offer.isOverflow === true;

/**
 * The states of a task that this node owns, each with the states that may follow it.
 *
 * - `locating`: the node with its arguments is not known yet, or it waits for an earlier task of its client.
 * - `offered`: it waits in a group until a node bids for it.
 * - `parked`: it needs another node, and none that could run it is available now.
 * - `granted`: another node has it.
 * - `gone`: it has ended, or is back in the local scheduler.
 */
export const TRANSITIONS = {
  new: ["locating", "offered", "parked", "granted", "gone"],
  locating: ["offered", "parked", "gone"],
  offered: ["parked", "granted", "gone"],
  parked: ["parked", "offered", "gone"],
  granted: ["offered", "parked", "gone"],
  gone: [],
} as const;

export type TaskState = keyof typeof TRANSITIONS;

/** The owner's record of a job that is away. */
export interface Task {
  readonly job: Job;
  /** Assigned only by `State.transition`. */
  state: TaskState;
  /** When it entered its state. */
  since: number;
  /** The node that holds its arguments. */
  preferred: string;
  /** Whether the job came from the scheduler's queue or is a retry. If so, it is requeued at the front. */
  readonly wasReady: boolean;
  /** See `Grant`. It doubles each time it expires, so the task eventually waits longer than any local one runs. */
  holdMs: number;
  group: RequirementGroup | undefined;
  dialog: Dialog | undefined;
}

/** The tasks that have the same requirements and may run on the same nodes. */
export class RequirementGroup {
  readonly jobs = new JobQueue(() => true);
  /** The open offers by ID. */
  readonly offers = new Map<number, { readonly stream: string; readonly offer: Offer; readonly since: number }>();
  /** When a bid first left tasks in this group. For a surplus group, when its local backlog began. */
  busySince = Number.POSITIVE_INFINITY;
  /** The earliest time at which a retry in this group stops avoiding the nodes where it has failed. */
  rerouteAt = Number.POSITIVE_INFINITY;
  /** Whether a surplus waits for this node's actors. Busy nodes then give it a turn too. */
  isStuck = false;

  /** With `isMovable`, the one node in `nodes` is only preferred, and others may take the tasks once it is busy. */
  constructor(
    readonly name: string,
    readonly requirements: Requirements,
    public nodes: readonly string[],
    readonly isMovable: boolean,
  ) {}
}

/** An offer that this node has read, and will bid on when it has room. */
export interface OpenOffer {
  readonly stream: string;
  readonly offer: Offer;
  since: number;
  readonly expiresAt: number;
  /** The owner knows that this node is busy. */
  isReported: boolean;
}

/** An ordered, exactly-once exchange of messages with another node, and all that depends on it. */
export class Dialog {
  /** The ID of the other end, once it is known. */
  peerId: string | undefined;
  /** The other end has acknowledged a batch, so it can be reached. */
  isConfirmed = false;
  readonly outbox: Message[] = [];
  /** The batch that is not acknowledged yet. */
  batch: Batch | undefined;
  /** When the batch is sent again. Infinite while a request is in flight. */
  sendAt = 0;
  failures = 0;
  sentCount = 0;
  receivedCount = 0;
  /** How long a ping has been unanswered, counted in ping intervals so that a pause of this process does not count. */
  silentMs: number | undefined;
  /** The tasks granted to the other node, by job number. */
  readonly granted = new Map<number, Task>();
  /** The local clients whose tasks have been granted to the other node. */
  readonly servedClients = new Set<number>();
  /** The tasks that the other node has granted, and their clients, by the numbers that they have there. */
  readonly guests = new Map<number, Guest>();
  readonly clients = new Map<number, GuestClient>();
  /** The unanswered bids, oldest first. */
  readonly bids: { readonly open: OpenOffer; readonly room: number; readonly since: number }[] = [];

  constructor(
    readonly node: string,
    readonly id: string,
  ) {}
}

/** Everything that a node knows about the cluster's task queue. */
export class State {
  readonly members = new Map<string, Member>();
  readonly dialogs = new Map<string, Dialog>();
  /** The dialogs that have something to send or wait for an answer. */
  readonly sending = new Set<Dialog>();
  /** Nodes that left during a dialog. If one returns, it must learn that the dialog has ended. */
  readonly departed = new Set<string>();
  isUp = true;
  /** Until then, the list of members may be incomplete. */
  settledAt = 0;
  /** The list of members is at least this recent. */
  listedAt = Number.NEGATIVE_INFINITY;
  /** Whether a "list" effect is unanswered. */
  isListing = false;
  problem: string | undefined;
  isDraining = false;
  /** The last ID of a dialog or an offer. */
  lastId = 0;

  // As an owner.
  readonly tasks = new Map<Job, Task>();
  /** The tasks that are being located, by client. */
  readonly locating = new Sequencer<number, Task>();
  readonly parked = new Set<Task>();
  readonly groups = new Map<string, RequirementGroup>();
  /** Answered at the next dispatch, when the results that came with them have made their dependents ready. */
  readonly receivedBids: { readonly dialog: Dialog; readonly bid: MessageOf<"claim"> }[] = [];
  /** By `surplusName`. These groups hold no tasks, but represent jobs that wait for a busy node and could move. */
  readonly surpluses = new Map<string, RequirementGroup>();
  /** The earliest time at which the surplus is examined again. */
  surplusAt = 0;
  /** Why nodes have refused a version of a module, by `codeOf` and node. */
  readonly refusals = new Map<string, Map<string, { readonly why: string; readonly until: number }>>();
  /** How often other nodes have failed to fetch a job's arguments. */
  readonly failedFetches = new WeakMap<Job, number>();
  readonly failures = new WeakMap<Job, Failures>();
  /** Jobs whose `near` option is ignored, because that node lacks their `cpus` or `resources`, or actors hold them. */
  readonly unpinned = new WeakSet<Job>();

  // As a runner.
  /** The streams with a read in progress. */
  readonly reading = new Set<string>();
  /** By owner and group. */
  readonly openOffers = new Map<string, OpenOffer>();
  /** The dialogs with unanswered bids. */
  readonly bidding = new Set<Dialog>();
  readonly guests = new Set<Guest>();
  readonly arriving = new Sequencer<GuestClient, Guest>();
  /** The recent guests that may still be waiting for their arguments, and will soon need a slot. */
  readonly preparing = new Set<Guest>();
  /** The generator guests whose owner must get the message "streaming" once they have started. */
  readonly unannounced = new Set<Guest>();
  readonly guestResources: Resources;
  /** The actors that the current drain has asked to move, each with a node that had room for it. */
  readonly moves = new Map<Guest, string>();
  /** The size of the last grant if it filled its bid, and otherwise 0. */
  lastGrantSize = 0;

  /** The time and the effects of the current event. */
  now = 0;
  effects: Effect[] = [];
  tickAt = Number.POSITIVE_INFINITY;
  pingAt = 0;

  /** The state machine only reads `scheduler`, and changes it through the effect "schedule". */
  constructor(
    readonly config: Config,
    readonly scheduler: Scheduler,
  ) {
    this.guestResources = new Resources(scheduler.config.resources);
  }

  /** The number of tasks that may compute here at once, or 0 while no worker can be started. */
  get slots(): number {
    return Number.isFinite(this.scheduler.spawnAt) ? this.scheduler.config.slots : 0;
  }

  get resources(): Amounts {
    return this.scheduler.config.resources;
  }

  /** Whether this node can use the streams now. */
  get isOnline(): boolean {
    return this.isUp && this.problem === undefined;
  }

  nameOf(node: string): string {
    return this.members.get(node)?.name ?? node;
  }

  /** Requests a "tick" within `ms`. */
  wakeIn(ms: number): void {
    if (this.now + ms >= this.tickAt) return;
    this.tickAt = this.now + ms;
    this.effects.push({ type: "setTick", ms });
  }

  /**
   * The only way to change a task's state. `place` is the group for "offered", and the dialog for "granted".
   *
   * @throws Error if the table of transitions forbids the change, which is a bug in the state machine
   */
  transition(task: Task, to: TaskState, place?: RequirementGroup | Dialog, isFirst = false): void {
    const { job, state: from } = task;
    if (!(TRANSITIONS[from] as readonly TaskState[]).includes(to))
      throw new Error(`The task queue cannot move task "${job.call.task}" from ${from} to ${to}. Please report this.`);
    if (from === to) return;
    if (from === "new") this.tasks.set(job, task);
    if (from === "locating") this.locating.delete(job.owner, task);
    if (from === "parked") this.parked.delete(task);
    task.group?.jobs.remove(job);
    task.dialog?.granted.delete(job.number);
    task.state = to;
    task.since = this.now;
    task.group = place instanceof RequirementGroup ? place : undefined;
    task.dialog = place instanceof Dialog ? place : undefined;
    job.node = task.dialog?.node;
    task.group?.jobs.add(job, isFirst);
    task.dialog?.granted.set(job.number, task);
    if (to === "locating") this.locating.add(job.owner, task, this.now + this.config.orderMs);
    if (to === "parked") this.parked.add(task);
    if (to === "gone") this.tasks.delete(job);
  }
}
