import { expect, test } from "bun:test";
import { cpuClock } from "../../../perf/run/cpu-time.ts";

const BUSY_US = 200_000;
const BUSY = `for await (const _ of console) {
  const used = () => process.cpuUsage().user + process.cpuUsage().system;
  for (const end = used() + ${BUSY_US}; used() < end; );
  console.log("done");
}`;

test("the CPU clock includes a child, also after it has exited", async () => {
  await using child = Bun.spawn([process.execPath, "-e", BUSY], { stdin: "pipe" });
  const cpuNs = cpuClock();
  const before = cpuNs();
  child.stdin.write("\n");
  await child.stdin.flush();
  await child.stdout.getReader().read();
  const after = cpuNs();
  // The clock of a running process may lag by a tick.
  expect(after - before).toBeGreaterThan(BUSY_US * 1000 * 0.9);
  child.kill();
  await child.exited;
  expect(cpuNs()).toBeGreaterThanOrEqual(after);
});
