/**
 * The messages between a host of tasks, its workers and its clients. They are JSON: over the channel that Bun gives a child process, or over a
 * WebSocket. Values travel in the store.
 */

import protocol from "../protocol.json" with { type: "json" };
import type { JobOptions } from "./job-options.ts";

/**
 * The version of these messages, of `WorkerState`, and of the values that tasks put into the store. Raise it for a change that an earlier
 * release would misread. It is in a JSON file, so that a host can read that of another copy of the package without running its code.
 */
export const TASK_PROTOCOL: number = protocol.version;

/** The version of a peer that declares none, as the first release with tasks does. */
export const UNDECLARED_PROTOCOL = 1;

/** The request header in which a client sends its `TASK_PROTOCOL` to a server. */
export const PROTOCOL_HEADER = "plasmid-task-protocol";

/** A ref as five numbers: slot and id. */
export type RefWords = readonly [slot: number, a: number, b: number, c: number, d: number];

/**
 * Calls as numbers. An object for each would take longer than a short task. The numbers are: job, task, the five words of the parameters,
 * those of the first result, `RunFlag`s, and the claim in the `WorkerState`.
 */
export type PackedRuns = readonly number[];

export const PACKED_WORDS = 14;

export const RunFlag = {
  /** The task may run again after an error of its `retryOn`. */
  RETRY: 1,
  /** The task needs no processor, so it begins at once. */
  LIGHT: 2,
  /** See `TaskCall.consumes`. */
  CONSUMES: 4,
  /** The task runs again after the death of the worker. */
  OUTLIVES: 8,
} as const;

/** A task that a worker has not met yet. Its place in the list of all is its number. */
export interface NamedTask {
  readonly module: string;
  readonly task: string;
  /** The first parameter is a ref to the function. */
  readonly code?: boolean;
  /** The task runs once for each parameter, and the result is a list. */
  readonly each?: boolean;
  /** A bundle with the module. The worker imports it, because it does not have the module itself. */
  readonly file?: string;
}

/** Reports of finished tasks as numbers: job, start in microseconds since the origin of `OpenMessage`, microseconds that it took, 1 if it failed. */
export type PackedReports = readonly number[];

export const REPORT_WORDS = 4;

/** Tasks that a worker gets at once if they are short. */
const MOST_AHEAD = 64;

/** A task that takes less is short: waiting for the next message would cost more than the task itself. */
const SHORT_MS = 1;

/** Behind a longer task, no other one waits at the same worker. */
export const LONG_MS = 10;

/** How many tasks a worker may have after a report, if it was `ahead` before. Both sides count this. */
export function aheadAfter(ahead: number, done: PackedReports, ms: number): number {
  const each = ms / (done.length / REPORT_WORDS);
  if (each < SHORT_MS) return Math.min(MOST_AHEAD, ahead * 2);
  return each < LONG_MS ? 2 : 1;
}

/** The settings of a worker. */
export interface OpenMessage extends Welcome {
  readonly store: string;
  readonly directory: string;
  /** Milliseconds since 1970, from which the worker counts its times. */
  readonly origin: number;
  /** The host's process. */
  readonly parent: number;
  /** The programs of the tasks have another output than the host, and get their lines. */
  readonly forwardsLines?: boolean;
  /** See `OpenOptions`. */
  readonly code: boolean;
}

/** The state of its host that a worker cannot get from its command line and environment. Earlier releases neither send nor read it. */
export interface Inherited {
  /** The specifiers of `--preload`, relative to the directory in which the worker starts. */
  readonly preloads: readonly string[];
  /** The host's current working directory. */
  readonly cwd?: string | undefined;
  /** The variable `BUN_OPTIONS`, which Bun must not see while the worker starts. */
  readonly bunOptions?: string | undefined;
}

/** Where the class of an actor is. */
export interface ActorSource {
  readonly module: string;
  readonly type: string;
  /** See `NamedTask`. */
  readonly file?: string;
}

/** Makes the actor of a new process. */
export interface ActorMessage extends ActorSource {
  readonly args: RefWords;
  /** A promised object that is there when the constructor has run. */
  readonly made: RefWords;
  readonly concurrency: number;
  readonly isRestart: boolean;
}

