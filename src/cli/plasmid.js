#!/usr/bin/env sh
":" //; command -v bun >/dev/null && exec bun "$0" "$@" # A shell runs these two lines, and Bun or Node.js runs the others.
":" //; echo 'plasmid needs Bun 1.4.5 or newer: install it with "npm install --global bun".' >&2; exit 1

if (typeof Bun === "undefined") {
  const { loadSource } = await import("../../types/needs-bun.js");
  try {
    loadSource();
  } catch ({ message }) {
    console.error(message);
  }
  process.exit(1);
}
// In the tarball, these are the pre-bundled code.
(await import("../code-cache/compile-cache.js")).enableCompileCache();
await import("./main.js");
