/**
 * Messages between a task host, its workers and its clients. They are sent as JSON, through a `MessageLink` to a
 * child process or over a connection to a server. Arguments and results travel through the store, except the small ones
 * of a caller in the host's process that gets no ref.
 */

import type { WarningCode } from "../../base/warnings.ts";
import { REF_WORDS, type RefId } from "../../native/ref-id.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Message } from "../../rpc/dispatch.ts";
import * as is from "../../rpc/schema.ts";
import type { Relocation } from "./definitions.ts";
import type { ErrorText } from "./failure.ts";
import type { Release } from "./release.ts";
import type { TraceEvent } from "./trace.ts";

/** The request header in which a client introduces itself to a server: `SHARING RELEASE PID`. See `Release`. */
export const RELEASE_HEADER = "plasmid-release";

/**
 * The request header with which a client announces that it submits its `isResubmittable` tasks again after the server
 * has stopped. The server then leaves their results pending.
 */
export const RESUBMITS_HEADER = "plasmid-task-resubmits";

/** The request header in which a compiled client sends its `ClientExecutable`: `VERSION BUILT_AT`. */
export const EXECUTABLE_HEADER = "plasmid-task-executable";

/** The version of a compiled program, and its file's mtime in milliseconds since the Unix epoch. */
export interface ClientExecutable {
  readonly version: string;
  readonly builtAt: number;
}

/** Whether a task may run again after its server has stopped. */
export function isResubmittable({ idempotent, retries }: JobOptions): boolean {
  return idempotent && retries > 0;
}

/** A ref in a JSON message. `wordsOf` creates it, and `refAt` reads it. */
export type RefWords = readonly [slot: number, a: number, b: number, c: number, d: number];

export function wordsOf(ref: RefId): RefWords {
  return [ref.slot, ref.a, ref.b, ref.c, ref.d];
}

/** Calls packed into a flat array, because serializing an object per call would take longer than a short task. */
export type PackedRuns = readonly number[];

/**
 * The indexes of a call's fields in `PackedRuns`, and its length. `ticket` is the job's place in the `WorkerState`.
 * `inline` is the length of the argument list in the message's `values`, or 0 if `args` refers to a stored one.
 */
export const Run = { job: 0, task: 1, args: 2, result: 7, flags: 12, ticket: 13, inline: 14, size: 15 } as const;

export const RunFlag = {
  /** The task may be retried after an error that matches its `retryOn`. */
  RETRY: 1,
  /** The task needs no CPU, so it starts immediately. */
  LIGHT: 2,
  /** See `TaskCall.consumes`. */
  CONSUMES: 4,
  /** The task is rerun if its worker dies. */
  OUTLIVES: 8,
  /** The task may have to be killed, so no other task runs while it does, even if one of them is blocked. */
  ALONE: 16,
  /** The caller or another job waits for the task's report, so the worker sends it at once. */
  AWAITED: 32,
  /** The task does not start while another task's function is running. The host takes it back if that one blocks. */
  APART: 64,
  /** See `TaskCall.onEnd`. */
  REPLIES: 128,
} as const;

/** A task definition, sent to a worker before the task's first call. Later calls refer to it by index. */
export interface NamedTask {
  readonly module: string;
  readonly task: string;
  /** True if the task's function is serialized in the store. The first argument is then a ref to it. */
  readonly code?: boolean | undefined;
  /** The call belongs to a map. It has one result whatever the task's `returns`, and that is freed soon. */
  readonly each?: boolean | undefined;
  /** Path of a bundle to import instead of `module`, if the worker's machine lacks that version of the module. */
  readonly file?: string;
  /** Set if the submitter has the module under another path. */
  readonly relocation?: Relocation | undefined;
}

/** The indexes of the units that a job holds, by resource. */
export type Units = Readonly<Record<string, readonly number[]>>;

/** The part of a `TaskContext` that the scheduler decides. */
export interface Assignment {
  readonly attempt: number;
  readonly resources: Units;
  /** In an actor: its number, and that of the call. */
  readonly actor?: number | undefined;
  readonly call?: number;
}

