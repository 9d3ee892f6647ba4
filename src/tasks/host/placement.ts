/** What a host needs from its cluster, and reports to it. */

import type { ObjectRef } from "../../object/ref.ts";
import type { ActorAddress, FoundActor, WaitingCall } from "../protocol/messages.ts";
import type { ActorCommand, MethodCall, TaskCall } from "../protocol/task-call.ts";
import type { Job } from "../state-machine/job.ts";
import type { JobQueue } from "../state-machine/job-queue.ts";
import type { OtherNodes } from "./actors.ts";

/** Routes task and actor calls to the nodes of a cluster. */
export interface Placement extends OtherNodes {
  /** Chooses a node for a call and adds the call to the scheduler, possibly asynchronously. */
  place(call: TaskCall, owner: number, parent: number | undefined): void;
  /** Whether a node is still being chosen for any of this client's calls. Later calls must not overtake those. */
  isPlacing(owner: number): boolean;
  /** Called for each job that has ended. With `isKept`, a node that is running it should go on. */
  onEnd(job: Job, isKept: boolean): void;
  onDisconnect(owner: number): void;
  /** Takes over a queued job whose required code version is no longer on this node, because the files were edited. */
  onLacksCode(job: Job): void;
  /** Whether another node's workers run this version of a compiled program. */
  hasExecutable(version: string): boolean;
  /** Resumes or stops a generator that is paused on another node. */
  resumeStream(node: string, checkpoint: string, goesOn: boolean): void;
  /** This node's ID. */
  readonly node: string;
  nameOf(node: string): string;
  /** Lets the arguments of a call overflow when they are fetched from other nodes. */
  allowOverflow(needs: readonly ObjectRef[] | undefined): void;
  /** Describes what a job in the cluster's queue is waiting for, for status reports. */
  awaitedBy(job: Job): string;
  blockersOf(job: Job): string[];
  /** The jobs that are on offer to other nodes. */
  readonly queues: Iterable<JobQueue>;
  /** Finds a named actor on any node. @throws (rejects) DirectoryUnavailableError, NodeUnavailableError */
  findActor(name: string): Promise<FoundActor | undefined>;
  /** The calls of actors on other nodes. `cancel` ignores any other result. */
  readonly actorCalls: {
    call(actor: ActorAddress, call: MethodCall): void;
    cancel(result: ObjectRef): void;
    readonly all: Iterable<Pick<MethodCall, "result" | "origin" | "client">>;
    /** The number of this client's unfinished calls that it has not cancelled. */
    countOf(owner: number | undefined): number;
    /** The number of unfinished calls of this actor that have not been cancelled. */
    countTo(actor: ActorAddress): number;
  };
  /** Collects the `waitingCalls` of the other nodes. */
  waitingCalls(): Promise<WaitingCall[]>;
  /** Passes a command to the node that has been granted an actor's job. */
  command(job: Job, command: ActorCommand): void;
  /** Counts the calls that a client's tasks and actors have made on other nodes. See `TaskHost.countCalls`. */
  countCalls(owner: number, max: number): Promise<number>;
  /** See `Actors.dispose`. */
  endActor(actor: ActorAddress, waitMs: number | undefined): Promise<number>;
}

/** Learns of the calls that are submitted on this node, wherever they run. */
export interface CallObserver {
  onSubmit(call: TaskCall): void;
  /** The call's `version` has changed. */
  onVersion(call: TaskCall): void;
  onEnd(job: Job): void;
  /** For a call of an idempotent group of this node, whose actors may be on others. */
  onGroupCall(group: number, call: MethodCall): void;
  onGroupCallEnd(call: MethodCall): void;
  /** Only for actors on other nodes. */
  onActorCall(method: string, result: ObjectRef): void;
}
