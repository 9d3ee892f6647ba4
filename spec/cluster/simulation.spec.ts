/**
 * The state machines of the scheduler, the task queue and lineage in simulated clusters. Each schedule checks that:
 * 1. a task that is not idempotent starts again only after an error that it retries;
 * 2. every task ends in bounded time, and fails only for a documented reason that has occurred;
 * 3. results equal those of a sequential run;
 * 4. slots, resources and bytes stay within their budgets;
 * 5. nothing is left behind on any node or in Redis;
 * 6. a task runs the version of the code that its submitter has;
 * 7. between faults, no node idles while a task that it could run waits, and nothing else is late (progress.ts);
 * 8. between faults, tasks run near their arguments and in order (placement.ts);
 * 9. the numbers of messages and timers are bounded (traffic.ts), and outdated events change nothing (outdated.ts);
 * 10. a call of an actor starts at most once and in its caller's order, and fails only if it may have started or the
 *     actor is over (actor.ts).
 *
 * A failure prints its seed and a trace. `simulate(seed)` repeats it.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { handle } from "../../src/cluster/tasks/state-machine/machine.ts";
import { resourceStream, TRANSITIONS } from "../../src/cluster/tasks/state-machine/state.ts";
import { scaled } from "../support/long.ts";
import { fixedSeed } from "../support/random.ts";
import { combine } from "../tasks/simulator/scenario.ts";
import { Cluster, type Plant, simulate } from "./simulator/cluster.ts";
import {
  BREAKAGES,
  INCIDENTS,
  type Incident,
  ISOLATING_DEFECTS,
  type NodeSetup,
  type Scenario,
} from "./simulator/scenario.ts";
import { type ActorSketch, actorFrom, incident, node, type Sketch, scenarioFrom, times } from "./simulator/sketch.ts";

// All time here is virtual, and the checks bound it.
setDefaultTimeout(1_200_000);

const SCHEDULES = scaled(40, 3000);

const ACTOR_SCHEDULES = scaled(25, 2000);

/** Every run has the same schedules. To explore others, set `PLASMID_FUZZ_SEED` to another first seed. */
const FIRST_SEED = fixedSeed(0);

const TWO = [node(), node()];
const THREE = [node(), node(), node()];
const GPU = { resources: { gpu: 1 } };
const IDEMPOTENT = { idempotent: true, retries: 1 };
const SLOW: Sketch = { ms: 700 };
const INSTANT: Sketch = { bytes: 0, steps: [{ type: "compute", ms: 0 }] };

/** What has occurred in all schedules so far. */
const covered = new Set<string>();

/** Runs a fixed schedule. Times count from the submission of the first tasks. */
function run(nodes: NodeSetup[], sketches: Sketch[], incidents: Incident[] = [], change: Partial<Scenario> = {}) {
  const cluster = simulate(1, { change: { ...scenarioFrom(nodes, sketches, incidents), ...change } });
  const { topLevel, seen, traffic } = cluster;
  for (const name of seen) covered.add(name);
  const zero = topLevel[0]!.submittedAt;
  const runs = topLevel.flatMap(({ runs, program }) => runs.map(run => ({ ...run, id: program.id })));
  return {
    seen,
    counts: traffic.counts,
    maxOffers: traffic.maxOffers,
    results: topLevel.map(task => task.home.entryOf(task).result),
    failures: topLevel.map(({ failure }) => failure),
    /** For each task, the nodes of its attempts. */
    places: topLevel.map(({ runs }) => runs.map(({ node }) => node.id).join("")),
    /** The IDs of the tasks in the order of their starts. */
    order: runs.sort((a, b) => a.at - b.at).map(({ id }) => id),
    starts: topLevel.map(({ runs }) => (runs.at(-1)?.at ?? Infinity) - zero),
    ends: topLevel.map(({ endedAt }) => endedAt - zero),
    maxGuests: cluster.nodes.map(({ maxGuests }) => maxGuests),
    offAt: cluster.nodes.map(({ offAt }) => offAt - zero),
  };
}

const countOf = (places: readonly string[], place: string) => places.filter(other => other === place).length;

