import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { now } from "../../base/clock.ts";
import { timeouts } from "../../base/timeouts.ts";

/** The name of this package in imports. A bundle leaves it out: a worker has one copy, which knows the tasks. */
const PACKAGE = "plasmid-store";

const FOLDER = /^plasmid-modules-(\d+)-/;

const SOURCE_MAP = "//# sourceMappingURL=data:application/json;base64,";

/** Finds the name of the package to which a file belongs. */
const PACKAGE_OF = /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//s;

/** A module finds its tasks by its own path, so it keeps that in a bundle. */
function withOwnPath(text: string, path: string): string {
  const meta = `({ __proto__: import.meta, path: ${JSON.stringify(path)} },`;
  return text.replace(/\(\s*import\.meta\s*,/g, meta);
}

/** Stacks name the files of a bundle as its source map does. Relative paths would lead into the folder of bundles. */
function withFullSources(bundle: string): string {
  const at = bundle.lastIndexOf(SOURCE_MAP) + SOURCE_MAP.length;
  const map = JSON.parse(Buffer.from(bundle.slice(at), "base64").toString()) as { sources: string[] };
  map.sources = map.sources.map(path => resolve(path));
  return `${bundle.slice(0, at)}${Buffer.from(JSON.stringify(map)).toString("base64")}\n`;
}

/** The bundle of another node, which workers can import when it has arrived. */
export interface BundleFile {
  readonly path: string;
  readonly arrived: Promise<void>;
}

/** The versions of modules, and bundles for nodes that do not have them. */
export class ModuleTexts {
  readonly #versions = new Map<string, { readonly version: string; readonly at: number }>();
  readonly #bundles = new Map<string, Promise<string>>();
  /** The bundles of other nodes as files, by module and version. */
  readonly #files = new Map<string, BundleFile>();
  /** The last hash of each file that a version has included. */
  readonly #hashes = new Map<string, number | bigint>();
  #edits = 0;
  #folder: string | undefined;

  /** A hash of the texts of a module and of its own imports; an empty text without the module. */
  versionOf(module: string): string {
    const known = this.#versions.get(module);
    if (known !== undefined && now() - known.at < timeouts.moduleVersionMs) return known.version;
    const texts = textsOf(module);
    for (const [path, text] of texts) {
      const hash = Bun.hash(text);
      if ((this.#hashes.get(path) ?? hash) !== hash) this.#edits++;
      this.#hashes.set(path, hash);
    }
    const version = versionOf(texts);
    // Timed from the end of the scan: after one that outlasts the interval, every call would otherwise scan again.
    this.#versions.set(module, { version, at: now() });
    return version;
  }

  /** Looks at a module, and returns the number of edits in all modules so far. A module may import a file that a worker has from another one. */
  editsWith(module: string): number {
    this.versionOf(module);
    return this.#edits;
  }

  /** The text of a module with all that it imports. @throws (rejects) with the names of packages and files that cannot be bundled */
  bundleOf(module: string, version: string): Promise<string> {
    const key = `${version} ${module}`;
    let bundle = this.#bundles.get(key);
    if (bundle === undefined) {
      bundle = build(module);
      this.#bundles.set(key, bundle);
      // The installation of a missing package does not change the version.
      bundle.catch(() => this.#bundles.delete(key));
    }
    return bundle;
  }

  /** The file with the bundle that another node has sent. */
  fileOf(module: string, version: string): BundleFile | undefined {
    return this.#files.get(`${version} ${module}`);
  }

  /** Writes a bundle to a file that workers can import. `packageFolder`: the package that they use. */
  keep(module: string, version: string, fetch: () => Promise<string>, packageFolder: string): BundleFile {
    if (this.#folder === undefined) {
      removeLeftFolders();
      this.#folder = mkdtempSync(join(tmpdir(), `plasmid-modules-${process.pid}-`));
      mkdirSync(join(this.#folder, "node_modules"));
      symlinkSync(packageFolder, join(this.#folder, "node_modules", PACKAGE));
    }
    const key = `${version} ${module}`;
    const path = join(this.#folder, `${Bun.SHA256.hash(key, "hex")}.js`);
    const file = { path, arrived: fetch().then(bundle => writeFileSync(path, bundle, { mode: 0o600 })) };
    this.#files.set(key, file);
    // The next call brings it again.
    file.arrived.catch(() => this.#files.delete(key));
    return file;
  }

  clear(): void {
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
    this.#folder = undefined;
    this.#files.clear();
  }
}

/** Removes the folders of killed servers. */
function removeLeftFolders(): void {
  for (const name of readdirSync(tmpdir())) {
    const pid = FOLDER.exec(name)?.[1];
    if (pid !== undefined && !existsSync(`/proc/${pid}`))
      rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
}

/** The texts of a module and of its own imports; none without the module. */
function textsOf(module: string): Map<string, string> {
  const texts = new Map<string, string>();
  const open = [module];
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    if (texts.has(path)) continue;
    try {
      const text = readFileSync(path, "utf8");
      texts.set(path, text);
      open.push(...importsOf(path, text));
    } catch {
      if (path === module) return new Map();
    }
  }
  return texts;
}

function versionOf(texts: ReadonlyMap<string, string>): string {
  if (texts.size === 0) return "";
  const hasher = new Bun.CryptoHasher("sha256");
  for (const [path, text] of [...texts].sort(([a], [b]) => (a < b ? -1 : 1))) hasher.update(`${path}\n${text}\n`);
  return hasher.digest("hex");
}

/** The modules beside this one that it imports. Packages belong to the installation. */
function importsOf(path: string, text: string): string[] {
  const loader = /\.([cm]?[jt]sx?)$/.exec(path)?.[1]?.replace(/^[cm]/, "");
  if (loader === undefined) return [];
  const imports = new Bun.Transpiler({ loader: loader as "ts" }).scanImports(text);
  return imports.filter(({ path }) => path.startsWith(".")).map(found => Bun.resolveSync(found.path, dirname(path)));
}

async function build(module: string): Promise<string> {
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
        setup({ onLoad }) {
          onLoad({ filter: /\.node$/ }, ({ path }) => void natives.add(PACKAGE_OF.exec(path)?.[1] ?? path));
          onLoad({ filter: /\.[cm]?[jt]sx?$/ }, async ({ path, loader }) => ({
            contents: withOwnPath(await Bun.file(path).text(), path),
            loader,
          }));
        },
      },
    ],
  });
  if (natives.size > 0) throw new Error(`${module} needs native code, which cannot travel: ${[...natives].join(", ")}`);
  if (!success) throw new Error(`${module} cannot be bundled: ${logs.map(({ message }) => message).join("; ")}`);
  const assets = outputs.filter(({ kind }) => kind === "asset").map(({ path }) => path);
  if (assets.length === 0) return withFullSources(await outputs[0]!.text());
  throw new Error(`${module} needs files that cannot travel as code: ${assets.join(", ")}`);
}

/** The folder of the package that has this file. */
export function packageFolderOf(file: string): string {
  let folder = dirname(file);
  while (dirname(folder) !== folder) {
    try {
      if (JSON.parse(readFileSync(join(folder, "package.json"), "utf8")).name === PACKAGE) return folder;
    } catch {
      // The manifest is in a folder above.
    }
    folder = dirname(folder);
  }
  return folder;
}
