// `bun run types` writes this file.
const runtime =
  typeof Deno === "object" ? `Deno ${Deno.version.deno}`
  : typeof process === "object" ? `Node.js ${process.versions.node}`
  : "another runtime";

const needsRuntime = `plasmid-store needs Node.js 26 or newer, or Bun 1.5.0 or newer, but was resolved for neither, and runs on ${runtime}. Import it only in server code, and leave it out of bundles for browsers and edge runtimes.`;

const isBundled = 'This program was bundled for another runtime than Bun. Use "bun build --target bun", or leave plasmid-store out of the bundle.';

function fail(message) {
  throw Object.assign(new Error(message), { name: "PlatformError", code: "ERR_PLASMID_PLATFORM" });
}

export function loadSource(source) {
  if (typeof Bun !== "object") fail(needsRuntime);
  // If this code was bundled, the sources are no longer next to it.
  if (!import.meta.url.endsWith("/types/needs-bun.js")) fail(isBundled);
  return process.getBuiltinModule("node:module").createRequire(import.meta.url)(source);
}
