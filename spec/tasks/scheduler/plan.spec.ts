import { expect, test } from "bun:test";
import { Plan } from "../../../src/tasks/scheduler/plan.ts";
import { Step } from "../../../src/tasks/scheduler/step.ts";
import { scaled } from "../../support/long.ts";
import { type Random, randomFrom } from "../../support/random.ts";

const WORKERS = 4;
const SIZE = 2 ** 18;
const SHARE = 16;
const LIMITS = { share: SHARE * SIZE, window: 2 * WORKERS };

const sizeOf = (task: string) => (task === "small" ? 0 : SIZE);

class Graph {
  readonly plan = new Plan(sizeOf);
  #count = 0;

  add(inputs: readonly Step[] = [], task = "large", priority = 0): Step {
    const step = new Step(task, priority, ++this.#count);
    for (const input of inputs) step.read(input, false);
    this.plan.add(step);
    return step;
  }

  leaves(count: number): Step[] {
    return Array.from({ length: count }, () => this.add());
  }

  reduce(leaves: readonly Step[], fanIn: number): void {
    for (let level = leaves; level.length > 1;)
      level = [...Map.groupBy(level, (_, i) => Math.floor(i / fanIn)).values()].map(group => this.add(group));
  }

  /** Ends the released steps in random order, sorts again at random, and returns the most results that existed at once. */
  run(random: Random): number {
    const { plan } = this;
    const stored = new Set<Step>();
    const running: Step[] = [];
    let queued: Step[] = [];
    let peak = 0;
    while (plan.steps.size > 0) {
      if (plan.isStale || random(200) === 0) {
        plan.sort(LIMITS.share);
        queued = [];
      }
      queued.push(...plan.release(LIMITS));
      for (const step of queued.splice(0, WORKERS - running.length)) {
        if (step.state !== "released" || !step.inputs.every(input => input.state === "ended"))
          throw new Error("a step was released too early, or twice");
        step.state = "started";
        running.push(step);
      }
      // Some steps take far longer than others.
      const [step] = running.splice(random(8) === 0 ? 0 : running.length - 1, 1);
      if (step === undefined) throw new Error("no step was released");
      if (step.task !== "small") stored.add(step);
      peak = Math.max(peak, stored.size);
      plan.end(step, sizeOf(step.task));
      for (const other of stored) if (other.consumers.size === 0) stored.delete(other);
    }
    expect([plan.chargedBytes, plan.storedBytes, plan.activeCount]).toEqual([0, 0, 0]);
    return peak;
  }
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random(rest.length), 1)[0]!);
}

/** Each has 512 leaves. With the most results that need to exist at once for a single worker. */
const SHAPES: [name: string, needed: number, build: (graph: Graph, random: Random) => void][] = [
  ["a binary tree", 11, (graph, random) => graph.reduce(shuffled(graph.leaves(512), random), 2)],
  ["a tree with a fan-in of 8", 23, (graph, random) => graph.reduce(shuffled(graph.leaves(512), random), 8)],
  [
    "a pair of trees over the same leaves",
    21,
    (graph, random) => {
      const leaves = shuffled(graph.leaves(512), random);
      for (let i = 0; i < 2; i++) graph.reduce(leaves, 2);
    },
  ],
  [
    "a tree whose leaves read a chain of small results",
    11,
    (graph, random) => {
      const chain = [graph.add([], "small")];
      while (chain.length < 512) chain.push(graph.add([chain.at(-1)!], "small"));
      const leaves = chain.map(link => graph.add([link]));
      graph.reduce(shuffled(leaves, random), 2);
    },
  ],
  ["a fold", 3, (graph, random) => shuffled(graph.leaves(512), random).reduce((sum, leaf) => graph.add([leaf, sum]))],
  [
    "a set of chains",
    2,
    graph => {
      let stage = graph.leaves(512);
      for (let depth = 0; depth < 3; depth++) stage = stage.map(step => graph.add([step]));
    },
  ],
];

