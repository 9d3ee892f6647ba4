import type { Graph } from "./module-graph.ts";

/** Module versions depend on Bun's parser and resolver, so they can't be computed on Node.js. */
export function scanGraph(_module: string, _resolves: boolean, _stampOf: (path: string) => string): Graph {
  return { version: "", files: [], imports: {}, isComplete: true };
}
