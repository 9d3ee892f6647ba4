#!/usr/bin/env sh
":" //; for js in bun node; do command -v $js >/dev/null && exec $js "$0" "$@"; done # A shell runs these two lines, and Bun or Node.js runs the others.
":" //; echo 'plasmid needs Bun 1.4.5 or newer: install it with "npm install --global bun".' >&2; exit 1

if (typeof Bun === "undefined") {
  const { fileURLToPath } = await import("node:url");
  const script = fileURLToPath(new URL("../../scripts/release/executable.ts", import.meta.url));
  console.error(`plasmid needs Bun 1.4.5 or newer for its command line and its server. Only the library runs on Node.js.
Install Bun with: npm install --global bun
Or build ./plasmid, a standalone binary that needs no runtime, with: npx -y bun@1.4.5 "${script}"`);
  process.exit(1);
}
// In the tarball, these are the pre-bundled code.
(await import("../code-cache/compile-cache.js")).enableCompileCache();
await import("./main.js");
