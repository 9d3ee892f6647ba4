import { describe, expect, test } from "bun:test";
import { Plan } from "../../../../src/tasks/scheduler/plan.ts";
import { Step } from "../../../../src/tasks/scheduler/step.ts";
import type { Job } from "../../../../src/tasks/state-machine/job.ts";
import { scaled } from "../../../support/long.ts";
import { fixedSeed, type Random, randomFrom } from "../../../support/random.ts";
import { check, type Future } from "../pool.ts";
import { type TrackedCall, World } from "../world.ts";
import { compute, outcomesOf, type Submission, scenarioFor, task, times } from "./build.ts";

const LEAVES = 64;

/** In results. The planner's share is a quarter of it. */
const CAPACITY = 24;
const SHARE = CAPACITY / 4;

const sizeOf = (task: string) => Number(task === "large");

/** Applies a plan to the top-level calls, as src/tasks/scheduler/planner.ts does once it knows the sizes. */
class PlannedWorld extends World {
  /** The results that may exist at once so that no slot is idle. */
  room = (3 * CAPACITY) / 4;
  /** Called with the steps that have just been released, and all steps. */
  onRelease: ((released: Step[], all: Step[]) => void) | undefined;
  readonly #plan = new Plan(sizeOf);
  readonly #steps = new Map<Future, Step>();
  readonly #jobs = new Map<Step, Job>();

  override submit(calls: readonly TrackedCall[], owner: number): void {
    super.submit(calls, owner);
    for (const call of calls) {
      const step = new Step(call.program.bytes ? "large" : "small", 0, this.#steps.size);
      for (const need of call.needs) step.read(this.#steps.get(need)!, false);
      this.#plan.add(step);
      this.#steps.set(call, step);
      this.#jobs.set(step, call.job);
      this.emit({ type: "postpone", job: call.job });
    }
    this.#plan.sort(SHARE);
  }

  // Real workers report a planned job as soon as its result is stored. The simulated ones report in batches.
  override store(call: TrackedCall, result: number | "failure"): "done" | "failed" {
    const step = this.#steps.get(call)!;
    this.#plan.end(step, sizeOf(step.task));
    return super.store(call, result);
  }

  override dispatch(): boolean {
    const plan = this.#plan;
    const released = this.#resume(plan.release({ share: SHARE, window: 2 * this.scenario.config.slots }));
    // The simulated arguments resolve a moment later, so resumed jobs are not queued yet.
    const resolving = this.jobsIn("waiting").filter(job => !job.isPostponed).length;
    released.push(...this.#resume(plan.releaseMore(this.state.idleSlots - resolving, () => this.room)));
    this.onRelease?.(released, [...plan.steps]);
    return super.dispatch();
  }

  #resume(steps: Step[]): Step[] {
    for (const step of steps) this.emit({ type: "resume", job: this.#jobs.get(step)!, isPreferred: false });
    return steps;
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

/** Appends a random graph with one result, which is the last of `calls`. */
function addGraph(calls: Submission[], random: Random): void {
  const unread = new Set<number>();
  const add = (needs: number[]) => {
    const ms = [0.1, 3, 3, 30, 200][random(5)]!;
    for (const need of needs) unread.delete(need);
    unread.add(calls.push(task([compute(ms)], {}, { bytes: Number(random(8) > 0), needs: [...new Set(needs)] })) - 1);
  };
  const first = calls.length;
  const any = () => first + random(calls.length - first);
  const anyUnread = () => [...unread][random(unread.size)]!;
  times(1 + random(2 ** random(6)), () => add([]));
  times(random(8), () => add([random(2) === 0 ? calls.length - 1 : any()]));
  while (unread.size > 1) add([anyUnread(), anyUnread(), ...times(random(2), any)]);
}

test("in random graphs, no call is postponed for a later graph, and no slot idles while the store has room", () => {
  const firstSeed = fixedSeed(0);
  for (let seed = firstSeed; seed < firstSeed + scaled(30, 400); seed++) {
    const random = randomFrom(seed + 1);
    const calls: Submission[] = [];
    const ends = times(1 + random(SHARE / 2), () => {
      addGraph(calls, random);
      return calls.length - 1;
    });
    if (random(2) === 0) calls.push(task([compute(1)], {}, { needs: ends }));
    const graphOf = ({ sequence }: Step) => ends.filter(end => end < sequence).length;
    const hasRoom = seed % 2 === 0;
    // With `isGraph`, the world checks that no slot is free beside a task whose arguments are ready.
    const world = new PlannedWorld(seed, {}, scenarioFor(calls, { slots: 1 + random(16), isGraph: hasRoom }));
    if (hasRoom) world.room = Infinity;
    world.onRelease = (released, all) => {
      const held = all.find(
        ({ state, inputs }) => state === "postponed" && inputs.every(input => input.state === "ended"),
      );
      const later = held && released.find(step => step.isLinked && !step.isReducing && graphOf(step) > graphOf(held));
      check(later === undefined, () => `call ${held!.sequence} is postponed for call ${later!.sequence}`);
    };
    expect(() => world.run(), `PLASMID_FUZZ_SEED=${seed}`).not.toThrow();
  }
}, 600_000);
