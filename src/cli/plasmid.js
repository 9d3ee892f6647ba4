#!/usr/bin/env sh
":" //; for js in bun node; do command -v $js >/dev/null && exec $js "$0" "$@"; done # A shell runs these two lines, and Bun or Node.js runs the others.
":" //; echo 'plasmid needs Bun 1.4.5 or newer, or Node.js 24 or newer, but neither is on the PATH.' >&2; exit 1

if (typeof Bun === "undefined") {
  await import("../runtime/node-entry/cli.js");
} else {
  // In the tarball, these are the pre-bundled code.
  (await import("../code-cache/compile-cache.js")).enableCompileCache();
  await import("./main.js");
}
