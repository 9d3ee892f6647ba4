/**
 * The state machines of the scheduler, the task queue and lineage in simulated clusters. Each schedule checks that:
 * 1. a task that is not idempotent starts again only after an error that it retries;
 * 2. every task ends in bounded time, and fails only for a documented reason that has occurred;
 * 3. results equal those of a sequential run;
 * 4. slots, resources and bytes stay within their budgets;
 * 5. nothing is left behind on any node or in Redis.
 *
 * A failure prints its seed and a trace. `simulate(seed)` repeats it.
 */
import { describe, expect, test } from "bun:test";
import { handle } from "../../src/cluster/tasks/core/machine.ts";
import { resourceStream, TRANSITIONS } from "../../src/cluster/tasks/core/state.ts";
import { scaled } from "../support/long.ts";
import { fixedSeed } from "../support/random.ts";
import { combine } from "../tasks/simulator/scenario.ts";
import { Cluster, type Plant, simulate } from "./simulator/cluster.ts";
import { type ClusterProgram, DEFECTS, INCIDENTS, type Incident, type NodeSetup } from "./simulator/scenario.ts";

const SCHEDULES = scaled(200, 5000);

/** Every run has the same schedules. To explore others, set `PLASMID_FUZZ_SEED` to another first seed. */
const FIRST_SEED = fixedSeed(0);

/** A search for a rare schedule begins with known seeds, which only save time, and then tries this many others. */
const MAX_SEARCH = 10_000;

/** Together, these schedules have everything in `EXPECTED`. */
const COVERING_SEEDS = [2, 5, 11, 14, 18, 19, 27, 36, 72, 78, 123, 195, 225, 313, 405, 1211];

const EXPECTED = [
  ...Object.keys(INCIDENTS),
  ...DEFECTS,
  ...["expelled", "drained", "recomputed", "input lost"],
  ...Object.entries(TRANSITIONS).flatMap(([from, states]) => states.map(to => `task ${from} ${to}`)),
  ...["any", "node"].map(kind => `stream ${kind}`),
  ...["dropped", "delayed", "duplicated"].map(fate => `message ${fate}`),
  ...["ping", "pong", "claim", "grant", "streaming", "done", "cancel", "forget", "disconnect"].map(
    type => `message ${type}`,
  ),
  ...["refused", "interrupted"].map(reason => `message ${reason}`),
  ...["request", "timeout", "closed", "died"].map(cause => `failure ${cause}`),
  ...["died", "cancelled", "task"].map(kind => `failure of kind ${kind}`),
  ...["notIdempotent", "dropped"].map(cause => `loss ${cause}`),
];

test(`${SCHEDULES} schedules from seed ${FIRST_SEED} on pass all checks`, () => {
  for (let i = 0; i < SCHEDULES; i++) simulate(FIRST_SEED + i);
}, 600_000);

test("the schedules cover every fault, message and transition", () => {
  const seen = new Set<string>();
  const missing = () => EXPECTED.filter(name => !seen.has(name));
  for (const seed of COVERING_SEEDS) simulate(seed, { seen });
  for (let seed = 0; seed < MAX_SEARCH && missing().length > 0; seed++) simulate(seed, { seen });
  expect(missing()).toEqual([]);
}, 600_000);

/** Returns the first schedule from `seed` on that fails with a planted fault. */
function firstFailure(plant: Plant, seed: number): { seed: number; message: string } {
  for (const end = seed + MAX_SEARCH; seed < end; seed++) {
    try {
      new Cluster(seed, { plant }).run();
    } catch (error) {
      // The fault is the cause: without it, the same scenario passes.
      simulate(seed);
      return { seed, message: (error as Error).message };
    }
  }
  throw new Error("no schedule has found the fault");
}

describe("the simulator finds the fault if", () => {
  test.each<[string, RegExp, number, Plant]>([
    [
      "a task on a lost node counts as not started",
      /^started again/,
      35,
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
      67,
      {
        event(event, { queue }) {
          const session = event.type === "received" ? queue.state.sessions.get(event.node) : undefined;
          if (session && event.type === "received" && event.batch.sequence > 0)
            session.receivedCount = event.batch.sequence - 1;
          return event;
        },
      },
    ],
    [
      "an offer is never posted again",
      /^hang/,
      49,
      {
        event(event, { queue, now }) {
          for (const { offers } of queue.state.lanes.values())
            for (const open of offers.values()) Object.assign(open, { since: now });
          return event;
        },
      },
    ],
    [
      "a stopping node does not say that it has not started a task",
      /^innocent task failed.*was stopped/,
      41,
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
      6,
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
      0,
      {
        event: event => (event.type === "finished" && event.results !== undefined ? { ...event, results: -1 } : event),
      },
    ],
    [
      "nothing limits the bytes that are being fetched",
      /^over budget: \d+ bytes/,
      21,
      {
        event(event, { state }) {
          state.bytes.fits = () => true;
          return event;
        },
      },
    ],
    ["offers are not retracted", /^left behind/, 0, { effect: ({ type }) => type === "retract" }],
  ])(
    "%s",
    (_, expected, seed, plant) => {
      expect(firstFailure(plant, seed).message).toMatch(expected);
    },
    600_000,
  );

  test("and prints the seed, the scenario and a trace", () => {
    const plant: Plant = { effect: ({ type }) => type === "start" };
    const { seed } = firstFailure(plant, 0);
    expect(() => simulate(seed, { plant })).toThrow(
      new RegExp(`^hang.*Seed ${seed}:.*node A \\{slots.* ms  \\w  received .*grant \\[task`, "s"),
    );
  });
});

