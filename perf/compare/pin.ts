import { readFileSync } from "node:fs";

/** The core on which workers run, if they can be pinned to one. */
export interface Pin {
  /** The core's number, or undefined if taskset(1) is not installed. */
  core: number | undefined;
  /** The command prefix that pins a process to the core. */
  commandPrefix: readonly string[];
}

/** Pins to the last core that this process may use, because the first ones handle the interrupts. */
export function pinToOneCore(): Pin {
  const taskset = Bun.which("taskset");
  const core = taskset === null ? undefined : coresOf(readFileSync("/proc/self/status", "utf8")).at(-1);
  return core === undefined ? { core, commandPrefix: [] } : { core, commandPrefix: [taskset!, "-c", String(core)] };
}

/** Parses the cores of a line such as `Cpus_allowed_list: 0-3,8`. */
export function coresOf(status: string): number[] {
  const list = /^Cpus_allowed_list:\s*(\S+)$/m.exec(status)?.[1] ?? "";
  return list.split(",").flatMap(part => {
    const [from, to = from] = part.split("-").map(Number);
    if (part === "" || from === undefined) return [];
    return Array.from({ length: to! - from + 1 }, (_, i) => from + i);
  });
}
