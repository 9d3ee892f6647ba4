/**
 * Orders a graph of tasks so that few of its results exist at once. Steps keep the order of submission wherever its
 * results fit. Only within a stretch where they don't is the order depth-first, like Dask's.
 */

import type { SizeOf, Step } from "./step.ts";

/** `steps` are unfinished, and in order of submission. Those that wait for their consumers should take `share` bytes. */
export function orderOf(steps: readonly Step[], sizeOf: SizeOf, share: number): Step[] {
  const stored = new Set(steps.flatMap(({ inputs }) => inputs.filter(({ state }) => state === "ended")));
  const all = byPriority([...stored, ...steps]);
  const held = heldBytes(all, sizeOf);
  // A stretch has both the results of earlier stretches and its own to hold.
  const limit = held.every(bytes => bytes <= share) ? share : share / 2;
  const order: Step[] = [];
  let stretch: Step[] = [];
  for (const [i, step] of all.entries()) {
    if (!stored.has(step)) stretch.push(step);
    if (held[i]! > limit && i < all.length - 1) continue;
    for (const next of stretch.length > 1 ? depthFirst(stretch, sizeOf) : stretch) order.push(next);
    stretch = [];
  }
  return order;
}

// Sorts by the highest priority among the final results that a step leads to, so inputs still precede their consumers.
function byPriority(steps: Step[]): Step[] {
  steps.sort((a, b) => a.sequence - b.sequence);
  const priorities = new Map<Step, number>();
  for (const step of steps.toReversed()) {
    let priority = step.consumers.size === 0 ? step.priority : -Infinity;
    for (const consumer of step.consumers) priority = Math.max(priority, priorities.get(consumer)!);
    priorities.set(step, priority);
  }
  return steps.sort((a, b) => priorities.get(b)! - priorities.get(a)!);
}

// After each step, the bytes of the results that await a consumer if the steps run one by one.
function heldBytes(steps: readonly Step[], sizeOf: SizeOf): number[] {
  const readers = new Map(steps.map(step => [step, step.consumers.size]));
  let bytes = 0;
  return steps.map(step => {
    if (step.consumers.size > 0) bytes += step.size(sizeOf);
    for (const input of step.inputs) {
      readers.set(input, readers.get(input)! - 1);
      if (readers.get(input) === 0) bytes -= input.size(sizeOf);
    }
    return bytes;
  });
}

/** What `depthFirst` knows about a step. */
interface Mark {
  /** The bytes of the results that exist or are being computed, plus the number of steps, with its transitive inputs. */
  weight: number;
  /** The number of its inputs that are not in the order yet. */
  missing: number;
}

function depthFirst(steps: readonly Step[], sizeOf: SizeOf): Set<Step> {
  const marks = new Map<Step, Mark>();
  for (const step of steps) {
    const mark = { weight: step.state === "started" ? 1 + step.size(sizeOf) : 1, missing: 0 };
    for (const input of step.inputs) {
      mark.weight += (marks.get(input)?.weight ?? input.size(sizeOf)) / input.consumers.size;
      if (marks.has(input)) mark.missing++;
    }
    marks.set(step, mark);
  }
  const markOf = (step: Step) => marks.get(step)!;
  const order = new Set<Step>();
  // Schedule a consumer that frees enough space right after its last input, even if it leads to a different goal.
  const append = (first: Step) => {
    for (const stack = [first]; stack.length > 0;) {
      const step = stack.pop()!;
      order.add(step);
      for (const consumer of step.consumers)
        if (marks.has(consumer) && --markOf(consumer).missing === 0 && consumer.frees(1 / 2, sizeOf))
          stack.push(consumer);
    }
  };
  for (const step of steps) if (step.isReducing && markOf(step).missing === 0 && !order.has(step)) append(step);
  // Postponing a step saves space only if its results are large, and are consumed in this stretch.
  const isGoal = (step: Step) => step.size(sizeOf) === 0 || !step.consumers.values().some(next => marks.has(next));
  for (const stack = steps.filter(isGoal).reverse(); stack.length > 0;) {
    const step = stack.at(-1)!;
    if (order.has(step)) stack.pop();
    else if (markOf(step).missing === 0) append(step);
    else {
      // Compute the heaviest input first, because earlier results occupy the store while later ones are computed.
      const inputs = step.inputs.filter(input => marks.has(input) && !order.has(input));
      for (const input of inputs.reverse().sort((a, b) => markOf(a).weight - markOf(b).weight)) stack.push(input);
    }
  }
  return order;
}
