// Loads the library under the "node" export condition. Old versions of Node.js must be able to parse this file.
import { fail, failingDriver, loadSource } from "../../../types/needs-bun.js";
import { updateBundle } from "./build.js";
import findBundle from "./bundle.cjs";

const OLDEST_NODE = 24;

const isOld = () => Number.parseInt(process.versions.node, 10) < OLDEST_NODE;

// Tools such as Vite set the condition "node" also when they run on Bun.
const isBun = () => process.versions.bun !== undefined;

let bundle;

function loadBundle() {
  if (isOld()) fail(`plasmid-store needs Node.js ${OLDEST_NODE} or newer, or Bun, but this is Node.js ${process.versions.node}.`);
  const failure = updateBundle();
  if (failure !== undefined) fail(failure);
  return findBundle() ?? fail("prebuilds/node/plasmid.cjs of plasmid-store is missing. Deploy the whole package, and leave it out of your bundle.");
}

/** Returns the exports of a source file, such as `src/index.ts`. */
export function loadEntry(source) {
  if (isBun()) return loadSource(`../${source}`);
  if (bundle === undefined) bundle = loadBundle();
  return bundle[source]();
}

/** Returns the unstorage driver. If this process cannot load it, the error waits until it is used. */
export function loadDriver(source) {
  try {
    return loadEntry(source).default;
  } catch (error) {
    if (error.code !== "ERR_PLASMID_PLATFORM") throw error;
    return failingDriver(() => fail(error.message));
  }
}