/** A path, and its `stampOf` at some time. */
export type Stamp = readonly [path: string, stamp: string, ...rest: string[]];

/**
 * Finished tasks packed into a flat array. Each is: job number, start time (microseconds since `OpenMessage.origin`),
 * duration (microseconds), and 1 if the task failed.
 */
export type PackedReports = readonly number[];

export const REPORT_WORDS = 4;

/** The start of an actor's call and its duration, as in `PackedReports`, and what it has thrown. */
export type MethodRun = readonly [start: number, duration: number, error?: ErrorText];

/** Workers report the size of a job's results if it is at least this. */
export const MIN_REPORTED_BYTES = 1024;

/** The settings of a worker. */
export interface OpenMessage extends Welcome {
  readonly store: string;
  readonly directory: string;
  /** Unix time in milliseconds. The worker reports times relative to it. */
  readonly origin: number;
  /** The host's pid. */
  readonly parent: number;
  /** Whether to forward console output, because clients do not share the host's stdout and stderr. */
  readonly forwardsLines: boolean;
  /** See `OpenOptions`. */
  readonly code: boolean;
  /** See `OpenOptions`. */
  readonly gc: string;
  /** See `OpenOptions`. */
  readonly polling?: boolean;
  /** The paths within which the worker may import the modules of automatic names, or true for anywhere. */
  readonly modules: readonly string[] | true;
  /** The name of the host's node, in a cluster. */
  readonly node?: string | undefined;
}

/** Host state that a worker cannot get from its command line or environment. */
export interface Inherited {
  /** The modules that the host preloaded, as specifiers relative to the directory in which the worker starts. */
  readonly preloads: readonly string[];
  /** The host's current working directory. */
  readonly cwd?: string | undefined;
  /** The host's `BUN_OPTIONS`. The worker sets it only after startup, so that Bun does not apply the flags twice. */
  readonly bunOptions?: string | undefined;
  /** All modules get the worker's copy of this package, because they may belong to several releases of an application. */
  readonly sharesPackage?: true;
}

/** Locates an actor's class. */
export interface ActorSource {
  readonly module: string;
  readonly type: string;
  /** See `NamedTask`. */
  readonly file?: string;
}

/** Tells a new process to construct its actor. */
export interface ActorMessage extends ActorSource {
  readonly args: RefWords;
  /** A pending object in the store, which the actor's process fulfils once the constructor has run. */
  readonly made: RefWords;
  readonly concurrency: number;
  readonly isRestart: boolean;
  /** The actor's number on its host. */
  readonly number: number;
  readonly assignment: Assignment;
  readonly relocation?: Relocation | undefined;
  /** The callers are on other nodes, and so learn of results only through `called`. */
  readonly reportsAtOnce: boolean;
  /** `OpenMessage.origin`, if the host has a journal and so wants `runs`. */
  readonly origin: number | undefined;
}

/** How an actor runs. It travels with the actor's job. */
export type ActorPlan = is.Shape<typeof isActorPlan>;
export const isActorPlan = is.object({
  restarts: is.count,
  concurrency: is.where(is.count, count => count > 0),
  detached: is.boolean,
  usedRestarts: is.count,
  /** For messages. */
  name: is.optional(is.string),
  id: is.optional(is.string),
  /** An earlier instance has been constructed. */
  isRestart: is.boolean,
});

/** The names under which an actor has a method, or may get one. */
export type ActorMembers = is.Shape<typeof isActorMembers>;
export const isActorMembers = is.object({
  names: is.array(is.string),
  /** It may also get methods with other names. */
  isDynamic: is.boolean,
  /** The methods that are generator functions. */
  generators: is.array(is.string),
});

