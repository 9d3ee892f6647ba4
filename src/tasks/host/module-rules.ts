import { realpathSync } from "node:fs";
import { dirname, normalize, sep } from "node:path";
import { InvalidArgumentError } from "../../base/errors.ts";
import { bundleAt, EMBEDDED_ROOT } from "../process/bundle.ts";

/** Restricts which code a server's clients may run. */
export class ModuleRules {
  readonly #directories: readonly string[];
  readonly allowsCode: boolean;

  /** `paths` are the directories or bundles that modules may be loaded from. @throws if one does not exist */
  constructor(paths: readonly string[], allowsCode: boolean) {
    this.#directories = paths.map(path => directoryOf(realpathSync(path)));
    this.allowsCode = allowsCode;
  }

  /** @throws InvalidArgumentError if the code is not allowed */
  check({ module, task, code }: { module: string; task: string; code?: boolean }): void {
    if (code) {
      if (this.allowsCode) return;
      const what = `task "${task}" is sent as code, which this server does not allow`;
      throw new InvalidArgumentError(what, {}, "start the server with --allow-code, or define the task without `code`");
    }
    const path = module.startsWith(EMBEDDED_ROOT) ? normalize(module) : realPathOf(module);
    if (path !== undefined && this.#directories.some(directory => path.startsWith(directory))) return;
    const what = `this server does not allow the module ${module}`;
    const allowed = module.startsWith(EMBEDDED_ROOT) ? "the program's executable" : "the module's directory";
    throw new InvalidArgumentError(what, {}, `start it with --modules and ${allowed}`);
  }
}

/** Returns the directory of the modules that a path allows. A bundle's chunks lie beside it. */
function directoryOf(path: string): string {
  const kind = bundleAt(path)?.kind;
  return kind === "executable" ? EMBEDDED_ROOT : `${kind === "bundle" ? dirname(path) : path}${sep}`;
}

function realPathOf(module: string): string | undefined {
  try {
    return realpathSync(module);
  } catch {
    return undefined;
  }
}
