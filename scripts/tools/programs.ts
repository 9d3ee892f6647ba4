/** Optional external programs. Tests and benchmarks that need a missing one are skipped. */
import { existsSync } from "node:fs";
import { installDebianPackages } from "./debian.ts";
import { findArrowPython, findPython, installArrowPython } from "./python.ts";
import { directoryProgram } from "./redis.ts";
import { findZig } from "./zig.ts";

interface Requirement {
  /** The Debian packages. Other programs come from conda-forge, and go to build/. */
  debian?: string;
  install?: () => Promise<unknown>;
  purpose: string;
  isAvailable: () => boolean | Promise<boolean>;
}

const isOnPath = (program: string) => (): boolean => Bun.which(program) !== null;
const exists = (path: string) => (): boolean => existsSync(path);

/** Debian's libraries for arm64. */
export const CROSS_ROOT = "/usr/aarch64-linux-gnu";
export const DEBIAN_QEMU = "/usr/bin/qemu-aarch64-static";

const PROGRAMS = {
  "redis-server": { debian: "redis-server", purpose: "clusters", isAvailable: () => directoryProgram() !== null },
  ip: { debian: "iproute2", purpose: "network partitions", isAvailable: isOnPath("ip") },
  numpy: {
    debian: "python3-numpy",
    purpose: "the Python package",
    isAvailable: () => findPython("numpy") !== undefined,
  },
  pyarrow: {
    install: installArrowPython,
    purpose: "Arrow tables in Python",
    isAvailable: () => findArrowPython() !== undefined,
  },
  luacheck: { debian: "lua-check", purpose: "the style of Lua scripts", isAvailable: isOnPath("luacheck") },
  promtool: { debian: "prometheus", purpose: "metrics", isAvailable: isOnPath("promtool") },
  zsh: { debian: "zsh", purpose: "completion", isAvailable: isOnPath("zsh") },
  fish: { debian: "fish", purpose: "completion", isAvailable: isOnPath("fish") },
  openssl: { debian: "openssl", purpose: "TLS", isAvailable: isOnPath("openssl") },
  "g++": { debian: "g++", purpose: "memory order and musl", isAvailable: isOnPath("g++") },
  systemd: { debian: "systemd", purpose: "deployment", isAvailable: isOnPath("systemd-analyze") },
  spin: { debian: "spin", purpose: "the store's model", isAvailable: isOnPath("spin") },
  relacy: { debian: "relacy-dev", purpose: "memory order", isAvailable: exists("/usr/include/relacy/relacy.hpp") },
  chromium: { debian: "chromium", purpose: "web pages", isAvailable: isOnPath("chromium") },
  nginx: { debian: "nginx", purpose: "the reverse proxy", isAvailable: isOnPath("nginx") },
  valgrind: { debian: "valgrind", purpose: "instruction counts", isAvailable: isOnPath("valgrind") },
  musl: { debian: "musl", purpose: "musl", isAvailable: exists("/lib/ld-musl-x86_64.so.1") },
  qemu: { debian: "qemu-user-static", purpose: "arm64", isAvailable: exists(DEBIAN_QEMU) },
  "libstdc++ for arm64": {
    debian: "libstdc++6-arm64-cross libatomic1-arm64-cross",
    purpose: "Node.js on arm64",
    isAvailable: () => ["libstdc++.so.6", "libatomic.so.1"].every(name => existsSync(`${CROSS_ROOT}/lib/${name}`)),
  },
  // findZig downloads it on demand, as it does for builds.
  zig: { purpose: "the cores of other platforms", isAvailable: async () => typeof (await findZig()) === "string" },
} satisfies Record<string, Requirement>;

export type Program = keyof typeof PROGRAMS;

const requirementOf = (program: Program): Requirement => PROGRAMS[program];

/** The programs that `verify` and `bun perf` use. */
export const MAIN_PROGRAMS: readonly Program[] = ["redis-server", "numpy"];

/** The programs that the stage `features` uses. */
export const FEATURE_PROGRAMS: readonly Program[] = [
  ...MAIN_PROGRAMS,
  ...(["ip", "pyarrow", "promtool", "zsh", "fish", "openssl", "systemd"] as const),
];

/** The programs that the tests on musl and arm64 use. */
export const PLATFORM_PROGRAMS: readonly Program[] = ["zig", "musl", "g++", "qemu", "libstdc++ for arm64"];

/** Returns a line for each missing program, with what is skipped and how to install it. */
export async function describeMissing(programs: readonly Program[], what = "tests"): Promise<string[]> {
  return (await missingOf(programs)).map(program => {
    const { debian, purpose } = requirementOf(program);
    const command = debian === undefined ? "get micromamba, and pass --install" : `apt-get install ${debian}`;
    return `${program} is missing, so ${what} of ${purpose} are skipped. To install it: ${command}`;
  });
}

/** Installs the missing programs. @throws if a Debian package cannot be installed */
export async function installPrograms(programs: readonly Program[]): Promise<void> {
  const absent = await missingOf(programs);
  const [aptOutput] = await Promise.all([
    installDebianPackages(packagesOf(absent)),
    ...absent.map(program => requirementOf(program).install?.()),
  ]);
  const missing = packagesOf(await missingOf(absent));
  if (missing.length > 0) throw new Error(`These Debian packages are missing: ${missing.join(" ")}\n${aptOutput}`);
}

function packagesOf(programs: readonly Program[]): string[] {
  return programs.flatMap(program => requirementOf(program).debian?.split(" ") ?? []);
}

async function missingOf(programs: readonly Program[]): Promise<Program[]> {
  const unique = [...new Set(programs)];
  const present = await Promise.all(unique.map(program => PROGRAMS[program].isAvailable()));
  return unique.filter((_, i) => !present[i]);
}