/** Sent to an actor's owner node when its process has died, or (with `hasWith`) its constructor has returned. */
export type ActorStatus = is.Shape<typeof isActorStatus>;
export const isActorStatus = is.object({
  pid: is.count,
  restarts: is.count,
  hasWith: is.optional(is.boolean),
  members: is.optional(isActorMembers),
});

/** What an actor's process writes into `made`. */
export interface ActorTraits {
  /** See `ActorId`. */
  readonly hasWith: boolean;
  readonly members?: ActorMembers | undefined;
  /** Whether the actor has a dispose method, and so needs a `dispose` message before its process is stopped. */
  readonly isDisposable?: boolean;
}

/** Describes a named actor in the reply to a lookup. */
export type ActorDetails = is.Shape<typeof isActorDetails>;
export const isActorDetails = is.object({
  type: is.string,
  module: is.string,
  /** True until the constructor has returned. */
  isStarting: is.boolean,
  /** For a detached actor, its module's version when its process started. */
  version: is.optional(is.string),
  /** See `ActorInfo`. */
  isOutdated: is.boolean,
});

/** The status of a live actor. */
export interface ActorInfo {
  /** The name of its class. */
  readonly type: string;
  /** The name under which `lookup` finds it, if any. */
  readonly name: string | undefined;
  /** The ID of its process, or 0 while it has none. */
  readonly pid: number;
  /** The number of pending calls. */
  readonly calls: number;
  /** The name of the node that it runs on, if that is not the one that created it. */
  readonly node?: string;
  /** How often it has restarted. */
  readonly restarts: number;
  /** Whether it is detached, and its module or anything that the module imports has changed since it started. */
  readonly isOutdated: boolean;
}

/** Stands for an actor's constructor among the numbers of its calls. */
export const CONSTRUCTOR_CALL = 0;

export interface CallMessage {
  readonly job: number;
  readonly method: string;
  /** A ref to the argument list, or its length in the message's `values` if it is inline. */
  readonly args: RefWords | number;
  readonly result: RefWords;
  /** See `MethodCall.onReply`. */
  readonly replies?: true | undefined;
  /** See `MethodCall`. */
  readonly first?: RefWords | undefined;
  /** See `Loan`. */
  readonly ticket?: RefWords | undefined;
  readonly isRetryable?: boolean | undefined;
}

/** An unfinished actor call, in the search for deadlocks. A call's ID is that of its result, which all nodes share. */
export type WaitingCall = is.Shape<typeof isWaitingCall>;
export const isWaitingCall = is.object({
  id: is.string,
  name: is.string,
  /** The actor or group that has it, and the actors that can run it, each with this `concurrency`. */
  target: is.string,
  actors: is.array(is.string),
  concurrency: is.count,
  /** The unfinished calls that it or its subtasks have made. */
  mayAwait: is.array(is.string),
});

/** Describes a host to its clients. */
export interface Welcome {
  readonly workers: number;
  /** Whether the host is a cluster node, so that its tasks may run on other nodes. */
  readonly isNode: boolean;
  /** Set if the host is starting, and has not joined its cluster yet. */
  readonly isJoining?: boolean;
}

/** A server's first message to a client. */
export interface ServerWelcome extends Welcome, Release {}

/** Lines that a task or an actor has written to the console. */
export interface Printed {
  readonly printed: string;
  readonly isError: boolean;
}

/** Messages from a host to a client. Workers, which are clients too, only get `taken`. */
export interface HostEvents {
  /** Acknowledges `taken` calls, whose arguments the host now retains. `otherWorkers` counts other nodes' workers. */
  taken: { taken: number; otherWorkers?: number };
  /** How many of the client's tasks have finished since the last such message, and how many of those failed. */
  ended: { ended: number; failed?: number };
  /** Like `ended`, for actor calls. */
  returned: { returned: number; failed?: number };
  /**
   * The number of the client's tasks and actor calls that are assigned to a process or another node. From now on, the client may exceed
   * its `queue` option by `allowance` calls, if that is set.
   */
  running: { running: number; allowance?: number };
  /** The server is shutting down: it cancels queued tasks, and disconnects when the running ones have finished. */
  stopping: { stopping: true };
  printed: Printed;
  /** For the client to emit. */
  warning: { warning: string; code: WarningCode };
}

