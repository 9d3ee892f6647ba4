import { fileURLToPath } from "node:url";
import type { Frame } from "./top-level-frame.ts";

/** The callers of the top-level code of an ES module and of a CommonJS module. */
const LOADER = /node:internal\/modules\/esm\/module_job|^\s*at Module\._compile /;
const LOCATION = /^\s*at (?:[^(]*? \()?((?:file:\/\/)?\/.*):(\d+:\d+)\)?$/;

export function topLevelFrame(lines: readonly string[]): Frame | undefined {
  // After an `await`, this frame comes between a module and its loader.
  const frames = lines.filter(line => !line.includes("processTicksAndRejections"));
  for (const [i, line] of frames.entries()) {
    const next = frames[i + 1];
    // After a top-level `await`, an ES module's frame has no caller and no function name.
    const isTopLevel = next === undefined ? /^\s*at file:/.test(line) : LOADER.test(next);
    const [, path, position] = (isTopLevel ? LOCATION.exec(line) : null) ?? [];
    if (path !== undefined) return { module: path.startsWith("/") ? path : fileURLToPath(path), position: position! };
  }
  return undefined;
}
