import { Contender } from "../../contention/contender.ts";
import type { ContenderSettings } from "../../contention/pool.ts";
import { Preemptions } from "../../contention/preemptions.ts";
import { Barrier } from "../../run/barrier.ts";
import { openStore } from "../../run/bench.ts";

/** Opens the stores for one benchmark thread, and returns its warmed-up Contender. */
export function contenderOf({ barrier, preemptions, stores, thread, warmUp }: ContenderSettings): Contender {
  const opened = new Map(stores.map(([work, name]) => [work, openStore(name)] as const));
  const contender = new Contender(new Barrier(barrier), new Preemptions(preemptions), thread, opened);
  contender.warmUp(warmUp);
  return contender;
}
