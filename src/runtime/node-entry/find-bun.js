// Finds a Bun that can run this package. Old versions of Node.js must be able to run this.

// Not imports, from which bundlers and dependency tracers would conclude that an application needs all these files.
const builtin = name => process.getBuiltinModule(name);
const readJson = file => JSON.parse(builtin("node:fs").readFileSync(file, "utf8"));

const TIMEOUT_MS = 30_000;

/** The oldest version that the package in `root` supports, which is also the one that it is tested with. */
export function bunVersionOf(root) {
  return readJson(`${root}/package.json`).engines.bun.replace(">=", "");
}

/** Searches the directories of `path`, and then the `node_modules` above `root`. Returns undefined if there is none. */
export function findBun(root, path = process.env.PATH ?? "") {
  const { delimiter, dirname, join, resolve } = builtin("node:path");
  const above = at => [join(at, "node_modules"), ...(dirname(at) === at ? [] : above(dirname(at)))];
  const commands = [
    ...path.split(delimiter).map(directory => resolve(directory, "bun")),
    ...above(root).flatMap(modules => [join(modules, ".bin", "bun"), join(modules, "bun", "bin", "bun.exe")]),
  ];
  const oldest = bunVersionOf(root);
  return commands
    .filter(command => builtin("node:fs").existsSync(command))
    .flatMap(command => [command, ...executablesBehind(command)])
    .find(file => isAtLeast(file, oldest));
}

/**
 * The command of npm's package `bun` is only a placeholder until its install script has run, which npm does not do by
 * default. The executable is in one of the package's optional dependencies, which need no script.
 */
function executablesBehind(command) {
  const { existsSync, realpathSync } = builtin("node:fs");
  const { join } = builtin("node:path");
  const file = realpathSync(command);
  const manifest = join(file, "..", "..", "package.json");
  if (!file.endsWith("bun.exe") || !existsSync(manifest)) return [];
  const names = Object.keys(readJson(manifest).optionalDependencies ?? {});
  const searched = builtin("node:module").createRequire(manifest).resolve.paths("bun") ?? [];
  return searched.flatMap(modules => names.map(name => join(modules, name, "bin", "bun"))).filter(existsSync);
}

/** Runs the file, so a placeholder or an executable for another platform does not count. */
function isAtLeast(file, oldest) {
  const options = { encoding: "utf8", timeout: TIMEOUT_MS };
  const { status, stdout } = builtin("node:child_process").spawnSync(file, ["--version"], options);
  const parts = oldest.split(".");
  const difference =
    status === 0 ? parts.map((part, i) => Number.parseInt(stdout.split(".")[i], 10) - Number(part)) : [-1];
  return (difference.find(each => each !== 0) ?? 0) >= 0;
}
