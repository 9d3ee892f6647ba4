/** Short notation for fixed scenarios. */

import type { Requirements } from "../../../src/cluster/tasks/state-machine/events.ts";
import type { Step } from "../../tasks/simulator/scenario.ts";
import type { ActorSetup, ClientCall, ClusterProgram, Incident, NodeSetup, Scenario } from "./scenario.ts";

/** A task that takes 50 ms and returns its ID, which is its position from 1 on. By default, the first node owns it. */
export type Sketch = Omit<Partial<ClusterProgram>, "options"> & {
  readonly options?: Partial<ClusterProgram["options"]>;
  readonly ms?: number;
  readonly children?: readonly Sketch[];
  readonly owner?: number;
  readonly client?: number;
  readonly at?: number;
};

/** An actor that the first node creates at once, and keeps until its calls have ended. Those take 50 ms each. */
export type ActorSketch = Omit<Partial<ActorSetup>, "calls" | "program"> & {
  /** The options that place it. */
  readonly place?: Requirements & { readonly near?: number };
  readonly calls?: readonly Partial<ClientCall>[];
};

export function actorFrom({ place, calls = [], ...change }: ActorSketch, index: number): ActorSetup {
  const { near, ...options } = { cpus: 0, ...place };
  return {
    ...{
      at: 0,
      owner: 0,
      client: 1,
      restarts: 0,
      concurrency: 1,
      fates: [],
      crashesAt: [],
      until: 0,
      isCutShort: false,
    },
    program: place && programOf({ options, near, bytes: 0 }, 1001 + index),
    calls: calls.map(call => ({ at: 100, ms: 50, caller: 1, tasks: [], calls: [], ...call })),
    ...change,
  };
}

export function node(change: Partial<NodeSetup> = {}): NodeSetup {
  return { slots: 1, resources: {}, version: 1, allowsCode: false, ...change };
}

export function incident(at: number, type: Incident["type"], node: number, ms = 0, target = 0): Incident {
  return { at, type, node, ms, target };
}

export function times<T = Sketch>(count: number, sketch: NoInfer<T>): T[] {
  return Array(count).fill(sketch);
}

export function programOf(
  { options, ms = 50, children, ...change }: Sketch,
  id: number,
  nextId = () => id,
): ClusterProgram {
  const steps: Step[] = [{ type: "sleep", ms }];
  const programs = children?.map(child => programOf(child, nextId(), nextId));
  if (programs !== undefined) steps.push({ type: "children", programs, isSync: false, catches: false });
  return {
    id,
    module: "a",
    file: undefined,
    options: { idempotent: false, retries: 0, ...options },
    steps,
    needs: [],
    inputs: [],
    throws: 0,
    bytes: 30,
    near: undefined,
    isStream: false,
    prints: 0,
    ...change,
  };
}

export function scenarioFrom(nodes: NodeSetup[], sketches: Sketch[], incidents: Incident[] = []): Scenario {
  let lastId = sketches.length;
  const calls = sketches.map(({ owner = 0, client = 1, at = 10, ...sketch }, index) => ({
    at,
    owner,
    client,
    program: programOf(sketch, index + 1, () => ++lastId),
  }));
  return { nodes, calls, incidents, latencyMs: 3, hasJitter: false, shutdownMs: 5000, lineageBytes: 1 << 20 };
}
