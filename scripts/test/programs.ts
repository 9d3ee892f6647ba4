/** Optional external programs. Tests that need a missing one are skipped, but CI fails without a Debian package. */
import { existsSync } from "node:fs";
import { installDebianPackages, missingInCI } from "../tools/debian.ts";
import { findPython, installArrowPython } from "../tools/python.ts";
import { directoryProgram } from "../tools/redis.ts";
import { findZig } from "../tools/zig.ts";
import { isCI } from "./environment.ts";
import { done, failed, type Outcome } from "./report.ts";

interface Requirement {
  /** The Debian package. If undefined, `isAvailable` installs the program itself. */
  debian?: string;
  purpose: string;
  isAvailable: () => boolean | Promise<boolean>;
}

const isOnPath = (program: string) => (): boolean => Bun.which(program) !== null;

const PROGRAMS = {
  "redis-server": { debian: "redis-server", purpose: "the cluster", isAvailable: () => directoryProgram() !== null },
  ip: { debian: "iproute2", purpose: "network partitions", isAvailable: isOnPath("ip") },
  numpy: {
    debian: "python3-numpy",
    purpose: "the Python package",
    isAvailable: () => findPython("numpy") !== undefined,
  },
  pyarrow: { purpose: "Arrow tables in Python", isAvailable: installArrowPython },
  promtool: { debian: "prometheus", purpose: "metrics", isAvailable: isOnPath("promtool") },
  zsh: { debian: "zsh", purpose: "completion", isAvailable: isOnPath("zsh") },
  fish: { debian: "fish", purpose: "completion", isAvailable: isOnPath("fish") },
  openssl: { debian: "openssl", purpose: "TLS", isAvailable: isOnPath("openssl") },
  "g++": { debian: "g++", purpose: "memory order", isAvailable: isOnPath("g++") },
  systemd: { debian: "systemd", purpose: "deployment", isAvailable: isOnPath("systemd-analyze") },
  spin: { debian: "spin", purpose: "the store's model", isAvailable: isOnPath("spin") },
  relacy: {
    debian: "relacy-dev",
    purpose: "memory order",
    isAvailable: () => existsSync("/usr/include/relacy/relacy.hpp"),
  },
  chromium: { debian: "chromium", purpose: "web pages", isAvailable: isOnPath("chromium") },
  nginx: { debian: "nginx", purpose: "the reverse proxy", isAvailable: isOnPath("nginx") },
  valgrind: { debian: "valgrind", purpose: "instruction counts", isAvailable: isOnPath("valgrind") },
  zig: { purpose: "the cores of other platforms", isAvailable: async () => typeof (await findZig()) === "string" },
} satisfies Record<string, Requirement>;

export type Program = keyof typeof PROGRAMS;

/** The programs that the specs of `verify` use. */
export const FEATURE_PROGRAMS: readonly Program[] = [
  "redis-server",
  "ip",
  "numpy",
  "pyarrow",
  "promtool",
  "zsh",
  "fish",
  "openssl",
  "systemd",
];

/** Installs missing programs where possible. The outcome's note lists any that are still missing. */
export async function installPrograms(programs: readonly Program[]): Promise<Outcome> {
  const absent = await missingOf([...new Set(programs)]);
  const aptOutput = await installDebianPackages(packagesOf(absent));
  const missing = await missingOf(absent);
  if (isCI && packagesOf(missing).length > 0) return failed(missingInCI(packagesOf(missing), aptOutput));
  const notes = missing.map(
    program => `${program} is missing, so some tests of ${PROGRAMS[program].purpose} are skipped`,
  );
  return { ...done, skipped: missing.length, note: notes.join("\n") };
}

function packagesOf(programs: readonly Program[]): string[] {
  return programs.flatMap(program => (PROGRAMS[program] as Requirement).debian ?? []);
}

async function missingOf(programs: readonly Program[]): Promise<Program[]> {
  const present = await Promise.all(programs.map(program => PROGRAMS[program].isAvailable()));
  return programs.filter((_, i) => !present[i]);
}