describe("placement", () => {
  test.each<[number, number, Sketch["options"]]>([
    [5, 120, {}],
    [50, 36, {}],
    [300, 12, { resources: { gpu: 0.5 } }],
    [300, 9, { cpus: 2 }],
    [300, 9, { cpus: 0, ...GPU }],
  ])("tasks of %d ms use all nodes: %d with %j", (ms, count, options) => {
    const nodes = [0, 1, 2].map(() => node({ slots: 2, ...GPU }));
    const { places } = run(nodes, times(count, { ms, bytes: 0, options }));
    for (const id of "ABC") expect(countOf(places, id)).toBeGreaterThanOrEqual(count / 6);
  });

  test("tasks that are shorter than a round trip stay with their owner", () => {
    const { places } = run(TWO, times(200, { bytes: 0, steps: [{ type: "compute", ms: 0.2 }] }), [], {
      latencyMs: 0.1,
    });
    // The scheduler takes a worker for slow if a report is late, until the next one.
    expect(countOf(places, "B")).toBeLessThanOrEqual(2);
  });

  describe("four nodes of four workers reach 0.9 of the ideal rate", () => {
    const NODES = times<NodeSetup>(4, node({ slots: 4 }));
    const STEPS = 6;
    const MS = 30;
    const row = (needsOf: (i: number) => number[]) =>
      Array.from({ length: 16 }, (_, i) => ({ ms: MS, bytes: 0, needs: needsOf(i) }));

    test.each<[string, (i: number) => number[]]>([
      ["independent tasks", () => []],
      ["pipelines", i => [i]],
      ["a stencil", i => [i - 1, i, i + 1].filter(other => other >= 0 && other < 16)],
      ["a butterfly", i => [i, i ^ 8]],
    ])("with %s", (_, inputsOf) => {
      const sketches = Array.from({ length: STEPS }, (_, step) =>
        row(i => (step === 0 ? [] : inputsOf(i).map(input => 16 * (step - 1) + input))),
      );
      const { ends } = run(NODES, sketches.flat(), [], { latencyMs: 0.1 });
      expect((STEPS * MS) / Math.max(...ends)).toBeGreaterThan(0.9);
    });
  });

  test.each([0, 1])(
    "a task leaves its busy node %d once it has waited as long as its arguments take to transfer",
    near => {
      const busy = [0, 1].map(owner => ({ owner, near: owner, ms: 3000, at: owner === near ? 300 : 10 }));
      const sketches = [...times(2, { near, bytes: 95 }), ...busy, { needs: [0, 1], at: 400 }];
      const { places, starts } = run(THREE, sketches);
      expect(places[4]).toBe("C");
      expect(starts[4]! - 390).toBeWithin(190, near === 0 ? 350 : 900);
    },
  );

  test.each([
    ["its owner", [250, 1500, 1500]],
    ["a third node", [1500, 1500, 250]],
  ])("a task that waits in the queue of a busy node moves when %s becomes idle", (_, durations) => {
    const busy = durations.map((ms, owner) => ({ ms, owner, near: owner, at: 200 }));
    const { starts } = run(THREE, [{ near: 1 }, ...busy, { needs: [0], at: 300 }]);
    expect(starts[4]).toBeWithin(550, 750);
  });

  test.each<Sketch["options"]>([{}, { cpus: 2 }, GPU])("a busy node does not starve remote tasks with %j", options => {
    const own = times(40, { owner: 1, near: 1, ms: 70 });
    const nodes = [node(), node({ slots: 2, ...GPU })];
    const { starts, maxGuests } = run(nodes, [...own, ...times(3, { near: 1, options, at: 100 })]);
    expect(starts[40]).toBeWithin(140, 330);
    expect(starts[42]).toBeLessThan(800);
    expect(maxGuests[1]).toBe(options?.cpus || options?.resources ? 1 : 2);
  });

  test.each<Sketch>([{ isStream: true }, { options: { cpus: 0 } }])(
    "guests with %j do not use up their owner's turn",
    waiting => {
      const first = { ...waiting, near: 1, ms: 1, children: [{ ms: 1500, near: 0 }] };
      const own = times(20, { owner: 1, near: 1, ms: 70, at: 100 });
      expect(run(TWO, [first, ...own, { near: 1, at: 200 }]).starts[21]).toBeLessThan(450);
    },
  );

  test.each([
    ["could move", false, 2100],
    ["are pinned", true, 5000],
  ])("a task is not starved while all nodes have long tasks of their own that %s", (_, isPinned, maxMs) => {
    const own = [0, 1].flatMap(owner => times(7, { owner, near: isPinned ? owner : undefined, ms: 900, at: 200 }));
    const { starts, places } = run(TWO, [{ near: 1 }, ...own, { needs: [0], at: 300 }]);
    expect(places[15]).toBe("B");
    expect(starts[15]).toBeLessThan(maxMs);
  });

  test("a pinned task stays in the queue of its busy node", () => {
    const { seen } = run(TWO, [{ owner: 1, ms: 900 }, { near: 1 }]);
    expect(seen).not.toContain("message unstarted");
  });

  test("a task moves while one worker has short tasks and another a long one", () => {
    const sketches = [SLOW, ...times(150, { bytes: 0, steps: [{ type: "compute", ms: 0.4 }] })];
    expect(run([node({ slots: 2 }), node()], sketches, [], { latencyMs: 0.1 }).places).toContain("B");
  });

  test("a task that needs many slots is not starved by guest tasks that need few", () => {
    const narrow = Array.from({ length: 16 }, (_, i) => ({ near: 1, ms: i === 0 ? 150 : 300 }));
    const { starts } = run([node(), node({ slots: 2 })], [...narrow, { options: { cpus: 2 }, at: 100 }]);
    expect(starts[16]).toBeLessThan(800);
  });

  test("a task stays with its arguments while their node's slots are only reserved for another group", () => {
    const sketches = [
      { near: 1, bytes: 1 },
      { near: 0, ms: 900 },
      { needs: [0], at: 400 },
      { near: 1, at: 400, options: { priority: 1 } },
    ];
    const nodes = [node({ slots: 2 }), node({ slots: 2 })];
    expect(run(nodes, sketches, [], { latencyMs: 8 }).places[2]).toBe("B");
  });

  test("a node bids for no more than it can start", () => {
    const nodes = [node(), node({ slots: 3, ...GPU }), node()];
    const reserved = (sketch: Sketch) => {
      const sketches = [0, 2].flatMap(owner => times(4, { ...sketch, owner, near: 1, ms: 150 }));
      return run(nodes, sketches).maxGuests[1];
    };
    const options = [{}, { cpus: 2 }, { resources: { gpu: 0.5 } }, { cpus: 0, ...GPU }, { cpus: 0 }];
    expect(options.map(options => reserved({ options }))).toEqual([3, 1, 2, 1, 8]);
  });

  test("`near` does not pin tasks if its node lacks what they need", () => {
    const sketches = times(2, { near: 2, options: GPU, ms: 300 });
    expect(run([node(GPU), node(GPU), node()], sketches).places).toEqual(["A", "B"]);
    const retried = { near: 0, options: { ...GPU, ...IDEMPOTENT }, throws: 1 };
    expect(run([node(), node(GPU), node(GPU)], [retried]).places[0]).toMatch(/^(BC|CB)$/);
  });

  test.each<[string, Sketch["options"], string]>([
    ["is kept for a wide task", { cpus: 2 }, "A"],
    ["is of no use to a task that waits for a resource", GPU, "B"],
  ])("a free slot %s", (_, options, place) => {
    const own = [GPU, options].map(options => ({ owner: 1, ms: 600, options }));
    const sketches = [...own, ...times(2, { ms: 300, at: 100 })];
    expect(run([node(), node({ slots: 2, ...GPU })], sketches).places[3]).toBe(place);
  });

  test("a task that takes no slot moves to a free resource on a busy node", () => {
    const sketches = [{ owner: 1, ms: 600 }, ...times(2, { ms: 300, options: { cpus: 0, ...GPU } })];
    expect(run([node(GPU), node(GPU)], sketches).starts[2]).toBeLessThan(150);
  });

  test("a node takes back only as many tasks as it has slots for", () => {
    const waiting = [{}, GPU].map(options => ({ needs: [0], options, at: 400 }));
    const sketches = [{ near: 1, bytes: 1 }, { near: 0, ms: 600 }, { near: 1, ms: 900, at: 200 }, ...waiting];
    expect(run([node(GPU), node(GPU)], sketches).places.slice(3)).toEqual(["A", "A"]);
  });

  describe("while a node lacks space", () => {
    const NODES = [node({ slots: 3 }), node()];
    const readers = (near?: number) => [0, 1].map(index => ({ needs: [index], near, ms: 900, at: 300 }));

    test("it passes on the tasks that wait for space", () => {
      expect(run(NODES, [...times(2, { near: 0, bytes: 60 }), ...readers()]).places.slice(2)).toEqual(["A", "B"]);
    });

    test("it bids for no tasks", () => {
      const sketches = [...times(2, { near: 0, bytes: 60 }), ...readers(0), { owner: 1, near: 0, at: 500 }];
      expect(run(NODES, sketches).starts[4]).toBeGreaterThan(1150);
    });

    test.each([
      ["its limit on input bytes is used up", readers(0), []],
      ["its store is full", readers(0).slice(1), [incident(250, "fullStore", 0, 2000)]],
    ])("it takes no tasks back: %s", (_, waiting, incidents) => {
      const inputs = [60, 60, 1].map(bytes => ({ near: 1, bytes }));
      const sketches = [...inputs, ...waiting, { near: 1, ms: 500, at: 300 }, { needs: [2], at: 400 }];
      expect(run(NODES, sketches, incidents).places.at(-1)).toBe("B");
    });
  });

  test.each<[string, Partial<NodeSetup>, Partial<NodeSetup>, boolean]>([
    ["an owner without the resource", {}, {}, true],
    ["an owner with the resource", GPU, {}, true],
    ["a node that has too little", {}, { resources: { gpu: 0.5 } }, false],
  ])("all eligible nodes get tasks even if they outnumber a group's offers, with %s", (_, owner, other, isShared) => {
    const nodes = [node(owner), node(other), ...Array.from({ length: 33 }, () => node(GPU))];
    const { places, seen, starts } = run(nodes, times(33, { options: GPU, ms: 250, bytes: 0 }));
    expect([new Set(places).size, seen.has("stream resource")]).toEqual([33, isShared]);
    expect(Math.max(...starts)).toBeLessThan(200);
  });
});

