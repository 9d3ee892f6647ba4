import { dirname, join, sep } from "node:path";

/**
 * The directory of this package, unless it is part of an application's bundle. The tarball's pre-bundled code is at the
 * same depth as this file.
 */
export const PACKAGE_ROOT: string = dirname(dirname(import.meta.dir));

/**
 * This package's source directory if it is installed in node_modules; stack frames from there are hidden. Undefined in
 * a checkout or bundle.
 */
const INSTALLED = PACKAGE_ROOT.includes(`${sep}node_modules${sep}`) ? join(PACKAGE_ROOT, "src/") : undefined;

/**
 * Removes this package's frames from an error's stack. Bun prints the source around the top frame, which is then the
 * application's own call.
 */
export function hideOwnFrames(error: Error): void {
  if (INSTALLED === undefined) return;
  const lines = error.stack?.split("\n") ?? [];
  const others = lines.filter(line => !line.includes(INSTALLED));
  // After an await, the stack may contain no application frames; keep it unchanged then.
  if (others.some(line => /^\s+at /.test(line))) error.stack = others.join("\n");
}

/** For errors that two installed copies of this package cause. */
export const PEERS_ADVICE =
  "pnpm installs a copy for each set of peer dependencies, so use the same versions of plasmid-store, apache-arrow and @uwdata/flechette in all your packages";
