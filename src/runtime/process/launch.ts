/** Starts workers the way this process was started, so that a module behaves the same in both. */
import { existsSync, readFileSync } from "node:fs";
import { isAbsolute, join, normalize } from "node:path";
import { type BunFlags, parseBunFlags } from "./bun-flags.ts";
import { currentDirectory } from "./current-directory.ts";

/** The global that holds the path of the bundle that a worker was started for. */
export const STARTED_BUNDLE = "plasmidStartedBundle";

/** Imports the bundle instead of running it, so that `import.meta.main` is false and no default export is served. */
const BUNDLE_LOADER = `import(globalThis.${STARTED_BUNDLE} = process.argv.splice(1, 1, Bun.main)[0])`;

/** Variables hidden from workers: the inspector's port is already in use, and `BUN_OPTIONS` is passed as flags. */
const WITHHELD_VARIABLES = /^BUN_(INSPECT|OPTIONS$)/;

export interface Launch {
  readonly command: string[];
  readonly cwd: string | undefined;
  readonly env: Record<string, string | undefined>;
  /** The parent's settings that the worker applies itself after it has started. */
  readonly inherited: { preloads: string[]; cwd: string | undefined; bunOptions?: string | undefined };
}

const cwdAtImport = currentDirectory();

/** Describes a process that runs `file` with this process's flags, current environment and working directory. */
export function launchOf(file: string, args: readonly string[], kind?: "bundle" | "executable"): Launch {
  // Use getOwnPropertyNames, because Bun defines some environment variables as non-enumerable properties.
  const variables = Object.getOwnPropertyNames(process.env).filter(name => !WITHHELD_VARIABLES.test(name));
  const env = Object.fromEntries(variables.map(name => [name, process.env[name]]));
  const bunOptions = process.env.BUN_OPTIONS;
  const inherited = { preloads: [], cwd: currentDirectory(), bunOptions };
  if (kind === "executable") {
    // An executable takes flags only from this variable and from its own build.
    const flags = bunOptions && flagsOf(parseBunFlags(bunOptions.trim().split(/\s+/))).join(" ");
    return {
      command: [file, ...args],
      cwd: startDirectory(undefined),
      env: { ...env, BUN_OPTIONS: flags, BUN_BE_BUN: undefined },
      inherited,
    };
  }
  const commandLine = readCommandLine();
  const [first, second] = parseBunFlags(commandLine).positionals;
  const isTest = first === "test";
  // Read the flags after `bun test` from the command line, because `process.execArgv` omits them.
  const testFlags = isTest ? commandLine.slice(commandLine.indexOf("test")) : [];
  const flags = parseBunFlags([...process.execArgv, ...testFlags]);
  // The environment already reflects the .env files. Reloading them would restore variables deleted since.
  const bun = [process.execPath, "--no-env-file"];
  const cwd = startDirectory(isTest ? undefined : first === "run" ? second : first);
  // A bundle's code runs before the worker gets its first message, so Bun has to run the preloads.
  if (kind === "bundle")
    return { command: [...bun, ...flagsOf(flags), "-e", BUNDLE_LOADER, "--", file, ...args], cwd, env, inherited };
  const { shared, preloads } = flags;
  return { command: [...bun, ...shared, file, "--", ...args], cwd, env, inherited: { ...inherited, preloads } };
}

function flagsOf({ shared, preloads }: BunFlags): string[] {
  return [...shared, ...preloads.map(preload => `--preload=${preload}`)];
}

/**
 * The directory Bun started in, against which it resolved bunfig.toml, tsconfig.json and paths in flags. Bun does not
 * expose it. If the application changed directory before importing this module, it is derived from the script's path.
 */
function startDirectory(script: string | undefined): string | undefined {
  const path = script === undefined || isAbsolute(script) ? "" : normalize(script);
  const aboveScript = path !== "" && Bun.main.endsWith(`/${path}`) ? Bun.main.slice(0, -path.length) : undefined;
  const existing = [cwdAtImport, aboveScript].filter(directory => directory !== undefined && existsSync(directory));
  return existing.find(directory => existsSync(join(directory!, path))) ?? existing[0];
}

function readCommandLine(): string[] {
  return readFileSync("/proc/self/cmdline", "utf8").split("\0").slice(1, -1);
}
