import { cpuMeter } from "../command.ts";

/** A failed test, or the failure of a step that runs no tests, such as a linter. */
export interface Failure {
  name: string;
  output: string;
  /** The command that reproduces the failure, including its seed. */
  rerun?: string;
}

/** The result of one step. A step without tests counts as one test. */
export interface Outcome {
  passed: number;
  /** Tests that did not run because this machine lacks a program, a permission or memory, or in this build of the core. */
  skipped?: number;
  /** Tests that do not apply to the step's platform, or that it does not repeat. */
  excluded?: number;
  failures: Failure[];
  /** A note that is printed even on success, such as which tests did not run and why. */
  note?: string;
}

/** The outcome of a successful step that runs no tests. */
export const done: Outcome = { passed: 1, failures: [] };
/** Returns the outcome of a failed step that runs no tests. */
export const failed = (output: string): Outcome => ({ passed: 0, failures: [{ name: "", output }] });

export function sumOf(outcomes: readonly Outcome[]): Outcome {
  const sum = (count: "passed" | "skipped" | "excluded"): number =>
    outcomes.reduce((total, outcome) => total + (outcome[count] ?? 0), 0);
  return {
    passed: sum("passed"),
    skipped: sum("skipped"),
    excluded: sum("excluded"),
    failures: outcomes.flatMap(({ failures }) => failures),
    note: outcomes.flatMap(({ note }) => note || []).join("\n"),
  };
}

interface Row {
  name: string;
  /** When the step ended, in seconds since the command started. Steps overlap, so their durations would not add up. */
  endS: number;
  /** The CPU time of its processes. The cores are busy throughout, so this is the step's share of the run. */
  cpuS: number;
  outcome: Outcome;
}

/** Collects the results of steps, which may run concurrently. */
export class Report {
  readonly #rows: Row[] = [];
  readonly #startMs = performance.now();
  readonly #isCI: boolean;

  /** In CI, a step fails if it has run no test. */
  constructor(isCI = false) {
    this.#isCI = isCI;
  }

  /** Runs a step, prints its result, and returns whether it succeeded. */
  async step(name: string, work: () => Promise<Outcome>): Promise<boolean> {
    const meter = { cpuS: 0 };
    let outcome = await cpuMeter.run(meter, work).catch(error => failed(String(error?.message ?? error)));
    if (this.#isCI && outcome.passed + outcome.failures.length === 0)
      outcome = { ...outcome, ...failed(`No test has run, which is an error in CI.\n${outcome.note ?? ""}`) };
    const row = { name, endS: (performance.now() - this.#startMs) / 1000, cpuS: meter.cpuS, outcome };
    this.#rows.push(row);
    console.log(`▸ ${name}: ${tally(outcome)}, at ${row.endS.toFixed(1)} s`);
    if (outcome.note) console.log(indented(outcome.note));
    return outcome.failures.length === 0;
  }

  get hasFailed(): boolean {
    return this.#rows.some(row => row.outcome.failures.length > 0);
  }

  /**
   * Formats each failure's output, the table of steps, the notes and the totals. The names of failures come last, to
   * survive log truncation.
   */
  summary(notes: readonly string[] = []): string {
    const failures = this.#rows.flatMap(({ name: step, outcome }) =>
      outcome.failures.map(failure => ({ ...failure, name: failure.name ? `${step}: ${failure.name}` : step })),
    );
    const { passed } = sumOf(this.#rows.map(row => row.outcome));
    return [
      ...failures.map(({ name, output }) => `✗ ${name}\n${indented(output)}\n`),
      ...tableOf(this.#rows),
      "",
      ...notes,
      ...failures.map(({ name, rerun }) => `✗ ${name}${rerun ? `\n${indented(rerun)}` : ""}`),
      `${passed} passed, ${failures.length} failed`,
    ].join("\n");
  }
}

/** Formats a line for each stage, and below it the steps of a stage that has several, such as `lint: types`. */
function tableOf(steps: readonly Row[]): string[] {
  const stages = Map.groupBy(steps, ({ name }) => name.split(": ")[0]!);
  const rows = [...stages].flatMap(([name, own]): Row[] => {
    if (own.length === 1) return own;
    const cpuS = own.reduce((sum, row) => sum + row.cpuS, 0);
    const total = { name, endS: own.at(-1)!.endS, cpuS, outcome: sumOf(own.map(row => row.outcome)) };
    return [total, ...own.map(row => ({ ...row, name: `  ${row.name.slice(name.length + 2)}` }))];
  });
  const width = Math.max(...rows.map(row => row.name.length));
  return [
    `${"".padEnd(width)}  ended at  CPU time`,
    ...rows.map(row => `${row.name.padEnd(width)}  ${seconds(row.endS)}  ${seconds(row.cpuS)}  ${tally(row.outcome)}`),
  ];
}

const seconds = (value: number): string => `${value.toFixed(1).padStart(6)} s`;
const indented = (text: string): string => text.trimEnd().replace(/^/gm, "  ");

/** Formats an outcome's counts, such as `3 passed, 1 FAILED`. */
export function tally({ passed, failures, skipped = 0, excluded = 0 }: Outcome): string {
  const parts = [`${passed} passed`];
  if (failures.length > 0) parts.push(`${failures.length} FAILED`);
  if (skipped > 0) parts.push(`${skipped} skipped`);
  if (excluded > 0) parts.push(`${excluded} not for this step`);
  return parts.join(", ");
}
