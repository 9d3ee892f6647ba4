import { fileURLToPath } from "node:url";
import type { Frame } from "./top-level-frame.ts";

// The frame of an ES module has no function name. That of a CommonJS module is followed by a `WRAPPER` frame.
const IMPORTED = /^\s*at (file:\/\/\/.*):(\d+:\d+)$/;
const REQUIRED = /^\s*at Object\.<anonymous> \((\/.*):(\d+:\d+)\)$/;
const WRAPPER = /^\s*at Module\._compile /;

export function topLevelFrame(lines: readonly string[]): Frame | undefined {
  for (const [i, line] of lines.entries()) {
    const next = lines[i + 1] ?? "";
    // An anonymous function has no name either, but is called by something other than the module loader.
    const imported = /^$|^\s*at (async )?ModuleJob/.test(next) ? IMPORTED.exec(line) : null;
    if (imported !== null) return { module: fileURLToPath(imported[1]!), position: imported[2]! };
    const required = WRAPPER.test(next) ? REQUIRED.exec(line) : null;
    if (required !== null) return { module: required[1]!, position: required[2]! };
  }
  return undefined;
}
