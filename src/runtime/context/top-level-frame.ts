export interface Frame {
  /** The module's path, without the query that it was imported with. */
  readonly module: string;
  /** Line and column. */
  readonly position: string;
}

// Patterns for a module's top-level stack frame. After `import`, the frame has no function name. After `require`, it is
// anonymous and followed by a `WRAPPER` frame.
const IMPORTED = /^\s*at (\/[^()]*?):(\d+:\d+)$/;
const REQUIRED = /^\s*at <anonymous> \((\/[^()]*?):(\d+:\d+)\)$/;
const WRAPPER = /^\s*at anonymous \(unknown\)$/;

/** Finds the innermost frame of a module's top-level code in the lines of a stack trace. */
export function topLevelFrame(lines: readonly string[]): Frame | undefined {
  for (const [i, line] of lines.entries()) {
    const found = IMPORTED.exec(line) ?? (WRAPPER.test(lines[i + 1] ?? "") ? REQUIRED.exec(line) : null);
    if (found !== null) return { module: found[1]!, position: found[2]! };
  }
  return undefined;
}
