import { dirname } from "node:path";

// bun-ignore TS100175: the path is only compared with stack frames.
const SOURCES = dirname(import.meta.dir);

/** The source directory of an installed package, whose code its users do not need to see. Undefined in a checkout or bundle. */
const INSTALLED = SOURCES.includes("/node_modules/") && SOURCES.endsWith("/src") ? `${SOURCES}/` : undefined;

/**
 * Takes the functions of this package from the stack of an error. Bun prints the code around the first function, which then is the program's own
 * call.
 */
export function hideOwnFrames(error: Error): void {
  if (INSTALLED === undefined) return;
  const lines = error.stack?.split("\n") ?? [];
  const others = lines.filter(line => !line.includes(INSTALLED));
  // After an await there may be no other function.
  if (others.some(line => /^\s+at /.test(line))) error.stack = others.join("\n");
}
