import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { procDirectory } from "../../base/system/procfs.ts";
import { graphOf } from "../../tasks/code/version.ts";

/** This package's import name. Bundles leave it out, so that their tasks register with the worker's own copy. */
const PACKAGE = "plasmid-store";

/** Captures the pid of the owner and its pid namespace. */
const BUNDLE_DIRECTORY = /^plasmid-modules-(\d+)\.(\d+)-/;

const SOURCE_MAP = "//# sourceMappingURL=data:application/json;base64,";

/** Extracts the package name from a path under node_modules. */
const PACKAGE_OF = /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//s;

/** Rewrites a module's source so that it keeps its `import.meta.path` in a bundle. That path identifies its tasks. */
function withOwnPath(text: string, path: string): string {
  const meta = `({ __proto__: import.meta, path: ${JSON.stringify(path)} },`;
  return text.replace(/\(\s*import\.meta\s*,/g, meta);
}

/** Makes source map paths absolute. In stack traces, relative ones would point into the bundle directory. */
function withFullSources(bundle: string): string {
  const at = bundle.lastIndexOf(SOURCE_MAP) + SOURCE_MAP.length;
  const map = JSON.parse(Buffer.from(bundle.slice(at), "base64").toString()) as { sources: string[] };
  map.sources = map.sources.map(path => resolve(path));
  return `${bundle.slice(0, at)}${Buffer.from(JSON.stringify(map)).toString("base64")}\n`;
}

/** A bundle from another node. Workers can import `path` once `arrived` resolves. */
export interface BundleFile {
  readonly path: string;
  readonly arrived: Promise<void>;
}

/** Builds bundles for nodes that lack a module, and stores those of other nodes. */
export class ModuleBundles {
  readonly #bundles = new Map<string, Promise<string>>();
  /** Bundles received from other nodes, by version and module. */
  readonly #files = new Map<string, BundleFile>();
  #directory: string | undefined;

  /** Bundles a version of a module. @throws (rejects) naming what cannot be bundled, or if that version is gone */
  bundleOf(module: string, version: string): Promise<string> {
    const key = `${version} ${module}`;
    return this.#bundles.getOrInsertComputed(key, () => {
      const bundle = build(module, version);
      bundle.catch(() => this.#bundles.delete(key));
      return bundle;
    });
  }

  /** Returns a bundle that another node has already sent. */
  fileOf(module: string, version: string): BundleFile | undefined {
    return this.#files.get(`${version} ${module}`);
  }

  /** Saves a peer's bundle as a file for workers to import. `packageDirectory` holds the plasmid-store they use. */
  saveBundle(module: string, version: string, fetch: () => Promise<string>, packageDirectory: string): BundleFile {
    if (this.#directory === undefined) {
      const pidNamespace = String(statSync("/proc/self/ns/pid").ino);
      removeStaleDirectories(pidNamespace);
      this.#directory = mkdtempSync(join(tmpdir(), `plasmid-modules-${process.pid}.${pidNamespace}-`));
      mkdirSync(join(this.#directory, "node_modules"));
      symlinkSync(packageDirectory, join(this.#directory, "node_modules", PACKAGE));
    }
    const key = `${version} ${module}`;
    const path = join(this.#directory, `${Bun.SHA256.hash(key, "hex")}.js`);
    const file = { path, arrived: fetch().then(bundle => writeFileSync(path, bundle, { mode: 0o600 })) };
    this.#files.set(key, file);
    // Forget a failed download, so that the next call fetches the bundle again.
    file.arrived.catch(() => this.#files.delete(key));
    return file;
  }

  clear(): void {
    if (this.#directory !== undefined) rmSync(this.#directory, { recursive: true, force: true });
    this.#directory = undefined;
    this.#files.clear();
  }
}

/** Removes bundle directories left behind by killed servers. A server in another pid namespace may be alive. */
function removeStaleDirectories(ownNamespace: string): void {
  for (const name of readdirSync(tmpdir())) {
    const [, pid, pidNamespace] = BUNDLE_DIRECTORY.exec(name) ?? [];
    if (pid === undefined || pidNamespace !== ownNamespace) continue;
    const owner = procDirectory({ pid: Number(pid) });
    if (owner !== undefined && !existsSync(owner)) rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
}

async function build(module: string, version: string): Promise<string> {
  const checkVersion = () => {
    if (graphOf(module).version !== version) throw new Error(`${module} has changed, and cannot be sent any more`);
  };
  checkVersion();
  const { imports } = graphOf(module);
  const natives = new Set<string>();
  const { outputs, success, logs } = await Bun.build({
    throw: false,
    sourcemap: "inline",
    entrypoints: [module],
    target: "bun",
    external: [PACKAGE, `${PACKAGE}/*`],
    plugins: [
      {
        name: "own-path",
        setup({ onLoad, onResolve }) {
          // The bundler shares this process's resolver cache, which may be outdated.
          onResolve({ filter: /./ }, ({ importer, path: specifier, kind }) => {
            const path = imports[`${importer}\0${specifier}\0${kind.startsWith("require")}`];
            return path === undefined ? undefined : { path };
          });
          onLoad({ filter: /\.node$/ }, ({ path }) => void natives.add(PACKAGE_OF.exec(path)?.[1] ?? path));
          onLoad({ filter: /\.[cm]?[jt]sx?$/ }, async ({ path, loader }) => ({
            contents: withOwnPath(await Bun.file(path).text(), path),
            loader,
          }));
        },
      },
    ],
  });
  checkVersion();
  if (natives.size > 0)
    throw new Error(`${module} needs native code, which cannot be sent to another node: ${[...natives].join(", ")}`);
  if (!success) throw new Error(`${module} cannot be bundled: ${logs.map(({ message }) => message).join("; ")}`);
  const assets = outputs.filter(({ kind }) => kind === "asset").map(({ path }) => path);
  if (assets.length === 0) return withFullSources(await outputs[0]!.text());
  throw new Error(`${module} needs files that cannot be bundled: ${assets.join(", ")}`);
}

/** Returns the root directory of the copy of this package that contains `file`. */
export function packageDirectoryOf(file: string): string {
  const directory = dirname(file);
  const name = attempt(() => JSON.parse(readFileSync(join(directory, "package.json"), "utf8")).name);
  return name === PACKAGE || dirname(directory) === directory ? directory : packageDirectoryOf(directory);
}
