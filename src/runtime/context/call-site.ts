// No API reports which module is being evaluated, so this parses stack traces. `register` needs that to
// distinguish a reloaded module from a name conflict.

import { type Frame, topLevelFrame } from "./top-level-frame.ts";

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

/** Placeholder path for modules bundled by Next.js, which evaluates them per layer under varying paths and names. */
export const NEXT_MODULE = "[Next.js]";

/** Matches code bundled by Next.js. The rest of `.next` is excluded: standalone builds put node_modules there. */
const OF_NEXT = /\/\.next\/(dev\/)?server\/|webpack-internal:/;

/** The function of Vite and Vitest that evaluates a module. */
const OF_VITE = /runInlinedModule\b/;

/** Matches a frame with a plain file path. Node.js shows built-ins as `node:…`, and the ES modules it loads as URLs. */
const FILE_FRAME = /(?:at |\()(\/[^()]*?):(\d+:\d+)\)?$/;

/** Windows paths are rewritten to fit the other patterns. That is safe, because frame paths are only compared. */
const WINDOWS_PATH = /(?<=at |\()[a-z]:[\\/].*/gi;

/** Finds the innermost frame of a module's top-level code, also if a framework evaluates the module. */
function moduleFrame(lines: readonly string[]): Frame | undefined {
  const at = lines.findIndex(line => OF_NEXT.test(line) || OF_VITE.test(line));
  const inner = at < 0 ? lines : lines.slice(0, at);
  const native = topLevelFrame(inner);
  if (native !== undefined || at < 0) return native;
  if (OF_NEXT.test(lines[at]!)) return { module: NEXT_MODULE, position: lines[at]! };
  const [, module, position] = inner.map(line => FILE_FRAME.exec(line)).findLast(found => found !== null) ?? [];
  return module === undefined ? undefined : { module, position: position! };
}

/**
 * Returns the top-level statement that led to this call, directly or not; null if no module is being evaluated. The
 * search starts below the running function `caller`, because the first frame from each of the package's chunks takes
 * milliseconds to load a source map.
 */
export function callSite(caller: (...args: never[]) => unknown = callSite): CallSite | null {
  const trace: { stack?: string } = {};
  captureStackTrace(trace, caller);
  const frame = moduleFrame(
    (trace.stack ?? "").replace(WINDOWS_PATH, path => `/${path.replaceAll("\\", "/")}`).split("\n"),
  );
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
