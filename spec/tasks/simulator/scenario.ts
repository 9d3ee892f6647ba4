/** Describes pools, programs and incidents for the simulator. */

import type { JobOptions } from "../../../src/tasks/protocol/messages.ts";
import type { Config } from "../../../src/tasks/state-machine/state.ts";

export type Step =
  /** "compute" blocks the thread. With an infinite duration, the task ends only by force. */
  | { type: "compute" | "sleep"; ms: number }
  /** Submits subtasks and waits for them, with `getSync` if `isSync`. */
  | { type: "children"; programs: Program[]; isSync: boolean; catches: boolean }
  /** Waits in a cache for a value that an earlier top-level task is making. */
  | { type: "cache"; maker: number }
  /** Calls an actor and waits for it. An error is caught. */
  | { type: "call"; actor: number; ms: number }
  /** A generator yields a value, after which it must never start again. */
  | { type: "yield" }
  /** Crashes the process, in the first `times` attempts. */
  | { type: "crash"; times: number };

/** What a task does. */
export interface Program {
  readonly id: number;
  /** Programs with the same name are calls of the same task. */
  readonly name?: string;
  readonly module: string;
  /** Stands for the version of the code. */
  readonly file: string | undefined;
  readonly options: JobOptions;
  readonly steps: readonly Step[];
  /** The indexes of the earlier top-level tasks whose results are its arguments. */
  readonly needs: readonly number[];
  /** The indexes of the large objects that it reads. */
  readonly inputs: readonly number[];
  /** How many attempts throw an error that `retryOn` accepts. */
  readonly throws: number;
  /** The size of its result. */
  readonly bytes?: number;
  /** It stops sleeping and waiting when its signal is aborted. */
  readonly obeys?: boolean;
  /** The bytes of private memory that it leaves in its worker. */
  readonly leaks?: number;
  /** How many workers crash while they read its arguments. */
  readonly poisons?: number;
  /** The cluster chooses its node. */
  readonly isAway?: boolean;
  /** It has come from another node. */
  readonly isGuest?: boolean;
  /** It only holds slots and resources, for an actor that lives this long. */
  readonly actorMs?: number;
}

export interface Scenario {
  readonly config: Omit<Config, "random">;
  readonly calls: readonly { at: number; owner: number; program: Program }[];
  /** The time that each module takes to load. */
  readonly importMs: Readonly<Record<string, number>>;
  /** The first `times` imports of these modules take `ms`, or crash without it. */
  readonly badImports?: Readonly<Record<string, { readonly times: number; readonly ms?: number }>>;
  readonly incidents: readonly Incident[];
  /** The number of workers that die before they are ready. */
  readonly failedStarts: number;
  /** The time that a worker takes to start. Default: random, and short. */
  readonly startMs?: number;
  /** The space for results. Default: unlimited. */
  readonly storeBytes?: number;
  /** The host blocks its thread after each dispatch, so tasks share workers rather than wait for new ones. */
  readonly isUrgent?: boolean;
  /** The host expects every task to take less time than waking a worker. */
  readonly seemsTiny?: boolean;
  /** The tasks are plain, nothing fails, and no message is late. */
  readonly isGraph?: boolean;
  /** A task that has not ended by this time hangs. */
  readonly limitMs?: number;
}

export const INCIDENTS = [
  // To a worker.
  "crash",
  "pause",
  "stray",
  // To a job, once or twice, or to all of a client's.
  "cancel",
  "kill",
  "disconnect",
  // To the pool.
  "replace",
  "rest",
  "clear",
  "close",
  // New workers die, or cannot be started.
  "outage",
  "refusal",
  // Another process fills the store.
  "fill",
  // Other nodes take jobs, take theirs back, or lose inputs.
  "steal",
  "reclaim",
  "lose",
  // The planner holds jobs back, or a worker asks to be relieved of its queue.
  "postpone",
  "unqueue",
  // Events come too late or twice.
  "echo",
] as const;

export interface Incident {
  readonly at: number;
  readonly type: (typeof INCIDENTS)[number];
  /** Picks a worker or a job. */
  readonly target: number;
  /** How long it lasts. */
  readonly ms?: number;
}

/** The sizes of large objects. The last one exceeds `BYTE_LIMIT`. */
export const OBJECT_BYTES = [10, 30, 45, 60, 150];
export const BYTE_LIMIT = 100;

/** Combines a task's own number with the values that it has read. */
export function combine(value: number, other: number): number {
  return (Math.imul(value, 31) + other) | 0;
}

/** The result of a task in a sequential run without failures. */
export function expectedOf(scenario: Pick<Scenario, "calls">, { id, needs, steps }: Program): number {
  const topLevel = (index: number) => scenario.calls[index]!.program;
  const read = steps.flatMap(step => (step.type === "children" ? step.programs : []));
  return [...needs.map(topLevel), ...read].map(other => expectedOf(scenario, other)).reduce(combine, id);
}

/** The size of a large object. There are any number of further ones, as large as the first. */
export function bytesOf(index: number): number {
  return OBJECT_BYTES[index] ?? OBJECT_BYTES[0]!;
}
