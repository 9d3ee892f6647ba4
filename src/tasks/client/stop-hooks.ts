/** Lets task modules finish asynchronous work, such as exporting spans, before their process exits. */

import { checkFunction } from "../../base/arguments.ts";
import { race } from "../../base/async/race.ts";
import { WaitGroup } from "../../base/async/wait-group.ts";
import { timeouts } from "../../base/timeouts.ts";
import { keptAcrossReloads } from "../../runtime/modules/hot-reload.ts";
import { nextTurn } from "../../runtime/time/clock.ts";
import { ABORTED_CALL_GRACE_MS } from "../timeouts.ts";
import { abortedCalls } from "./context.ts";

interface Registry {
  readonly hooks: Set<{ readonly run: () => unknown }>;
  /** Called once, for the first hook. */
  onFirst: (() => void) | undefined;
}

const registry = keptAcrossReloads("stopHooks", (): Registry => ({ hooks: new Set(), onFirst: undefined }));

/**
 * Calls `hook` before this worker or actor process exits, unless the process is killed or the result is disposed. All
 * hooks run at once, and get five seconds. Their errors are logged. `pool.close()` and `process.exit()` wait for them.
 *
 * In the application's own process, hooks run only when a pool with `workers: 0` closes, once for each such pool.
 *
 * @throws InvalidArgumentError if `hook` is not a function.
 * @example
 * ```ts
 * const lines: string[] = [];
 * using _flush = onWorkerStop(() => console.log(lines.join("\n")));
 * ```
 */
export function onWorkerStop(hook: () => unknown): Disposable {
  checkFunction(hook, "the stop hook");
  const entry = { run: hook };
  registry.hooks.add(entry);
  registry.onFirst?.();
  registry.onFirst = undefined;
  return { [Symbol.dispose]: () => void registry.hooks.delete(entry) };
}

export function hasStopHooks(): boolean {
  return registry.hooks.size > 0;
}

/** Calls `listener` once there is a hook. */
export function whenStopHookExists(listener: () => void): void {
  if (hasStopHooks()) listener();
  else registry.onFirst = listener;
}

/** Waits for aborted calls, then runs all hooks. Resolves when they have finished, or their time is over. Never rejects. */
export async function runStopHooks(): Promise<void> {
  // Calls that have just been aborted may still produce something to flush.
  await nextTurn();
  const { unfinished } = abortedCalls;
  await unfinished.wait(ABORTED_CALL_GRACE_MS);
  // Calls that never finish must not delay the end of every later pool in this process.
  if (abortedCalls.unfinished === unfinished) abortedCalls.unfinished = new WaitGroup();
  // Only logged, because often nobody is waiting for the process to stop.
  const finished = [...registry.hooks].map(({ run }) =>
    Promise.try(run).catch(error => console.error("A hook of onWorkerStop failed:", error)),
  );
  const timeoutMs = timeouts.stopHookMs;
  const onTimeout = () => console.error(`A hook of onWorkerStop did not finish within ${timeoutMs} ms.`);
  await race(Promise.all(finished), { timeoutMs, onTimeout });
}
