/** Random clusters, programs and faults for the simulator. */

import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import type { Amounts } from "../../../src/tasks/state-machine/resources.ts";
import type { Random } from "../../support/random.ts";
import { BYTE_LIMIT, type Program, type Step } from "../../tasks/simulator/scenario.ts";

export const NODE_TIMEOUT_MS = DEFAULT_TIMEOUTS.nodeLifeMs;

/** The memory of each store. Results are spilled, so only the arguments in use count. */
export const STORE_BYTES = 2 * BYTE_LIMIT;

/** The scheduler's numbers for the clients on each node. */
export const CLIENTS = [1, 2];

/** The nodes with these defects can neither run tasks for others nor pass tasks on. */
export const ISOLATING_DEFECTS = ["noWorkers", "wrongSecret", "unreachable"] as const;

/** On a broken node, every task throws, or crashes its worker, or no worker starts. */
export const BREAKAGES = ["throws", "crashes", "failsToStart"] as const;

/** The time that the cluster gets to return to normal after a fault has ended and been noticed. */
export const RECOVERY_MS = 4500;

/** A wait that exceeds all limits on how long one task may hold up others. */
export const STALL_MS = 1500;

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
  /** Nothing fits in a node's store. */
  fullStore: [100, 3000],
  /** A node that lacks the module "b" gets it. */
  deploy: [0],
  cancel: [0],
  disconnect: [0],
} as const;

export interface ClusterProgram extends Program {
  /** The size of its result, in units of 100 kB. An empty one travels in the report. */
  readonly bytes: number;
  /** The index of the node in the option `near`. */
  readonly near: number | undefined;
  readonly isStream: boolean;
  /** The number of lines that it prints. */
  readonly prints: number;
  /** The version of the module that its client has, if that may differ from its node's. */
  readonly version?: number | undefined;
  /** The step that takes `STALL_MS`: finding the node with its arguments, or sending its argument list to another. */
  readonly stalls?: "locating" | "arriving" | undefined;
}

export interface NodeSetup {
  readonly slots: number;
  readonly resources: Amounts;
  readonly defect?: (typeof ISOLATING_DEFECTS)[number] | undefined;
  readonly breakage?: (typeof BREAKAGES)[number] | undefined;
  /** Its version of the module "b", or 0 if it lacks that. */
  readonly version: number;
  /** It runs other versions from bundles. */
  readonly allowsCode: boolean;
}

export interface MethodSetup {
  readonly ms: number;
  readonly crashes?: boolean;
  /** The caller cancels it after this time. */
  readonly cancelMs?: number | undefined;
}

/** A call from a client. Its arguments are the results of `tasks` and of the actor's earlier `calls`, by index. */
export interface ClientCall extends MethodSetup {
  readonly at: number;
  readonly caller: number;
  readonly tasks: readonly number[];
  readonly calls: readonly number[];
}

export interface ActorSetup {
  readonly at: number;
  readonly owner: number;
  readonly client: number;
  /** The job that places it, if any. */
  readonly program: ClusterProgram | undefined;
  readonly restarts: number;
  readonly concurrency: number;
  /** What goes wrong in the constructor of each process. */
  readonly fates: readonly ("throws" | "crashes" | undefined)[];
  readonly crashesAt: readonly number[];
  /** In the order of their times. */
  readonly calls: readonly ClientCall[];
  /** It is disposed of from then on, once its calls have ended. With `isCutShort`, regardless of those. */
  readonly until: number;
  readonly isCutShort: boolean;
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
  readonly calls: readonly { at: number; owner: number; client: number; program: ClusterProgram }[];
  readonly actors?: readonly ActorSetup[];
  readonly incidents: readonly Incident[];
  readonly latencyMs: number;
  /** Whether messages of workers and argument lists are sometimes late. */
  readonly hasJitter: boolean;
  readonly shutdownMs: number;
  readonly lineageBytes: number;
  readonly scaleUpMs?: number;
}

