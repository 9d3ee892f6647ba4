import { existsSync } from "node:fs";
import { run } from "./command.ts";
import { pythonWithNumpy } from "./python.ts";

const isOnPath = (program: string) => () => Bun.which(program) !== null;

/**
 * Programs and headers that some tests use, with their Debian packages. Spin and Relacy check models, a browser shows the dashboard, promtool
 * checks the metrics, Callgrind counts instructions, the shells complete commands, and Redis is a peer in the benchmarks. The tests of the Python package need numpy,
 * and those of the cluster make their networks with ip.
 */
const programs = {
  spin: { package: "spin", isThere: isOnPath("spin") },
  relacy: { package: "relacy-dev", isThere: () => existsSync("/usr/include/relacy/relacy.hpp") },
  chromium: { package: "chromium", isThere: isOnPath("chromium") },
  promtool: { package: "prometheus", isThere: isOnPath("promtool") },
  valgrind: { package: "valgrind", isThere: isOnPath("valgrind") },
  zsh: { package: "zsh", isThere: isOnPath("zsh") },
  fish: { package: "fish", isThere: isOnPath("fish") },
  ip: { package: "iproute2", isThere: isOnPath("ip") },
  "redis-server": { package: "redis-server", isThere: isOnPath("redis-server") },
  "python3 with numpy": { package: "python3-numpy", isThere: () => pythonWithNumpy() !== undefined },
} as const;

type Program = keyof typeof programs;

const missing = () => (Object.keys(programs) as Program[]).filter(program => !programs[program].isThere());

/** Installs packages, if this is Debian or a derivative, and the user is root. The caller checks whether they are there. */
export async function installDebianPackages(names: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0 || Bun.which("apt-get") === null) return;
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  await run(["apt-get", "update", "-qq"], { env });
  await run(["apt-get", "install", "-y", "-qq", "--no-install-recommends", ...names], { env });
}

/** Installs the missing programs, and returns those that are still missing. Tests that need one of them are skipped, and say so. */
export async function installPrograms(): Promise<Program[]> {
  const wanted = missing().map(program => programs[program].package);
  if (wanted.length > 0) await installDebianPackages(wanted);
  return missing();
}
