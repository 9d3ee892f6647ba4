import { join } from "node:path";
import { currentDirectory } from "./current-directory.ts";
import type { Launch } from "./launch.ts";

/** No worker on Node.js has this global. */
export const STARTED_BUNDLE = "plasmidStartedBundle";

/** Flags that select what this process runs, open a port, or load what its environment already has. */
const WITHHELD =
  /^(-[ceip]|-pe|--(check|env-file|eval|input-type|inspect|interactive|print|run|test|watch|[\w-]*prof))/;

/** Node.js joins a flag and its value with `=` only if the user did. No other word is in `execArgv`. */
function sharedFlags(words: readonly string[]): string[] {
  let isShared = true;
  return words.filter((word, i) => {
    const isCode = /^(-e|-p|-pe|--eval|--print)$/.test(words[i - 1] ?? "");
    if (word.startsWith("-") && !isCode) isShared = !WITHHELD.test(word);
    return isShared;
  });
}

const cwdAtImport = currentDirectory();

/** `file` is the script of Bun's workers, which shows the copy of this package. */
export function launchOf(file: string, args: readonly string[], _kind?: "bundle" | "executable"): Launch {
  const script = join(file, "..", "..", "..", "runtime", "node-entry", "worker.js");
  const NODE_OPTIONS = process.env.NODE_OPTIONS?.replace(/(^|\s)--inspect\S*/g, "");
  const cwd = currentDirectory();
  return {
    command: [process.execPath, ...sharedFlags(process.execArgv), script, ...args],
    // Paths in flags are relative to the directory in which this process started.
    cwd: cwdAtImport !== undefined && process.getBuiltinModule("node:fs").existsSync(cwdAtImport) ? cwdAtImport : cwd,
    // The variable would make `node --watch` expect the imports of the worker on its channel.
    env: { ...process.env, NODE_OPTIONS, WATCH_REPORT_DEPENDENCIES: undefined },
    inherited: { preloads: [], cwd },
  };
}
