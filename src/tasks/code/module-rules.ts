import { existsSync, realpathSync } from "node:fs";
import { dirname, join, normalize, sep } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { bundleAt, EMBEDDED_ROOT } from "../process/bundle.ts";

/** How many earlier targets of a link remain allowed. */
const MAX_EARLIER_RELEASES = 32;

/** The resolved target of a path in `--modules`. */
interface Release {
  readonly target: string;
  readonly isBundle: boolean;
  /** The directory of the modules that it allows, with a final slash. */
  readonly directory: string;
}

/** Restricts which code a server's clients may run. */
export class ModuleRules {
  readonly paths: readonly string[];
  readonly allowsCode: boolean;
  /** For each path, its current target and then earlier ones. Clients may still be running from those. */
  readonly #releases: Release[][];

  /** `paths` are the directories or bundles that modules may be loaded from. @throws if one does not exist */
  constructor(paths: readonly string[], allowsCode: boolean) {
    this.paths = paths;
    this.allowsCode = allowsCode;
    this.#releases = paths.map(path => [releaseAt(realpathSync(path))]);
  }

  /** Follows the links again. Returns whether one has been switched. */
  update(): boolean {
    let hasSwitched = false;
    for (const [i, releases] of this.#releases.entries()) {
      try {
        const target = realpathSync(this.paths[i]!);
        if (target === releases[0]!.target) continue;
        const earlier = releases.filter(release => release.target !== target).slice(0, MAX_EARLIER_RELEASES);
        this.#releases[i] = [releaseAt(target), ...earlier];
        hasSwitched = true;
      } catch {
        // The link is being replaced, or its new target cannot be read yet.
      }
    }
    return hasSwitched;
  }

  /** @throws InvalidArgumentError unless tasks may be sent as code */
  checkCode(task: string): void {
    if (this.allowsCode) return;
    const what = `task "${task}" is sent as code, which this server does not allow`;
    throw new InvalidArgumentError(what, {}, "start the server with --allow-code, or define the task without `code`");
  }

  /** Returns the module to run for a client, normally `module` itself. @throws InvalidArgumentError if not allowed */
  admit(module: string): string {
    const admitted = this.successorOf(module);
    if (this.#allows(admitted)) return admitted;
    const what = `this server does not allow the module ${module}`;
    const allowed = module.startsWith(EMBEDDED_ROOT) ? "the program's executable" : "the module's directory";
    throw new InvalidArgumentError(what, {}, `start it with --modules and ${allowed}`);
  }

  /** Yields the allowed local files that may be another node's module, longest common path suffix first. */
  *candidatesFor(module: string): Generator<string, void> {
    if (this.successorOf(module) === module && this.#allows(module)) yield module;
    if (module.startsWith(EMBEDDED_ROOT)) return;
    // Workers run only the current bundle.
    const releases = this.#releases.flatMap(all => (all[0]!.isBundle ? all[0]! : all));
    for (let at = module.indexOf(sep); at >= 0; at = module.indexOf(sep, at + 1))
      for (const { directory } of releases) {
        const path = attempt(() => realpathSync(join(directory, module.slice(at))));
        if (path !== undefined && path !== module && this.#allows(path)) yield path;
      }
  }

  /**
   * Maps a module of an earlier release to its path in the current release. Unless `isForced`, this happens only if
   * workers can no longer run the earlier release, because it has been deleted or is a bundle.
   */
  successorOf(module: string, isForced = false): string {
    for (const [current, ...earlier] of this.#releases)
      for (const { target, isBundle, directory } of earlier) {
        if (module === target) return current!.target;
        if (!module.startsWith(directory) || module.startsWith(current!.directory)) continue;
        if (isForced || isBundle || !existsSync(module)) return current!.directory + module.slice(directory.length);
      }
    return module;
  }

  #allows(module: string): boolean {
    const path = module.startsWith(EMBEDDED_ROOT) ? normalize(module) : attempt(() => realpathSync(module));
    return path !== undefined && this.#releases.flat().some(({ directory }) => path.startsWith(directory));
  }
}

function releaseAt(target: string): Release {
  const kind = bundleAt(target)?.kind;
  // A bundle's chunks lie beside it.
  const directory = kind === "executable" ? EMBEDDED_ROOT : `${kind === "bundle" ? dirname(target) : target}${sep}`;
  return { target, isBundle: kind !== undefined, directory };
}
