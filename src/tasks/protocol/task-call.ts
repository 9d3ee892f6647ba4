import type { EncodedCopy } from "../../object/encoded.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { ActorPlan, ActorRules, ActorStatus, JobOptions, NamedTask, Units } from "./messages.ts";

/** A submitted call, as a pool passes it to its host. */
export interface TaskCall extends NamedTask {
  /**
   * The stored argument list. Like the results, it lives as long as the job, so it survives a worker crash. It is freed
   * earlier only if a result is waiting for space: see `UsedArguments`.
   */
  readonly args: ObjectRef;
  /**
   * The promised results. The worker fulfils the first one last, so it signals that the task is done. A generator has
   * two: its `done` ref and its first cell.
   */
  readonly results: readonly ObjectRef[];
  readonly options: JobOptions;
  /** The arguments include refs or streams, so finishing the task may free store space. */
  readonly consumes?: boolean | undefined;
  /** The call came from another node. That node frees the arguments, since it needs them to retry a lost call. */
  readonly isGuest?: boolean;
  /** For a guest, the number of retries that were used before it came. `options.retries` counts only the rest. */
  readonly usedRetries?: number;
  /** In a pool without workers, the units of the resources that the call uses without reserving them. */
  readonly sharedUnits?: Units;
  /** On a server, the version of the module that the call runs. */
  version?: string | undefined;
  /** The call needs exactly this version. Otherwise `version` follows the edits that happen before the call starts. */
  readonly isExact?: boolean;
  /** This node does not have that version, so only another one can run the call. */
  lacksCode?: boolean;
  /** Called instead of rejecting the results, if no node has that version. */
  readonly onNoCode?: (reason: string) => void;
  /** Set if the job only reserves slots and resources for an actor. `task` is then the name of the actor's class. */
  readonly actor?: ActorJob;
  /** The task is a generator. */
  readonly stream?: boolean | undefined;
  /**
   * The refs among the arguments. If set, the call gets a worker only once they are ready: see `PoolClient`. The refs
   * are non-owning, so that their space can be reused for the result.
   */
  readonly needs?: readonly ObjectRef[] | undefined;
  /** In a cluster, the size of each of the `needs` in bytes, or 0 if unknown. Set when a node is chosen. */
  sizes?: readonly number[];
  /** In a cluster, runs the task on the node that holds this object, overriding `needs`. */
  readonly near?: ObjectRef | undefined;
  /**
   * Called when the job has ended or the store has been destroyed. A caller in the host's process waits for this,
   * because the worker's report wakes that process anyway, and a wait in the store would wake it once more.
   * A small result is passed here, encoded, and never stored.
   */
  readonly onEnd?: ((reply?: string) => void) | undefined;
}

/** An application, a task or an actor. Its calls of an actor start in order. */
export type Caller = number | string;

export interface CallOrigin {
  readonly pid?: number;
  /** The number of a job, or `ACTOR CALL` with the numbers of an actor and its call. Not set on another node. */
  readonly source?: number | string;
  isInterrupted(): boolean;
}

export interface MethodCall {
  readonly method: string;
  readonly args: ObjectRef;
  readonly result: ObjectRef;
  /** For a generator, a non-owning ref to the first cell of its stream. `result` is then the stream's `done`. */
  readonly first?: ObjectRef | undefined;
  readonly caller: Caller;
  /** The client on whose behalf the call was made, if it is one of this host. */
  readonly owner?: number | undefined;
  /** If the caller is an actor, the number of its own call during which it made this one. */
  readonly actorCall?: number | undefined;
  /** The arguments that were pending when the call was made. The actor gets the call once they are ready. */
  readonly needs?: readonly ObjectRef[] | undefined;
  /** Whether the call came from another process, so that only the host holds these ref objects. */
  readonly isReceived?: boolean;
  /** The calling task or actor, which is interrupted once it was cancelled or has died. No `pid` on another node. */
  readonly origin?: CallOrigin | undefined;
  /** The client of a server that has made the call itself. */
  readonly client?: number | undefined;
  /** For a call from another node, runs instead of freeing its refs. `isReturned` means that the call never started. */
  readonly onEnd?: (isReturned: boolean, hasFailed: boolean) => void;
  /** For a call from the node that owns the actor, reports that it has exceeded its timeout. */
  readonly onExpired?: (timeoutMs: number) => void;
  /** Like `TaskCall.onEnd`. */
  readonly onReply?: ((reply?: string) => void) | undefined;
  /** Set if the call is a group's. */
  readonly loan?: Loan | undefined;
}

/** The terms on which a group has lent a call to one of its actors. */
export interface Loan {
  /** An object that the actor must free before it starts the call. If that fails, the group has taken the call back. */
  readonly ticket?: ObjectRef | undefined;
  /** Whether the call may run again if its actor dies. */
  readonly isRetryable: boolean;
  /** Offers a call that the actor cannot finish. Returns true if the lender takes it, and the actor must forget it. */
  takeBack(mayHaveStarted: boolean): boolean;
}

/** The results of an actor call, in the order of `TaskCall.results`. */
export function resultsOf<Ref>({ result, first }: { readonly result: Ref; readonly first?: Ref | undefined }): Ref[] {
  return first === undefined ? [result] : [result, first];
}

/** The options of an actor that is placed like a task. */
export type ActorPlacement = Pick<TaskCall, "options" | "needs" | "near">;

export interface NewActor {
  readonly module: string;
  readonly type: string;
  readonly args: readonly unknown[] | EncodedCopy;
  readonly rules: ActorRules;
  readonly placement: ActorPlacement | undefined;
}

/** A command from the node that created an actor to the node that runs it. The sender assigns the call numbers. */
export type ActorCommand = { call: number; request: MethodCall } | { cancel: number } | { abandon: true };

/** Connects a job to the actor that it places. */
export interface ActorJob {
  readonly plan: ActorPlan;
  /** Called when the job has acquired its slots and resources on this node. */
  host(): void;
  /** Called if the job is cancelled after `host`. */
  evict(): void;
  /** For another node's actor, whether it has a restart left. */
  mayMove?(): boolean;
  /** This and `onCalled` receive reports from the node that was granted the job. `collect` stores a call's result. */
  onStatus?(status: ActorStatus): void;
  /** Called for each call that had not been sent yet when the actor's node was lost. */
  onUnsent?(number: number): void;
  /** Returns the call of a generator whose first cell is ready on the actor's node, unless that call has ended. */
  callOf?(number: number): MethodCall | undefined;
  /** Called for a group's call that the actor on the other node cannot finish. */
  onReturned?(number: number, mayHaveStarted: boolean): void;
  onExpired?(number: number, timeoutMs: number): void;
  onCalled?(number: number, hasFailed: boolean, collect: (call: MethodCall) => void): void;
}
