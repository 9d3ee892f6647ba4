/** The inputs and outputs of the task queue's state machine, and the messages that two of them exchange. */

import * as is from "../../../rpc/schema.ts";
import type { JobOptions, Printed } from "../../../tasks/protocol/messages.ts";
import type { TaskCall } from "../../../tasks/protocol/task-call.ts";
import type { JobFailure, Event as SchedulerEvent } from "../../../tasks/state-machine/events.ts";
import type { Job } from "../../../tasks/state-machine/job.ts";
import type { ActorShare, Amounts } from "../../../tasks/state-machine/resources.ts";

export type Requirements = Pick<JobOptions, "cpus" | "resources">;

/** Another node, as the cluster directory describes it. */
export interface Member {
  readonly id: string;
  readonly name: string;
  /** Changes when the node's server restarts. */
  readonly epoch: string;
  /** False while it stops, drains or restarts. */
  readonly isActive: boolean;
  readonly workers: number;
  readonly resources: Amounts;
  /** Why it cannot run any task of this node. */
  readonly problem?: string | undefined;
  /** What its actors held a moment ago. */
  readonly actors?: readonly ActorShare[] | undefined;
}

/** A stream entry, which says that one of the owner's groups has tasks. The owner picks them when a bid arrives. */
export type Offer = is.Shape<typeof isOffer>;
export const isOffer = is.object({
  owner: is.string,
  id: is.count,
  /** The name of the `RequirementGroup`. */
  lane: is.string,
  /** The highest priority in the group. */
  priority: is.number,
  cpus: is.optional(is.count),
  resources: is.optional(is.record(is.number)),
  /** The tasks are queued for a busy node, so only an idle one should bid. */
  isOverflow: is.optional(is.boolean),
  /** See `RequirementGroup`. */
  isStuck: is.optional(is.boolean),
});

/** One attempt of a task. The state machine reads only these fields of the call, and the host adds what it needs. */
export interface Grant {
  /** The owner's number for the job. */
  readonly number: number;
  /** The owner's number for the client that submitted the job. */
  readonly client: number;
  readonly priority: number;
  readonly call: Pick<TaskCall, "options" | "stream">;
  /** How many of the call's retries are used up, if it has any. After a failed attempt, the runner returns the task. */
  readonly usedRetries?: number | undefined;
  /** The runner returns the task if it gets no slot in this time, because another node may have one. */
  readonly holdMs?: number | undefined;
}

/**
 * Why a runner gives a task back.
 *
 * - `unstarted`: the runner is stopping or has taken too many tasks, or the task was cancelled.
 * - `refused`: it cannot load the task's module.
 * - `interrupted`: it stopped while the task was running.
 * - `unfetched`: it cannot fetch the task's arguments.
 * - `lost`: the same, for a retry of a task that has already started there.
 * - `failed`: its attempt has failed, and it has retries left.
 */
export type ReturnReason = "unstarted" | "refused" | "interrupted" | "unfetched" | "lost" | "failed";

export type Message =
  | { type: "ping" | "pong" }
  // From the runner.
  /**
   * A bid for `room` tasks of the group `lane`. A `room` of 0 only reports that the runner is busy, and gets no reply.
   * `isCrowdedOut` means that the runner has no room until one of its actors stops.
   */
  | { type: "claim"; lane: string; offer: number; room: number; isCrowdedOut?: boolean | undefined }
  /** A generator has started, so the owner can fetch its values. */
  | { type: "streaming"; number: number }
  /** `results` is opaque to the state machine. */
  | { type: "done"; number: number; hasFailed: boolean; results: unknown }
  | { type: "return"; numbers: number[]; reason: ReturnReason; detail: string }
  | { type: "print"; client: number; lines: Printed }
  /** A report from the job's actor. `results` and `body` are opaque to the state machine, as is a command's `body`. */
  | { type: "report"; number: number; body: unknown; results?: unknown }
  // From the owner.
  /** For the actor of a job. */
  | { type: "command"; number: number; body: unknown }
  | { type: "grant"; grants: readonly Grant[] }
  /** `by` is the job's `cancelledBy`, which the hosts add and read. */
  | { type: "cancel"; number: number; by?: string | undefined }
  /** The owner expects no report. With `isKept`, the task goes on and its results are fetched like any object. */
  | { type: "forget"; number: number; isKept: boolean }
  | { type: "disconnect"; client: number };

export type MessageOf<Type extends Message["type"]> = Extract<Message, { type: Type }>;

/** Messages between the two ends of a dialog, which `from` and `to` identify. The first has no `to` and is empty. */
export interface Batch {
  readonly from: string;
  readonly to: string | undefined;
  readonly sequence: number;
  readonly messages: readonly Message[];
}

/** A client of another node, whose tasks run or have run here. */
export interface GuestClient {
  readonly owner: string;
  readonly number: number;
  guestCount: number;
  /** Whether the client has disconnected, or the dialog with its node has ended. */
  hasEnded: boolean;
}

/** A task that another node has granted to this one. */
export interface Guest {
  readonly grant: Grant;
  readonly client: GuestClient;
  readonly since: number;
  /** It came while the workers ran short tasks, so the node may have taken it without a slot for it. */
  readonly isPrefetched: boolean;
  /** Assigned only by `moveGuest`. */
  state: GuestState;
  job: Job | undefined;
}

