// Loads the library under the "node" export condition. Old versions of Node.js must be able to parse this file.
import { loadSource } from "../../../types/needs-bun.js";
import findBundle from "./bundle.cjs";

const OLDEST_NODE = 24;

const isOld = () => Number.parseInt(process.versions.node, 10) < OLDEST_NODE;

// Tools such as Vite set the condition "node" also when they run on Bun.
const isBun = () => process.versions.bun !== undefined;

export function isLoadable() {
  return isBun() || (!isOld() && findBundle() !== undefined);
}

function fail(message) {
  throw Object.assign(new Error(message), { name: "PlatformError", code: "ERR_PLASMID_PLATFORM" });
}

/** Returns the exports of a source file, such as `src/index.ts`. */
export function loadEntry(source) {
  if (isBun()) return loadSource(`../${source}`);
  if (isOld()) fail(`plasmid-store needs Node.js ${OLDEST_NODE} or newer, or Bun, but this is Node.js ${process.versions.node}.`);
  const bundle = findBundle();
  if (bundle === undefined) fail('This copy of plasmid-store is from git, and lacks its code for Node.js. Build that by running "npx -y bun@1.4.5 run build:node" in its directory, or install the package from npm.');
  return bundle[source]();
}
