/** The preload of `bun test`. If the test runner did not start it, this builds the core and sets the runner's timeout. */
import { setDefaultTimeout } from "bun:test";
import { existsSync, readFileSync } from "node:fs";

// The runner always defines this variable.
if (process.env.PLASMID_TEST_CODE === undefined) {
  // In another process, because the build imports modules that a spec expects to load itself.
  const build = [process.execPath, `${import.meta.dir}/../build/main.ts`, "--core"];
  if (!Bun.spawnSync(build, { stdio: ["ignore", "inherit", "inherit"] }).success) process.exit(1);

  // process.argv omits the options of `bun test`.
  const options = existsSync("/proc/self/cmdline") ? readFileSync("/proc/self/cmdline", "utf8") : "";
  if (!options.includes("\0--timeout")) {
    const { TEST_TIMEOUT_MS } = await import("./environment.ts");
    // Bun resets the default for each file, but runs a preload only once.
    Bun.plugin({
      name: "timeout",
      setup: ({ onResolve }) =>
        void onResolve({ filter: /\.spec\.ts$/ }, () => void setDefaultTimeout(TEST_TIMEOUT_MS)),
    });
  }
}
