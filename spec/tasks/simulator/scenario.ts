/** Random pools and programs for the simulator. */

import type { Config } from "../../../src/tasks/core/state.ts";
import type { JobOptions } from "../../../src/tasks/protocol/messages.ts";
import type { Random } from "../../support/random.ts";

export type Step =
  /** "compute" blocks the thread. With an infinite duration, the task ends only by force. */
  | { type: "compute" | "sleep"; ms: number }
  /** Submits subtasks and waits for them, with `getSync` if `isSync`. */
  | { type: "children"; programs: Program[]; isSync: boolean; catches: boolean }
  /** Waits in a cache for a value that an earlier top-level task is making. */
  | { type: "cache"; maker: number }
  /** Crashes the process, in the first `times` attempts. */
  | { type: "crash"; times: number };

/** What a task does. */
export interface Program {
  readonly id: number;
  readonly module: string;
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
}

export interface Scenario {
  readonly config: Omit<Config, "random">;
  readonly calls: readonly { at: number; owner: number; program: Program }[];
  /** The time that each module takes to load. */
  readonly importMs: Readonly<Record<string, number>>;
  /** Things that happen to the pool. `target` picks a worker or a job. */
  readonly incidents: readonly { at: number; type: (typeof INCIDENTS)[number]; target: number }[];
  /** The number of workers that die before they are ready. */
  readonly failedStarts: number;
}

const INCIDENTS = [
  "crash",
  "pause",
  "cancel",
  "kill",
  "disconnect",
  "replace",
  "stray",
  "steal",
  "steal",
  "close",
] as const;

/** The sizes of large objects. The last one exceeds `BYTE_LIMIT`. */
export const OBJECT_BYTES = [10, 30, 45, 60, 150];
export const BYTE_LIMIT = 100;

export function scenarioOf(random: Random): Scenario {
  const oneIn = (count: number) => random(count) === 0;
  const pick = <T>(...choices: T[]) => choices[random(choices.length)]!;
  const isInline = oneIn(8);
  const slots = isInline ? 1 : 1 + random(3);
  // Each scenario uses only some features, so that it combines those often.
  const feature = (count = 3) => {
    const isUsed = oneIn(2);
    return () => isUsed && oneIn(count);
  };
  const [nests, times, isLight, isWide, hasGpu, hasPriority] = [2, 3, 4, 5, 3, 3].map(feature) as (() => boolean)[];
  const [retries, needs, reads, caches, hangs, isBundled] = [3, 3, 1, 3, 3, 8].map(feature) as (() => boolean)[];
  // `getSync` also suspends the other tasks of its worker, which then cannot release a resource.
  const usesGetSync = !isInline && oneIn(5);
  let lastId = 0;

  function programOf(depth: number, index: number): Program {
    const steps: Step[] = [{ type: pick("compute", "sleep"), ms: pick(0, 0, 0.2, 3, 25) }];
    const cpus = isLight!() ? 0 : isWide!() ? slots : 1;
    const timeoutMs = times!() ? pick(20, 60, 200) : undefined;
    const hasSignal = times!();
    const rounds = depth < 2 && nests!() ? 1 + random(2) : 0;
    for (let i = 0; i < rounds; i++) {
      const programs = Array.from({ length: 1 + random(2 - depth) }, () => programOf(depth + 1, 0));
      steps.push({ type: "children", programs, isSync: usesGetSync && cpus > 0 && oneIn(2), catches: !oneIn(4) });
    }
    if (index > 0 && !isInline && caches!()) steps.unshift({ type: "cache", maker: random(index) });
    // A task that holds a resource and waits for others is a deadlock of the user's making.
    const usesGpu = steps.length === 1 && !usesGetSync && hasGpu!();
    if (timeoutMs !== undefined && hangs!())
      steps.push({ type: cpus > 0 && !isInline && oneIn(2) ? "compute" : "sleep", ms: Infinity });
    const throws = retries!() ? 1 + random(2) : 0;
    const idempotent = oneIn(3);
    return {
      id: ++lastId,
      module: pick("a", "a", "b"),
      file: !isInline && isBundled!() ? "bundle" : undefined,
      options: {
        idempotent,
        retries: idempotent || throws > 0 ? 1 + random(2) : 0,
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(hasSignal && { hasSignal }),
        ...(cpus !== 1 && { cpus }),
        ...(usesGpu && { resources: { gpu: pick(0.3, 0.5, 1) } }),
        ...(hasPriority!() && { priority: pick(-1, 1, 2) }),
      },
      steps,
      needs: index > 0 && needs!() ? [random(index)] : [],
      inputs: !isInline && reads!() ? [...new Set([random(OBJECT_BYTES.length), random(3)])] : [],
      throws,
    };
  }

  let at = 0;
  const calls = Array.from({ length: 1 + random(6) }, (_, index) => {
    at += pick(0, 0, 0, 2, 40);
    return { at, owner: isInline ? 0 : random(2), program: programOf(0, index) };
  });
  const incidents = Array.from({ length: pick(0, 0, 1, 3) }, () => ({
    at: random(150),
    type: isInline ? pick("cancel", "kill", "close") : pick(...INCIDENTS),
    target: random(100),
  }));
  return {
    config: {
      slots,
      minWorkers: isInline || !oneIn(3) ? slots : random(slots),
      idleMs: pick(50, 2000),
      resources: { gpu: 1 },
      maxTasksPerWorker: isInline || !oneIn(3) ? Infinity : 1 + random(3),
      maxMemory: Infinity,
      importMs: 3000,
      isInline,
    },
    calls,
    importMs: { a: pick(0, 5), b: isInline ? 0 : pick(0, 5, 90) },
    incidents,
    failedStarts: isInline ? 0 : pick(0, 0, 0, 1, 2),
  };
}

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
