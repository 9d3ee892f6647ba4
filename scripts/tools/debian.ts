import { run } from "../command.ts";

/** apt cannot run twice at once. */
let previous: Promise<unknown> = Promise.resolve();

/** A mirror that does not answer must not hold up the tests. */
const APT_TIMEOUT_MS = 600_000;

/** Installs packages, if this is Debian or a derivative, and the user is root. The caller checks whether they are there. */
export async function installDebianPackages(names: readonly string[]): Promise<void> {
  if (names.length === 0 || process.getuid?.() !== 0 || Bun.which("apt-get") === null) return;
  const options = { env: { DEBIAN_FRONTEND: "noninteractive" }, timeoutMs: APT_TIMEOUT_MS };
  previous = previous.then(async () => {
    await run(["apt-get", "update", "-qq"], options);
    await run(["apt-get", "install", "-y", "-qq", "--no-install-recommends", ...names], options);
  });
  await previous;
}