/** Messages from a host to the process of an actor. */
export interface ActorCommands {
  actor: { actor: ActorMessage };
  call: { call: readonly CallMessage[]; values: string };
  cancel: { cancel: number };
  /** Abandons all calls and runs the actor's dispose method. The reply is `disposed`. */
  dispose: { dispose: true };
}

/** Messages from a host to any child process. */
export interface WorkerCommands extends ActorCommands, Pick<HostEvents, "taken"> {
  /** Always the first message. */
  open: { open: OpenMessage; inherited: Inherited };
  /** Asks for an `answered` message, which shows that no task blocks the thread, and which release it runs. */
  probe: { probe: true };
  /** Runs the stop hooks, and exits. */
  stop: { stop: true };
  /** Starts jobs. `run` includes the ref to each job's first result; `more` has the rest for jobs with several. */
  run: {
    run: PackedRuns;
    values: string;
    tasks?: readonly NamedTask[] | undefined;
    /** From a server, the files that the worker must find once it has imported these modules. See `stale`. */
    stamps?: Readonly<Record<string, readonly Stamp[]>>;
    more?: readonly (readonly [job: number, results: readonly RefWords[]])[];
    /** By job number, for retries and jobs with resources. */
    assignments?: Readonly<Record<number, Assignment>>;
  };
}

export type ToClient = Message<HostEvents>;
export type ToWorker = Message<WorkerCommands> | ToClient;

/** Maximum actors in a group. Each is a process. */
export const MAX_GROUP_SIZE = 1000;

/** Maximum results per call. Each takes an entry in the store. */
export const MAX_RESULTS = 10_000;

export const isRefWords = (value: unknown): value is RefWords =>
  Array.isArray(value) && value.length === REF_WORDS && value.every(word => word === (word | 0));

/** How the host schedules and retries one call of a task. */
export type JobOptions = is.Shape<typeof jobOptions>;
const jobOptions = is.object({
  idempotent: is.boolean,
  /** Maximum number of retries. */
  retries: is.count,
  timeoutMs: is.optional(is.count),
  retryDelayMs: is.optional(is.count),
  /** The caller may cancel the call through a signal, which stops it by force if necessary. */
  hasSignal: is.optional(is.boolean),
  /** Default: that of the submitting task, or 0. */
  priority: is.optional(is.where(is.number, Number.isFinite)),
  /** The number of workers to reserve. Default: 1. */
  cpus: is.optional(is.count),
  /** The amounts of named resources to reserve. */
  resources: is.optional(is.record(is.where(is.number, amount => amount > 0))),
});
export const isJobOptions: is.Schema<JobOptions> = jobOptions;

/** A client's call of a task. See `NamedTask` and `TaskCall` for the fields. */
export type SubmitMessage = Omit<
  is.Shape<typeof isSubmit>,
  "file" | "isGuest" | "actor" | "sizes" | "isExact" | "lacksCode" | "version" | "relocation"
> &
  NamedTask;
const isSubmit = is.object({
  // Reject these fields from clients: only the server may set them.
  file: is.absent,
  isGuest: is.absent,
  actor: is.absent,
  sizes: is.absent,
  version: is.absent,
  isExact: is.absent,
  lacksCode: is.absent,
  relocation: is.absent,
  module: is.string,
  task: is.string,
  code: is.optional(is.boolean),
  each: is.optional(is.boolean),
  stream: is.optional(is.boolean),
  consumes: is.optional(is.boolean),
  args: isRefWords,
  results: is.array(isRefWords, 1, MAX_RESULTS),
  options: isJobOptions,
  needs: is.optional(is.array(isRefWords)),
  near: is.optional(isRefWords),
  /** The job that submitted this call. */
  parent: is.optional(is.count),
  /** From an actor, the number of the call that submitted it. */
  actorCall: is.optional(is.count),
});

