/** Where a call comes from: the code of a module itself that runs as the module is evaluated. */
export interface CallSite {
  /** The module's path, without the query that it was imported with. */
  readonly module: string;
  /** Line and column. */
  readonly position: string;
  /** Evaluations that go on at the same time have the same number. */
  readonly turn: number;
}

// A frame of a module's own code has no function's name; one of a module that was required has a frame of the engine's behind it.
const IMPORTED = /^\s*at (\/[^()]*?):(\d+:\d+)$/;
const REQUIRED = /^\s*at <anonymous> \((\/[^()]*?):(\d+:\d+)\)$/;
const WRAPPER = /^\s*at anonymous \(unknown\)$/;

// Bun's transpiler drops `new` before `Error`, which a class in the place of the global refuses.
const GlobalError = Error;
const { then } = Promise.prototype;
const settled = Promise.resolve();
let turn = 0;
let ending = false;

/** The module whose evaluation makes this call, through functions or not; null if none does. */
export function callSite(): CallSite | null {
  const lines = (new GlobalError().stack ?? "").split("\n");
  const at = lines.findIndex(
    (line, i) => IMPORTED.test(line) || (REQUIRED.test(line) && WRAPPER.test(lines[i + 1] ?? "")),
  );
  const [, module, position] = IMPORTED.exec(lines[at] ?? "") ?? REQUIRED.exec(lines[at] ?? "") ?? [];
  if (module === undefined || position === undefined) return null;
  if (!ending) {
    ending = true;
    then.call(settled, () => {
      ending = false;
      turn++;
    });
  }
  return { module, position, turn };
}
