import { existsSync } from "node:fs";
import { currentDirectory } from "./current-directory.ts";
import type { Launch } from "./launch.ts";

/** No worker on Node.js has this global. */
export const STARTED_BUNDLE = "plasmidStartedBundle";

/**
 * Flags that workers don't inherit: they select what to run or for how long, open a port, write a profile, or load
 * variables that are already set.
 */
const WITHHELD =
  /^(-[ceip]|--(bench|build-|check|debug-port|entry-url|env-file|eval|experimental-(sea-config|test-(coverage|isolation|tag))|input-type|inspect|interactive|print|(report-on-)?process-timeout|run|snapshot-blob|test|vfs-load|watch|[\w-]*prof))/;

/**
 * Workers read their host's configuration file, for its preloads and permissions. These flags take precedence, and turn
 * off the modes that it can select. Only later versions of Node.js 26 know `--bench`.
 */
const modesOff = (): string[] => [
  ...["inspect", "inspect-brk", "inspect-wait", "watch", "test", "entry-url", "cpu-prof", "heap-prof"].map(
    mode => `--no-${mode}`,
  ),
  ...["--no-experimental-test-coverage", "--input-type", ""],
  ...(process.allowedNodeEnvironmentFlags.has("--experimental-bench") ? ["--no-bench"] : []),
];

/** Removes the `WITHHELD` flags and their values from `execArgv`, where a value follows `=` or is a separate word. */
function sharedFlags(words: readonly string[]): string[] {
  let isShared = true;
  return words.filter((word, i) => {
    // Node.js also accepts underscores, and quotes in NODE_OPTIONS.
    const flag = word.replaceAll("_", "-").replaceAll('"', "");
    const isCode = /^(-e|-p|-pe|--eval|--print)$/.test(words[i - 1] ?? "");
    if (flag.startsWith("-") && !isCode) isShared = !WITHHELD.test(flag);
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
  const flags = sharedFlags(process.execArgv);
  if (flags.some(flag => /^--[\w-]*config.file/.test(flag))) flags.push(...modesOff());
  return {
    command: [process.execPath, ...flags, ...(isTest ? NO_TESTS : []), script, ...args],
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
