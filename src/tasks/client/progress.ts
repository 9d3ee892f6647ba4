import { isTerminal, STDERR } from "../../base/system/write-all.ts";
import { ProgressLine, progressBar } from "../../base/text/progress-line.ts";
import { startInterval } from "../../runtime/time/clock.ts";

/** The counts of a pool's tasks and actor calls. */
export interface Progress {
  /** Those not yet assigned to a worker, or queued behind other calls of their actor. */
  readonly waiting: number;
  /** Those assigned to a worker, or started by their actor. */
  readonly running: number;
  /** Finished ones, including failed and cancelled ones. */
  readonly done: number;
  /** The finished ones that have failed or timed out. Cancelled ones don't count. */
  readonly failed: number;
}

const REDRAW_INTERVAL_MS = 100;
const WIDTH = 30;

/** Shows how many tasks are done, if stderr is a terminal. Returns a function that draws the final counts and ends the line. */
export function showProgress(progress: () => Progress): (() => void) | undefined {
  if (!isTerminal(STDERR)) return undefined;
  const line = new ProgressLine();
  const draw = () => {
    const { waiting, running, done, failed } = progress();
    const total = waiting + running + done;
    const failures = failed > 0 ? `, ${failed} failed` : "";
    if (total > 0) line.update(`[${progressBar(done, total, WIDTH)}] ${done} of ${total} tasks${failures}`);
  };
  const timer = startInterval(draw, REDRAW_INTERVAL_MS).unref();
  return () => {
    timer.cancel();
    draw();
    line.finish();
  };
}
