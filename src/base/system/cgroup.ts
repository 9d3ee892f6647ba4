/** Reads the limits of this process's control groups. `system` is the file system root. */

import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { attempt } from "../attempt.ts";

interface Cgroup {
  readonly directory: string;
  readonly version: 1 | 2;
}

/** Returns the directories that may limit a resource: those of this process's cgroups and of their ancestors. */
export function cgroupsOf(controller: "cpu" | "memory", system: string): Cgroup[] {
  const groups = readOrEmpty(join(system, "proc/self/cgroup"));
  const hierarchies = [
    { version: 2, line: /^0::(\/.*)$/m, mounts: ["", "unified"] },
    {
      version: 1,
      line: new RegExp(`^\\d+:(?:[^:\\n]*,)?${controller}(?:,[^:\\n]*)?:(/.*)$`, "m"),
      mounts: [controller],
    },
  ] as const;
  const found: Cgroup[] = [];
  for (const { version, line, mounts } of hierarchies) {
    const group = line.exec(groups)?.[1];
    if (group === undefined) continue;
    for (let at = normalize(group); ; at = dirname(at)) {
      for (const mount of mounts) found.push({ directory: join(system, "sys/fs/cgroup", mount, at), version });
      if (at === "/") break;
    }
  }
  return found;
}

export function readOrEmpty(path: string): string {
  return attempt(() => readFileSync(path, "utf8")) ?? "";
}
