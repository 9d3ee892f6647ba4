/** What a scan has found out about a module and everything that it imports. */
export interface Graph {
  /** See `versionOf`. Empty if the module cannot be read. */
  readonly version: string;
  /** Each path whose change calls for another scan, with its stamp and a digest of its content. */
  readonly files: readonly (readonly [path: string, stamp: string, digest: string])[];
  /** Where the resolver has found each import, by `${importer}\0${specifier}\0${isRequire}`. */
  readonly imports: Readonly<Record<string, string>>;
  /** False if an import is unresolved, and watching `files` would not detect that it has become resolvable. */
  readonly isComplete: boolean;
}

/**
 * Reads a module's graph. Bun's resolver caches directories, links and settings for the life of a process, so without
 * `resolves`, imports that need it are left out. Another process runs this function's source: keep it self-contained.
 */
export function scanGraph(module: string, resolves: boolean, stampOf: (path: string) => string): Graph {
  const { readFileSync, realpathSync } = process.getBuiltinModule("node:fs");
  const { createRequire, isBuiltin } = process.getBuiltinModule("node:module");
  const { basename, dirname, isAbsolute, join, resolve } = process.getBuiltinModule("node:path");
  const EXTENSIONS = ["ts", "tsx", "mts", "cts", "js", "jsx", "mjs", "cjs"];
  const PACKAGE_NAME = /^(?:@[\w.-]+\/)?\w[\w.-]*/;
  const OWN_PACKAGE = "plasmid-store";

  type Settings = { name?: string; version?: string; os?: unknown; cpu?: unknown; extends?: string | string[] };
  type Import = { readonly path: string; readonly kind: string };
  const files = new Map<string, [path: string, stamp: string, digest: string]>();
  const imports: Record<string, string> = {};
  const configs = new Set<string>();
  let isComplete = true;

  const attempt = <T>(work: () => T): T | undefined => {
    try {
      return work();
    } catch {
      return undefined;
    }
  };
  const cached = <T>(compute: (path: string) => T): ((path: string) => T) => {
    const known = new Map<string, T>();
    return path => known.getOrInsertComputed(path, compute);
  };
  const realPathOf = cached(path => attempt(() => realpathSync(path)));
  const isInstalled = (path: string) => path.includes("/node_modules/");

  // Watches a path. It is stamped before anything is learned from it, so that a concurrent edit causes another scan.
  const read = cached(path => {
    const stamp = stampOf(path);
    const bytes = stamp === "" ? undefined : attempt(() => readFileSync(path));
    const digest = bytes ? Bun.SHA256.hash(bytes, "base64") : stamp && realPathOf(path);
    files.set(path, [path, stamp, digest ?? ""]);
    return bytes;
  });
  const digestOf = (path: string) => {
    read(path);
    return files.get(path)![2];
  };
  const settingsIn = cached((path): Settings | undefined => {
    const settings = attempt(() => Bun.JSONC.parse(read(path)!.toString()) as Settings);
    return settings ?? undefined;
  });
  const watchConfig = (path: string): void => {
    if (configs.has(path)) return;
    configs.add(path);
    for (const base of [settingsIn(path)?.extends ?? []].flat())
      for (const name of [base, `${base}/tsconfig.json`]) {
        const found = attempt(() => Bun.resolveSync(name, dirname(path)));
        if (found?.endsWith(".json")) watchConfig(found);
      }
  };
  // Watches the settings that apply in a directory, and returns the nearest package that has a name.
  const packageOf: (directory: string) => (Settings & { directory: string }) | undefined = cached(directory => {
    if (resolves && !isInstalled(`${directory}/`))
      for (const name of ["tsconfig.json", "jsconfig.json"]) watchConfig(join(directory, name));
    const manifest = settingsIn(join(directory, "package.json"));
    const outer = directory === "/" ? undefined : packageOf(dirname(directory));
    return manifest?.name === undefined ? outer : { ...manifest, directory };
  });
  const watchVariants = (stem: string) => {
    for (const extension of EXTENSIONS) read(`${stem}.${extension}`);
  };

  const locate = (importer: string, { path: specifier, kind }: Import): string | undefined => {
    if (isBuiltin(specifier) || `${specifier}/`.startsWith(`${OWN_PACKAGE}/`)) return undefined;
    const directory = dirname(importer);
    const literal = /^[./]/.test(specifier) ? resolve(directory, specifier) : undefined;
    if (literal !== undefined && read(literal) !== undefined) return realPathOf(literal);
    isComplete &&= resolves;
    if (!resolves) return undefined;
    packageOf(directory);
    const name = PACKAGE_NAME.exec(specifier)?.[0];
    // Watch each candidate directory, because an install may add a closer copy of the package, or retarget a symlink.
    if (name !== undefined)
      for (let at = directory; digestOf(join(at, "node_modules", name)) === "" && at !== "/";) at = dirname(at);
    const isRequire = kind.startsWith("require");
    const found = attempt(() =>
      // bun-ignore TS100096: it only resolves paths on disk.
      isRequire ? createRequire(importer).resolve(specifier) : Bun.resolveSync(specifier, directory),
    )?.replace(/\?[^/?]*$/, "");
    if (found !== undefined && !isAbsolute(found)) return undefined;
    if (found !== undefined) imports[`${importer}\0${specifier}\0${isRequire}`] = found;
    else if ((literal ?? name) === undefined && !isInstalled(importer)) isComplete = false;
    // A new file with another extension may take precedence.
    const stem = (found ?? literal)?.replace(/\.[cm]?[jt]sx?$/, "");
    if (stem !== undefined && !isInstalled(stem))
      for (const variant of [stem, basename(stem) === "index" ? dirname(stem) : join(stem, "index")])
        watchVariants(variant);
    return found;
  };

  const transpilerFor = cached(loader => new Bun.Transpiler({ loader: loader as "ts" }));
  const parse = (text: string, loader: string) => attempt((): Import[] => transpilerFor(loader).scanImports(text));
  const importsOf = cached((path): { isRegular: boolean; list: readonly Import[] } => {
    const loader = /\.([cm]?[jt]sx?)$/.exec(path)?.[1]?.replace(/^[cm]/, "");
    if (loader === undefined) return { isRegular: true, list: [] };
    const text = read(path)!.toString();
    const list = parse(text, loader);
    if (list !== undefined) return { isRegular: true, list };
    // The runtime also accepts a shebang, JSX in a .js file, and a top-level return in CommonJS.
    const body = text.replace(/^#!.*/, "");
    const tolerant = parse(body, loader) ?? parse(body, "tsx") ?? parse(`(function () {${body}\n})`, loader);
    return { isRegular: false, list: tolerant ?? [] };
  });

  // First the relative imports, whose hash must not change, because lineage files record it.
  const texts = new Map<string, string>();
  for (const open = [module]; open.length > 0;) {
    const path = open.pop()!;
    if (texts.has(path) || read(path) === undefined) continue;
    texts.set(path, read(path)!.toString());
    const { isRegular, list } = importsOf(path);
    for (const found of isRegular ? list : [])
      if (found.path.startsWith(".")) open.push(...[locate(path, found) ?? []].flat());
  }

  // Then the whole graph. Files are identified by the order in which they are found.
  const numbers = new Map(texts.has(module) ? [[module, 0]] : []);
  const whole = new Bun.SHA256();
  let hasMore = texts.values().some(text => text.includes("\ufffd"));
  for (const [path] of numbers) {
    whole.update(`\0${digestOf(path)}`);
    for (const found of importsOf(path).list) {
      const target = locate(path, found);
      if (target === undefined) continue;
      const owner = packageOf(dirname(target));
      // Nodes with different releases of this package, or on different platforms, must agree on the version.
      if (owner?.name === OWN_PACKAGE && target.startsWith(`${owner.directory}/src/`)) continue;
      const isNative = isInstalled(target) && (target.endsWith(".node") || (owner?.os ?? owner?.cpu) !== undefined);
      if (read(target) === undefined || isNative) continue;
      hasMore ||= !found.path.startsWith(".") || !texts.has(target);
      // Hash the package's version too, to cover files that it imports by computed paths, which the scan can't see.
      const release = owner?.name === PACKAGE_NAME.exec(found.path)?.[0] ? owner?.version : "";
      whole.update(` ${numbers.getOrInsert(target, numbers.size)} ${release ?? ""}`);
    }
  }

  const relative = texts.size === 0 ? "" : Bun.SHA256.hash([...texts.values()].join("\0"), "hex");
  const version = hasMore ? `${relative}.${whole.digest("hex").slice(0, 32)}` : relative;
  return { version, files: [...files.values()], imports, isComplete };
}
