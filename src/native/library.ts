import { copyFileSync, existsSync, mkdirSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { PlatformError } from "../base/errors.ts";
import { compiledCore } from "./compile.ts";
import { embeddedLibraries, isBundled } from "./embedded.ts";
import { checkBun, hostTarget, packagedName, targetName } from "./platform.ts";

const PACKAGE = join(import.meta.dir, "..", "..");

/**
 * Returns the paths at which the core may be, the best first. The environment variable PLASMID_LIBRARY decides if it is set. Then come the
 * build of a checkout (`build/release/libplasmid.so`), the library of the package (`prebuilds/linux-x64/libplasmid.so`), one that was compiled
 * on such a host (`prebuilds/linux-x64-glibc/libplasmid.so`), and a library that is compiled now.
 *
 * @throws PlatformError if this host or this Bun is not supported, or the library is missing.
 */
export function libraryPaths(
  environment: Record<string, string | undefined> = process.env,
  root: string = PACKAGE,
): Iterable<string> {
  checkBun();
  const host = hostTarget();
  const target = targetName(host);
  const asked = environment.PLASMID_LIBRARY;
  if (asked) return [existing(asked)];
  if (isBundled) return bundled(target);
  const built = [
    ["build", "release"],
    ["prebuilds", packagedName(host)],
    ["prebuilds", target],
  ].map(folder => join(root, ...folder, "libplasmid.so"));
  const found = built.find(path => existsSync(path));
  if (found !== undefined) return [found];
  const sources = join(root, "csrc");
  // The package from npm has only the public header.
  if (existsSync(join(sources, "api"))) {
    const compiled = compiledCore(sources, target, environment);
    // Bundlers find it there. In a checkout it would be outdated after the next change.
    if (root.includes("/node_modules/")) copyCore(compiled, built[2]!);
    return [compiled];
  }
  throw new PlatformError(
    `the built library for ${target} is missing: there is no ${built.join(" or ")}`,
    {},
    "In a checkout, build it with bun run build, which needs cmake and a C compiler. Or set PLASMID_LIBRARY to its path.",
  );
}

function copyCore(from: string, to: string): void {
  const draft = `${to}.${process.pid}`;
  try {
    mkdirSync(dirname(to), { recursive: true });
    copyFileSync(from, draft);
    renameSync(draft, to);
  } catch {
    // The folder belongs to another user. The compiled core serves this one.
  }
}

function existing(path: string): string {
  if (existsSync(path)) return path;
  throw new PlatformError(`PLASMID_LIBRARY is ${path}, where there is no file`, {}, "Give the path of libplasmid.so.");
}

function* bundled(target: string): Generator<string, void> {
  let found = false;
  for (const path of embeddedLibraries(target)) {
    found = true;
    yield path;
  }
  if (found) return;
  throw new PlatformError(
    `this bundle has no core for ${target}`,
    {},
    "The package from npm has the cores of all targets. One from a git URL compiles a core in its first use: run the program once before you bundle it. Or set PLASMID_LIBRARY to the path of libplasmid.so.",
  );
}