test.each(SHAPES)("%s needs little more space than on one worker", (_, needed, build) => {
  for (let seed = 1; seed <= scaled(3, 50); seed++) {
    const random = randomFrom(seed);
    const graph = new Graph();
    build(graph, random);
    // The oldest calls run first while they fit in half of the share.
    expect(graph.run(random)).toBeLessThanOrEqual(Math.max(needed + SHARE / 2, SHARE) + LIMITS.window + WORKERS);
  }
});

test("every random graph finishes", () => {
  for (let seed = 1; seed <= scaled(30, 1000); seed++) {
    const random = randomFrom(seed);
    const graph = new Graph();
    const steps: Step[] = [];
    while (steps.length < 100) {
      const inputs = Array.from({ length: Math.min(steps.length, random(4)) }, () => steps[random(steps.length)]!);
      steps.push(graph.add(inputs, random(4) === 0 ? "small" : "large", Number(random(10) === 0)));
    }
    graph.run(random);
    expect(steps.every(({ state }) => state === "ended")).toBe(true);
  }
});

function releasedOf({ plan }: Graph): number[] {
  plan.sort(LIMITS.share);
  return plan.release(LIMITS).map(({ sequence }) => sequence);
}

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

test("independent steps are all released, in order", () => {
  const graph = new Graph();
  graph.leaves(100);
  expect(releasedOf(graph)).toEqual(upTo(100));
});

test("the inputs of a single consumer are all released, because holding them would save nothing", () => {
  const graph = new Graph();
  graph.add(graph.leaves(100));
  expect(releasedOf(graph)).toEqual(upTo(100));
});

test("steps with a higher priority than their consumers are not held", () => {
  const graph = new Graph();
  const urgent = upTo(100).map(() => graph.add([], "large", 1));
  graph.reduce(urgent, 2);
  expect(releasedOf(graph)).toEqual(upTo(100));
});

test("a graph with a higher priority goes before an older one", () => {
  const graph = new Graph();
  graph.reduce(graph.leaves(100), 2);
  const urgent = graph.add([], "large", 1);
  graph.add([urgent], "large", 1);
  expect(releasedOf(graph)[0]).toBe(urgent.sequence);
});

test("a step whose refs are nested is released along with its inputs", () => {
  const graph = new Graph();
  const step = new Step("large", 0, 3);
  for (const leaf of graph.leaves(2)) step.read(leaf, true);
  graph.plan.add(step);
  expect(releasedOf(graph)).toEqual([1, 2, 3]);
});

test("a graph whose results fit in the share keeps the order of submission", () => {
  const graph = new Graph();
  graph.reduce(shuffled(graph.leaves(SHARE), randomFrom(1)), 2);
  expect(releasedOf(graph)).toEqual(upTo(SHARE));
});

test("while producers are paused, the steps that free what they take still run", () => {
  const graph = new Graph();
  const sample = graph.add();
  const mean = graph.add([sample]);
  graph.leaves(100);
  graph.plan.sort(LIMITS.share);
  expect(graph.plan.releaseConsumers()).toEqual([]);
  graph.plan.end(sample, SIZE);
  expect(graph.plan.releaseConsumers()).toEqual([mean]);
});

test("an endless chain overtakes an independent step only for a while", () => {
  const graph = new Graph();
  let link = graph.add();
  graph.add();
  const preferred = upTo(20).map(() => {
    const previous = link;
    link = graph.add([previous]);
    graph.plan.end(previous, SIZE);
    return graph.plan.isPreferred(link);
  });
  expect([preferred[0], preferred.at(-1)]).toEqual([true, false]);
});

test("the consumers of a failed step are released without their other inputs", () => {
  const graph = new Graph();
  const leaves = graph.leaves(100);
  const first = graph.add(leaves.slice(0, 2));
  graph.reduce([first, ...leaves.slice(2)], 2);
  releasedOf(graph);
  graph.plan.end(leaves[0]!, 0, true);
  expect(graph.plan.release(LIMITS)).toContain(first);
});

test("all steps that free space are released, also far beyond the share", () => {
  const graph = new Graph();
  const leaves = graph.leaves(100);
  graph.reduce(leaves, 2);
  for (const leaf of leaves) graph.plan.end(leaf, SIZE);
  expect(releasedOf(graph)).toHaveLength(50);
});
