import { readFileSync } from "node:fs";
import { constants } from "node:os";
import { race } from "../../base/async/race.ts";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Thrown on Ctrl-C or another termination signal. */
export class Interrupted extends Error {
  constructor(readonly signal: (typeof SIGNALS)[number]) {
    super("interrupted");
  }

  /**
   * Runs the exit handlers, then re-raises the signal. The shell then sees that the command was interrupted, aborts its
   * script or loop, and reports exit code 128 plus the signal number.
   */
  exit(): never {
    process.on("exit", () => {
      process.removeAllListeners(this.signal);
      process.kill(process.pid, this.signal);
    });
    process.exit(128 + constants.signals[this.signal]);
  }
}

/** Whether the signal was inherited as ignored, as under `nohup`. Installing a handler would undo that. */
function isIgnored(signal: number): boolean {
  const mask = /^SigIgn:\s*([0-9a-f]+)$/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0";
  return ((BigInt(`0x${mask}`) >> BigInt(signal - 1)) & 1n) === 1n;
}

/**
 * Calls `work` with a signal that aborts on Ctrl-C, so that it can clean up. Rejects without waiting for `work`,
 * because a read from a pipe may block forever.
 *
 * @param quit has the effect of Ctrl-C when it aborts
 * @throws Interrupted, after which the process must exit
 */
export async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>, quit?: AbortSignal): Promise<T> {
  const controller = new AbortController();
  quit?.addEventListener("abort", () => controller.abort(new Interrupted("SIGINT")));
  const handlers = SIGNALS.filter(name => !isIgnored(constants.signals[name])).map(name => {
    const handler = () => controller.abort(new Interrupted(name));
    process.on(name, handler);
    return [name, handler] as const;
  });
  try {
    return await race(work(controller.signal), { signal: controller.signal });
  } finally {
    // After an interrupt the process cleans up and exits, which a second Ctrl-C must not cut short.
    if (!controller.signal.aborted) for (const [name, handler] of handlers) process.off(name, handler);
  }
}

/** Like `interruptible`, for a command that runs until Ctrl-C and then succeeds. */
export async function untilInterrupted(
  work: (signal: AbortSignal) => Promise<void>,
  quit?: AbortSignal,
): Promise<void> {
  await interruptible(work, quit).catch(error => {
    if (!(error instanceof Interrupted)) throw error;
  });
}
