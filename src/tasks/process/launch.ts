/** Starts workers the way this process was started, so that a module behaves the same in both. */
import { existsSync, readFileSync } from "node:fs";
import { isAbsolute, join, normalize } from "node:path";
import type { Inherited } from "../protocol/messages.ts";
import { parseBunFlags } from "./bun-flags.ts";

/** Variables hidden from workers: the inspector's port is already in use, and `BUN_OPTIONS` is passed as flags. */
const WITHHELD_VARIABLES = /^BUN_(INSPECT|OPTIONS$)/;

export interface Launch {
  readonly command: string[];
  readonly cwd: string | undefined;
  readonly env: Record<string, string | undefined>;
  readonly inherited: Inherited;
}

const cwdAtImport = currentDirectory();

/** Describes a process that runs `file` with this process's flags, current environment and working directory. */
export function launchOf(file: string, args: readonly string[]): Launch {
  const commandLine = readCommandLine();
  const [first, second] = parseBunFlags(commandLine).positionals;
  const isTest = first === "test";
  // Read the flags after `bun test` from the command line, because `process.execArgv` omits them.
  const testFlags = isTest ? commandLine.slice(commandLine.indexOf("test")) : [];
  const { shared, preloads } = parseBunFlags([...process.execArgv, ...testFlags]);
  // Use getOwnPropertyNames, because Bun defines some environment variables as non-enumerable properties.
  const variables = Object.getOwnPropertyNames(process.env).filter(name => !WITHHELD_VARIABLES.test(name));
  return {
    // The environment already reflects the .env files. Reloading them would restore variables deleted since.
    command: [process.execPath, "--no-env-file", ...shared, file, "--", ...args],
    cwd: startDirectory(isTest ? undefined : first === "run" ? second : first),
    env: Object.fromEntries(variables.map(name => [name, process.env[name]])),
    inherited: { preloads, cwd: currentDirectory(), bunOptions: process.env.BUN_OPTIONS },
  };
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

/** Returns the working directory, or undefined if it has been deleted, for example by a newer deployment. */
function currentDirectory(): string | undefined {
  try {
    const cwd = process.cwd();
    return existsSync(cwd) ? cwd : undefined;
  } catch {
    return undefined;
  }
}
