/** Programs that some tests use. Without one, its tests are skipped. */
import { existsSync } from "node:fs";
import { installDebianPackages } from "../tools/debian.ts";
import { findPython, installArrowPython } from "../tools/python.ts";
import { directoryProgram } from "../tools/redis.ts";
import { findZig } from "../tools/zig.ts";
import { done, type Outcome } from "./report.ts";

interface Need {
  /** Undefined: it installs itself when it is checked. */
  debian?: string;
  purpose: string;
  isThere: () => boolean | Promise<boolean>;
}

const isOnPath = (program: string) => (): boolean => Bun.which(program) !== null;

const PROGRAMS = {
  "redis-server": { debian: "redis-server", purpose: "the cluster", isThere: () => directoryProgram() !== null },
  ip: { debian: "iproute2", purpose: "network partitions", isThere: isOnPath("ip") },
  numpy: { debian: "python3-numpy", purpose: "the Python package", isThere: () => findPython("numpy") !== undefined },
  pyarrow: { purpose: "Arrow tables in Python", isThere: installArrowPython },
  promtool: { debian: "prometheus", purpose: "metrics", isThere: isOnPath("promtool") },
  zsh: { debian: "zsh", purpose: "completion", isThere: isOnPath("zsh") },
  fish: { debian: "fish", purpose: "completion", isThere: isOnPath("fish") },
  spin: { debian: "spin", purpose: "the store's model", isThere: isOnPath("spin") },
  relacy: {
    debian: "relacy-dev",
    purpose: "memory order",
    isThere: () => existsSync("/usr/include/relacy/relacy.hpp"),
  },
  chromium: { debian: "chromium", purpose: "web pages", isThere: isOnPath("chromium") },
  valgrind: { debian: "valgrind", purpose: "instruction counts", isThere: isOnPath("valgrind") },
  zig: { purpose: "the cores of other platforms", isThere: async () => typeof (await findZig()) === "string" },
} satisfies Record<string, Need>;

export type Program = keyof typeof PROGRAMS;

/** What the specs of `verify` use. */
export const FEATURE_PROGRAMS: readonly Program[] = [
  "redis-server",
  "ip",
  "numpy",
  "pyarrow",
  "promtool",
  "zsh",
  "fish",
];

/** Installs the missing programs where that is possible. It never fails; its note lists those that are still missing. */
export async function installPrograms(programs: readonly Program[]): Promise<Outcome> {
  const absent = await missingOf([...new Set(programs)]);
  await installDebianPackages(absent.flatMap(program => (PROGRAMS[program] as Need).debian ?? []));
  const missing = await missingOf(absent);
  const notes = missing.map(
    program => `${program} is missing, so some tests of ${PROGRAMS[program].purpose} are skipped`,
  );
  return { ...done, skipped: missing.length, note: notes.join("\n") };
}

async function missingOf(programs: readonly Program[]): Promise<Program[]> {
  const present = await Promise.all(programs.map(program => PROGRAMS[program].isThere()));
  return programs.filter((_, i) => !present[i]);
}
