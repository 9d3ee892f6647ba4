// No API reports which module is being evaluated, so this parses Bun's stack traces. `register` needs that to
// distinguish a reloaded module from a name conflict.

/** A position in the top-level code of a module. */
export interface CallSite {
  /** The module's path, without the query that it was imported with. */
  readonly module: string;
  /** Line and column. */
  readonly position: string;
  /** Identifies the synchronous run of code. Two calls have the same value if no microtask ran between them. */
  readonly turn: number;
}

// Patterns for a module's top-level stack frame. After `import`, the frame has no function name. After `require`, it is
// anonymous and followed by a `WRAPPER` frame.
const IMPORTED = /^\s*at (\/[^()]*?):(\d+:\d+)$/;
const REQUIRED = /^\s*at <anonymous> \((\/[^()]*?):(\d+:\d+)\)$/;
const WRAPPER = /^\s*at anonymous \(unknown\)$/;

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
  const lines = (trace.stack ?? "").split("\n");
  const at = lines.findIndex(
    (line, i) => IMPORTED.test(line) || (REQUIRED.test(line) && WRAPPER.test(lines[i + 1] ?? "")),
  );
  const [, module, position] = IMPORTED.exec(lines[at] ?? "") ?? REQUIRED.exec(lines[at] ?? "") ?? [];
  if (module === undefined || position === undefined) return null;
  if (!isTurnScheduled) {
    isTurnScheduled = true;
    then.call(settled, () => {
      isTurnScheduled = false;
      turn++;
    });
  }
  return { module, position, turn };
}