export interface CallMessage {
  readonly job: number;
  readonly method: string;
  readonly args: RefWords;
  readonly result: RefWords;
}

/** The facts about a host that its clients need. */
export interface Welcome {
  readonly workers: number;
  /** Other nodes may run the tasks of this one. */
  readonly isNode: boolean;
}

/** Lines that a task or an actor has written to the console. */
export interface Printed {
  readonly printed: string;
  readonly isError: boolean;
}

/** A host's messages to a client. */
export type ToClient =
  /** The host keeps the parameters of so many submitted calls by now. `otherWorkers`: those of the other nodes of a cluster. */
  | { readonly taken: number; readonly otherWorkers?: number }
  /** So many tasks of the client have ended, and so many of these have failed. Workers do not get this. */
  | { readonly ended: number; readonly failed?: number }
  /** Workers or other nodes have so many tasks of the client. Workers do not get this. */
  | { readonly running: number }
  | Printed;

export type ToWorker =
  | ToClient
  | { readonly open: OpenMessage; readonly inherited?: Inherited }
  /** `more`: the further results of a job with several. */
  | {
      readonly run: PackedRuns;
      readonly tasks: readonly NamedTask[];
      readonly more?: readonly (readonly [job: number, results: readonly RefWords[]])[];
    }
  | { readonly actor: ActorMessage }
  | { readonly call: readonly CallMessage[] }
  | { readonly cancel: number };

/** A client's call of a task. */
export interface SubmitMessage extends NamedTask {
  readonly args: RefWords;
  readonly results: readonly RefWords[];
  readonly options: JobOptions;
  /** See `TaskCall`. */
  readonly stream?: boolean;
  readonly consumes?: boolean;
  readonly needs?: readonly RefWords[];
  readonly near?: RefWords;
  /** The job that made this call. */
  readonly parent?: number;
}

/** The requests of a program, a task or an actor that uses a pool. */
export type FromClient =
  | { readonly submit: readonly SubmitMessage[] }
  | { readonly cancel: RefWords }
  /** Opens the gate of a generator, which may run on another node. `gate`: the text of its ref. */
  | { readonly gate: string; readonly goesOn: boolean }
  /** Only processes of the host send this. `job`: the one that has printed. */
  | (Printed & { readonly job?: number })
  | { readonly createActor: ActorRequest }
  /** The answer is an `ActorId`, or null. */
  | { readonly findActor: string; readonly answer: RefWords }
  /** The answer is a list of `TraceEvent`s. */
  | { readonly trace: true; readonly answer: RefWords }
  | { readonly callActor: Omit<CallMessage, "job"> & { readonly actor: ActorAddress } }
  | { readonly endActor: ActorAddress; readonly answer: RefWords };

export type FromWorker =
  | FromClient
  | { readonly ready: true }
  /** `ms`: the time since the last report. `rss`: the bytes of memory that the process takes. */
  | { readonly done: PackedReports; readonly ms: number; readonly rss: number }
  | { readonly retry: number }
  /** Results wait for space in the store, or do not any more. */
  | { readonly isFull: boolean }
  /** An actor has finished these calls. */
  | { readonly called: readonly number[] }
  /** A task blocks the thread of the worker until an object is there. */
  | { readonly isBlocked: boolean }
  /** So many of its tasks wait for objects of the store, and do nothing meanwhile. */
  | { readonly blocked: number };

/** An actor's host, and its number there. */
export interface ActorAddress {
  readonly number: number;
  /** The node; undefined if it is in no cluster. */
  readonly node?: string;
}

/** The options of an actor, without the parameters of its constructor. */
export interface ActorRules {
  readonly name?: string;
  readonly restarts?: number;
  readonly concurrency?: number;
  readonly detached?: boolean;
}

/** A client wants an actor. */
export interface ActorRequest {
  readonly module: string;
  readonly type: string;
  readonly rules: ActorRules;
  /** The list of the constructor's parameters. */
  readonly args: RefWords;
  /** The job that wants it. */
  readonly parent?: number;
  readonly answer: RefWords;
}
