/** Builds and runs the scenarios of situations. */

import type { JobOptions } from "../../../../src/tasks/protocol/messages.ts";
import type { Effect } from "../../../../src/tasks/state-machine/events.ts";
import type { Incident, Program, Scenario, Step } from "../scenario.ts";
import { World } from "../world.ts";

/** A program, with the time and the client of its submission. */
export type Submission = Program & { readonly at?: number; readonly owner?: number };

type Setup = Partial<Omit<Scenario, "config" | "calls">> & Partial<Scenario["config"]>;

type EffectOf<Type, Each = Effect> = Each extends { type: infer Own } ? (Type extends Own ? Each : never) : never;

let lastId = 0;

export function task(steps: Step[], options: Partial<JobOptions> = {}, rest: Partial<Submission> = {}): Submission {
  const defaults = { id: ++lastId, name: "task", module: "a", file: undefined, needs: [], inputs: [], throws: 0 };
  return { ...defaults, options: { idempotent: false, retries: 0, ...options }, steps, ...rest };
}

export const sleep = (ms: number): Step => ({ type: "sleep", ms });
export const compute = (ms: number): Step => ({ type: "compute", ms });
export const waitFor = (maker: number): Step => ({ type: "cache", maker });
export const children = (...programs: Program[]): Step => ({
  type: "children",
  programs,
  isSync: false,
  catches: true,
});

export function incident(at: number, type: Incident["type"], target = 0, ms = 0): Incident {
  return { at, type, target, ms };
}

export function times<T>(count: number, create: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => create(index));
}

/** By default, the pool has one slot. */
export function scenarioFor(programs: readonly Submission[], setup: Setup): Scenario {
  const { slots = 1, minWorkers = slots, idleMs = 100, maxTasksPerWorker = Infinity, isInline = false, isNode } = setup;
  const limits = { maxTasksPerWorker, maxMemory: Infinity, importMs: 3000, resources: { gpu: 1 } };
  const config = { slots, minWorkers, maxWorkers: setup.maxWorkers, idleMs, isInline, isNode, ...limits };
  const calls = programs.map(program => ({ at: program.at ?? 0, owner: program.owner ?? 0, program }));
  return { incidents: [], failedStarts: 0, ...setup, importMs: { a: 0, b: 90 }, config, calls };
}

export function run(programs: readonly Submission[], setup: Setup = {}): World {
  return new World(1, {}, scenarioFor(programs, setup)).run();
}

/** How each top-level task has ended. */
export function outcomesOf({ topLevel }: World): string[] {
  return topLevel.map(({ job, cause }) => (typeof cause === "object" ? cause.kind : (cause ?? job.state)));
}

export function effectsOf<Type extends Effect["type"]>(
  { log }: World,
  type: Type,
): (EffectOf<Type> & { at: number })[] {
  return log.flatMap(({ at, effect }) =>
    effect.type === type ? [{ at, ...effect } as EffectOf<Type> & { at: number }] : [],
  );
}

/** The top-level tasks in the order in which they last started. */
export function startsOf({ topLevel }: World): World["topLevel"] {
  return topLevel.toSorted((a, b) => a.startedAt - b.startedAt);
}

/** The number of top-level tasks that each worker has run, in descending order. */
export function loadsOf({ topLevel }: World, from = 0): number[] {
  const groups = Map.groupBy(topLevel.slice(from), ({ worker }) => worker);
  return [...groups.values()].map(({ length }) => length).sort((a, b) => b - a);
}