/** How long an incident may keep tasks from running where and when they otherwise would. */
export function troubleMsOf({ type, ms }: Incident): number {
  if (type === "cancel" || type === "disconnect" || type === "workerCrash") return 0;
  // A dead node is noticed, a swallowed request fails and a refusal expires only after a timeout.
  const hasTimeout = type === "kill" || type === "partition" || type === "deploy";
  return ms + (hasTimeout ? NODE_TIMEOUT_MS : 0) + RECOVERY_MS;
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
  const [hasOtherCode, isOtherClient, stalls, isNewer, isBroken] = [2, 2, 16, 4, 5].map(feature) as (() => boolean)[];
  const nodes = Array.from({ length: pick(2, 3, 3, 4) }, (_, index) => ({
    slots: pick(1, 1, 2, 2, 3),
    resources: pick<Amounts>({}, {}, { gpu: 1 }, { gpu: 1 }, { gpu: 1, disk: 1 }),
    defect: index > 1 && oneIn(4) ? pick(...ISOLATING_DEFECTS) : undefined,
    version: index > 0 && hasOtherCode!() ? pick(0, 2) : 1,
    allowsCode: oneIn(3),
    breakage: isBroken!() ? pick(...BREAKAGES.slice(0, index > 0 ? 3 : 2)) : undefined,
  }));
  const owners = [0, oneIn(2) ? 0 : random(nodes.length)].filter(
    index =>
      nodes[index]!.defect !== "noWorkers" && nodes[index]!.breakage !== "failsToStart" && nodes[index]!.version > 0,
  );
  const isShuffle = oneIn(8);
  const isAllIdempotent = isShuffle || oneIn(3);
  const calls: Scenario["calls"][number][] = [];
  const resourcesOf = () => pick<Amounts>({ gpu: 0.5 }, { gpu: 1 }, { gpu: 1 }, { gpu: 0.5, disk: 1 });
  let lastId = 0;

  function programOf(earlier: readonly number[], parentModule?: string): ClusterProgram {
    const module = parentModule ?? pick("a", "b");
    const steps: Step[] = [{ type: pick("compute", "sleep"), ms: isSlow!() ? 700 : pick(0, 0, 3, 25, 60) }];
    const timeoutMs = times!() ? pick(40, 200, 2000) : undefined;
    const isParent = parentModule === undefined && !isShuffle && nests!();
    if (isParent) {
      const programs = Array.from({ length: 1 + random(3) }, () => programOf([], module));
      steps.push({ type: "children", programs, isSync: false, catches: oneIn(2) });
    }
    if (timeoutMs === 200 && oneIn(3)) steps.push({ type: "sleep", ms: Infinity });
    const cpus = !isShuffle && isLight!() ? 0 : isWide!() ? 2 : 1;
    const throws = retries!() ? 1 : 0;
    const idempotent = isAllIdempotent || oneIn(3);
    return {
      id: ++lastId,
      module,
      file: undefined,
      options: {
        idempotent,
        retries: idempotent ? 3 : throws,
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(cpus !== 1 && { cpus }),
        ...(!isParent && hasGpu!() && !oneIn(3) && { resources: resourcesOf() }),
        ...(hasPriority!() && { priority: pick(-1, 1, 2) }),
      },
      steps,
      needs: earlier.length > 0 && needs!() ? [pick(...earlier)] : [],
      inputs: [],
      throws,
      bytes: isShuffle ? pick(45, 60) : pick(0, 30),
      near: isNear!() && !oneIn(4) ? random(nodes.length) : undefined,
      isStream: !isShuffle && isStream!(),
      prints: oneIn(4) ? 1 : 0,
      obeys: oneIn(3),
      version: module === "b" && parentModule === undefined && isNewer!() ? 2 : undefined,
      stalls: stalls!() ? pick("locating", "arriving") : undefined,
    };
  }

  let at = 0;
  for (let count = isShuffle ? 6 + 4 * nodes.length : pick(1, 3, 5, 8); calls.length < count;) {
    const [owner, client] = isShuffle ? [0, 1] : [pick(...owners), isOtherClient!() ? 2 : 1];
    const earlier = [...calls.keys()].filter(i => calls[i]!.owner === owner && calls[i]!.client === client);
    const program = programOf(earlier);
    // The second half of a shuffle reads three results each, which together may exceed the limit on input bytes.
    const read = isShuffle && 2 * calls.length >= count ? [0, 1, 2].map(() => pick(...earlier)) : program.needs;
    at += isShuffle ? 0 : pick(0, 0, 0, 0, 5, 60);
    calls.push({ at, owner, client, program: { ...program, needs: read } });
  }
  // Short tasks for one node are pulled in growing batches, and queue up there.
  if (oneIn(20)) {
    const [program, near] = [programOf([]), random(nodes.length)];
    for (let i = 0; i < 24; i++) {
      const steps: Step[] = [{ type: "compute", ms: oneIn(12) ? 300 : 0 }];
      calls.push({ at, owner: 0, client: 1, program: { ...program, id: ++lastId, steps, near } });
    }
  }
  const kinds = Object.keys(INCIDENTS) as Incident["type"][];
  const favorite = pick(...kinds);
  const incidents = Array.from({ length: pick(0, 1, 1, 2, 3, 5) }, () => {
    const type = oneIn(3) ? favorite : pick(...kinds);
    const ms = pick<number>(...INCIDENTS[type]);
    return { at: random(pick(20, 100, 250, 2500)), type, ms, node: random(nodes.length), target: random(100) };
  });
  // More long tasks than a node has room for show whether all nodes take part, during the faults or after them.
  if (oneIn(2)) {
    const at = oneIn(3) ? calls.at(-1)!.at : Math.max(0, ...incidents.map(each => each.at + troubleMsOf(each) + 200));
    const [first, other, owner] = [programOf([]), programOf([]), pick(...owners)];
    const needs = oneIn(3) && calls[0]!.owner === owner && calls[0]!.client === 1 ? [0] : [];
    const options = { ...pick({}, {}, { resources: resourcesOf() }, { cpus: 2 }), idempotent: false, retries: 0 };
    const isMixed = oneIn(3);
    for (let count = pick(3, 6, 9); count > 0; count--) {
      const steps: Step[] = [{ type: "sleep", ms: pick(30, 400, 400, 900) }];
      const program = isMixed && oneIn(2) ? { ...other, needs } : { ...first, needs, options, throws: 0 };
      calls.push({ at, owner, client: 1, program: { ...program, id: ++lastId, steps, stalls: undefined } });
    }
  }
  return {
    nodes,
    calls,
    incidents,
    latencyMs: pick(0.1, 0.1, 3),
    hasJitter: !oneIn(3),
    shutdownMs: pick(20, 5000, 5000),
    lineageBytes: oneIn(8) ? 6000 : 1 << 20,
  };
}
