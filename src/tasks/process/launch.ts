/** Starts workers the way this process was started, so that a module behaves the same in both. */
import { existsSync, readFileSync } from "node:fs";
import { isAbsolute, join, normalize } from "node:path";
import type { Inherited } from "../protocol/messages.ts";
import { parseBunFlags } from "./bun-flags.ts";

/** A debugger's address serves one process. The flags of `BUN_OPTIONS` are in `process.execArgv`, and are filtered with the others. */
const WITHHELD_VARIABLES = /^BUN_(INSPECT|OPTIONS$)/;

/** How to start a worker. */
export interface Launch {
  readonly command: string[];
  readonly cwd: string | undefined;
  readonly env: Record<string, string | undefined>;
  readonly inherited: Inherited;
}

const cwdAtImport = currentDirectory();

/** Describes a process that runs `file` with `args`, and has the flags, current environment and working directory of this one. */
export function launchOf(file: string, args: readonly string[]): Launch {
  const commandLine = readCommandLine();
  const [first, second] = parseBunFlags(commandLine).positionals;
  const isTest = first === "test";
  // `process.execArgv` ends before the subcommand.
  const testFlags = isTest ? commandLine.slice(commandLine.indexOf("test")) : [];
  const { shared, preloads } = parseBunFlags([...process.execArgv, ...testFlags]);
  // Bun sets some variables as non-enumerable properties.
  const variables = Object.getOwnPropertyNames(process.env).filter(name => !WITHHELD_VARIABLES.test(name));
  return {
    // The environment already has what this process loaded from files, without what it has deleted since.
    command: [process.execPath, "--no-env-file", ...shared, file, "--", ...args],
    cwd: startDirectory(isTest ? undefined : first === "run" ? second : first),
    env: Object.fromEntries(variables.map(name => [name, process.env[name]])),
    inherited: { preloads, cwd: currentDirectory(), bunOptions: process.env.BUN_OPTIONS },
  };
}

/**
 * The directory in which Bun started, where it found bunfig.toml, tsconfig.json and the relative paths of flags. Bun does not report it. If
 * the application changed directory before it imported this module, the relative path of its script leads back there.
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

/** Returns undefined if the directory has been deleted, as that of an earlier deployment may be. */
function currentDirectory(): string | undefined {
  try {
    const cwd = process.cwd();
    return existsSync(cwd) ? cwd : undefined;
  } catch {
    return undefined;
  }
}