describe("order", () => {
  /** A node's first bid only tests the connection. */
  const CONTACTS = [0, 2].map(owner => ({ near: 1, owner, ms: owner === 0 ? 300 : 0, at: 100 - 45 * owner }));

  test("clients take turns", () => {
    const sketches = [1, 2].flatMap(client => times(3, { near: 1, client }));
    expect(run(TWO, sketches).order).toEqual([1, 4, 2, 5, 3, 6]);
  });

  test("owners take turns", () => {
    const sketches = [0, 2].flatMap(owner => times(3, { near: 1, owner, at: 200 + owner }));
    expect(run(THREE, [...CONTACTS, ...sketches]).order.slice(2)).toEqual([3, 6, 4, 7, 5, 8]);
  });

  test.each([0, 2])("a node runs the tasks of all owners by priority (node %d owns the highest)", first => {
    const sketches = [0, 1, 2, 3].map(priority => ({
      near: 1,
      owner: priority % 2 === 1 ? first : 2 - first,
      at: 200 + 20 * priority,
      options: { priority },
    }));
    expect(run(THREE, [...CONTACTS, ...sketches]).order.slice(2)).toEqual([6, 5, 4, 3]);
  });

  test("a node takes the tasks that only it can run before those that any node could run", () => {
    const sketches = [{ near: 0, ms: 1000 }, ...times(2, { ms: 300 }), { near: 1, at: 200 }];
    expect(run(TWO, sketches).order).toEqual([1, 2, 4, 3]);
  });

  test("prefetched tasks keep their order when they are returned to their owner", () => {
    const sketches = [...times(20, INSTANT), SLOW, ...times(20, INSTANT)].map(one => ({ ...one, near: 1 }));
    const { order, seen } = run(TWO, sketches);
    expect(order).toEqual(order.toSorted((a, b) => a - b));
    expect(seen).toContain("message unstarted");
  });

  test("tasks that a node refuses return to the front of the queue, in order", () => {
    const { order } = run([node(), node({ slots: 3, version: 0 })], times(6, { module: "b", ms: 100 }));
    expect(order).toEqual([1, 2, 3, 4, 5, 6]);
  });

  describe.each<Sketch["stalls"]>(["locating", "arriving"])("a task that is %s", stalls => {
    const NODES = [node(), node({ slots: 6 })];
    const later = [{ stalls }, {}, {}, { client: 2 }].map(one => ({ ...one, near: 1, at: 260 }));
    const sketches = [{ near: 1, ms: 1500 }, ...later];

    test("delays its client's later tasks by 1 s", () => {
      const { starts } = run(NODES, sketches);
      expect(starts[2]).toBeWithin(1250, 1350);
      expect(starts[4]).toBeLessThan(350);
    });

    test("stops delaying other tasks once it is cancelled", () => {
      const { starts } = run(NODES, sketches, [incident(400, "cancel", 0, 0, 2), incident(500, "cancel", 0, 0, 1)]);
      expect(starts[3]).toBeWithin(490, 600);
    });
  });

  test("a guest task whose argument list is delayed keeps its slot for 1 s", () => {
    const { starts } = run(TWO, [
      { near: 1, stalls: "arriving" },
      { near: 0, ms: 3000 },
      { client: 2, at: 100 },
    ]);
    expect(starts[2]).toBeWithin(1000, 1120);
  });
});

describe("cost", () => {
  test.each<[number, number, Sketch["options"], number, number]>([
    [0, 200, {}, 190, 32],
    [0, 100, GPU, 260, 37],
    [3, 40, {}, 400, 65],
  ])("round trips do not slow down tasks of %d ms: %d with %j", (ms, count, options, maxMs, maxBatches) => {
    const sketch: Sketch = { near: 1, options, bytes: 0, steps: [{ type: "compute", ms }] };
    const { ends, counts, maxGuests } = run([node(), node(GPU)], times(count, sketch));
    expect(ends.at(-1)).toBeLessThan(maxMs);
    expect(counts.send).toBeLessThan(maxBatches);
    if (ms > 0) expect(maxGuests[1]).toBeLessThanOrEqual(4);
  });

  test("a node that runs tasks for another node starts the next one without a pause", () => {
    expect(countOf(run(TWO, times(24, { ms: 10, bytes: 0 }), [], { latencyMs: 0.1 }).places, "B")).toBeGreaterThan(9);
  });

  test("idle nodes share one stream, even beside nodes that take no tasks", () => {
    const nodes = [...THREE, node({ defect: "noWorkers" })];
    const sketches = [{ owner: 2 }, ...times(2, { at: 1500 })];
    expect(run(nodes, sketches, [incident(100, "drain", 2, 2000)]).seen).not.toContain("stream node");
  });

  test("tasks with many different requirements have a bounded number of offers", () => {
    const sketches = Array.from({ length: 20 }, (_, i) => ({ ms: 20, options: { resources: { gpu: 1 - i / 100 } } }));
    expect(run([node(GPU), node(GPU)], sketches).maxOffers).toBe(16);
  });

  test("a task's large console output is split into batches", () => {
    expect(run(TWO, [{ near: 1, prints: 2100 }]).results).toEqual([1]);
  });

  test("a task that has a free slot where it was submitted causes no messages", () => {
    expect(run([node({ slots: 2 }), node()], [{ ms: 3 }, SLOW]).counts).toMatchObject({ send: 0, post: 0 });
  });

  test("a long task on another node costs only heartbeats", () => {
    const { counts } = run(TWO, [{ near: 1, ms: 10_000 }]);
    expect(counts.send).toBeWithin(70, 100);
    expect(counts.setTick).toBeLessThan(500);
  });

  test("tasks that are queued for a busy node cause one offer every 2 s", () => {
    const { counts } = run(THREE, [
      ...[0, 1, 2].map(near => ({ near, ms: 5000 })),
      ...times(5, { near: 1 }),
      ...times(5, {}),
    ]);
    expect(counts.post).toBeLessThan(24);
    expect(counts.send).toBeLessThan(150);
  });

  test("queued tasks that any node could run cause no messages while all nodes are busy", () => {
    const { counts } = run(TWO, [{ ms: 4200 }, { owner: 1, ms: 4300 }, {}], [], { latencyMs: 0.1 });
    expect(counts.send).toBeLessThanOrEqual(2);
  });

  test("requests to a node that does not answer back off", () => {
    const { counts } = run(TWO, [{ near: 1, ms: 1000 }], [incident(200, "crash", 1, 9000)]);
    expect(counts.send).toBeLessThan(30);
  });
});

