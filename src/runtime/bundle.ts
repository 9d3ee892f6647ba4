/** Supports a package that is part of an application's bundle or executable. */
import { basename, format } from "node:path";

/**
 * Returns the path of the core library in a bundle or executable. Bundlers copy the libraries and replace each
 * `require` with the copy's path. No installation has them all, so `try` and `bun-ignore` tolerate missing ones.
 */
function copiedCore(target: string): string | undefined {
  try {
    // bun-ignore TS100150
    if (target.startsWith("linux-x64-")) return require("../../prebuilds/linux-x64/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target.startsWith("linux-arm64-")) return require("../../prebuilds/linux-arm64/libplasmid.so") as string;
  } catch {
    // A git install has no prebuilt libraries, only one that was compiled locally.
  }
  try {
    // bun-ignore TS100150
    if (target === "linux-x64-glibc") return require("../../prebuilds/linux-x64-glibc/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target === "linux-x64-musl") return require("../../prebuilds/linux-x64-musl/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target === "linux-arm64-glibc") return require("../../prebuilds/linux-arm64-glibc/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target === "linux-arm64-musl") return require("../../prebuilds/linux-arm64-musl/libplasmid.so") as string;
  } catch {
    // It was not compiled for this target.
  }
  return undefined;
}

/** Returns the path of the bundle's native core for a target such as `linux-x64-glibc`, if it has one. */
export function bundledCore(target: string): string | undefined {
  const copy = copiedCore(target);
  return copy === undefined ? undefined : require.resolve(copy);
}

// Returns the path of the WebAssembly core. This works in a bundle too, because bundlers copy the file and replace the
// `require` with its new path. Without the `try`, bundling would fail if the file is missing.
export function bundledMemoryCore(): string | undefined {
  try {
    // bun-ignore TS100150: an installation from a git URL does not have it.
    return require.resolve(require("../../prebuilds/memory/plasmid.wasm") as string);
  } catch {
    return undefined;
  }
}

/** Whether `import.meta` refers to a file of this package: its source, or the tarball's pre-bundled code. */
export const hasOwnMeta: boolean = /\/src\/(runtime\/bundle\.ts|prebundled\/[^/]+)$/.test(
  import.meta.path.replaceAll("\\", "/"),
);

/** Whether this module is running from an application's bundle. */
export const isBundled: boolean = !hasOwnMeta || !resolvesToItself();

// Returns false in a CommonJS bundle, such as one compiled to bytecode. There, `import.meta` still refers to the source
// file, but `require` resolves relative to the bundle.
function resolvesToItself(): boolean {
  try {
    // Avoid a template literal here, which would make `bun compile` include every file in this directory.
    // bun-ignore TS100064
    return require.resolve(format({ dir: ".", base: basename(import.meta.path) })) === import.meta.path;
  } catch {
    return false;
  }
}

export function setMainFile(main: string): void {
  Object.assign(Bun, { main });
}

/** Calls `check` before any server starts, including `node:` servers. Skips serving an executable's default export. */
export function beforeListening(check: () => void): void {
  for (const name of ["serve", "listen"] as const) {
    const start = Bun[name] as (options: unknown) => unknown;
    const guarded = (options: unknown) => {
      if (new Error().stack?.includes("bun:main:")) return skipDefaultExport();
      check();
      return start(options);
    };
    Object.assign(Bun, { [name]: guarded });
  }
}

/** Bun's own module `bun:main` serves the default export of an executable, and then logs the server's address. */
function skipDefaultExport(): object {
  const { debug } = console;
  console.debug = () => void Object.assign(console, { debug });
  return {};
}
