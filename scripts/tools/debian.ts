import { run } from "../command.ts";

/** The most recent install. Each new one waits for it, because apt cannot run concurrently. */
let previous: Promise<unknown> = Promise.resolve();

/** The time limit for each apt command, so that an unresponsive mirror cannot block the tests forever. */
const APT_TIMEOUT_MS = 600_000;

/** Installs packages if apt is available and the user is root. The caller must check whether it worked. */
export async function installDebianPackages(names: readonly string[]): Promise<void> {
  if (names.length === 0 || process.getuid?.() !== 0 || Bun.which("apt-get") === null) return;
  const options = { env: { DEBIAN_FRONTEND: "noninteractive" }, timeoutMs: APT_TIMEOUT_MS };
  previous = previous.then(async () => {
    await run(["apt-get", "update", "-qq"], options);
    await run(["apt-get", "install", "-y", "-qq", "--no-install-recommends", ...names], options);
  });
  await previous;
}
