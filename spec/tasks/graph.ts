/** Random graphs of tasks, and what they must give. */
import fc from "../support/fast-check.ts";

/** An earlier step whose result a step reads, as a parameter or inside of one. */
export interface Input {
  readonly from: number;
  readonly isInside: boolean;
}

type Kind = "value" | "pair" | "failure" | "flaky" | "deadly" | "stream" | "parent";

/** One task. `times`: how often it fails, how many values it gives or how many tasks it submits. */
export interface Step {
  readonly kind: Kind;
  readonly times: number;
  readonly inputs: readonly Input[];
  readonly isCancelled: boolean;
}

/** The result of a step: a value, or the steps one of whose errors it is. */
export interface Outcome {
  readonly value: number | undefined;
  readonly failed: ReadonlySet<number>;
  /** It or an input was cancelled, perhaps in time. */
  readonly mayBeCancelled: boolean;
  /** How often the function runs if nothing is cancelled. */
  readonly runs: number;
}

/** As often as `flaky` and `deadly` may run again. */
const RETRIES = 2;

/** A number that depends on all numbers and their order. */
export function mix(seed: number, numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => (Math.imul(sum, 31) + number) | 0, seed);
}

/** Tasks whose functions wait for others. */
const WAITING: readonly Kind[] = ["stream", "parent"];
const OTHERS: readonly Kind[] = ["value", "value", "pair", "failure", "flaky"];

/**
 * Graphs of up to `most` steps. A worker's death also fails the functions that wait in it. So with `deaths`, tasks only wait for their
 * parameters.
 */
export function graphs(most: number, deaths: boolean): fc.Arbitrary<Step[]> {
  const input = fc.record({ from: fc.nat(), isInside: deaths ? fc.constant(false) : fc.boolean() });
  const kinds = deaths ? [...OTHERS, ...OTHERS, "deadly" as const] : [...OTHERS, ...WAITING];
  const step = fc.record({
    kind: fc.constantFrom(...kinds),
    times: fc.nat({ max: 4 }),
    inputs: fc.array(input, { maxLength: 3 }),
    isCancelled: fc.oneof({ arbitrary: fc.constant(false), weight: 15 }, fc.constant(true)),
  });
  return fc.array(step, { minLength: 1, maxLength: most }).map(steps =>
    steps.map((one, at) => ({
      ...one,
      inputs: at === 0 ? [] : one.inputs.map(({ from, isInside }) => ({ from: from % at, isInside })),
    })),
  );
}

/** Runs the steps one after another. */
export function outcomesOf(steps: readonly Step[]): Outcome[] {
  const outcomes: Outcome[] = [];
  for (const [at, step] of steps.entries()) outcomes.push(outcomeOf(at, step, outcomes));
  return outcomes;
}

function outcomeOf(at: number, { kind, times, inputs, isCancelled }: Step, before: readonly Outcome[]): Outcome {
  const read = inputs.map(({ from, isInside }) => ({ ...before[from]!, isInside }));
  const failed = new Set(read.flatMap(({ failed }) => [...failed]));
  const mayBeCancelled = isCancelled || read.some(({ mayBeCancelled }) => mayBeCancelled);
  // A function runs when its parameters are there.
  const isRun = read.every(({ isInside, failed }) => isInside || failed.size === 0);
  const again = kind === "flaky" || kind === "deadly" ? Math.min(times, RETRIES) : 0;
  const runs = isRun ? 1 + again : 0;
  const failsItself = kind === "failure" || (again > 0 && times > RETRIES);
  if (isRun && failsItself) {
    // It reads the refs inside of its parameters before it fails, unless it fails at once.
    if (again > 0) failed.clear();
    if (failed.size === 0) failed.add(at);
  }
  if (failed.size > 0) return { value: undefined, failed, mayBeCancelled, runs };
  const numbers = read.map(({ value }) => value!);
  return { value: resultOf(at, kind, times, numbers), failed, mayBeCancelled, runs };
}

function resultOf(at: number, kind: Kind, times: number, numbers: readonly number[]): number {
  const counted = Array.from({ length: kind === "parent" ? times + 1 : times }, (_, i) => i);
  if (kind === "parent")
    return mix(
      at,
      counted.map(i => mix(i, numbers)),
    );
  const result = mix(at, numbers);
  if (kind !== "stream") return result;
  return mix(
    at,
    counted.map(i => result + i),
  );
}
