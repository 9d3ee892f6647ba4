import { realpathSync } from "node:fs";
import { sep } from "node:path";
import { InvalidArgumentError } from "../../base/errors.ts";

/** Restricts which code a server's clients may run. */
export class ModuleRules {
  readonly #directories: readonly string[];
  readonly allowsCode: boolean;

  /** `directories` are those that modules may be loaded from. @throws if one does not exist */
  constructor(directories: readonly string[], allowsCode: boolean) {
    this.#directories = directories.map(directory => `${realpathSync(directory)}${sep}`);
    this.allowsCode = allowsCode;
  }

  /** @throws InvalidArgumentError if the code is not allowed */
  check({ module, task, code }: { module: string; task: string; code?: boolean }): void {
    if (code) {
      if (this.allowsCode) return;
      const what = `task "${task}" is sent as code, which this server does not allow`;
      throw new InvalidArgumentError(what, {}, "start the server with --allow-code, or define the task without `code`");
    }
    const path = realPathOf(module);
    if (path !== undefined && this.#directories.some(directory => path.startsWith(directory))) return;
    const what = `this server does not allow the module ${module}`;
    throw new InvalidArgumentError(what, {}, "start it with --modules and the module's directory");
  }
}

function realPathOf(module: string): string | undefined {
  try {
    return realpathSync(module);
  } catch {
    return undefined;
  }
}
