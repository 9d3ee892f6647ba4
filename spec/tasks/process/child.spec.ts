import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Child } from "../../../src/tasks/process/child.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";

test("a message to a process that has closed its channel is dropped", async () => {
  using folder = temporaryFolder("child");
  const file = join(folder.path, "disconnects.ts");
  writeFileSync(
    file,
    'console.error("open"); process.disconnect(); console.error("closed"); setInterval(() => {}, 1000);',
  );
  const child = new Child({ file, environment: {} });
  try {
    await until(() => child.exitSummary.includes("closed"));
    // The event loop notices the closed channel later.
    for (let i = 0; i < 20; i++) {
      child.send({ cancel: i });
      await Bun.sleep(1);
    }
    expect(child.hasEnded).toBe(false);
  } finally {
    child.kill();
    await child.end();
  }
});