describe("a broken node", () => {
  const cases = BREAKAGES.flatMap(breakage => [0, 1].map(broken => [breakage, broken] as const));
  test.each(cases)("that %s as node %d fails no task that has a retry", (breakage, broken) => {
    const nodes = THREE.with(broken, node({ breakage }));
    const { results, places } = run(nodes, times(9, { options: IDEMPOTENT, at: 0 }));
    expect(results).not.toContain("failure");
    if (breakage !== "failsToStart") expect(places.join()).toMatch(broken === 0 ? /A[BC]/ : /B[AC]/);
  });

  test("is used for a retry only if the task is pinned to it, or has failed as often elsewhere", () => {
    const nodes = [0, 1].map(() => node({ breakage: "throws" }));
    const options = { idempotent: true, retries: 3 };
    expect(run(nodes, [{ options }]).places[0]).toMatch(/^AB(AB|BA)$/);
    expect(run(nodes, [{ options, near: 1 }]).places).toEqual(["BBBB"]);
  });

  test.each([
    [1, 1, "AB"],
    [2, 1, "AAB"],
    [2, 2, "AAB"],
  ])("gets a retry after 10 s unless it is the task's last one (retries: %d, cpus: %d)", (retries, cpus, places) => {
    const sketches = [
      { owner: 1, near: 1, ms: 11_500, options: { cpus } },
      { options: { idempotent: true, retries, cpus } },
    ];
    const nodes = [node({ slots: cpus, breakage: "throws" }), node({ slots: cpus })];
    expect(run(nodes, sketches).places[1]).toBe(places);
  });

  test("gets one of several retries after 10 s if the other node's resource stays in use", () => {
    const sketches = [
      { owner: 1, near: 1, ms: 11_500, options: GPU },
      { options: { idempotent: true, retries: 2, ...GPU } },
    ];
    expect(run([node({ ...GPU, breakage: "throws" }), node(GPU)], sketches).places[1]).toBe("AAB");
  });

  test("gets the retry at once if the others take no tasks", () => {
    const sketches = [{ owner: 1 }, { throws: 1, options: IDEMPOTENT, at: 1500 }];
    const { places, ends } = run(TWO, sketches, [incident(100, "drain", 1, 5000)]);
    expect([places[1], ends[1]! < 2000]).toEqual(["AA", true]);
  });

  test("gives back a generator that has not yielded", () => {
    const sketches = [
      { near: 0, ms: 150 },
      { isStream: true, throws: 1, ms: 200, options: { retries: 1 } },
    ];
    expect(run(TWO, sketches).places[1]).toBe("BA");
  });
});

describe("a node that is silent", () => {
  const CUT = [incident(200, "partition", 1, 45_000)];
  const ENDLESS: Sketch = { near: 1, ms: Infinity };

  test("loses its tasks after 30 s, stops them, and works again once it answers", () => {
    const sketches = [ENDLESS, { options: GPU, at: 33_000 }, { options: GPU, at: 60_000 }];
    const { failures, ends, places } = run([node(), node(GPU)], sketches, CUT);
    expect(failures[0]).toBe('node B stopped answering while it ran task "task1"');
    expect(ends[0]).toBeWithin(30_000, 31_500);
    expect(failures[1]).toStartWith("Node B cannot run it: it and this node cannot reach each other.");
    expect(places[2]).toBe("B");
  });

  test("gets no new tasks after 5 s, and gets the tasks that only it can run as soon as it responds again", () => {
    const sketches = [
      { near: 1, ms: 500 },
      { near: 1, at: 300 },
      { options: GPU, at: 300 },
    ];
    const { places, starts } = run([node(), node(GPU)], sketches, [incident(200, "shortPause", 1, 8000)]);
    expect(places).toEqual(["B", "A", "B"]);
    expect(starts[1]).toBeWithin(5000, 6500);
    expect(starts[2]).toBeWithin(8190, 8800);
  });

  test("is noticed even if it has no task yet", () => {
    const { places, starts } = run(TWO, [{ near: 1 }], [incident(0, "partition", 1, 45_000)]);
    expect(places).toEqual(["A"]);
    expect(starts[0]).toBeWithin(6900, 8500);
  });

  test("delays a cancellation for 5 s, and a timeout for no longer than the timeout itself", () => {
    const sketches = [ENDLESS, { ...ENDLESS, options: { timeoutMs: 8000 } }, { near: 1, ms: 1000 }];
    const incidents = [incident(200, "shortPause", 1, 9800), incident(300, "cancel", 0)];
    const { ends, results } = run([node(), node({ slots: 3 })], sketches, incidents);
    expect(ends[0]).toBeWithin(5000, 6500);
    expect(ends[1]).toBeWithin(8000, 9500);
    expect(results).toEqual(["failure", "failure", 3]);
  });

  test.each<Incident["type"]>(["kill", "longPause"])("loses its tasks when it is expelled after a %s", type => {
    const { failures, ends } = run(TWO, [ENDLESS], [incident(200, type, 1, 15_000)]);
    expect(failures).toEqual(['node B has left while it ran task "task1"']);
    expect(ends[0]).toBeWithin(10_000, 12_500);
  });

  test("has its running tasks reported as lost as soon as its restarted server joins", () => {
    const sketches = [ENDLESS, { options: GPU, at: 300 }];
    const { failures, ends, starts } = run([node(), node(GPU)], sketches, [incident(200, "crash", 1, 7000)]);
    expect(failures[0]).toBe('node B was restarted or cut off while it ran task "task1"');
    expect(ends[0]).toBeWithin(7190, 8300);
    expect(starts[1]).toBeWithin(7190, 8400);
  });

  test.each<Incident["type"]>(["kill", "crash"])("leaves no task running elsewhere after a %s", type => {
    expect(run(TWO, [ENDLESS], [incident(200, type, 0, 300)]).places).toEqual(["B"]);
  });
});

describe("cancellation on another node", () => {
  const cancels = (...times: number[]) => times.map(at => incident(at, "cancel", 0));

  test("aborts the signal, and stops the task by force only the second time", () => {
    expect(run(TWO, [{ near: 1, ms: 5000, obeys: true }], cancels(200)).ends[0]).toBeLessThan(250);
    expect(run(TWO, [{ near: 1, ms: 5000 }], cancels(200)).results).toEqual([1]);
    expect(run(TWO, [{ near: 1, ms: Infinity }], cancels(200, 400)).ends[0]).toBeWithin(390, 450);
  });

  test.each<[string, Sketch]>([
    ["being located", { stalls: "locating" }],
    ["on its way", { stalls: "arriving" }],
    ["waiting for an argument", { needs: [0] }],
    ["waiting for a slot", { options: { cpus: 2 }, at: 100 }],
  ])("ends a task that is %s at once", (_, sketch) => {
    const sketches = [SLOW, sketch].map(one => ({ ...one, near: 1 }));
    const { places, ends } = run([node(), node({ slots: 2 })], sketches, [incident(200, "cancel", 0, 0, 1)]);
    expect(places[1]).toBe("");
    expect(ends[1]).toBeLessThan(250);
  });
});

