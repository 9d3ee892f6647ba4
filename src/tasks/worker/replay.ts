/**
 * Runs an application's top-level code in a worker of its bundle. That is the only way to reach its tasks, because the
 * bundler has merged their modules with the entry point, and `bun build --compile` even replaces `import.meta.main`
 * with `true`. The code stops for good where it opens its pool. Until then it prints nothing and may start no server.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { race } from "../../base/async/race.ts";
import { STDERR, writeOutput } from "../../base/system/write-all.ts";
import { beforeListening } from "../../runtime/bundle.ts";
import { inspect } from "../../runtime/values/values.ts";
import { taskContext } from "../client/context.ts";
import { BUNDLE_SETTLE_MS } from "../timeouts.ts";

/** How much of the suppressed stderr is printed if the worker exits during the replay. */
const MAX_BUFFERED_LENGTH = 10_000;

/** The file that this worker was started for. Undefined unless that is a bundle. */
let entry: { readonly file: string; readonly settled: Promise<void> } | undefined;
/** For each imported file, a promise that resolves once its code has reached a pool or its end. */
const evaluations = new Map<string, Promise<unknown>>();
let runningCount = 0;
/** Resolves when the application's code next reaches a pool. */
let stopped = Promise.withResolvers<void>();
let bufferedErrors = "";

// Calls are marked rather than the application's code, which would lose its mark at an import or a top-level await.
const inActor = new AsyncLocalStorage<true>();

function isReplayed(): boolean {
  return entry !== undefined && taskContext() === undefined && (runningCount > 0 || !inActor.getStore());
}

/** Runs `construct` so that an actor's constructor is not mistaken for the application's code. */
export function outsideReplay<T>(construct: () => T): T {
  return inActor.run(true, construct);
}

/** Takes control of the entry point, which is being evaluated and has not reached the application's code yet. */
export async function replayEntry(file: string): Promise<void> {
  // Without a top-level await, the entry point can end before its `main()` has imported all tasks.
  entry = { file, settled: race(stopped.promise, { timeoutMs: BUNDLE_SETTLE_MS }) };
  beforeListening(refuseServer);
  process.on("exit", printBufferedErrors);
  try {
    await evaluate(file);
  } catch (error) {
    bufferedErrors += `${inspect(error)}\n`;
    process.exit(1);
  }
  process.off("exit", printBufferedErrors);
}

function printBufferedErrors(): void {
  writeOutput(STDERR, bufferedErrors);
}

/** If the host stops this worker during the replay, nothing went wrong. */
export function discardBufferedErrors(): void {
  process.off("exit", printBufferedErrors);
}

/** Imports a file of the bundle, but does not wait for code that stops at its pool. Undefined in other workers. */
export function importInReplay(file: string): Promise<unknown> | undefined {
  return entry && (file === entry.file ? entry.settled : evaluate(file));
}

function evaluate(file: string): Promise<unknown> {
  return evaluations.getOrInsertComputed(file, () => {
    runningCount++;
    // bun-ignore TS100064: the file is part of the program.
    return Promise.race([stopped.promise, import(file)]).finally(() => runningCount--);
  });
}

/** In replayed code, returns a promise that never settles. An error would run the application's error handling. */
export function stopReplay(): Promise<never> | undefined {
  if (!isReplayed()) return undefined;
  stopped.resolve();
  stopped = Promise.withResolvers();
  return new Promise(() => undefined);
}

/** Suppresses output that the application has already printed itself. Returns false for all other output. */
export function suppressReplayed(fd: number, output: string | Buffer): boolean {
  if (runningCount === 0 || !isReplayed()) return false;
  if (fd === STDERR) bufferedErrors = `${bufferedErrors}${output}`.slice(-MAX_BUFFERED_LENGTH);
  return true;
}

/** A worker's server would compete for the application's port. */
function refuseServer(): void {
  if (!isReplayed()) return;
  writeOutput(STDERR, "The program starts a server before it opens its pool.\n");
  process.exit(1);
}
