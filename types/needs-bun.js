// `bun run types` writes this file.
const runtime =
  typeof Deno === "object" ? `Deno ${Deno.version.deno}`
  : typeof process === "object" ? `Node.js ${process.versions.node}`
  : "another runtime";

const needsBun = `plasmid-store needs Bun 1.4.5 or newer, but this is ${runtime}: install Bun with "npm install --global bun".`;

const isBundled = 'This program was bundled for another runtime than Bun. Use "bun build --target bun", or leave plasmid-store out of the bundle.';

export function loadSource(source) {
  if (typeof Bun !== "object") throw new Error(needsBun);
  // If this code was bundled, the sources are no longer next to it.
  if (!import.meta.url.endsWith("/types/needs-bun.js")) throw new Error(isBundled);
  return process.getBuiltinModule("node:module").createRequire(import.meta.url)(source);
}

// The build of Nitro and Nuxt usually runs on Node.js. It creates the drivers that its configuration names, so there
// the error has to wait until such a driver is used.
export function loadDriver(source) {
  if (typeof Bun === "object") return loadSource(source).default;
  const fail = () => loadSource(source);
  const methods = { hasItem: fail, getItem: fail, setItem: fail, removeItem: fail, getKeys: fail, clear: fail };
  return options => (options?.driver === undefined ? fail() : { name: "plasmid", ...methods });
}
