import { readdirSync, readFileSync } from "node:fs";
import { processNs } from "./limits.ts";

/** Returns a clock of the CPU time, in ns, of all threads of this process and of its current descendants. */
export function cpuClock(): () => number {
  const children = Map.groupBy(readdirSync("/proc").map(Number).filter(Number.isInteger), parentOf);
  const family = (pid: number): number[] => [pid, ...(children.get(pid) ?? []).flatMap(family)];
  const times = new Map(family(process.pid).map(pid => [pid, 0]));
  return () => {
    let total = 0;
    for (const [pid, last] of times) {
      // A process that has exited retains its last reading, so that the clock never runs backwards.
      const ns = Math.max(last, processNs(pid));
      times.set(pid, ns);
      total += ns;
    }
    return total;
  };
}

function parentOf(pid: number): number | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    return Number(stat.slice(stat.lastIndexOf(")")).split(" ")[2]);
  } catch {
    // The process has exited.
    return undefined;
  }
}
