import { existsSync } from "node:fs";
import { currentDirectory } from "./current-directory.ts";
import type { Launch } from "./launch.ts";

/** No worker on Node.js has this global. */
export const STARTED_BUNDLE = "plasmidStartedBundle";

/** Flags that workers don't inherit: they select what to run, open a port, or load variables that are already set. */
const WITHHELD =
  /^(-[ceip]|-pe|--(check|env-file|eval|input-type|inspect|interactive|print|run|test|watch|[\w-]*prof))/;

/** Removes the `WITHHELD` flags and their values from `execArgv`, where a value follows `=` or is a separate word. */
function sharedFlags(words: readonly string[]): string[] {
  let isShared = true;
  return words.filter((word, i) => {
    const isCode = /^(-e|-p|-pe|--eval|--print)$/.test(words[i - 1] ?? "");
    if (word.startsWith("-") && !isCode) isShared = !WITHHELD.test(word);
    return isShared;
  });
}

/**
 * A worker imports the test file that defines its tasks, and node:test runs tests in any process. These flags make it
 * skip them, and report nothing.
 */
const NO_TESTS = ["--test-skip-pattern=^", "--test-reporter=dot", "--test-reporter-destination=/dev/null"];

const cwdAtImport = currentDirectory();

export function launchOf(file: string, args: readonly string[], _kind?: "bundle" | "executable"): Launch {
  const script = file.replace(/\/tasks\/worker\/main\.ts$/, "/runtime/node-entry/worker.js");
  const options = process.env.NODE_OPTIONS?.match(/(?:"(?:\\.|[^"\\])*"|[^ "])+/g) ?? undefined;
  const isTest = (Reflect.get(process, "moduleLoadList") as string[] | undefined)?.includes("NativeModule test");
  const cwd = currentDirectory();
  return {
    command: [process.execPath, ...sharedFlags(process.execArgv), ...(isTest ? NO_TESTS : []), script, ...args],
    // Paths in flags are relative to the directory in which this process started.
    cwd: cwdAtImport !== undefined && existsSync(cwdAtImport) ? cwdAtImport : cwd,
    env: {
      ...process.env,
      NODE_OPTIONS: options && sharedFlags(options).join(" "),
      // With these, a worker would report to `node --watch` on its channel, and to `node --test` on its stdout.
      WATCH_REPORT_DEPENDENCIES: undefined,
      NODE_TEST_CONTEXT: undefined,
    },
    inherited: { preloads: [], cwd },
  };
}
