import { join } from "node:path";
import { PACKAGE_ROOT } from "../base/package-root.ts";
import { codeCacheDirectory } from "./directory.ts";

/**
 * Lets Bun cache the bytecode of the modules that this process loads from now on: dependencies, task modules, and the
 * sources of a git install. It affects the whole process, so only workers and the CLI call it. A cache that the user has
 * chosen with NODE_COMPILE_CACHE takes precedence.
 */
export function enableCompileCache(): void {
  const directory = codeCacheDirectory(PACKAGE_ROOT, true);
  if (directory !== undefined) process.getBuiltinModule("node:module").enableCompileCache(join(directory, "modules"));
}
