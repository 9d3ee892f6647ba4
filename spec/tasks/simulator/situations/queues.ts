import { describe, expect, test } from "bun:test";
import {
  children,
  compute,
  effectsOf,
  incident,
  loadsOf,
  outcomesOf,
  run,
  sleep,
  startsOf,
  task,
  times,
} from "./build.ts";

const short = (rest = {}) => task([compute(0.05)], {}, rest);

describe("short tasks", () => {
  test.each([{}, { timeoutMs: 1000 }])("with %j travel in batches of half a queue", options => {
    const sizes = effectsOf(run(times(150, () => task([compute(0.05)], options))), "run").map(
      ({ jobs }) => jobs.length,
    );
    expect(sizes.length).toBeLessThan(20);
  });

  test("are sent before the worker runs out of them", () => {
    const world = run([...times(40, () => short()), ...times(40, i => task([sleep(0.9)], {}, { at: 500 + i / 100 }))]);
    const [first, ...rest] = world.topLevel.slice(40, 50);
    expect(rest.filter(({ sentAt }) => sentAt < first!.endedAt)).toHaveLength(rest.length);
  });

  test("that take a few milliseconds are sent while the previous one is still running", () => {
    const { topLevel } = run(times(6, () => task([sleep(3)])));
    expect(topLevel[5]!.sentAt).toBeLessThan(topLevel[4]!.endedAt);
  });

  test.each([
    ["busy workers", 2, 2],
    ["a busy and an idle worker", 1, 2],
    ["the workers that have a slot", 2, 3],
  ])("are shared evenly among %s", (_, busy, minWorkers) => {
    const slow = times(busy, () => task([sleep(5)], {}, { at: 500 }));
    const programs = [...times(80, () => short({ at: 50 })), ...slow, ...times(12, () => short({ at: 501 }))];
    const sent = effectsOf(run(programs, { slots: 2, minWorkers, isGraph: true }), "run").filter(
      ({ at }) => at === 501,
    );
    expect(sent.map(({ jobs }) => jobs.length)).toEqual([6, 6]);
  });

  test.each([2, 3])("are shared evenly among %d workers", slots => {
    const world = run([...times(40 * slots, () => short({ at: 50 })), ...times(4 * slots, () => short({ at: 500 }))], {
      slots,
      isGraph: true,
    });
    const sent = effectsOf(world, "run").filter(({ at }) => at === 500);
    expect(sent.map(({ jobs }) => jobs.length)).toEqual(times(slots, () => 4));
  });
});

describe("clients take turns", () => {
  test.each([
    ["with long tasks", [sleep(25)], []],
    ["with short tasks", [compute(0.05)], []],
    ["for the bytes of their inputs", [sleep(25)], [4]],
  ])("%s", (_, steps, inputs) => {
    const programs = times(24, i =>
      task(steps, {}, { owner: Math.floor(i / 8), inputs: inputs.length > 0 ? [4, 5 + i] : [] }),
    );
    const owners = startsOf(run(programs)).map(({ job }) => job.owner);
    for (let end = 1; end <= owners.length; end++) {
      const counts = times(3, owner => owners.slice(0, end).filter(other => other === owner).length);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(2);
    }
  });
});

test("the limit on input bytes does not block a subtask of a task with `cpus: 0`, even while another task is running", () => {
  const reader = task([sleep(200), children(task([], {}, { inputs: [0] }))], { cpus: 0 }, { inputs: [4] });
  const world = run([reader, task([sleep(5000)], {}, { at: 100 })], { slots: 2, minWorkers: 1, isUrgent: true });
  expect(world.topLevel[0]!.endedAt).toBeLessThan(1000);
});

test("jobs that the planner resumes at different times keep the queue in order", () => {
  const world = run(
    times(30, () => task([sleep(10)])),
    { incidents: [incident(1, "postpone", 0, 200)] },
  );
  expect(outcomesOf(world)).toEqual(times(30, () => "done"));
});

test("jobs that are held while the cluster has them stay held when they return to the local queue", () => {
  const programs = times(20, () => task([], {}, { isAway: true }));
  const world = run(programs, { incidents: [incident(0.5, "postpone", 0, 500)] });
  expect(world.topLevel.some(({ worker, startedAt }) => worker !== undefined && startedAt > 100)).toBe(true);
});

describe("resources", () => {
  test.each([0, 1])("go to the highest priority first, with `cpus: %d`", cpus => {
    const programs = [0, -1, 2, 1, 3].map(priority => task([sleep(25)], { cpus, priority, resources: { gpu: 1 } }));
    expect(startsOf(run(programs)).map(({ job }) => job.priority)).toEqual([3, 2, 1, 0, -1]);
  });

  test("can be divided without rounding errors", () => {
    const world = run(times(40, () => task([sleep(100)], { cpus: 0, resources: { gpu: 0.05 } })));
    expect(effectsOf(world, "run")[0]!.jobs).toHaveLength(20);
  });
});

describe("in a full store", () => {
  test.each([1, 2])("producers that come first do not starve their consumers, with %d slots", slots => {
    const producers = times(7, () => task([compute(1)], {}, { bytes: 10 }));
    const consumers = times(7, i => task([compute(1)], {}, { needs: [i] }));
    const world = run([...producers, ...consumers], { slots, storeBytes: 20 });
    expect(outcomesOf(world)).toEqual(times(14, () => "done"));
  });

  test.each([Infinity, 12])(
    "a worker whose results all wait for space is sent their consumers, up to its limit of %d tasks",
    maxTasksPerWorker => {
      const producers = times(20, () => task([compute(1)], {}, { bytes: 10 }));
      const consumers = times(20, i => task([sleep(30)], {}, { needs: [i] }));
      const world = run([...producers, ...consumers], { storeBytes: 10, maxTasksPerWorker });
      expect(outcomesOf(world)).toEqual(times(40, () => "done"));
      expect(loadsOf(world)[0]).toBeLessThanOrEqual(maxTasksPerWorker);
    },
  );

  test("a worker is not sent consumers that need a different version of the code", () => {
    const programs = [task([]), task([], {}, { bytes: 10, file: "v1", at: 100 }), task([sleep(500)], {}, { at: 150 })];
    const world = run([...programs, task([], {}, { needs: [0], at: 200 })], {
      storeBytes: 10,
      incidents: [incident(0, "fill", 0, 900)],
    });
    expect(outcomesOf(world)).toEqual(times(4, () => "done"));
  });
});
