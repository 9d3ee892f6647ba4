import { PACKAGE_ROOT } from "./package-root.ts";

/**
 * This package's source directory if it is installed in node_modules; stack frames from there are hidden. Undefined in
 * a checkout or bundle.
 */
const INSTALLED = PACKAGE_ROOT.includes("/node_modules/") ? `${PACKAGE_ROOT}/src/` : undefined;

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
