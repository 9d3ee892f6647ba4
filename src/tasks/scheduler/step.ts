/** An input with more consumers than this is shared data, which none of them is likely to free. */
const MAX_SHARERS = 8;

/** Estimates the size in bytes of a task's results. */
export type SizeOf = (task: string) => number;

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
  /** Its position in the order of its plan, as of the last `sort`. */
  index = Infinity;
  /** The bytes charged to the share for this step, or undefined if it has not been admitted. */
  charge: number | undefined;

  /** `sequence` grows in the order of submission. */
  constructor(
    readonly task: string,
    readonly priority: number,
    readonly sequence: number,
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

  /** The size of its results, or an estimate until it has ended. */
  size(sizeOf: SizeOf): number {
    return this.state === "ended" ? this.bytes : sizeOf(this.task);
  }

  /** Whether the inputs that it helps to free are at least `ratio` times as large as its results. */
  frees(ratio: number, sizeOf: SizeOf): boolean {
    let bytes = 0;
    for (const input of this.inputs) if (input.consumers.size <= MAX_SHARERS) bytes += input.size(sizeOf);
    return bytes > 0 && bytes >= ratio * this.size(sizeOf);
  }
}
