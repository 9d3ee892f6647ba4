/** Decides which specs `check` runs. A fresh clone has no recorded times, so it counts what they cost as they finish. */
import { guessWallS, type Schedule } from "./specs.ts";
import { tierOf } from "./tiers.ts";
import { readTimes, type Time } from "./times.ts";

/** The typical cost of a spec by stage, in seconds. Those of the stages that are not listed take far longer. */
function guessCostS(spec: string): number {
  const tier = tierOf(spec);
  if (tier === "verify") return 1.5;
  if (tier === "features" || tier === "harness") return guessWallS(spec) / 2;
  return tier === "browser" || tier === "compat" ? 12 : Number.POSITIVE_INFINITY;
}

/** Waiting costs time too. It counts only up to a limit, or a busy machine would run far fewer specs. */
const costOf = ([wallS, cpuS]: Time): number => Math.max(cpuS, Math.min(wallS / 2, 2 * cpuS));

/** Starts the closest specs first, and no more once they have used `limitS` of CPU time, or one has failed. */
export class Budget implements Schedule {
  readonly #started = new Set<string>();
  /** The estimated cost of each running spec. */
  readonly #running = new Map<string, number>();
  readonly #scores: ReadonlyMap<string, number>;
  readonly #limitS: number;
  readonly #estimate: (spec: string) => number;
  #spentS = 0;
  #hasFailed = false;
  #nextFinish = Promise.withResolvers<void>();

  /** @param scores how close each spec is to the change. Those with an infinite score run whatever they cost. */
  constructor(scores: ReadonlyMap<string, number>, limitS: number, estimate = estimator()) {
    this.#scores = scores;
    this.#limitS = limitS;
    this.#estimate = estimate;
  }

  /** The specs that have not started, closest first. */
  get left(): string[] {
    const left = [...this.#scores].filter(([spec]) => !this.#started.has(spec));
    return left.sort(([, a], [, b]) => b - a || 0).map(([spec]) => spec);
  }

  /** Cost matters much less than closeness: a spec must be 16 times as cheap to make up for half the score. */
  priorityOf(spec: string): number {
    const score = this.#scores.get(spec)!;
    return score === Number.POSITIVE_INFINITY ? Number.MAX_VALUE : score / (1 + this.#estimate(spec)) ** 0.25;
  }

  async admit(spec: string): Promise<boolean> {
    const costS = this.#estimate(spec);
    const isRequired = this.#scores.get(spec) === Number.POSITIVE_INFINITY;
    const fitsBeside = (runningS: number): boolean => isRequired || this.#spentS + runningS + costS <= this.#limitS;
    while (!this.#hasFailed && fitsBeside(0)) {
      if (fitsBeside(Math.sumPrecise(this.#running.values()))) {
        this.#started.add(spec);
        this.#running.set(spec, Math.min(costS, this.#limitS));
        return true;
      }
      // The running specs may cost less than estimated.
      await this.#nextFinish.promise;
    }
    return false;
  }

  finish(spec: string, time: Time, hasPassed: boolean): void {
    this.#running.delete(spec);
    this.#spentS += costOf(time);
    this.#hasFailed ||= !hasPassed;
    this.#nextFinish.resolve();
    this.#nextFinish = Promise.withResolvers();
  }
}

function estimator(): (spec: string) => number {
  const costs = new Map(Object.entries(readTimes()).map(([spec, time]) => [spec, costOf(time)]));
  return spec => costs.getOrInsertComputed(spec, guessCostS);
}
