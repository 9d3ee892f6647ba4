import type { Graph } from "./module-graph.ts";

/** Versions are defined by Bun's parser and resolver, so Node.js knows none. */
export function scanGraph(_module: string, _resolves: boolean, _stampOf: (path: string) => string): Graph {
  return { version: "", files: [], imports: {}, isComplete: true };
}
