import { describe, expect, test } from "bun:test";
import { Plan, Step } from "../../../../src/tasks/scheduler/plan.ts";
import type { Job } from "../../../../src/tasks/state-machine/job.ts";
import type { Future, Settlement } from "../pool.ts";
import { type TrackedCall, World } from "../world.ts";
import { compute, outcomesOf, type Submission, scenarioFor, task, times } from "./build.ts";

const LEAVES = 64;

/** In results. The planner's share is a quarter of it. */
const CAPACITY = 24;

/** Applies a plan to the top-level calls, as src/tasks/scheduler/planner.ts does once it knows the sizes. */
class PlannedWorld extends World {
  readonly #plan = new Plan(() => 1);
  readonly #steps = new Map<Future, Step>();
  readonly #jobs = new Map<Step, Job>();

  override submit(calls: readonly TrackedCall[], owner: number): void {
    super.submit(calls, owner);
    for (const call of calls) {
      const step = new Step("task", 0);
      for (const need of call.needs) step.read(this.#steps.get(need)!, false);
      this.#plan.add(step);
      this.#steps.set(call, step);
      this.#jobs.set(step, call.job);
      this.emit({ type: "postpone", job: call.job });
    }
    this.#plan.sort();
    this.#release();
  }

  protected override settle(settlement: Settlement): void {
    super.settle(settlement);
    this.#plan.end(this.#steps.get(this.callOf(settlement.job))!, 1);
    this.#release();
  }

  #release(): void {
    for (const step of this.#plan.release({ share: CAPACITY / 4, window: 2 * this.scenario.config.slots }))
      this.emit({ type: "resume", job: this.#jobs.get(step)!, isPreferred: this.#plan.isPreferred(step) });
  }
}

function levelByLevel(): Submission[] {
  const node = (needs: number[]) => task([compute(2)], {}, { bytes: 1, needs });
  return [...times(LEAVES, () => node([])), ...times(LEAVES - 1, i => node([2 * i, 2 * i + 1]))];
}

describe("a tree whose leaves exceed the store, submitted level by level,", () => {
  test.each([1, 3])("fits on %d slots in the planner's order, and no result waits for space", slots => {
    const world = new PlannedWorld(1, {}, scenarioFor(levelByLevel(), { slots, storeBytes: CAPACITY })).run();
    expect(new Set(outcomesOf(world))).toEqual(new Set(["done"]));
    expect(world.topLevel.filter(({ isSpent }) => isSpent)).toHaveLength(0);
  });

  test("deadlocks if its tasks run in submission order", () => {
    const world = new World(1, {}, scenarioFor(levelByLevel(), { storeBytes: CAPACITY, limitMs: 1000 }));
    expect(() => world.run()).toThrow(/^hang/);
    expect(world.roster.all.some(({ isFull }) => isFull)).toBe(true);
  });
});
