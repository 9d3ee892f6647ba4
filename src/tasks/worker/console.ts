import { fstatSync } from "node:fs";
import type { Writable, WritableOptions } from "node:stream";
import { attempt } from "../../base/attempt.ts";
import { STDERR, STDOUT, writeOutput } from "../../base/system/write-all.ts";
import { warningsBypassConsole } from "../../runtime/process/process.ts";
import { now } from "../../runtime/time/clock.ts";
import { currentJob, taskContext } from "../client/context.ts";
import { thisNode } from "../protocol/failure.ts";
import type { FromWorker } from "../protocol/messages.ts";
import { OUTPUT_WINDOW_MS } from "../timeouts.ts";
import { suppressReplayed } from "./replay.ts";

/** Returns false if the output was suppressed. */
function print(fd: number, output: string | Buffer): boolean {
  if (suppressReplayed(fd, output)) return false;
  writeOutput(fd, output);
  return true;
}

/** `node:stream` takes longer to load than the rest of a worker, so all streams are created on first use. */
function createStream(options: WritableOptions): Writable {
  return new (process.getBuiltinModule("node:stream").Writable)(options);
}

/** Replaces a property with one whose value is created when it is first read. */
function defineLazily(object: object, name: string, create: () => unknown): void {
  const set = (value: unknown) => Object.defineProperty(object, name, { value, writable: true });
  const get = () => Reflect.get(set(create()), name);
  // Assign it first, because `defineProperty` would create Bun's own value.
  Reflect.set(object, name, undefined);
  Object.defineProperty(object, name, { get, set, configurable: true, enumerable: true });
}

/** The device number of /dev/null. */
const NULL_DEVICE = 0x103;

/**
 * Replaces Bun's buffered writers of standard output and error. They would lose output when the worker is stopped, and
 * make the pipe that it shares with the application non-blocking.
 */
export function writeSynchronously(): void {
  for (const [name, fd] of Object.entries({ stdout: STDOUT, stderr: STDERR })) {
    // Writes to a terminal are synchronous already. `isTerminal` is not used, because it creates Bun's stream.
    const file = fstatSync(fd);
    if (!file.isCharacterDevice() || file.rdev === NULL_DEVICE)
      defineLazily(process, name, () => synchronousStream(fd));
  }
  if (!Object.hasOwn(console, "write")) return;
  console.write = (...chunks) => {
    const bytes = Buffer.concat(chunks.map(chunk => Buffer.from(chunk as string)));
    print(STDOUT, bytes);
    return bytes.length;
  };
}

function synchronousStream(fd: number): Writable {
  const stream = createStream({
    write(bytes: Buffer, _encoding, done) {
      print(fd, bytes);
      done();
    },
  });
  // All tasks share the stream, so none may close it.
  return Object.assign(stream, { fd, destroy: () => stream });
}

/** The methods of a `Console` that print, or whose state affects what is printed. */
const CONSOLE_METHODS =
  `assert clear count countReset debug dir dirxml error group groupCollapsed groupEnd info log table
  time timeEnd timeLog trace warn`.split(/\s+/);

type ConsoleMethods = Record<string, (...args: unknown[]) => void>;

/** Patches `console` to prefix each line but JSON with the task and PID, because all workers share the same output. */
export function prefixConsole(onLines: LineListener): void {
  let prefixed: ConsoleMethods | undefined;
  // A task may replace the global, which `node:console` would then return.
  const original = console;
  const create = (): object => new original.Console(prefixingStream(STDOUT, onLines), prefixingStream(STDERR, onLines));
  for (const name of CONSOLE_METHODS) {
    const method = (...args: unknown[]) => {
      prefixed ??= create() as ConsoleMethods;
      // A tail call, so that `console.trace` shows no frame of this function.
      return prefixed[name]!(...args);
    };
    // Under `node --frozen-intrinsics` this has no effect, and lines are printed without a prefix.
    Reflect.set(console, name, method);
  }
  printWarningsAtOnce(onLines);
}

