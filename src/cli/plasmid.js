#!/usr/bin/env sh
":" //; # A shell runs these three lines, and Bun or Node.js runs the others. Without its install script, npm's bun is a text that starts with "echo".
":" //; for js in bun node; do at=$(command -v $js) && { read -r first <"$at"; [ "${first#echo }" = "$first" ]; } 2>/dev/null && exec $js "$0" "$@"; done
":" //; echo 'plasmid needs Bun or Node.js 26, but neither is on the PATH.' >&2; exit 1

if (typeof Bun === "undefined") {
  await import("../runtime/node-entry/cli.js");
} else {
  // In the tarball, these are the pre-bundled code.
  (await import("../code-cache/compile-cache.js")).enableCompileCache();
  await import("./main.js");
}