describe("a draining node", () => {
  test("finishes its running task, returns the others, and leaves", () => {
    const sketches = [{ near: 1, ms: 2000 }, ...times(3, { near: 1, options: { cpus: 2 } }), { near: 1, at: 1500 }];
    const { places, offAt, ends } = run([node({ slots: 2 }), node({ slots: 2 })], sketches, [
      incident(200, "drain", 1, 9000),
    ]);
    expect(places).toEqual(["B", "A", "A", "A", "A"]);
    expect(ends[3]).toBeLessThan(1500);
    expect(offAt[1]).toBeWithin(2000, 2150);
  });

  test("starts no task that is granted as the drain begins", () => {
    for (let at = 10; at < 70; at += 3) {
      const { places, starts } = run(TWO, [{ near: 1 }], [incident(at, "drain", 1, 3000)]);
      if (places[0] === "B") expect(starts[0]).toBeLessThan(at - 9);
    }
  });

  test("does not make the others forget an offer when it leaves", () => {
    const sketches = [
      { near: 1, ms: 1500 },
      { near: 1, options: GPU, at: 100 },
    ];
    expect(run([node(), node(GPU), node()], sketches, [incident(200, "drain", 2, 3000)]).starts[1]).toBeLessThan(1650);
  });

  test("does not make the others miss an offer", () => {
    const sketches = [{ owner: 1 }, ...times(2, { ms: 400, at: 6000 })];
    expect(run(THREE, sketches, [incident(100, "drain", 1, 7000)]).places).toEqual(["B", "A", "C"]);
  });

  test("runs an interrupted task again only if that is idempotent, without using a retry", () => {
    const sketches = [{ idempotent: true }, {}].map(options => ({ near: 1, ms: 1000, options }));
    const incidents = [incident(200, "restart", 1, 50)];
    const { results, failures } = run([node(), node({ slots: 2 })], sketches, incidents, { shutdownMs: 20 });
    expect([results[0], failures[1]]).toEqual([1, 'node B was stopped while it ran task "task2"']);
  });
});

describe("a task that no node can take", () => {
  const NEEDY: Sketch = { options: GPU, at: 2000 };
  const NODES = [node(), node(GPU)];

  test("fails at once, with what it needs", () => {
    const sketches = [{ options: { cpus: 2, ...GPU } }, { options: GPU }, { module: "b", version: 2 }];
    const { failures, ends, counts } = run(TWO, sketches);
    expect(failures[0]).toStartWith('Task "task1" needs 2 workers and 1 of "gpu", which no live node has. Check');
    expect(failures[1]).toStartWith('Task "task2" needs 1 of "gpu", which no live node has.');
    expect(failures[2]).toStartWith(
      'Node B cannot run it: it lacks this version of the code. Task "task3" needs version 2 of b,',
    );
    expect(Math.max(...ends)).toBeLessThan(100);
    expect(counts.list).toBeLessThanOrEqual(2);
  });

  test("fails with an error that explains why each of three nodes with the required resource cannot run it", () => {
    const others = [{}, { defect: "noWorkers" }, { defect: "wrongSecret" }, { version: 0 }, { version: 2 }] as const;
    const nodes = [node(), ...others.map((change, index) => node({ ...(index > 0 && GPU), ...change }))];
    expect(run(nodes, [{ ...NEEDY, module: "b" }]).failures).toEqual([
      "Node C cannot run it: it was started without --workers. Node D cannot run it: it has another secret. " +
        'Node E cannot run it: it lacks this version of the code. Task "task1" needs 1 of "gpu", which no other live node has.',
    ]);
  });

  test("fails with the reason if its own node cannot exchange tasks, or has the task's code only as a bundle", () => {
    const { failures, ends } = run(NODES, [NEEDY], [incident(0, "missingAcl", 0, 5000)]);
    expect(failures[0]).toContain("this node exchanges no tasks, because the ACL lacks commands");
    expect(ends[0]).toBeLessThan(10);
    const parent = { module: "b", near: 1, children: [{ module: "b", options: GPU }] };
    expect(run([node(GPU), node({ version: 2, allowsCode: true })], [parent]).results).toEqual(["failure"]);
  });

  test.each([
    [incident(0, "drain", 1, 5000), "node B"],
    [incident(0, "redisOutage", 1, 5000), "the cluster directory"],
  ])("waits during %j until its timeout", (trouble, what) => {
    const sketches = [{ ...NEEDY, options: { ...GPU, timeoutMs: 1000 } }, NEEDY, { owner: 1, at: 2000 }];
    const { failures, ends, results } = run(NODES, sketches, [trouble]);
    expect(failures[0]).toBe(`task "task1" needs 1 of "gpu", and waited 1000 ms for ${what} to come back`);
    expect(ends[0]).toBeWithin(1000, 1600);
    expect(results[1]).toBe(2);
  });

  test("waits for 10 minutes at most", () => {
    const { failures, ends } = run(NODES, [NEEDY, { owner: 1 }], [incident(100, "drain", 1, 605_000)]);
    expect(failures[0]).toContain("waited 600000 ms for node B");
    expect(ends[0]).toBeWithin(600_000, 600_600);
  });

  test("waits for nodes to register again after an outage of Redis", () => {
    const { ends } = run(TWO, [NEEDY], [incident(0, "redisOutage", 0, 3000)]);
    expect(ends[0]).toBeWithin(11_000, 12_000);
  });

  test("waits for a node to join if the cluster can scale up", () => {
    const sketches = [
      { at: 13_000 },
      { at: 13_000, options: { ...GPU, timeoutMs: 1000 } },
      { at: 13_000, options: { cpus: 2 } },
    ];
    const { results, ends } = run(
      NODES,
      sketches.map(one => ({ ...NEEDY, ...one })),
      [incident(0, "crash", 1, 15_000)],
      { scaleUpMs: 4000 },
    );
    expect(results).toEqual([1, "failure", "failure"]);
    expect(ends[1]).toBeWithin(1000, 1600);
    expect(ends[2]).toBeWithin(4000, 4600);
  });

  test("fails after three attempts if the only node for it cannot fetch its argument", () => {
    const sketches = [{ near: 1 }, { options: GPU, needs: [0] }];
    const { failures, ends } = run([node(), node(), node(GPU)], sketches, [incident(0, "partition", 2, 90_000, 1)]);
    expect(failures[1]).toStartWith('node C could not fetch the arguments of task "task2"');
    expect(ends[1]).toBeWithin(45_000, 70_000);
  });
});

describe("versions", () => {
  test("a node that refuses one version of a module still runs another", () => {
    const sketches = [1, 2, 1].map(version => ({ module: "b", version, near: 1 }));
    expect(run([node(), node({ version: 2 })], sketches).places).toEqual(["A", "B", "A"]);
  });

  test("a node that has refused a module is asked again after 10 s", () => {
    const sketches = [10, 9000, 11_000].map(at => ({ module: "b", near: 1, at }));
    const { places } = run([node(), node({ version: 0 })], sketches, [incident(500, "deploy", 1)]);
    expect(places).toEqual(["A", "A", "B"]);
  });

  test("a task that an idle node cannot run does not keep other tasks from that node", () => {
    const sketches = [...times(3, { module: "b", ms: 300 }), { at: 100 }];
    expect(run([node(), node({ version: 0 })], sketches).places).toEqual(["A", "A", "A", "B"]);
  });
});

