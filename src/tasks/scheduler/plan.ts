/**
 * Orders a graph of tasks so that few of its results exist at once, and admits its tasks in that order. Like Dask's, the
 * order is depth-first, and tasks that only produce are postponed while earlier results await their consumers.
 */

/** An input with more consumers than this is shared data, which none of them is likely to free. */
const MAX_SHARERS = 8;

/** A call in a task graph. A finished step is retained for as long as other steps need its results. */
export class Step {
  readonly inputs: Step[] = [];
  /** The unfinished steps that read its results. */
  readonly consumers = new Set<Step>();
  /** The inputs whose refs are inside an argument. The task may want to run before those have ended. */
  nested: Set<Step> | undefined;
  state: "postponed" | "released" | "started" | "ended" = "postponed";
  /** Whether running the step frees more space than its results take, as of the last `sort`. */
  isReducing = false;
  /** One of its inputs has failed. It will probably fail too, and its caller should learn that soon. */
  isDoomed = false;
  /** Whether its own arguments are large, so that running it frees space as a consumer does. */
  hasLargeArguments = false;
  /** The size of its results, once it has ended. */
  bytes = 0;
  /** Its position among the calls of its plan. */
  sequence = 0;
  /** The bytes charged to the share for this step, or undefined if it has not been admitted. */
  charge: number | undefined;

  constructor(
    readonly task: string,
    readonly priority: number,
  ) {}

  get isLinked(): boolean {
    return this.inputs.length + this.consumers.size > 0;
  }

  /** Adds an input, which must be older than this step. */
  read(input: Step, isNested: boolean): void {
    if (input.consumers.has(this)) return;
    this.inputs.push(input);
    input.consumers.add(this);
    if (!isNested) return;
    this.nested ??= new Set();
    this.nested.add(input);
  }
}

export interface Limits {
  /** The bytes that the results of admitted steps may take until they are consumed. */
  readonly share: number;
  /** Whatever the share, this many steps are admitted beyond the first consumer, so that all workers have work. */
  readonly window: number;
}

/** The unfinished calls of one client or task. Does no I/O: its owner applies the states of the steps to the jobs. */
export class Plan {
  /** In order of submission. */
  readonly steps = new Set<Step>();
  /** Whether `sort` is needed, because the graph has grown or sizes were misjudged. */
  isStale = true;
  chargedBytes = 0;
  readonly #sizeOf: (task: string) => number;
  /** The steps that have inputs or consumers. Others are independent, and are never postponed. */
  #order: Step[] = [];
  /** Indexes into `#order`: the next step to admit, and the first unfinished consumer. */
  #cursor = 0;
  #head = 0;
  /** The steps that may have become ready for release. */
  readonly #due = new Set<Step>();
  #lastSequence = 0;
  /** The peak number of unfinished steps. Bounds how far a step may jump ahead of older ones, in sequence numbers. */
  #peak = 0;

  /** `sizeOf` estimates the size in bytes of a task's results. */
  constructor(sizeOf: (task: string) => number) {
    this.#sizeOf = sizeOf;
  }

  /** Adds a step. All of its inputs must already have been recorded with `Step.read`. */
  add(step: Step): void {
    step.sequence = ++this.#lastSequence;
    this.#peak = Math.max(this.#peak, this.steps.add(step).size);
    if (step.inputs.length > 0) this.isStale = true;
    else this.#due.add(step);
  }

  end(step: Step, bytes: number, hasFailed = false): void {
    this.steps.delete(step);
    step.state = "ended";
    step.bytes = bytes;
    this.#charge(step, step.consumers.size > 0 ? bytes : 0);
    for (const consumer of step.consumers) {
      consumer.isDoomed ||= hasFailed;
      if (consumer.charge !== undefined || isFree(consumer)) this.#due.add(consumer);
    }
    for (const input of step.inputs.splice(0)) {
      input.consumers.delete(step);
      if (input.consumers.size === 0 && input.state === "ended") this.#charge(input, 0);
    }
    step.nested = undefined;
  }

  /** The estimated size of the results that no known step will consume. */
  get finalBytes(): number {
    let bytes = 0;
    for (const { task, consumers } of this.steps) if (consumers.size === 0) bytes += this.#sizeOf(task);
    return bytes;
  }

  /** Computes the order, and postpones all steps that have not started. */
  sort(): void {
    this.isStale = false;
    for (const step of this.steps) step.isReducing = this.#frees(step, 3 / 2);
    this.#order = this.#depthFirst([...this.steps].filter(step => step.isLinked));
    this.#cursor = 0;
    this.#head = 0;
    this.#due.clear();
    for (const step of this.steps) {
      if (step.state === "released") step.state = "postponed";
      this.#charge(step, step.state === "started" && step.isLinked ? this.#sizeOf(step.task) : undefined);
      for (const input of step.inputs) if (input.state === "ended") this.#charge(input, input.bytes);
      if (isFree(step)) this.#due.add(step);
    }
  }

