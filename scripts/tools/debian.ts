import { run, tail } from "../command.ts";

/** The time limit for each apt command, so that an unresponsive mirror cannot block the tests forever. */
const APT_TIMEOUT_MS = 600_000;

/** Installs packages if possible, and returns the end of apt's output. The caller must check whether it worked. */
export async function installDebianPackages(names: readonly string[]): Promise<string> {
  if (names.length === 0) return "";
  if (process.getuid?.() !== 0 || Bun.which("apt-get") === null) return "Only root can install them, with apt-get.";
  const options = { env: { DEBIAN_FRONTEND: "noninteractive" }, timeoutMs: APT_TIMEOUT_MS };
  await run(["apt-get", "update", "-qq"], options);
  const { output } = await run(["apt-get", "install", "-y", "-qq", "--no-install-recommends", ...names], options);
  return tail(output, 20);
}