describe("schedules that are rare among the random ones", () => {
  test("a lost result is recomputed after its lost argument", () => {
    const first = { near: 1, options: IDEMPOTENT };
    const { results, seen } = run(
      [node(), node()],
      [first, { ...first, needs: [0] }, SLOW],
      [incident(400, "kill", 1)],
    );
    expect(results).toEqual([1, combine(2, 1), 3]);
    expect(seen).toContain("recomputed recursively");
  });

  test("a stopping node returns a task that waits in its queue", () => {
    const { results, seen } = run(
      [node(), node()],
      [{ ...SLOW, owner: 1 }, { near: 1 }],
      [incident(300, "restart", 1, 50)],
    );
    expect(results).toEqual([1, 2]);
    expect(seen).toContain("message unstarted");
  });

  test.each([1, 10])("a task finds a node that has returned %d ms earlier, before the next renewal", ms => {
    const sketch = { options: { resources: { gpu: 1 } }, at: 15_010 + ms };
    expect(run([node(), node(GPU)], [sketch], [incident(10, "longPause", 1, 15_000)]).results).toEqual([1]);
  });

  test("a lost result fails if its lineage has been dropped", () => {
    const change = scenarioFrom(TWO, [{ near: 1, options: IDEMPOTENT }, SLOW], [incident(400, "kill", 1)]);
    expect(simulate(1, { change: { ...change, lineageBytes: 1 }, seen: covered }).seen).toContain("loss dropped");
  });

  test("a task survives its owner's restart, unless its client resubmits it or it was running on the owner", () => {
    const sketches = [{ near: 1 }, { near: 1, options: IDEMPOTENT }, { near: 0 }].map(one => ({ ...one, ms: 6000 }));
    expect(run([node(), node({ slots: 2 })], sketches, [incident(200, "restart", 0, 50)]).results).toEqual([
      1,
      2,
      "failure",
    ]);
  });

  test("a server stops while a subtask waits for another node", () => {
    const sketches = [
      { owner: 1, near: 1, ms: 900 },
      { near: 0, children: times(2, { near: 1 }) },
    ];
    expect(run(TWO, sketches, [incident(300, "restart", 0, 50)], { shutdownMs: 20 }).results).toEqual([1, "failure"]);
  });

  test("a task that waits for a lost argument leaves its resource to the task that computes it again", () => {
    const options = { ...IDEMPOTENT, ...GPU };
    const sketches = [{ near: 1, options }, { ms: 1000 }, { near: 2, options, needs: [0], at: 400 }];
    const { results, seen } = run([node(), node(GPU), node(GPU)], sketches, [incident(420, "kill", 1)]);
    expect(results).toEqual([1, 2, combine(3, 1)]);
    expect(seen).toContain("input lost");
  });

  test("a node returns a task whose argument it cannot reach", () => {
    const sketches = [{ near: 1 }, { near: 2, needs: [0] }];
    const { results, seen } = run([node(), node(), node()], sketches, [incident(0, "partition", 2, 45_000, 1)]);
    expect(results).toEqual([1, combine(2, 1)]);
    expect(seen).toContain("message unfetched");
  });
});

describe("faults that the simulator has found", () => {
  test("a task is not granted to a node that can bid for it but not receive it", () => {
    expect(run([node(), node({ defect: "unreachable" })], [{ near: 1 }]).results).toEqual([1]);
    expect(run(TWO, [{ near: 1 }], [incident(0, "partition", 0, 45_000, 50)]).results).toEqual([1]);
  });

  test("a task with `cpus: 0` does not wait for a node without workers", () => {
    const options = { cpus: 0, resources: { gpu: 1 } };
    expect(run([node(), node({ ...GPU, defect: "noWorkers" })], [{ options }]).results).toEqual(["failure"]);
  });

  test("an idempotent task with a short timeout runs again when its node dies", () => {
    const options = { ...IDEMPOTENT, timeoutMs: 1000 };
    expect(run([node(), node()], [{ near: 1, options }], [incident(60, "kill", 1)]).results).toEqual([1]);
  });

  test.each<Incident["type"]>(["restart", "drain"])("a %s returns a task that waits for a blocked worker", type => {
    // These tasks take no slot, so one worker is sent both.
    const blocking: Sketch = { near: 1, options: { ...IDEMPOTENT, cpus: 0 }, steps: [{ type: "compute", ms: 6000 }] };
    const { results, seen } = run(
      [node(), node()],
      [blocking, { near: 1, at: 200, options: { cpus: 0 } }],
      [incident(400, type, 1, 3000)],
    );
    expect(results).toEqual([1, 2]);
    expect(seen).toContain("message unstarted");
  });

  test("no dialog remains with a node that sent messages after its expulsion, and then left", () => {
    const incidents = [incident(11, "longPause", 1, 15_000), incident(100, "drain", 1, 3000)];
    expect(run([node(), node()], [{ near: 1 }], incidents).results).toEqual([1]);
  });

  test("a guest keeps its slot while it is passed to the scheduler", () => {
    const guests = [{ stalls: "arriving" as const }, { at: 150 }].map(one => ({ ...one, near: 1, ms: 300 }));
    const later = times(2, { near: 1, client: 2, ms: 300, at: 200 });
    const { maxGuests } = run([node(), node({ slots: 2 })], [...guests, ...later]);
    expect(maxGuests[1]).toBe(3);
  });

  test("an offer from an unknown node opens no dialog, and does not block the offer stream", () => {
    const { state } = simulate(1, { change: scenarioFrom(TWO, []) }).nodes[1]!.server.queue;
    handle(state, { type: "offers", stream: "any", offers: [{ owner: "Z", id: 1, lane: "", priority: 0 }] }, state.now);
    const effects = handle(state, { type: "dispatch" }, state.now + 100);
    expect(effects.filter(({ type }) => type !== "setTick")).toEqual([{ type: "read", stream: "any" }]);
  });

  test("a node reads no further offer from a shared stream while it holds one, which the next would replace", () => {
    const change = { nodes: [node(), node(GPU)], calls: [], incidents: [] };
    const { state } = simulate(1, { change }).nodes[1]!.server.queue;
    const stream = resourceStream("gpu");
    const readsAfter = (id: number) => {
      const offer = { owner: "A", id, lane: "group", priority: 0, resources: { gpu: 0.5 } };
      handle(state, { type: "offers", stream, offers: [offer] }, state.now);
      return handle(state, { type: "dispatch" }, state.now).some(
        effect => effect.type === "read" && effect.stream === stream,
      );
    };
    // The bid for the first offer reserves the only slot.
    expect([readsAfter(1), readsAfter(2)]).toEqual([true, false]);
  });
});

