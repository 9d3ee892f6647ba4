/** Short notation for fixed scenarios. */

import type { Step } from "../../tasks/simulator/scenario.ts";
import type { ClusterProgram, Incident, NodeSetup, Scenario } from "./scenario.ts";

/** A task that takes 50 ms and returns its ID, which is its position from 1 on. By default, the first node owns it. */
export type Sketch = Omit<Partial<ClusterProgram>, "options"> & {
  readonly options?: Partial<ClusterProgram["options"]>;
  readonly ms?: number;
  readonly children?: readonly Sketch[];
  readonly owner?: number;
  readonly client?: number;
  readonly at?: number;
};

export function node(change: Partial<NodeSetup> = {}): NodeSetup {
  return { slots: 1, resources: {}, version: 1, allowsCode: false, ...change };
}

export function incident(at: number, type: Incident["type"], node: number, ms = 0, target = 0): Incident {
  return { at, type, node, ms, target };
}

export function times(count: number, sketch: Sketch): Sketch[] {
  return Array(count).fill(sketch);
}

export function scenarioFrom(nodes: NodeSetup[], sketches: Sketch[], incidents: Incident[] = []): Scenario {
  let lastId = sketches.length;
  function programOf({ options, ms = 50, children, ...change }: Sketch, id: number): ClusterProgram {
    const steps: Step[] = [{ type: "sleep", ms }];
    const programs = children?.map(child => programOf(child, ++lastId));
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
  const calls = sketches.map(({ owner = 0, client = 1, at = 10, ...sketch }, index) => ({
    at,
    owner,
    client,
    program: programOf(sketch, index + 1),
  }));
  return { nodes, calls, incidents, latencyMs: 3, hasJitter: false, shutdownMs: 5000, lineageBytes: 1 << 20 };
}
