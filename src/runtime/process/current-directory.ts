import { existsSync } from "node:fs";

/** Returns the working directory, or undefined if it has been deleted, for example by a newer deployment. */
export function currentDirectory(): string | undefined {
  try {
    const cwd = process.cwd();
    return existsSync(cwd) ? cwd : undefined;
  } catch {
    return undefined;
  }
}
