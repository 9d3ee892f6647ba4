/**
 * `bun demo`: one process puts three million flights into a store, and five other processes read them without copying.
 * One reader is already waiting when the flights are put; the other four are workers that run one query each.
 * `--directory` selects a memory file system other than /dev/shm.
 */
import { parseArgs } from "node:util";
import { childFailed } from "./child.ts";
import { installCleanup } from "./cleanup.ts";
import { Progress } from "./progress.ts";
import { formatReport } from "./report.ts";
import { runDemo } from "./run.ts";

const progress = new Progress();
installCleanup(signal => {
  progress.abandon();
  progress.note(`${signal}: stopping the processes and removing the store`);
});

try {
  const { directory } = parseArgs({ options: { directory: { type: "string", default: "/dev/shm" } } }).values;
  const results = await Promise.race([runDemo(progress, directory), childFailed]);
  progress.done();
  console.log(formatReport(results));
  process.exitCode = results.checks.every(([, holds]) => holds) ? 0 : 1;
} catch (error) {
  progress.abandon();
  const { message, code } = error as Error & { code?: string };
  console.error(`The demo failed: ${message}${code ? ` [${code}]` : ""}`);
  process.exitCode = 1;
}
// Exiting runs the `onExit` callbacks, which stop the child processes and remove the store.
process.exit();
