import type { CrowdFigures, Row } from "../run/row.ts";
import { median } from "../stats/median.ts";
import type { Sample } from "../stats/sample.ts";
import type { Task } from "./contender.ts";
import type { Team } from "./crowd.ts";
import { besideMedian, besideOne, coresUsed, type Rates, sampleOfKnown } from "./ratios.ts";
import type { Series, Windows } from "./series.ts";
import { WORKS, type Work, type WorkName } from "./works.ts";

export const ONE: Team = { kind: "processes", count: 1 };
export const TWO: Team = { kind: "processes", count: 2 };
export const EIGHT: Team = { kind: "processes", count: 8 };

/** Two processes beside one. Reads of pinned objects have no goal, because they take no lock. */
const TWO_BESIDE_ONE: Partial<Record<WorkName, number>> = { peek: 1.8, mixed: 1.6, put: 1.6, replace: 1.4 };
const EIGHT_BESIDE_TWO = 0.9;
const SLOWEST_BESIDE_FASTEST = 0.7;
/** From this share of other programs on, more processes than cores are in doubt. */
const BUSY = 0.1;

/** Makes the rows of the windows. */
export class ContentionRows {
  readonly #windows: Windows;
  readonly #teams: readonly Team[];
  readonly #cores: number;

  constructor(windows: Windows, teams: readonly Team[], cores: number) {
    this.#windows = windows;
    this.#teams = teams;
    this.#cores = cores;
  }

  /** The rows of plain arithmetic, by which the others are scaled. */
  arithmetic(): Row[] {
    const others = this.#others();
    const note = `other programs took ${Math.round(100 * others)}% of the cores: rows of more processes than cores are unsure`;
    return this.#teams.map(team => ({
      ...this.#row("arithmetic", "plain arithmetic", team),
      ...(team !== ONE && this.#besideOne("arithmetic", sampleOfKnown(this.#gains(team)))),
      ...(team === EIGHT && others >= BUSY && { note }),
    }));
  }

  /** The rows of a work: one per team, and one for the slowest process. */
  of(work: WorkName): Row[] {
    const { about, isControl }: Work = WORKS[work];
    const rows = this.#teams.map((team): Row => {
      const row = this.#row(work, about, team);
      if (team === ONE) return row;
      if (team === EIGHT) return { ...row, ...this.#eightBesideTwo(work) };
      const ratio = row.crowd!.besideOne!;
      return {
        ...row,
        ...this.#besideOne(work, ratio),
        ...(team === TWO && judged(ratio, TWO_BESIDE_ONE[work], "times one")),
      };
    });
    if (isControl) return rows.map(({ goal: _goal, reached: _reached, ...row }) => row);
    return [...rows, this.#slowest(work)];
  }

  #row(task: Task, about: string, team: Team): Row {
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
          evenness: sampleOfKnown(besideMedian(evenness, arithmetic.evenness)),
        }),
        waits: waitsOf(waits),
      },
    };
  }

  #besideOne(task: Task, ratio: Sample): Partial<Row> {
    return { limit: { what: "one process", measured: sampleOfKnown(this.#totals(task, ONE)) }, ratio };
  }

  #eightBesideTwo(work: WorkName): Partial<Row> {
    const two = this.#totals(work, TWO);
    const ratio = sampleOfKnown(besideMedian(this.#totals(work, EIGHT), two));
    const limit = { what: "two processes", measured: sampleOfKnown(two) };
    return { limit, ratio, ...judged(ratio, EIGHT_BESIDE_TWO, "times two", this.#isUnsure(EIGHT)) };
  }

  #slowest(work: WorkName): Row {
    const { slowest, fastest, evenness } = this.#windows.of(work, EIGHT);
    const ratio = sampleOfKnown(besideMedian(evenness, this.#windows.of("arithmetic", EIGHT).evenness));
    return {
      what: `${WORKS[work].about}: the slowest of 8`,
      unit: "/s",
      measured: sampleOfKnown(slowest),
      limit: { what: "the fastest", measured: sampleOfKnown(fastest) },
      ratio,
      ...judged(ratio, SLOWEST_BESIDE_FASTEST, "of the fastest", this.#isUnsure(EIGHT)),
    };
  }

  /** The gain of a team with plain arithmetic, for each round. */
  #gains(team: Team): number[] {
    const { team: mine, one } = this.#rates("arithmetic", team);
    return besideMedian(mine, one);
  }

  #rates(task: Task, team: Team): Rates {
    return { team: this.#totals(task, team), one: this.#totals(task, ONE) };
  }

  /**
   * The calls per second of a team, for each round. Teams that fit on the cores count only the time in which they had them. For others,
   * the share of other programs is that of the windows with plain arithmetic.
   */
  #totals(task: Task, team: Team): number[] {
    const { totals } = this.#windows.of(task, team);
    if (team.count <= this.#cores) return totals;
    const had = median(this.#windows.of("arithmetic", team).cores) / this.#cores;
    return totals.map(total => total / Math.min(1, had));
  }

  /** The share of the cores that other programs took. */
  #others(): number {
    return Math.max(0, 1 - median(this.#windows.of("arithmetic", TWO).cores) / coresUsed(TWO.count, this.#cores));
  }

  #isUnsure({ count }: Team): boolean {
    return count > this.#cores && this.#others() >= BUSY;
  }
}

/** The goal of a ratio, and whether it is reached, unless that is unsure. */
function judged(ratio: Sample, goal: number | undefined, of: string, isUnsure = false): Partial<Row> {
  if (goal === undefined) return {};
  const known = !isUnsure && Number.isFinite(ratio.median);
  return { goal: `${goal} ${of}`, ...(known && { reached: ratio.median >= goal }) };
}

function waitsOf(waits: Series["waits"]): CrowdFigures["waits"] {
  return { p50: waits.quantile(0.5), p999: waits.quantile(0.999), max: waits.max };
}
