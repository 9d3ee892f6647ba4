/** Random clusters, programs and faults for the simulator. */

import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import type { Random } from "../../support/random.ts";
import { BYTE_LIMIT, type Program, type Step } from "../../tasks/simulator/scenario.ts";

export const NODE_TIMEOUT_MS = DEFAULT_TIMEOUTS.nodeLifeMs;

/** The memory of each store. Results are spilled, so only the arguments in use count. */
export const STORE_BYTES = 2 * BYTE_LIMIT;

export const DEFECTS = ["noWorkers", "wrongSecret", "unreachable", "lacksModule"] as const;

/** Each kind of incident, with the durations that it may have. */
export const INCIDENTS = {
  /** The machine dies with its store. */
  kill: [0],
  /** The server dies, and is started again on the same store. */
  crash: [300, 1500, NODE_TIMEOUT_MS + 5000],
  /** SIGTERM, and the time until the next server starts. */
  restart: [50, 1500],
  /** The node leaves once it has no work, or resumes after this time. */
  drain: [100, 3000],
  shortPause: [30, 700, NODE_TIMEOUT_MS - 200],
  longPause: [NODE_TIMEOUT_MS + 5000],
  workerCrash: [0],
  redisRestart: [20, 800],
  redisDataLoss: [20, 800],
  redisOutage: [3000, NODE_TIMEOUT_MS + 5000],
  /** One node cannot reach Redis. */
  redisCutOff: [500, NODE_TIMEOUT_MS + 5000],
  missingAcl: [100, 5000],
  /** Requests and replies are dropped, delayed and duplicated. */
  lossyNetwork: [100, 2000],
  /** One node cannot reach another, or neither can reach the other. */
  partition: [100, 3000, 45_000],
  cancel: [0],
  disconnect: [0],
} as const;

export interface ClusterProgram extends Program {
  /** The size of its result. An empty one travels in the report. */
  readonly bytes: number;
  /** The index of the node in the option `near`. */
  readonly near: number | undefined;
  readonly isStream: boolean;
}

export interface NodeSetup {
  readonly slots: number;
  readonly hasGpu: boolean;
  readonly defect?: (typeof DEFECTS)[number] | undefined;
}

export interface Incident {
  readonly at: number;
  readonly type: keyof typeof INCIDENTS;
  readonly ms: number;
  /** Picks a node by its index, and then a second node, a worker or a task. */
  readonly node: number;
  readonly target: number;
}

export interface Scenario {
  readonly nodes: readonly NodeSetup[];
  /** `owner` is the index of the node that the client is connected to. */
  readonly calls: readonly { at: number; owner: number; program: ClusterProgram }[];
  readonly incidents: readonly Incident[];
  readonly latencyMs: number;
  readonly shutdownMs: number;
  readonly lineageBytes: number;
}

export function scenarioOf(random: Random): Scenario {
  const oneIn = (count: number) => random(count) === 0;
  const pick = <T>(...choices: readonly T[]) => choices[random(choices.length)]!;
  // Each scenario uses only some features, so that it combines those often.
  const feature = (count: number) => {
    const isUsed = oneIn(3);
    return () => isUsed && oneIn(count);
  };
  const [nests, times, isLight, isWide, hasGpu, hasPriority] = [3, 2, 4, 4, 1, 3].map(feature) as (() => boolean)[];
  const [retries, needs, isNear, isSlow, isStream] = [3, 2, 1, 3, 4].map(feature) as (() => boolean)[];
  const nodes = Array.from({ length: pick(2, 3, 3, 4) }, (_, index) => ({
    slots: 1 + random(2),
    hasGpu: oneIn(2),
    defect: index > 1 && oneIn(3) ? pick(...DEFECTS) : undefined,
  }));
  const owners = [0, oneIn(2) ? 0 : random(nodes.length)].filter(index => nodes[index]!.defect !== "noWorkers");
  const isShuffle = oneIn(6);
  const isAllIdempotent = isShuffle || oneIn(3);
  const calls: Scenario["calls"][number][] = [];
  let lastId = 0;

  function programOf(earlier: readonly number[], isNested = false): ClusterProgram {
    const steps: Step[] = [{ type: pick("compute", "sleep"), ms: isSlow!() ? 700 : pick(0, 0, 3, 25, 60) }];
    const timeoutMs = times!() ? pick(40, 200, 2000) : undefined;
    const isParent = !isNested && !isShuffle && nests!();
    if (isParent) {
      const programs = Array.from({ length: 1 + random(3) }, () => programOf([], true));
      steps.push({ type: "children", programs, isSync: false, catches: oneIn(2) });
    }
    if (timeoutMs === 200 && oneIn(3)) steps.push({ type: "sleep", ms: Infinity });
    const cpus = !isShuffle && isLight!() ? 0 : isWide!() ? 2 : 1;
    const throws = retries!() ? 1 : 0;
    const idempotent = isAllIdempotent || oneIn(3);
    return {
      id: ++lastId,
      module: pick("a", "a", "b"),
      file: undefined,
      options: {
        idempotent,
        retries: idempotent ? 3 : throws,
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(cpus !== 1 && { cpus }),
        ...(!isParent && hasGpu!() && !oneIn(3) && { resources: { gpu: pick(0.5, 1) } }),
        ...(hasPriority!() && { priority: pick(-1, 1, 2) }),
      },
      steps,
      needs: earlier.length > 0 && needs!() ? [pick(...earlier)] : [],
      inputs: [],
      throws,
      bytes: isShuffle ? pick(45, 60) : pick(0, 30),
      near: isNear!() && !oneIn(4) ? random(nodes.length) : undefined,
      isStream: !idempotent && isStream!(),
    };
  }

  let at = 0;
  for (let count = isShuffle ? 6 + 4 * nodes.length : pick(1, 3, 5, 8, 12); calls.length < count; ) {
    const owner = isShuffle ? 0 : pick(...owners);
    const earlier = [...calls.keys()].filter(index => calls[index]!.owner === owner);
    const program = programOf(earlier);
    // The second half of a shuffle reads three results each, which together may exceed the byte budget.
    const read = isShuffle && 2 * calls.length >= count ? [0, 1, 2].map(() => pick(...earlier)) : program.needs;
    at += isShuffle ? 0 : pick(0, 0, 0, 0, 5, 60);
    calls.push({ at, owner, program: { ...program, needs: read } });
  }
  // Short tasks for one node are claimed in growing batches, and queue up there.
  if (oneIn(20)) {
    const [program, near] = [programOf([]), random(nodes.length)];
    for (let i = 0; i < 24; i++) {
      const steps: Step[] = [{ type: "compute", ms: oneIn(12) ? 300 : 0 }];
      calls.push({ at, owner: 0, program: { ...program, id: ++lastId, steps, near } });
    }
  }
  const kinds = Object.keys(INCIDENTS) as Incident["type"][];
  const favorite = pick(...kinds);
  const incidents = Array.from({ length: pick(0, 1, 1, 2, 3, 5) }, () => {
    const type = oneIn(3) ? favorite : pick(...kinds);
    const ms = pick<number>(...INCIDENTS[type]);
    return { at: random(pick(20, 100, 250, 2500)), type, ms, node: random(nodes.length), target: random(100) };
  });
  return {
    nodes,
    calls,
    incidents,
    latencyMs: pick(0.1, 0.1, 3),
    shutdownMs: pick(20, 5000, 5000),
    lineageBytes: oneIn(8) ? 6000 : 1 << 20,
  };
}