/**
 * - `arriving`: its argument list or its bundle is on the way, or it waits for an earlier guest.
 * - `scheduled`: the local scheduler has it.
 * - `detached`: like `scheduled`, but its owner has stopped and expects no report.
 */
export const GUEST_TRANSITIONS = {
  arriving: ["scheduled", "gone"],
  scheduled: ["detached", "gone"],
  detached: ["gone"],
  gone: [],
} as const;

export type GuestState = keyof typeof GUEST_TRANSITIONS;

export type Event =
  /** Posts offers, bids, and sends messages. Send it after each batch of events, here or in the scheduler. */
  | { type: "dispatch" }
  | { type: "tick" }
  /** While it drains, the node takes no tasks, and returns those that it has not started. */
  | { type: "drain"; isDraining: boolean }
  // From the cluster directory.
  | { type: "member"; member: Member }
  | { type: "left"; node: string }
  /** Answers "list", after the events for all changes of membership up to its `time`. */
  | { type: "listed"; time: number }
  /** `isUp`: Redis can be reached. `problem`: why this node cannot exchange tasks until an operator steps in. */
  | { type: "health"; isUp: boolean; problem: string | undefined }
  /** Answers "read". `offers` is empty if the read has failed or timed out. */
  | { type: "offers"; stream: string; offers: readonly Offer[] }
  // From other nodes. After "received", the host replies with `dialogIdFor`.
  | { type: "received"; node: string; batch: Batch }
  /** Answers "send". `reply` is undefined if the request has failed. */
  | { type: "sent"; node: string; batch: Batch; reply: string | undefined }
  // About this node's jobs that are "away" in the scheduler. Without `node`, the event "located" follows.
  | { type: "submit"; job: Job; node: string | undefined }
  | { type: "located"; job: Job; node: string }
  /** The scheduler's effect "withdraw". */
  | { type: "cancel"; job: Job }
  /** The scheduler's effect "retry", for one of this node's jobs or a guest. */
  | { type: "retry"; job: Job }
  /** The scheduler has ended the job by itself, because it is closing. See the message "forget". */
  | { type: "closed"; job: Job; isKept: boolean }
  | { type: "disconnect"; client: number }
  | { type: "command"; job: Job; body: unknown }
  // About guests.
  | { type: "report"; guest: Guest; body: unknown; results?: unknown }
  | { type: "prepared"; guest: Guest }
  | { type: "scheduled"; guest: Guest; job: Job }
  /** A generator with retries has stored its first value. */
  | { type: "yielded"; guest: Guest }
  | { type: "finished"; guest: Guest; hasFailed: boolean; results: unknown }
  | { type: "rejected"; guest: Guest; reason: ReturnReason; detail: string }
  | { type: "recalled" }
  | { type: "printed"; client: GuestClient; lines: Printed };

export type Effect =
  /** An event for the local scheduler, which must get it before it dispatches again. */
  | { type: "schedule"; event: SchedulerEvent }
  /** Replaces the timer for the next "tick". */
  | { type: "setTick"; ms: number }
  // For Redis. A post may fail silently, because offers expire and are posted again.
  | { type: "post" | "retract"; stream: string; offer: Offer }
  /** A blocking read. Each entry goes to one of the nodes that read the stream. */
  | { type: "read"; stream: string }
  /** Refreshes the list of members now, instead of at the next renewal. */
  | { type: "list"; time: number }
  | { type: "send"; node: string; batch: Batch }
  // About this node's jobs.
  /** A generator has started on `node`, where its values appear from now on. */
  | { type: "streaming"; job: Job; node: string }
  /** Stores the results, or records that they are on `node`. `results` is undefined if the task is still running. */
  | { type: "collect"; job: Job; node: string; results: unknown }
  /** Sends "lost" to the scheduler. Resubmit the job if it is still "away". `unsent` commands never left this node. */
  | { type: "lose"; job: Job; failure: JobFailure; unsent?: readonly unknown[] }
  | { type: "print"; client: number; lines: Printed }
  | { type: "report"; job: Job; node: string; body: unknown; results: unknown }
  // About guests.
  | { type: "command"; guest: Guest; body: unknown }
  /** The node is draining, and another could host this actor. Repeated until its job has ended. */
  | { type: "leave"; guest: Guest }
  /** Checks the module and obtains the argument list. Answered by "prepared", "finished" or "rejected". */
  | { type: "prepare"; guest: Guest }
  /** Submits the guest to the scheduler. Answered at once by "scheduled", and later by "finished" or "rejected". */
  | { type: "start"; guest: Guest }
  /** The scheduler's event "recall". Answered at once by "recalled". */
  | { type: "recall"; jobs: readonly Job[] }
  /** Makes sure that this attempt stores no result, because another one may follow. */
  | { type: "discard"; guest: Guest; hasStarted: boolean }
  /** The message "streaming" has been queued for the generator's owner. */
  | { type: "announced"; guest: Guest }
  /** Stops the named actors that the client's tasks have created here. */
  | { type: "disconnect"; client: GuestClient };
