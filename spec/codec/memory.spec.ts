import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { outputOf } from "../support/child-output.ts";
import { scaled } from "../support/long.ts";

// Each file runs in a process of its own, because objects and garbage of other tests would count. A child process does not
// inherit the runner's limit of 60 s for each test, so it is passed on.

const FOLDER = "spec/codec/memory";
/** The files repeat more in the long tier. */
const TIMEOUT_MS = scaled(90_000, 120_000);

for (const file of readdirSync(join(root, FOLDER))) {
  test(
    `the tests in memory/${file} pass in a separate process`,
    async () => {
      const child = Bun.spawn([process.execPath, "test", "--timeout=60000", `./${FOLDER}/${file}`], {
        cwd: root,
        stdin: "ignore",
        stdout: "ignore",
        stderr: "pipe",
      });
      const { stderr } = await outputOf(child, TIMEOUT_MS);
      expect([child.exitCode, stderr]).toEqual([0, expect.stringContaining(" 0 fail")]);
    },
    TIMEOUT_MS + 10_000,
  );
}