/** An actor's number on its host, the host's node if it is in a cluster, and whether it is an idempotent group. */
export type ActorAddress = is.Shape<typeof isActorAddress>;
const isActorAddress = is.object({
  number: is.count,
  node: is.optional(is.string),
  isIdempotent: is.optional(is.boolean),
});

/** Identifies an actor in messages. */
export interface ActorId extends ActorAddress {
  /** The name of the store that the actor's pool uses. */
  readonly store?: string;
  /** An object that every proxy of an unnamed actor holds a ref to. The actor stops when no such ref is left. */
  readonly token?: ObjectRef;
  /** True if the actor has a method named `with`, which then takes precedence over the proxy's own. */
  readonly hasWith?: boolean;
  /** Missing if the actor was found before its constructor had returned. */
  readonly members?: ActorMembers | undefined;
  /** The methods whose calls return a stream. Only set for a handle. */
  readonly generators?: readonly string[];
  /** Default: 1. */
  readonly concurrency?: number;
  /** Set if it has `cpus`, `resources` or `near`. */
  readonly isPlaced?: boolean;
  readonly isDetached?: boolean;
  /** For a group, the numbers of its actors. They share its token and its `concurrency`. */
  readonly actors?: readonly number[] | undefined;
}

/** A request to create an actor. */
export type ActorRequest = is.Shape<typeof isActorRequest>;
const isActorRequest = is.object({
  module: is.string,
  type: is.string,
  /** The actor's options. Any values pass here, because the host validates them when it creates the actor. */
  rules: is.record(is.anything) as is.Schema<ActorRules>,
  /** Ref to the array of constructor arguments. */
  args: isRefWords,
  /** The number of the job whose task is creating the actor, if any. */
  parent: is.optional(is.count),
  /** Set if the actor is placed like a task. See `TaskCall` for the fields. */
  placement: is.optional(
    is.object({ options: isJobOptions, needs: is.optional(is.array(isRefWords)), near: is.optional(isRefWords) }),
  ),
});

/** See `MethodCall`. */
const isActorCall = is.object({
  actor: isActorAddress,
  method: is.string,
  args: isRefWords,
  result: isRefWords,
  first: is.optional(isRefWords),
  caller: is.optional(is.count),
  /** See `SubmitMessage`. */
  actorCall: is.optional(is.count),
  needs: is.optional(is.array(isRefWords)),
});

/** The reply to a lookup. */
export interface FoundActor extends ActorId {
  readonly details: ActorDetails;
}

/** What a client can ask its host, each with what the question is about. See `TaskHost.answers`. */
const SUBJECTS = {
  findActor: is.string,
  listActors: is.absent,
  trace: is.absent,
  countRunning: is.count,
  countCalls: is.object({ max: is.count, isAll: is.boolean }),
  countActorCalls: is.array(isActorAddress as is.Schema<ActorAddress>),
  endActor: is.object({ actor: isActorAddress as is.Schema<ActorAddress>, waitMs: is.count }),
};

export type Question = keyof typeof SUBJECTS;
export type Subject<Q extends Question> = is.Infer<(typeof SUBJECTS)[Q]>;

export interface Answers {
  findActor: FoundActor | undefined;
  listActors: ActorInfo[];
  trace: TraceEvent[];
  countRunning: number;
  /** Undefined if the server is stopping, unless `isAll`. */
  countCalls: number | undefined;
  countActorCalls: number;
  endActor: number;
}

export interface Unhurried {
  /** The server may delay its `taken` and `ended` counts, in order to send fewer. */
  isUnhurried?: true | undefined;
}

