import { describeProcesses, killProcesses } from "../../scripts/support/processes.ts";
import { SLOWNESS } from "./slowness.ts";

/** Only a hang takes this long. It is below the timeout of a test, whose failure would not show the child's output. */
const HANG_MS = 55_000;
/** The same for servers and commands, which may wait a minute themselves in the slow stages, as `drain` does. */
export const LONG_HANG_MS = HANG_MS * SLOWNESS;

// Tests replace the globals.
const { setTimeout, clearTimeout } = globalThis;

interface Child {
  readonly pid: number;
  readonly stdout?: unknown;
  readonly stderr?: unknown;
  readonly exited: Promise<number>;
}

/** Waits for something that a child does. After the timeout, kills it, and throws its output and all live processes. */
export async function waitForChild<T>(
  child: Child,
  work: Promise<T>,
  output: () => string,
  timeoutMs = HANG_MS,
): Promise<T> {
  const { promise: timedOut, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    const alive = describeProcesses(process.pid);
    reject(new Error(`process ${child.pid} timed out after ${timeoutMs / 1000} s; ${alive}its output:\n${output()}`));
    killProcesses(child.pid);
  }, timeoutMs);
  try {
    return await Promise.race([timedOut, work]);
  } finally {
    clearTimeout(timer);
  }
}

/** Reads the piped streams of a child until it has exited. See `waitForChild` for the timeout. */
export async function outputOf(child: Child, timeoutMs?: number): Promise<{ stdout: string; stderr: string }> {
  const output = { stdout: "", stderr: "" };
  const collect = async (name: keyof typeof output): Promise<void> => {
    const stream = child[name];
    if (!(stream instanceof ReadableStream)) return;
    for await (const text of stream.pipeThrough(new TextDecoderStream())) output[name] += text;
  };
  const ended = Promise.all([collect("stdout"), collect("stderr"), child.exited]);
  await waitForChild(child, ended, () => output.stdout + output.stderr, timeoutMs);
  return output;
}