  /** Returns the steps that may run now, in order. */
  release({ share, window }: Limits): Step[] {
    const order = this.#order;
    // All steps before the first consumer must run before any result is freed, so postponing them would gain nothing.
    while (order[this.#head]?.inputs.length === 0) this.#head++;
    for (; this.#cursor < order.length; this.#cursor++) {
      const step = order[this.#cursor]!;
      if (step.charge !== undefined) continue;
      const bytes = this.#sizeOf(step.task);
      if (this.#cursor > this.#head + window && this.chargedBytes + bytes > share) break;
      this.#charge(step, bytes);
      this.#due.add(step);
    }
    const released: Step[] = [];
    for (const step of this.#due) {
      this.#due.delete(step);
      if (step.state !== "postponed" || !isRunnable(step)) continue;
      step.state = "released";
      released.push(step);
      for (const consumer of step.consumers)
        if (consumer.nested?.has(step) && (consumer.charge !== undefined || isFree(consumer))) this.#due.add(consumer);
    }
    return released;
  }

  /** Whether a step is queued ahead of independent steps. Limited by age, so an endless chain cannot starve them. */
  isPreferred(step: Step): boolean {
    const frees = step.isLinked || step.hasLargeArguments;
    return frees && step.sequence - this.steps.values().next().value!.sequence <= 2 * this.#peak;
  }

  #charge(step: Step, bytes: number | undefined): void {
    this.chargedBytes += (bytes ?? 0) - (step.charge ?? 0);
    step.charge = bytes;
  }

  // Whether the inputs that a step helps to free are at least `ratio` times as large as its results.
  #frees({ task, inputs }: Step, ratio: number): boolean {
    let bytes = 0;
    for (const input of inputs)
      if (input.consumers.size <= MAX_SHARERS)
        bytes += input.state === "ended" ? input.bytes : this.#sizeOf(input.task);
    return bytes > 0 && bytes >= ratio * this.#sizeOf(task);
  }

  // Inputs precede their consumers in `steps`.
  #depthFirst(steps: readonly Step[]): Step[] {
    const marks = new Map<Step, Mark>();
    for (const step of steps) marks.set(step, this.#markOf(step, marks));
    const markOf = (step: Step) => marks.get(step)!;
    const order = new Set<Step>();
    // Schedule a consumer that frees enough space right after its last input, even if it leads to a different sink.
    const append = (first: Step) => {
      for (const stack = [first]; stack.length > 0;) {
        const step = stack.pop()!;
        order.add(step);
        for (const consumer of step.consumers)
          if (--markOf(consumer).missing === 0 && this.#frees(consumer, 1 / 2)) stack.push(consumer);
      }
    };
    const sinks = steps.filter(({ consumers }) => consumers.size === 0);
    sinks.sort((a, b) => b.priority - a.priority || markOf(a).age - markOf(b).age);
    const isUrgent = (step: Step) => step.priority === sinks[0]!.priority && markOf(step).missing === 0;
    for (const step of steps) if (isUrgent(step) && !order.has(step) && step.isReducing) append(step);
    for (const stack = sinks.reverse(); stack.length > 0;) {
      const step = stack.at(-1)!;
      if (order.has(step)) stack.pop();
      else if (markOf(step).missing === 0) append(step);
      else {
        // Compute the heaviest input first, because earlier results occupy the store while later ones are computed.
        const inputs = step.inputs.filter(input => input.state !== "ended" && !order.has(input));
        for (const input of inputs.reverse().sort((a, b) => markOf(a).weight - markOf(b).weight)) stack.push(input);
      }
    }
    return [...order];
  }

  #markOf(step: Step, marks: ReadonlyMap<Step, Mark>): Mark {
    const mark = { weight: step.state === "started" ? 1 + this.#sizeOf(step.task) : 1, age: step.sequence, missing: 0 };
    let storedBytes = 0;
    for (const input of step.inputs) {
      const { weight = input.bytes, age = mark.age } = marks.get(input) ?? {};
      mark.weight += weight / input.consumers.size;
      mark.age = Math.min(mark.age, age);
      if (input.state === "ended") storedBytes += input.bytes / input.consumers.size;
      else mark.missing++;
    }
    // Treat a step with sizable stored inputs as older, so that work in progress finishes before new work starts.
    if (storedBytes > this.#sizeOf(step.task) / 2) mark.age = Math.min(mark.age, step.sequence - this.#peak);
    return mark;
  }
}

/** The sort keys of a step. `weight` and `age` also cover its transitive inputs. */
interface Mark {
  /** The bytes of the results that exist or are being computed, plus the number of steps. */
  weight: number;
  /** The lowest sequence number. */
  age: number;
  /** The number of its inputs that are not in the order yet. */
  missing: number;
}

// Whether a step bypasses the share: it needs no extra bytes, or has a higher priority than one of its consumers.
function isFree(step: Step): boolean {
  if (!step.isLinked || step.isReducing || step.isDoomed) return true;
  return step.consumers.values().some(({ priority }) => priority < step.priority);
}

function isRunnable({ inputs, nested, isDoomed }: Step): boolean {
  if (isDoomed) return true;
  // Search from the end: inputs tend to finish in order, so an unfinished one is found sooner.
  return !inputs.findLast(input => input.state === "postponed" || (input.state !== "ended" && !nested?.has(input)));
}