/**
 * The runtime prints a warning in the next tick, when its task may have ended and its client gone. This calls the runtime's
 * listener at once. That listener is wrapped instead of replaced, because it knows the flags for warnings.
 */
function printWarningsAtOnce(onLines: LineListener): void {
  const printWarning = process.listeners("warning").find(each => each.name === "onWarning");
  if (printWarning === undefined) return;
  const printed = new WeakSet<Error>();
  const listener = (warning: Error) => printed.has(warning) || printNow(warning);
  const printNow = (warning: Error) => {
    // A disabled warning must not create the stream needlessly.
    if (!warningsBypassConsole) return printWarning(warning);
    const { write } = process.stderr;
    process.stderr.write = text => prefixingStream(STDERR, onLines).write(text);
    try {
      printWarning(warning);
    } finally {
      process.stderr.write = write;
    }
  };
  process.off("warning", printWarning).on("warning", listener);
  const emitLater = process.emitWarning.bind(process) as (...args: unknown[]) => void;
  process.emitWarning = function emitWarning(given: string | Error, ...rest: unknown[]): void {
    const warning = typeof given === "string" ? warningOf(given, rest, emitWarning) : given;
    emitLater(warning, ...rest);
    if (!process.listeners("warning").includes(listener)) return;
    printNow(warning);
    printed.add(warning);
  };
}

/** Creates the error that `process.emitWarning` would, from an options object or `type`, `code` and `ctor`. */
function warningOf(message: string, [first, second, third]: unknown[], caller: CallableFunction): Error {
  const options = typeof first === "object" && first !== null ? first : { type: first, code: second };
  const { type, code, detail, ctor } = options as NodeJS.EmitWarningOptions;
  const warning = Object.assign(new Error(message), { name: (typeof type === "string" && type) || "Warning" });
  if (typeof code === "string") Object.assign(warning, { code });
  if (typeof detail === "string") Object.assign(warning, { detail });
  Error.captureStackTrace(warning, [ctor, first, second, third].find(each => typeof each === "function") ?? caller);
  return warning;
}

function processName(): string {
  return thisNode.name === undefined ? `pid ${process.pid}` : `pid ${process.pid}, node ${thisNode.name}`;
}

/** Whether a line is a JSON object or array, which log collectors parse. `console.log([1])` has a space in it, and is none. */
function isJson(line: string): boolean {
  return /^(?:\{|\[\S)/.test(line) && /[}\]]\s*$/.test(line) && attempt(() => JSON.parse(line)) !== undefined;
}

function prefixingStream(fd: number, onLines: LineListener): Writable {
  return createStream({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      const context = taskContext();
      const name = context === undefined ? `(${processName()})` : `(${context.task}, ${processName()})`;
      const lines = String(text).replace(/\n$/, "").split("\n");
      const prefixed = `${lines.map(line => (isJson(line) ? line : `${name} ${line}`)).join("\n")}\n`;
      if (print(fd, prefixed)) onLines(prefixed, fd === STDERR);
      done();
    },
  });
}

/** Maximum characters forwarded per `OUTPUT_WINDOW_MS`. More would delay task messages. */
const MAX_FORWARDED_LENGTH = 65_536;

export type LineListener = (lines: string, isError: boolean) => void;

/** Returns a listener that sends console output to the host, which relays it to the task's client. */
export function forwardLines(send: (message: FromWorker) => void): LineListener {
  let length = 0;
  let since = Number.NEGATIVE_INFINITY;
  return (lines, isError) => {
    const time = now();
    if (time - since >= OUTPUT_WINDOW_MS) [since, length] = [time, 0];
    if (length > MAX_FORWARDED_LENGTH) return;
    length += lines.length;
    const notice = `(${processName()}) prints too much: see the server's output\n`;
    const job = currentJob();
    const printed = length > MAX_FORWARDED_LENGTH ? { printed: notice, isError: true } : { printed: lines, isError };
    send({ ...printed, ...(job !== undefined && { job }) });
  };
}
