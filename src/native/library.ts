import { copyFileSync, existsSync, mkdirSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { PlatformError } from "../base/errors.ts";
import { PACKAGE_ROOT } from "../base/package-root.ts";
import { isBundled } from "../runtime/bundle.ts";
import { nativeCoreObstacle } from "../runtime/process/process.ts";
import { randomUuid } from "../runtime/values/random.ts";
import { embeddedLibraries } from "./embedded.ts";
import { checkRuntime, packagedName, targetName } from "./platform.ts";

/**
 * Returns the paths from which to try loading the core. PLASMID_LIBRARY takes precedence, followed by a checkout's
 * build (`build/release`), the packaged library (`prebuilds/linux-x64`), one compiled earlier on such a host
 * (`prebuilds/linux-x64-glibc`), and finally one compiled now.
 *
 * @throws PlatformError if this runtime is not supported, or the library is missing.
 */
export function libraryPaths(
  environment: Record<string, string | undefined> = process.env,
  root: string = PACKAGE_ROOT,
): Iterable<string> {
  checkRuntime(nativeCoreObstacle());
  const override = environment.PLASMID_LIBRARY;
  if (override) return [existing(override)];
  if (isBundled) return bundled(targetName());
  const libraryIn = (...directory: string[]) => join(root, ...directory, "libplasmid.so");
  const built = [libraryIn("build", "release"), libraryIn("prebuilds", packagedName())];
  const found = built.find(path => existsSync(path));
  if (found !== undefined) return [found];
  const target = targetName();
  const local = libraryIn("prebuilds", target);
  if (existsSync(local)) return [local];
  const sources = join(root, "csrc");
  // Only a checkout or a git install can compile the core: the npm package's `csrc` has just the public header.
  if (existsSync(join(sources, "api"))) {
    const { compiledCore } = require("./compile.ts") as typeof import("./compile.ts");
    const compiled = compiledCore(sources, target, environment);
    // Copy the core to where bundlers find it. Skip that in a checkout, where the copy would soon be stale.
    if (root.includes("/node_modules/")) copyCore(compiled, local);
    return [compiled];
  }
  throw new PlatformError(
    `the built library for ${target} is missing: looked for ${[...built, local].join(" and ")}`,
    {},
    "In a checkout, build it with npm run build, which needs cmake and a C compiler. Or set PLASMID_LIBRARY to its path.",
  );
}

function copyCore(from: string, to: string): void {
  const temporary = `${to}.${randomUuid()}`;
  try {
    mkdirSync(dirname(to), { recursive: true });
    copyFileSync(from, temporary);
    renameSync(temporary, to);
  } catch {
    // The directory is not writable. This process can still load the compiled core from the cache.
  }
}

function existing(path: string): string {
  if (existsSync(path)) return path;
  throw new PlatformError(
    `PLASMID_LIBRARY is ${path}, which does not exist`,
    {},
    "Set it to the path of libplasmid.so.",
  );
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
    "The npm package has cores for all targets. A git install compiles its core on first use: run the program once before you bundle it. Or set PLASMID_LIBRARY to the path of libplasmid.so.",
  );
}
