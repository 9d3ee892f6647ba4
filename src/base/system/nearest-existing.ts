import { existsSync } from "node:fs";
import { dirname } from "node:path";

/** Returns an absolute path if it exists, or else its nearest ancestor that does. */
export function nearestExisting(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : nearestExisting(dirname(path));
}