describe("an actor", () => {
  const GPUS = [node(), node(GPU), node(GPU)];
  const ON_B = { ...GPU, near: 1 };
  const calls = (count: number, call: Call = {}) => times<Call>(count, call);
  type Call = NonNullable<ActorSketch["calls"]>[number];

  function runActors(nodes: NodeSetup[], actors: ActorSketch[], sketches: Sketch[] = [], incidents: Incident[] = []) {
    const change = { ...scenarioFrom(nodes, sketches, incidents), actors: actors.map(actorFrom) };
    const cluster = simulate(1, { change, seen: covered });
    return {
      /** For each actor, the nodes of its processes. */
      places: cluster.actors.map(({ places }) => places.map(({ id }) => id).join("")),
      /** For each call of the first actor, the node that has returned its value, or else its outcome. */
      outcomes: cluster.actors[0]!.invocations.map(({ outcome, startedBy }) =>
        outcome === "value" ? startedBy!.server.node.id : outcome,
      ),
      runs: cluster.topLevel.map(({ runs }) => ({ node: runs[0]?.node.id, at: runs[0]?.at })),
    };
  }

  test.each([
    ["A", {}],
    ["B", { place: ON_B }],
  ])("on node %s serves a task while a call waits for the result of that task", (id, sketch) => {
    const gradient: Sketch = { at: 90, steps: [100, 0].map(ms => ({ type: "call", actor: 0, ms })) };
    const { outcomes } = runActors(GPUS, [{ ...sketch, calls: [{ tasks: [0] }, {}] }], [gradient]);
    expect(outcomes).toEqual([id, id, id, id]);
  });

  test("runs a caller's later calls while an earlier one waits for an argument, if `concurrency` allows", () => {
    const actor = { concurrency: 2, calls: [{ tasks: [0] }, {}] };
    expect(runActors(TWO, [actor], [SLOW]).outcomes).toEqual(["A", "A"]);
  });

  test("still runs a call that waited for an argument after a later call crashes the actor", () => {
    const actor = { restarts: 1, calls: [{ tasks: [0] }, { caller: 2, ms: 900, crashes: true }] };
    expect(runActors(TWO, [actor], [SLOW]).outcomes).toEqual(["A", "gone"]);
  });

  test("loses only the running call when its process dies, and waits for a constructor that fails", () => {
    const actor: ActorSketch = { place: ON_B, restarts: Infinity, fates: [undefined, "throws", "throws"] };
    const { places, outcomes } = runActors(GPUS, [{ ...actor, calls: [{}, { crashes: true }, {}, {}] }]);
    expect({ places, outcomes }).toEqual({ places: ["BBBB"], outcomes: ["B", "gone", "B", "B"] });
  });

  test.each([
    ["dies", incident(300, "kill", 1), "gone"],
    ["is cut off", incident(300, "partition", 0, 45_000), "gone"],
    ["is drained", incident(300, "drain", 1, 3000), "B"],
    ["is restarted", incident(300, "restart", 1, 20_000), "B"],
  ])("moves to another node with its unsent calls when its node %s", (_, loss, running) => {
    const { places, outcomes } = runActors(
      GPUS,
      [{ place: ON_B, restarts: 1, calls: calls(4, { ms: 150 }) }],
      [],
      [loss],
    );
    expect({ places, outcomes }).toEqual({ places: ["BC"], outcomes: ["B", running, "C", "C"] });
  });

  test("leaves a draining node before its tasks have ended", () => {
    const actor = { place: ON_B, restarts: 1, concurrency: 2, calls: [{ ms: 900 }, { at: 500 }] };
    expect(runActors(GPUS, [actor], [{ near: 1, ms: 2000 }], [incident(300, "drain", 1, 3000)]).outcomes).toEqual([
      "B",
      "C",
    ]);
  });

  test.each([
    ["has no restarts", GPUS, 0],
    ["has nowhere to go", [node(), node(GPU), node()], 1],
  ])("stays on a draining node if it %s", (_, nodes, restarts) => {
    const actor = { place: ON_B, restarts, calls: calls(4, { ms: 1000 }) };
    const { outcomes } = runActors(nodes, [actor], [{ near: 1, ms: 3000 }], [incident(300, "drain", 1, 2000)]);
    expect(outcomes).toEqual(["B", "B", "B", "B"]);
  });

  test("stays on a draining node if actors hold the resource of the only other node", () => {
    const actors = [
      { place: ON_B, restarts: 1, calls: calls(2, { at: 3500 }) },
      { place: { ...GPU, near: 2 }, until: 5000 },
    ];
    const { places } = runActors(GPUS, actors, [{ near: 1, ms: 5000 }], [incident(2500, "drain", 1, 2000)]);
    expect(places).toEqual(["B", "C"]);
  });

  test("stays on a draining node if another one that leaves takes the only room", () => {
    const actors = times<ActorSketch>(2, { place: ON_B, restarts: 1, until: 4000 });
    const nodes = [node(), node({ resources: { gpu: 2 } }), node(GPU)];
    const { places } = runActors(nodes, actors, [{ near: 1, ms: 3000 }], [incident(300, "drain", 1, 2000)]);
    expect(places.sort()).toEqual(["B", "BC"]);
  });

  test("uses one restart while the only node that fits is away for a minute", () => {
    const actor = { place: GPU, restarts: 1, calls: [{}, { at: 50_000 }] };
    const { places, outcomes } = runActors([node(), node(GPU)], [actor], [], [incident(300, "crash", 1, 60_000)]);
    expect({ places, outcomes }).toEqual({ places: ["BB"], outcomes: ["B", "B"] });
  });

  test("gives up if no node that fits joins within ten minutes", () => {
    const actor = { place: GPU, restarts: 1, until: 700_000, calls: [{}, { at: 50_000 }] };
    const change = {
      ...scenarioFrom([node(), node(GPU)], [], [incident(300, "kill", 1)]),
      actors: [actor].map(actorFrom),
    };
    const { submittedAt, endedAt, failure } = [...simulate(1, { change }).tasks.values()].at(-1)!;
    expect([Math.round((endedAt - submittedAt) / 60_000), failure]).toEqual([
      10,
      expect.stringContaining("no live node"),
    ]);
  });

  describe("does not block", () => {
    const LONG = { until: 3000 };

    test.each([0, 1])("a task that is `near` the actor's node %d and needs the resource that the actor holds", near => {
      const nodes = [0, 1, 2].map(index => node(index === near || index === 2 ? GPU : {}));
      const { runs } = runActors(nodes, [{ ...LONG, place: { ...GPU, near } }], [{ near, options: GPU, at: 200 }]);
      expect(runs[0]!.node).toBe("C");
      expect(runs[0]!.at).toBeLessThan(500);
    });

    test.each([0, 1])("the retry of a task that is `near` node %d, whose resource it has taken meanwhile", near => {
      const nodes = [0, 1, 2].map(index => node(index === near || index === 2 ? GPU : {}));
      const sketch = { near, options: { ...GPU, ...IDEMPOTENT }, throws: 1, ms: 400 };
      const actor = { ...LONG, owner: near, at: 200, place: { ...GPU, near } };
      const change = { ...scenarioFrom(nodes, [sketch]), actors: [actor].map(actorFrom) };
      const { runs } = simulate(1, { change }).topLevel[0]!;
      expect(runs.map(({ node }) => node.id)).toEqual(["AB"[near]!, "C"]);
      expect(runs[1]!.at).toBeLessThan(LONG.until);
    });

    test.each([
      [0, GPU],
      [1, GPU],
      [0, { cpus: 1 }],
    ])("a task on node %d that needs %j, while the other node that fits is never idle", (near, needs) => {
      const nodes = [node(near === 0 ? GPU : {}), node(near === 1 ? GPU : { defect: "noWorkers" }), node(GPU)];
      const sketches = [{ near, options: needs, at: 300 }, ...times(40, { owner: 2, near: 2, ms: 70 })];
      const { runs } = runActors(nodes, [{ ...LONG, place: { ...needs, near } }], sketches);
      expect(runs[0]!.node).toBe("C");
      expect(runs[0]!.at).toBeLessThan(1000);
    });

    test("a task of another node whose slot it has taken", () => {
      const actor = { ...LONG, owner: 1, at: 400, place: { cpus: 1, near: 1 } };
      const { runs } = runActors(TWO, [actor], [{ ...SLOW, owner: 1 }, { near: 1 }]);
      expect(runs[1]!.node).toBe("A");
      expect(runs[1]!.at).toBeLessThan(1200);
    });

    test("the tasks of other nodes, while a task of its own node needs its slots", () => {
      const actor = { ...LONG, owner: 1, place: { cpus: 1 } };
      const sketches = [{ owner: 1, options: { cpus: 2 }, at: 100 }, ...times(2, { ms: 900, at: 200 })];
      const { runs } = runActors([node(), node({ slots: 2 })], [actor], sketches);
      expect(runs[2]!.node).toBe("B");
      expect(runs[2]!.at).toBeLessThan(500);
    });
  });

  test("that holds a resource does not make its node fetch the arguments of all tasks that need it", () => {
    const inputs = times(6, { near: 1, bytes: 60, ms: 1 });
    const readers = inputs.map((_, index) => ({ needs: [index], near: 0, at: 500, options: GPU }));
    const actor = { until: 2000, place: { cpus: 1, ...GPU } };
    const { runs } = runActors([node({ slots: 6, resources: { gpu: 1 } }), node()], [actor], [...inputs, ...readers]);
    expect(runs[6]!.at).toBeGreaterThan(2000);
  });

  test("that delays a task for a long time does not make the task's idle owner read its own offers", () => {
    const actor = { until: 3000, place: { cpus: 1, near: 1 } };
    const sketch = { module: "b", version: 2, near: 1, at: 200 };
    expect(runActors([node(), node({ version: 2 })], [actor], [sketch]).runs[0]!.at).toBeGreaterThan(3000);
  });
});

