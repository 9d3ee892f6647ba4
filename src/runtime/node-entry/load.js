/**
 * Loads the library under the "node" export condition. Old versions of Node.js must be able to parse this file.
 *
 * Bundlers may inline this file, but never see the library: it is always loaded from the installed package, where its
 * core and its worker script are. All bundles of a process, and all their hot reloads, therefore share one copy.
 */
import "../../../types/node/traced.cjs";
import { BUNDLE, updateBundle } from "./build.js";

export const OLDEST_NODE = 26;
const THIS_FILE = "/src/runtime/node-entry/load.js";

const IS_INLINED =
  "plasmid-store was bundled into this program, but needs its own files, which are in no node_modules directory above it. Deploy the package with the program, and mark it as external: serverExternalPackages in Next.js, ssr.external in Vite, --external:plasmid-store in esbuild, externals in webpack.";

// Importing node:fs would also load its streams and promises.
const builtin = name => process.getBuiltinModule(name);
const exists = path => builtin("node:fs").existsSync(path);

function fail(message) {
  throw Object.assign(new Error(message), { name: "PlatformError", code: "ERR_PLASMID_PLATFORM" });
}

// Not `require.resolve`, with which Bun would download a package that is missing.
function installedAbove(path) {
  const parent = builtin("node:path").dirname(path);
  if (parent === path || parent === ".") return undefined;
  const directory = `${parent}/node_modules/plasmid-store`;
  return exists(directory + THIS_FILE) ? builtin("node:fs").realpathSync(directory) : installedAbove(parent);
}

function findRoot() {
  // A bundler leaves the URL that this file had during the build, that of its output, or none.
  const url = import.meta.url;
  const commonFile = typeof __filename === "string" ? __filename : "";
  const file = url?.startsWith("file:") ? builtin("node:url").fileURLToPath(url) : commonFile;
  if (file.replaceAll("\\", "/").endsWith(THIS_FILE) && exists(file)) return file.slice(0, -THIS_FILE.length);
  return installedAbove(file) ?? installedAbove(process.argv[1] ?? "") ?? fail(IS_INLINED);
}

function createLoader() {
  const { bun, node } = process.versions;
  if (bun === undefined && Number.parseInt(node, 10) < OLDEST_NODE)
    fail(`plasmid-store needs Node.js ${OLDEST_NODE} or newer, or Bun, but this is Node.js ${node}.`);
  const root = findRoot();
  const load = builtin("node:module").createRequire(root + THIS_FILE);
  // Tools such as Vite set the condition "node" also on Bun. This is the file that the condition "bun" selects.
  if (bun !== undefined) return source => load(`${root}/${source.replace(/\.ts$/, ".js")}`);
  const failure = updateBundle(root);
  if (failure !== undefined) fail(failure);
  if (!exists(`${root}/${BUNDLE}`)) fail(`${root}/${BUNDLE} is missing. Deploy the whole package plasmid-store.`);
  const bundle = load(`${root}/${BUNDLE}`);
  return source => bundle[source]();
}

let loader;

/** Returns the exports of a source file, such as `src/index.ts`. */
export function loadEntry(source) {
  loader ??= createLoader();
  return loader(source);
}

/**
 * Returns the unstorage driver. The build of Nitro and Nuxt creates the drivers that its configuration names, also on an
 * old Node.js, so there the error has to wait until such a driver is used.
 */
export function loadDriver(source) {
  try {
    return loadEntry(source).default;
  } catch (error) {
    if (error.code !== "ERR_PLASMID_PLATFORM") throw error;
    const use = () => fail(error.message);
    const methods = { hasItem: use, getItem: use, setItem: use, removeItem: use, getKeys: use, clear: use };
    return options => (options?.driver === undefined ? use() : { name: "plasmid", ...methods });
  }
}
