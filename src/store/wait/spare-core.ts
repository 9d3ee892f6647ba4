/** Whether a thread can spin without taking a core from other work. `system` is the file system root. */
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { cgroupsOf, readOrEmpty } from "../../base/system/cgroup.ts";
import { timeouts } from "../../base/timeouts.ts";

const SAMPLE_MS = 50;

/** Returns the number of cores that this process's cgroups may use on average, or Infinity. */
export function cpuQuota(system = "/"): number {
  const quotas = cgroupsOf("cpu", system).map(({ directory, version }) => {
    const read = (file: string) => readOrEmpty(join(directory, file));
    const [quota, period] =
      version === 2 ? read("cpu.max").split(" ") : ["quota", "period"].map(name => read(`cpu.cfs_${name}_us`));
    // "max" and -1 mean no limit.
    return Number(quota) > 0 ? Number(quota) / Number(period) : Number.POSITIVE_INFINITY;
  });
  return Math.min(...quotas);
}

export class SpareCore {
  readonly #system: string;
  readonly #hasSeveral: boolean;
  /** The number of cores in the whole machine, because the count of runnable threads is also machine-wide. */
  readonly #coreCount: number;
  #sampledAt = Number.NEGATIVE_INFINITY;
  /** The time of the first sample in the current series of saturated ones. */
  #saturatedAt = Number.POSITIVE_INFINITY;

  constructor(system = "/", usableCores = availableParallelism()) {
    this.#system = system;
    this.#hasSeveral = Math.min(usableCores, cpuQuota(system)) >= 2;
    this.#coreCount = readOrEmpty(join(system, "proc/stat")).match(/^cpu\d/gm)?.length ?? usableCores;
  }

  /** False on one core, under a quota of less than two, and while more threads are runnable than there are cores. */
  exists(time: number): boolean {
    if (!this.#hasSeveral) return false;
    if (time - this.#sampledAt >= SAMPLE_MS) {
      this.#sampledAt = time;
      const runnable = Number(/ (\d+)\//.exec(readOrEmpty(join(this.#system, "proc/loadavg")))?.[1]);
      this.#saturatedAt = runnable > this.#coreCount ? Math.min(this.#saturatedAt, time) : Number.POSITIVE_INFINITY;
    }
    return this.#sampledAt - this.#saturatedAt < timeouts.saturationMs;
  }
}