describe("the simulator finds the fault if", () => {
  test.each<[string, RegExp, Scenario, Plant]>([
    [
      "a task on a lost node counts as not started",
      /^started again/,
      scenarioFrom(TWO, [{ near: 1, ms: 700 }], [incident(200, "kill", 1)]),
      {
        effect(effect, { queue, node }) {
          if (effect.type === "lose") queue.emit({ type: "submit", job: effect.job, node: node.id });
          return effect.type === "lose";
        },
      },
    ],
    [
      "a batch that arrives twice is accepted twice",
      /^(started again|The task queue)/,
      scenarioFrom(TWO, times(6, { near: 1 }), [incident(0, "lossyNetwork", 0, 2000)]),
      {
        event(event, { queue }) {
          const dialog = event.type === "received" ? queue.state.dialogs.get(event.node) : undefined;
          if (dialog && event.type === "received" && event.batch.sequence > 0)
            dialog.receivedCount = event.batch.sequence - 1;
          return event;
        },
      },
    ],
    [
      "an offer is lost",
      /^idle/,
      scenarioFrom(TWO, [{ near: 1 }]),
      {
        effect: effect => effect.type === "post" && effect.offer.id === 1,
      },
    ],
    [
      "a stopping node does not say that it has not started a task",
      /^innocent task failed.*was stopped/,
      scenarioFrom(TWO, [{ ms: 700, owner: 1 }, { near: 1 }], [incident(300, "restart", 1, 50)]),
      {
        event(event) {
          for (const message of event.type === "received" ? event.batch.messages : [])
            if (message.type === "return" && message.reason === "unstarted") message.reason = "interrupted";
          return event;
        },
      },
    ],
    [
      "nodes count as gone while Redis restarts",
      /^innocent task failed/,
      scenarioFrom(TWO, [{ near: 1, ms: 700 }], [incident(200, "redisRestart", 0, 20)]),
      {
        event(event, { queue }) {
          if (event.type === "health" && !event.isUp)
            for (const node of [...queue.state.members.keys()]) queue.emit({ type: "left", node });
          return event;
        },
      },
    ],
    [
      "a report carries another value",
      /^wrong result/,
      scenarioFrom(TWO, [{ near: 1, bytes: 0 }]),
      {
        event: event => (event.type === "finished" && event.results !== undefined ? { ...event, results: -1 } : event),
      },
    ],
    [
      "nothing limits the bytes that are being fetched",
      /^over budget: \d+ bytes/,
      scenarioFrom(
        [node({ slots: 2 }), node()],
        [...times(6, { near: 1, bytes: 60 }), ...[0, 2, 4].map(i => ({ at: 600, near: 0, needs: [i, i + 1] }))],
      ),
      {
        event(event, { state }) {
          state.bytes.fits = () => true;
          return event;
        },
      },
    ],
    [
      "offers are not retracted",
      /^left behind/,
      scenarioFrom(TWO, [{ near: 1 }]),
      { effect: ({ type }) => type === "retract" },
    ],
  ])("%s", (_, expected, change, plant) => {
    const failure = () => {
      // The seed decides the fate of each message.
      for (let seed = 0; seed < 100; seed++) new Cluster(seed, { change, plant }).run();
    };
    expect(failure).toThrow(expected);
    simulate(0, { change, seen: covered });
  });

  test("and prints the seed, the scenario and a trace", () => {
    const plant: Plant = { effect: ({ type }) => type === "collect" };
    expect(() => simulate(7, { change: scenarioFrom(TWO, [{ near: 1 }]), plant })).toThrow(
      /^hang.*Seed 7:.*node A \{slots.* ms {2}\w {2}received .*grant \[task/s,
    );
  });
});

test(`${SCHEDULES} schedules from seed ${FIRST_SEED} on pass all checks`, () => {
  for (let i = 0; i < SCHEDULES; i++) simulate(FIRST_SEED + i, { seen: covered });
});

test(`${ACTOR_SCHEDULES} schedules with actors from seed ${FIRST_SEED} on pass all checks`, () => {
  for (let i = 0; i < ACTOR_SCHEDULES; i++) simulate(FIRST_SEED + i, { hasActors: true, seen: covered });
});

test("a paused node may start a generator whose retry has already run elsewhere", () => {
  const generator: Sketch = { near: 1, stalls: "arriving", isStream: true, options: IDEMPOTENT };
  expect(run(TWO, [generator], [incident(150, "longPause", 1, 15_000)]).places).toEqual(["AB"]);
});

const EXPECTED_OF_ACTORS = [
  ...["started", "moved", "died", "lost", "left"].map(event => `actor ${event}`),
  ...["value", "cancelled", "gone", "waits at home", "waits away"].map(event => `call ${event}`),
  ...["command", "report"].map(type => `message ${type}`),
];

const EXPECTED = [
  ...Object.keys(INCIDENTS),
  ...ISOLATING_DEFECTS,
  ...BREAKAGES,
  ...["expelled", "drained", "recomputed", "input lost"],
  ...Object.entries(TRANSITIONS).flatMap(([from, states]) => states.map(to => `task ${from} ${to}`)),
  ...["any", "node", "resource"].map(kind => `stream ${kind}`),
  ...["dropped", "delayed", "duplicated"].map(fate => `message ${fate}`),
  ...["ping", "pong", "claim", "grant", "streaming", "done", "cancel", "forget", "disconnect"].map(
    type => `message ${type}`,
  ),
  ...["refused", "interrupted", "failed"].map(reason => `message ${reason}`),
  ...["request", "timeout", "closed", "died"].map(cause => `failure ${cause}`),
  ...["died", "cancelled", "task"].map(kind => `failure of kind ${kind}`),
  ...["notIdempotent", "dropped"].map(cause => `loss ${cause}`),
];

test.each([
  ["every fault, message and transition", EXPECTED, false],
  ["everything that can happen to an actor", EXPECTED_OF_ACTORS, true],
])("the schedules cover %s", (_, expected, hasActors) => {
  const missing = () => expected.filter(name => !covered.has(name));
  // This runs more of them only after a change, or if the other tests were skipped.
  for (let seed = 0; seed < 3000 && missing().length > 0; seed++) simulate(seed, { hasActors, seen: covered });
  expect(missing()).toEqual([]);
});