/** Requests to a host from an application, task or actor. The host writes any reply into the object `answer`. */
export interface ClientRequests {
  submit: Unhurried & {
    submit: readonly SubmitMessage[];
    /** The client has loaded a module with tasks since its last such message. */
    hasNewCode?: boolean | undefined;
  };
  cancel: { cancel: RefWords };
  /** Resumes or stops a paused generator, which may be on another node. `gate` is the ref of its checkpoint. */
  gate: { gate: string; goesOn: boolean };
  /** The call with this result has failed at an item of a map. Only the caller knows the item's index. */
  failedItem: { failedItem: number; result: RefWords; task: string; message: string };
  /** Sent only by the host's child processes. `job` is the job that printed the output. */
  printed: Printed & { job?: number };
  callActor: Unhurried & { callActor: Omit<is.Shape<typeof isActorCall>, "actor"> & { actor: ActorAddress } };
  createActor: { createActor: ActorRequest; answer: RefWords };
  ask: { ask: Question; about: unknown; answer: RefWords };
}

const isUnhurried = is.optional(is.oneOf(true));

/** Validates a message that a client has sent to a server. */
export const isClientRequest = is.tagged<ClientRequests>({
  submit: is.object({ submit: is.array(isSubmit), hasNewCode: is.optional(is.boolean), isUnhurried }),
  cancel: is.object({ cancel: isRefWords }),
  gate: is.object({ gate: is.string, goesOn: is.boolean }),
  failedItem: is.object({ failedItem: is.count, result: isRefWords, task: is.string, message: is.string }),
  printed: is.never,
  callActor: is.object({ callActor: isActorCall, isUnhurried }),
  createActor: is.object({ createActor: isActorRequest, answer: isRefWords }),
  ask: is.where(
    is.object({ ask: is.oneOf(...(Object.keys(SUBJECTS) as Question[])), about: is.anything, answer: isRefWords }),
    ({ ask, about }) => SUBJECTS[ask](about),
  ),
});

/** Status messages from a child process to its host. */
export interface WorkerReports {
  ready: { ready: true };
  /**
   * `ms` is the time since the previous report, `rss` the process's private memory in bytes. A server's workers add the
   * `errors` of failed jobs, by job number. `sizes` has the bytes of large results. With `returnsQueue`, the worker waits
   * for the host to take back its queued jobs.
   */
  done: {
    done: PackedReports;
    ms: number;
    rss: number;
    errors?: Record<number, ErrorText> | undefined;
    sizes?: Record<number, number> | undefined;
    returnsQueue?: true | undefined;
  };
  retry: { retry: number };
  /** The generator of a map waits for its reader, or goes on after it has run for `ranMs`. */
  paused: { paused: number; ranMs: number | undefined };
  /** Whether results are waiting for space in the store. */
  isFull: { isFull: boolean };
  /** Calls that an actor has finished, and those of them that have `failed`. A server also gets their `runs`, by number. */
  called: {
    called: readonly number[];
    failed?: readonly number[] | undefined;
    runs?: Record<number, MethodRun> | undefined;
  };
  /** The call with this number runs, with `leftMs` of its timeout. Without that, it has ended or waits for its reader. */
  clock: { clock: number; timeoutMs: number; leftMs?: number | undefined };
  /** An actor's dispose method has returned or thrown. */
  disposed: { disposed: true; thrown?: string | undefined };
  /** Whether a task is blocking the worker's thread while it waits for an object. */
  isBlocked: { isBlocked: boolean };
  /** The number of the worker's tasks that are idle, awaiting objects. See `Worker.isVacant`. */
  blocked: { blocked: number; isVacant?: boolean };
  answered: Release & { answered: true };
  /** The process should be replaced, because a task has left an uncaught error. */
  retire: { retire: true };
  /** The files of this module differ from its `stamps`, so the process starts none of its tasks. */
  stale: { stale: string };
}

export type FromClient = Message<ClientRequests>;
export type FromWorker = Message<WorkerReports> | FromClient;

/** The options of an actor, without its constructor arguments. */
export interface ActorRules {
  readonly name?: string;
  readonly restarts?: number;
  readonly concurrency?: number;
  readonly detached?: boolean;
  /** Set for a group. */
  readonly size?: number;
  readonly idempotent?: boolean;
}
