// The repository has no bundle for Node.js, so a checkout or a git install builds it on first use.
import { findBun } from "./find-bun.js";

const SCRIPT = "scripts/node/bundle.ts";
export const BUNDLE = "prebuilds/node/plasmid.cjs";
const TIMEOUT_MS = 300_000;

/** Builds the bundle if it is missing, or stale in a checkout. Returns an error message if that is not possible. */
export function updateBundle(root) {
  // Not imports, from which dependency tracers would conclude that an application needs all these files.
  const fs = process.getBuiltinModule("node:fs");
  const { join } = process.getBuiltinModule("node:path");
  // A dependency tracer has left it out.
  if (!fs.existsSync(join(root, SCRIPT))) return undefined;

  const modifiedAt = file => fs.statSync(join(root, file), { throwIfNoEntry: false })?.mtimeMs;
  const builtAt = modifiedAt(BUNDLE);
  if (builtAt !== undefined) {
    // Only the sources of a checkout change. In an installed copy, modification times are arbitrary.
    if (!fs.existsSync(join(root, ".git"))) return undefined;
    const sources = fs.readdirSync(join(root, "src"), { recursive: true }).map(file => join("src", file));
    if (![SCRIPT, ...sources].some(file => (modifiedAt(file) ?? 0) > builtAt)) return undefined;
  }

  const { spawnSync } = process.getBuiltinModule("node:child_process");
  const bun = findBun(root);
  const result = bun && spawnSync(bun, [SCRIPT], { cwd: root, timeout: TIMEOUT_MS });
  if (result?.status === 0) return undefined;
  const state = builtAt === undefined ? "is not built" : "is older than its sources";
  const cause = result ? ` Bun failed to build it:\n${result.error ?? result.stderr}\n` : "";
  return `This copy of plasmid-store is from git, and its code for Node.js ${state}.${cause} Install the package from npm, or build that code with: node "${join(root, "scripts/with-bun.js")}" "${join(root, SCRIPT)}"`;
}
