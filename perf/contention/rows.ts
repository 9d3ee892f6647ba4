import type { Result } from "../run/report.ts";
import type { ScalingResult } from "../run/row.ts";
import { median } from "../stats/median.ts";
import type { Sample } from "../stats/sample.ts";
import type { Task } from "./contender.ts";
import type { Team } from "./pool.ts";
import { besideOne, coresUsed, type Rates, relativeToMedian, sampleOfKnown } from "./ratios.ts";
import type { Series, Windows } from "./series.ts";
import { WORKLOADS, type Workload, type WorkloadName } from "./workloads.ts";

export const ONE: Team = { kind: "processes", count: 1 };
export const TWO: Team = { kind: "processes", count: 2 };
export const EIGHT: Team = { kind: "processes", count: 8 };

/** If background load takes this fraction of the cores, results with more processes than cores are inconclusive. */
const BUSY = 0.1;

/** Builds the `contention` benchmark's result rows from its raw measurements. */
export class ContentionRows {
  readonly #windows: Windows;
  readonly #teams: readonly Team[];
  readonly #cores: number;

  constructor(windows: Windows, teams: readonly Team[], cores: number) {
    this.#windows = windows;
    this.#teams = teams;
    this.#cores = cores;
  }

  /** Returns the rows of the CPU-only arithmetic loop, the baseline against which the store workloads are scaled. */
  arithmetic(): Result[] {
    const load = this.#backgroundLoad();
    const note = `other processes took ${Math.round(100 * load)}% of the cores: rows with more processes than cores are inconclusive`;
    return this.#teams.map(team => ({
      ...this.#row("arithmetic", "plain arithmetic", team),
      ...(team !== ONE && this.#vsOne("arithmetic", sampleOfKnown(this.#gains(team)))),
      ...(team === EIGHT && load >= BUSY && { note }),
    }));
  }

  /** Returns a workload's rows: one per number of processes or Workers, and one for the slowest of 8 processes. */
  of(work: WorkloadName): Result[] {
    const { about, isControl }: Workload = WORKLOADS[work];
    const rows = this.#teams.map((team): Result => {
      const row = this.#row(work, about, team);
      if (team === ONE) return row;
      if (team === EIGHT) return { ...row, ...this.#eightVsTwo(work) };
      return { ...row, ...this.#vsOne(work, row.crowd!.besideOne!) };
    });
    if (isControl) return rows;
    return [...rows, this.#slowest(work)];
  }

  #row(task: Task, about: string, team: Team): Result {
    const { evenness, waits } = this.#windows.of(task, team);
    const arithmetic = this.#windows.of("arithmetic", team);
    const scaled = () =>
      besideOne(this.#rates(task, team), this.#rates("arithmetic", team), coresUsed(team.count, this.#cores));
    return {
      what: `${about}: ${team.count === 1 ? "1 process" : `${team.count} ${team.kind}`}`,
      unit: "/s",
      measured: sampleOfKnown(this.#totals(task, team)),
      crowd: {
        work: about,
        ...team,
        ...(team !== ONE && {
          besideOne: sampleOfKnown(task === "arithmetic" ? this.#gains(team) : scaled()),
          evenness: sampleOfKnown(relativeToMedian(evenness, arithmetic.evenness)),
        }),
        waits: waitsOf(waits),
      },
    };
  }

  #vsOne(task: Task, ratio: Sample): Partial<Result> {
    return { limit: { what: "one process", measured: sampleOfKnown(this.#totals(task, ONE)) }, ratio };
  }

  #eightVsTwo(work: WorkloadName): Partial<Result> {
    const two = this.#totals(work, TWO);
    const ratio = sampleOfKnown(relativeToMedian(this.#totals(work, EIGHT), two));
    const limit = { what: "two processes", measured: sampleOfKnown(two) };
    return { limit, ratio, isInconclusive: this.#isUnsure(EIGHT) };
  }

  #slowest(work: WorkloadName): Result {
    const { slowest, fastest, evenness } = this.#windows.of(work, EIGHT);
    const ratio = sampleOfKnown(relativeToMedian(evenness, this.#windows.of("arithmetic", EIGHT).evenness));
    return {
      what: `${WORKLOADS[work].about}: the slowest of 8`,
      unit: "/s",
      measured: sampleOfKnown(slowest),
      limit: { what: "the fastest", measured: sampleOfKnown(fastest) },
      ratio,
      isInconclusive: this.#isUnsure(EIGHT),
    };
  }

  /** Returns how much faster the team's threads run the CPU-only arithmetic loop than one process does, per round. */
  #gains(team: Team): number[] {
    const { team: mine, one } = this.#rates("arithmetic", team);
    return relativeToMedian(mine, one);
  }

  #rates(task: Task, team: Team): Rates {
    return { team: this.#totals(task, team), one: this.#totals(task, ONE) };
  }

  /**
   * Returns a team's calls per second in each round, corrected for background load. If every thread had its own core,
   * preempted time is already excluded. Otherwise the rates are divided by the share of the cores that the team got
   * while running the arithmetic baseline.
   */
  #totals(task: Task, team: Team): number[] {
    const { totals } = this.#windows.of(task, team);
    if (team.count <= this.#cores) return totals;
    const available = median(this.#windows.of("arithmetic", team).cores) / this.#cores;
    return totals.map(total => total / Math.min(1, available));
  }

  /** The fraction of CPU time taken by processes that are not part of the benchmark. */
  #backgroundLoad(): number {
    return Math.max(0, 1 - median(this.#windows.of("arithmetic", TWO).cores) / coresUsed(TWO.count, this.#cores));
  }

  #isUnsure({ count }: Team): boolean {
    return count > this.#cores && this.#backgroundLoad() >= BUSY;
  }
}

function waitsOf(waits: Series["waits"]): ScalingResult["waits"] {
  return { p50: waits.quantile(0.5), p999: waits.quantile(0.999), max: waits.max };
}
