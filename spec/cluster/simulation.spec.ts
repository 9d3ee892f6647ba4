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
 * 9. the numbers of messages and timers are bounded (traffic.ts).
 *
 * A failure prints its seed and a trace. `simulate(seed)` repeats it.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { handle } from "../../src/cluster/tasks/core/machine.ts";
import { resourceStream, TRANSITIONS } from "../../src/cluster/tasks/core/state.ts";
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
import { incident, node, type Sketch, scenarioFrom, times } from "./simulator/sketch.ts";

// All time here is virtual, and the checks bound it.
setDefaultTimeout(1_200_000);

const SCHEDULES = scaled(160, 4000);

/** Every run has the same schedules. To explore others, set `PLASMID_FUZZ_SEED` to another first seed. */
const FIRST_SEED = fixedSeed(0);

const TWO = [node(), node()];
const GPU = { resources: { gpu: 1 } };
const IDEMPOTENT = { idempotent: true, retries: 1 };
const SLOW: Sketch = { ms: 700 };

/** What has occurred in all schedules so far. */
const covered = new Set<string>();

/** Runs a fixed schedule, and returns the results and what has occurred. */
function run(nodes: NodeSetup[], sketches: Sketch[], incidents: Incident[] = [], plant: Plant = {}) {
  const { topLevel, seen } = simulate(1, { change: scenarioFrom(nodes, sketches, incidents), plant });
  for (const name of seen) covered.add(name);
  return { results: topLevel.map(task => task.home.entryOf(task).result), seen };
}

test.each([
  [5, 150],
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
    expect(run([node(), node(GPU)], [sketch], [incident(10, "longPause", 1, 15_000)]).results).toEqual([1]);
  });

  test("a lost result fails if its lineage has been dropped", () => {
    const change = scenarioFrom(TWO, [{ near: 1, options: IDEMPOTENT }, SLOW], [incident(400, "kill", 1)]);
    expect(simulate(1, { change: { ...change, lineageBytes: 1 }, seen: covered }).seen).toContain("loss dropped");
  });

  test("a task goes on when its owner restarts, unless its client submits it again or it runs there", () => {
    const sketches = [{ near: 1 }, { near: 1, options: IDEMPOTENT }, { near: 0 }].map(one => ({ ...one, ms: 6000 }));
    expect(run([node(), node({ slots: 2 })], sketches, [incident(200, "restart", 0, 50)]).results).toEqual([
      1,
      2,
      "failure",
    ]);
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
  test("a task is not granted to a node that can claim it but not receive it", () => {
    expect(run([node(), node({ defect: "unreachable" })], [{ near: 1 }]).results).toEqual([1]);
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

  test("no session remains with a node that spoke up after its expulsion, and then left", () => {
    const incidents = [incident(11, "longPause", 1, 15_000), incident(100, "drain", 1, 3000)];
    expect(run([node(), node()], [{ near: 1 }], incidents).results).toEqual([1]);
  });

  test("a node reads no further offer from a shared stream while it holds one, which the next would replace", () => {
    const change = { nodes: [node(), node(GPU)], calls: [], incidents: [] };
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
          const session = event.type === "received" ? queue.state.sessions.get(event.node) : undefined;
          if (session && event.type === "received" && event.batch.sequence > 0)
            session.receivedCount = event.batch.sequence - 1;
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

const EXPECTED = [
  ...Object.keys(INCIDENTS),
  ...ISOLATING_DEFECTS,
  ...BREAKAGES,
  ...["expelled", "drained", "recomputed", "input lost"],
  ...Object.entries(TRANSITIONS).flatMap(([from, states]) => states.map(to => `task ${from} ${to}`)),
  ...["any", "node"].map(kind => `stream ${kind}`),
  ...["dropped", "delayed", "duplicated"].map(fate => `message ${fate}`),
  ...["ping", "pong", "claim", "grant", "streaming", "done", "cancel", "forget", "disconnect"].map(
    type => `message ${type}`,
  ),
  ...["refused", "interrupted", "failed"].map(reason => `message ${reason}`),
  ...["request", "timeout", "closed", "died"].map(cause => `failure ${cause}`),
  ...["died", "cancelled", "task"].map(kind => `failure of kind ${kind}`),
  ...["notIdempotent", "dropped"].map(cause => `loss ${cause}`),
];

test("the schedules cover every fault, message and transition", () => {
  const missing = () => EXPECTED.filter(name => !covered.has(name));
  // This runs more of them only after a change, or if the other tests were skipped.
  for (let seed = 0; seed < 3000 && missing().length > 0; seed++) simulate(seed, { seen: covered });
  expect(missing()).toEqual([]);
});
