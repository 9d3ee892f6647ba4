// No API reports which module is being evaluated, so this parses stack traces. `register` needs that to
// distinguish a reloaded module from a name conflict.

import { type Frame, topLevelFrame } from "../runtime/top-level-frame.ts";

/** A position in the top-level code of a module. */
export interface CallSite extends Frame {
  /** Identifies the synchronous run of code. Two calls have the same value if no microtask ran between them. */
  readonly turn: number;
}

// Read once, because an application may replace the global.
const { captureStackTrace } = Error;
const { then } = Promise.prototype;
const settled = Promise.resolve();
let turn = 0;
let isTurnScheduled = false;

/**
 * Returns the top-level statement that led to this call, directly or not; null if no module is being evaluated. The
 * search starts below the running function `caller`, because the first frame from each of the package's chunks takes
 * milliseconds to load a source map.
 */
export function callSite(caller: (...args: never[]) => unknown = callSite): CallSite | null {
  const trace: { stack?: string } = {};
  captureStackTrace(trace, caller);
  const frame = topLevelFrame((trace.stack ?? "").split("\n"));
  if (frame === undefined) return null;
  if (!isTurnScheduled) {
    isTurnScheduled = true;
    then.call(settled, () => {
      isTurnScheduled = false;
      turn++;
    });
  }
  return { ...frame, turn };
}