const node = (change: Partial<NodeSetup> = {}): NodeSetup => ({ slots: 1, hasGpu: false, ...change });

function incident(at: number, type: Incident["type"], node: number, ms = 0, target = 0): Incident {
  return { at, type, node, ms, target };
}

/** A task that takes 50 ms and returns its ID, which is its position from 1 on. By default, the first node owns it. */
type Sketch = Omit<Partial<ClusterProgram>, "options"> & { options?: object; owner?: number; at?: number };

/** Runs a fixed schedule, and returns the results and what has occurred. */
function run(nodes: NodeSetup[], sketches: Sketch[], incidents: Incident[] = [], plant: Plant = {}) {
  const calls = sketches.map(({ options, owner = 0, at = 10, ...change }, index) => {
    const program: ClusterProgram = {
      id: index + 1,
      module: "a",
      file: undefined,
      options: { idempotent: false, retries: 0, ...options },
      steps: [{ type: "sleep", ms: 50 }],
      needs: [],
      inputs: [],
      throws: 0,
      bytes: 30,
      near: undefined,
      isStream: false,
      ...change,
    };
    return { at, owner, program };
  });
  const change = { nodes, calls, incidents, latencyMs: 3, shutdownMs: 5000, lineageBytes: 1 << 20 };
  const { topLevel, seen } = simulate(1, { change, plant });
  return { results: topLevel.map(task => task.home.entryOf(task).result), seen };
}

const IDEMPOTENT = { idempotent: true, retries: 1 };
const SLOW: Sketch = { steps: [{ type: "sleep", ms: 700 }] };

test.each([
  [5, 240],
  [50, 60],
  [1000, 24],
])("tasks of %d ms use the workers of all nodes", (ms, count) => {
  const nodes = [0, 1, 2].map(() => node({ slots: 2 }));
  const starts = new Map<string, number>();
  const plant: Plant = {
    effect: ({ type }, { node }) => {
      if (type === "start") starts.set(node.id, (starts.get(node.id) ?? 0) + 1);
      return false;
    },
  };
  run(nodes, Array(count).fill({ steps: [{ type: "sleep", ms }], bytes: 0 }), [], plant);
  expect([...starts.values()].map(started => started >= count / 5)).toEqual([true, true]);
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
    expect(run([node(), node({ hasGpu: true })], [sketch], [incident(10, "longPause", 1, 15_000)]).results).toEqual([
      1,
    ]);
  });

  test("a node returns a task whose argument it cannot reach", () => {
    const sketches = [{ near: 1 }, { near: 2, needs: [0] }];
    const { results, seen } = run([node(), node(), node()], sketches, [incident(0, "partition", 2, 45_000, 1)]);
    expect(results).toEqual([1, combine(2, 1)]);
    expect(seen).toContain("message unfetched");
  });
});

describe("faults that the simulator has found", () => {
  test("a task is not granted to a node that can claim it but not receive it", () => {
    expect(run([node(), node({ defect: "unreachable" })], [{ near: 1 }]).results).toEqual([1]);
  });

  test("a task with `cpus: 0` does not wait for a node without workers", () => {
    const options = { cpus: 0, resources: { gpu: 1 } };
    expect(run([node(), node({ hasGpu: true, defect: "noWorkers" })], [{ options }]).results).toEqual(["failure"]);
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

  test("no session remains with a node that spoke up after its expulsion, and then left", () => {
    const incidents = [incident(11, "longPause", 1, 15_000), incident(100, "drain", 1, 3000)];
    expect(run([node(), node()], [{ near: 1 }], incidents).results).toEqual([1]);
  });

  test("a node reads no further offer from a shared stream while it holds one, which the next would replace", () => {
    const change = { nodes: [node(), node({ hasGpu: true })], calls: [], incidents: [] };
    const { state } = simulate(1, { change }).nodes[1]!.server.queue;
    const stream = resourceStream("gpu");
    const readsAfter = (id: number) => {
      const offer = { owner: "A", id, lane: "lane", priority: 0, resources: { gpu: 0.5 } };
      handle(state, { type: "offers", stream, offers: [offer] }, state.now);
      return handle(state, { type: "dispatch" }, state.now).some(
        effect => effect.type === "read" && effect.stream === stream,
      );
    };
    // The claim for the first offer reserves the only slot.
    expect([readsAfter(1), readsAfter(2)]).toEqual([true, false]);
  });
});
