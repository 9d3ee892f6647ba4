import { expect, test } from "bun:test";
import { type Derivation, LineageGraph } from "../../../src/cluster/lineage/graph.ts";
import fc from "../../support/fast-check.ts";

function newGraph(maxBytes = 1e9) {
  const released: string[] = [];
  const onRelease = (id: string) => released.push(id);
  const graph = new LineageGraph<Derivation>({ maxBytes, maxRetainedBytes: 1000, onDrop: () => undefined, onRelease });
  /** Adds a task whose only result has its name, and that has finished on the node "x". */
  const add = (task: string, inputs: string[] = [], bytes = 0) => {
    graph.add({ task, results: [task], inputs, bytes, maxLosses: 2, losses: 0 });
    graph.finish(graph.entryOf(task)!, "x");
  };
  return { graph, add, released, tasks: () => [...graph.derivations().map(({ task }) => task)] };
}

test("concurrent requests share a run, and only losses count against the limit", () => {
  const { graph, add } = newGraph();
  add("a");
  for (const isLost of [true, false, false, false, true]) {
    expect([graph.request("a", () => isLost).type, graph.request("a", () => isLost).type]).toEqual(["run", "wait"]);
    graph.finish(graph.entryOf("a")!, "x");
  }
  expect(graph.request("a", () => true)).toEqual({ type: "refuse", refusal: { cause: "limit", task: "a" } });
});

test("a freed result is refused, and an unknown one is left to other nodes", () => {
  const { graph, add } = newGraph();
  add("a");
  graph.markFreed("a");
  expect(graph.request("a", () => true)).toMatchObject({ refusal: { cause: "freed" } });
  expect(graph.request("b", () => true)).toEqual({ type: "unknown" });
});

test("a long chain ends with its last result, and releases its input", () => {
  const { graph, add, released } = newGraph();
  add("0", ["put"]);
  expect([graph.wantsRetained("put"), graph.retain("put", 1001), graph.retain("put", 1000)]).toEqual([
    true,
    false,
    true,
  ]);
  for (let i = 1; i < 50_000; i++) add(`${i}`, [`${i - 1}`]);
  const entries = graph.nextToCheck(Infinity);
  for (const entry of entries.slice(0, -1)) graph.markUnreferenced(entry);
  expect([graph.size, graph.nextToCheck(Infinity).length, released]).toEqual([50_000, 1, []]);
  graph.markUnreferenced(entries.at(-1)!);
  expect([graph.size, graph.bytes, released]).toEqual([0, 0, ["put"]]);
});

test("a full graph drops its oldest entries, and remembers why", () => {
  const { graph, add, tasks } = newGraph(100_000);
  for (const task of "abcdef") add(task, [], 20_000);
  expect(tasks()).toEqual([..."cdef"]);
  expect(graph.request("a", () => true)).toEqual({ type: "refuse", refusal: { cause: "dropped", task: "a" } });
  expect(graph.accepts(30_000, 1)).toBe(false);
});

test("exactly the tasks that a referenced result depends on are kept", async () => {
  const step = fc.record({ inputs: fc.array(fc.nat(), { maxLength: 3 }), isDropped: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), steps => {
      const { graph, add, tasks } = newGraph();
      const inputs = steps.map((one, i) => (i === 0 ? [] : one.inputs.map(input => input % i)));
      // The second submission replaces the first, as after a restart of the server.
      for (const i of steps.keys()) for (const _ of [1, 2]) add(`${i}`, inputs[i]!.map(String));
      for (const [i, { isDropped }] of steps.entries()) if (isDropped) graph.markUnreferenced(graph.entryOf(`${i}`)!);
      const needed = new Set(steps.keys().filter(i => !steps[i]!.isDropped));
      for (const i of needed) for (const input of inputs[i]!) needed.add(input);
      expect(new Set(tasks().map(Number))).toEqual(needed);
    }),
  );
});
