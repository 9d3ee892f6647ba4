import { closeSync, existsSync, ftruncateSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError, PlatformError, VersionError } from "../../base/errors.ts";
import { PACKAGE_ROOT } from "../../base/package-root.ts";
import { failure } from "../../native/failure.ts";
import { symbols } from "../../native/symbols.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { mapFile } from "../../runtime/core/ffi.ts";
import { launchOf } from "../../runtime/process/launch.ts";
import { isExecutable, isNodeExecutable, sleepSync } from "../../runtime/process/process.ts";
import { closeFile, type Subprocess, spawnWithIpc } from "../../runtime/process/subprocess.ts";
import { now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { type CreationDefaults, DEFAULTS } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import { processText } from "../protocol/failure.ts";
import { LINK_BYTES, MessageLink } from "../protocol/message-link.ts";
import type { FromWorker, Inherited, OpenMessage, ToWorker } from "../protocol/messages.ts";
import { canShareWith, describeMismatch, type Release } from "../protocol/release.ts";
import { STATE_BYTES, WorkerState } from "../protocol/worker-state.ts";
import { WORKER_EXIT_TIMEOUT_MS, WORKER_STOP_GRACE_MS } from "../timeouts.ts";
import { BUNDLE_RULE, type Bundle, bundleAt, bundleStartTimeoutMs, ownBundle, SERVER_IN_WORKER } from "./bundle.ts";
import { Doorbell } from "./doorbell.ts";
import { flushRelays, logsStreams, type OutputListener, OutputRelay } from "./output-relay.ts";
import { childMark, WORKER_SUFFIX, WORKER_VARIABLE } from "./worker-mark.ts";

/** For a store that a pool creates. Each worker and each actor is one client. */
export const POOL_DEFAULTS: CreationDefaults = {
  [DEFAULTS]: { maxClients: Math.min(1024, Math.max(256, 4 * availableParallelism())) },
};

/** What workers run. */
export interface WorkerProgram {
  readonly file: string;
  /** Set if the file is an application's bundle. Default: it is the worker script of a copy of this package. */
  readonly kind?: Bundle["kind"];
  /** Environment variables added to those of this process. */
  readonly environment: Readonly<Record<string, string>>;
  /** Command-line arguments after the file. Default: none. */
  readonly args?: readonly string[];
  /** See `Inherited`. */
  readonly sharesPackage?: boolean;
}

/** How a host starts its workers. */
export interface WorkerSettings {
  readonly open: OpenMessage;
  /** Set if tasks or actors may run in this process. */
  readonly inlineStore?: Store | undefined;
  /** Default: this package's worker script or bundle, with the command-line arguments of this process. */
  readonly program?: WorkerProgram | undefined;
  /** Receives the stdout and stderr of workers and actors. Default: they go to those of this process, unchanged. */
  readonly onOutput?: OutputListener | undefined;
  /** Whether workers and actors keep this process alive. Default: true. */
  readonly keepAlive?: boolean | undefined;
}

const SCRIPT = join("src", "tasks", "worker", "main.ts");
const PROGRAM = join(PACKAGE_ROOT, SCRIPT);

/**
 * Finds the worker script for task modules in these directories. It must belong to the copy of this package that those
 * modules import, because their tasks register there. A compiled server runs the script by acting as Bun.
 * If one of the paths is a bundle, workers run that instead.
 * @throws PlatformError if a compiled server finds no copy; InvalidArgumentError for several bundles
 */
export function findWorkerProgram(directories: readonly string[]): WorkerProgram {
  const environment: Record<string, string> = isExecutable ? { BUN_BE_BUN: "1" } : {};
  const [bundle, other] = directories.flatMap(path => bundleAt(realpathSync(path)) ?? []);
  if (other !== undefined) {
    const what = `the workers cannot run both ${bundle!.file} and ${other.file}`;
    throw new InvalidArgumentError(what, {}, "Start a server for each bundle.");
  }
  if (bundle !== undefined) return { ...bundle, environment: bundle.kind === "bundle" ? environment : {} };
  const copy = findPackage(directories);
  if (copy !== undefined) return { file: join(copy, SCRIPT), environment };
  if (!isExecutable) return { file: PROGRAM, environment };
  const where = directories.length === 0 ? "in a --modules directory" : `in ${directories.join(" or ")}`;
  throw new PlatformError(
    `the workers need the package plasmid-store ${where}`,
    {},
    "Install it there, or name the file of a bundled or compiled program.",
  );
}

/** Search depth for monorepo packages such as `packages/app`, each of which may have its own node_modules. */
const PACKAGE_LEVELS = 2;

/** Searches above and below these directories for a copy of this package. Returns its real path. */
function findPackage(directories: readonly string[]): string | undefined {
  for (const directory of directories.map(given => realpathSync(given))) {
    const copy = findAbove(directory) ?? findBelow(directory, PACKAGE_LEVELS);
    if (copy !== undefined) return realpathSync(copy);
  }
  return undefined;
}

// Checks node_modules directly, because a compiled executable cannot resolve packages on disk.
function findIn(directory: string): string | undefined {
  const copy = join(directory, "node_modules", "plasmid-store");
  return existsSync(join(copy, "package.json")) ? copy : undefined;
}

function findAbove(directory: string): string | undefined {
  const parent = dirname(directory);
  return findIn(directory) ?? (parent === directory ? undefined : findAbove(parent));
}

function findBelow(directory: string, levels: number): string | undefined {
  if (levels === 0) return undefined;
  const children = readdirSync(directory, { withFileTypes: true })
    .filter(entry => entry.isDirectory() && entry.name !== "node_modules")
    .map(({ name }) => join(directory, name));
  for (const child of children) {
    const copy = findIn(child) ?? findBelow(child, levels - 1);
    if (copy !== undefined) return copy;
  }
  return undefined;
}

export function ownProgram(): WorkerProgram {
  return { file: PROGRAM, ...ownBundle(), environment: {}, args: process.argv.slice(2) };
}

/** `path` is that of a copy of this package, or of a bundle that contains one. */
export function foreignWorkerError(path: string, other: Release): VersionError {
  return new VersionError(
    `cannot start workers: ${describeMismatch(`the copy of plasmid-store in ${path}`, other, `their host, process ${process.pid}`)}`,
    {},
    "Install or bundle the host's release there, or restart the server or pool with that release.",
  );
}

/** @throws PlatformError if a worker would be another instance of the application */
export function checkCanSpawn(): void {
  if (!isNodeExecutable()) return;
  const what = "a single executable application of Node.js cannot start workers, because it runs no other script";
  throw new PlatformError(what, {}, "Run the application with node.");
}

/** The live child processes of all hosts in this process. */
const running = new Set<Child>();

// Kills all children, after their stop hooks, and waits for them to exit. This process must be the last to close a
// `last-close` store, because a killed worker cannot remove the store.
function killRunning(): void {
  const { stopping = [], others = [] } = Object.groupBy(running, ({ state }) => (state.exitMs ? "stopping" : "others"));
  for (const child of others) child.kill();
  for (const child of stopping) child.send({ stop: true });
  awaitExits(stopping, Math.max(...stopping.map(({ state }) => state.exitMs)) + WORKER_STOP_GRACE_MS);
  for (const child of stopping) child.kill();
  awaitExits(running, WORKER_EXIT_TIMEOUT_MS);
}

function awaitExits(children: Iterable<Child>, ms: number): void {
  const end = now() + ms;
  for (const { pid } of children) while (isAlive(pid) && now() < end) sleepSync(1);
  flushRelays();
}

function killGroup(leader: number): void {
  // This throws if the group is empty.
  attempt(() => process.kill(-leader, "SIGKILL"));
}

/** Whether a child process is still running, and so may still have the store open. */
function isAlive(pid: number): boolean {
  try {
    const [state, ...numbers] = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ").at(-1)!.split(" ");
    // The main thread can be a zombie while other threads are still running.
    return state !== "Z" || Number(numbers[THREAD_COUNT_FIELD]) > 1;
  } catch {
    return false;
  }
}

/** Index of the thread count among the fields after the state in `/proc/PID/stat`. */
const THREAD_COUNT_FIELD = 16;

/** A worker or actor process, and the link to it. It loads its code at once, and then waits for `open`. */
export class Child {
  readonly state: WorkerState;
  readonly #child: Subprocess;
  readonly #link = new MessageLink({
    sendByIpc: message => this.#sendByIpc(message),
    onMessage: message => this.#receive(message),
    onReply: (call, value) => this.onReply(call, value),
    onDamage: () => this.kill(),
  });
  readonly #stderr: OutputRelay;
  /** Resolves once the process has exited and its output is copied. */
  readonly #outputEnded: Promise<unknown>;
  readonly #inherited: Inherited;
  #onMessage: ((message: FromWorker) => void) | undefined;
  #onExit: (() => void) | undefined;
  #startTimer: Timeout | undefined;
  #isOverdue = false;
  #isEnding = false;
  #ended: Promise<void> | undefined;
  /** The file of a bundle, until its process has said which release it has. */
  #unchecked: string | undefined;
  /** Set if the process was killed because it has another sharing number. */
  versionError: VersionError | undefined;
  /** Gets the encoded result of the job or call with this number. */
  onReply: (call: number, value: string) => void = ignore;

  constructor(program: WorkerProgram = ownProgram(), onOutput?: OutputListener) {
    checkCanSpawn();
    const { command, cwd, env, inherited } = launchOf(program.file, program.args ?? [], program.kind);
    // The memory that both processes share. It is in no file system, so a full one or a crash does not matter.
    const file = symbols().plasmid_memory_file(Buffer.from("plasmid-worker\0"));
    if (file < 0) throw failure(file);
    using _file = { [Symbol.dispose]: () => closeFile(file) };
    ftruncateSync(file, LINK_BYTES + STATE_BYTES);
    const memory = mapFile(file);
    this.#link.attach(memory, "host");
    this.state = new WorkerState(memory, LINK_BYTES);
    this.#inherited = { ...inherited, ...(program.sharesPackage && { sharesPackage: true }) };
    const doorbell = new Doorbell(this.#link.onDoorbell);
    using _button = { [Symbol.dispose]: () => closeFile(doorbell.button) };
    using unlessSpawned = new DisposableStack();
    unlessSpawned.defer(() => doorbell.close());
    this.#stderr = new OutputRelay("stderr", onOutput && (lines => onOutput(this.pid, "stderr", lines)));
    const stdout = onOutput !== undefined || logsStreams ? this.#relayStdout(onOutput) : undefined;
    this.#child = spawnWithIpc(command, {
      ...(cwd !== undefined && { cwd }),
      ...(program.kind !== undefined && { argv0: command[0] + WORKER_SUFFIX }),
      env: { ...env, ...program.environment, [WORKER_VARIABLE]: childMark },
      stdout: stdout?.sink,
      stderr: this.#stderr.sink,
      descriptors: [file, doorbell.button],
      ipc: this.#link.receive,
      onExit: child => {
        this.#link.close();
        doorbell.close();
        running.delete(this);
        // A finished task may have left a subprocess running on purpose, so an orderly exit spares the group.
        if (!this.#isEnding || child.exitCode !== 0) killGroup(child.pid);
        this.#startTimer?.cancel();
        // The error that reports this exit quotes the last lines.
        this.#stderr.flush();
        stdout?.flush();
        this.#onExit?.();
      },
    });
    unlessSpawned.move();
    this.#outputEnded = this.#child.exited.then(() => Promise.all([this.#stderr.finish(), stdout?.finish()]));
    // The application's code runs before a bundle's worker is ready, and may wait for something that never happens there.
    if (program.kind !== undefined) this.#startTimer = startTimeout(() => this.#giveUp(), bundleStartTimeoutMs());
    if (running.size === 0) process.off("exit", killRunning).on("exit", killRunning);
    running.add(this);
    if (program.kind === undefined) return;
    // This precedes `open`, so the answer comes before the process tries to open the store.
    this.#unchecked = program.file;
    this.send({ probe: true });
  }

  #relayStdout(onOutput: OutputListener | undefined): OutputRelay {
    try {
      return new OutputRelay("stdout", onOutput && (lines => onOutput(this.pid, "stdout", lines)));
    } catch (error) {
      // Spawning normally closes this descriptor, but no process will be spawned now.
      closeSync(this.#stderr.sink);
      throw error;
    }
  }

  #receive(message: object): void {
    if (this.#unchecked !== undefined && "answered" in message) {
      this.#checkRelease(this.#unchecked, message as Release);
      return;
    }
    if (this.#startTimer !== undefined && "ready" in message) {
      this.#startTimer.cancel();
      this.#startTimer = undefined;
    }
    this.#onMessage?.(message as FromWorker);
  }

  #checkRelease(file: string, release: Release): void {
    this.#unchecked = undefined;
    if (canShareWith(release)) return;
    this.versionError = foreignWorkerError(file, release);
    this.kill();
  }

  /** Tells the process which store to open. Call it in the turn that created the process, or events may be missed. */
  open(open: OpenMessage, onMessage: (message: FromWorker) => void, onExit: () => void): this {
    this.#onMessage = onMessage;
    this.#onExit = onExit;
    this.send({ open, inherited: this.#inherited });
    return this;
  }

  get pid(): number {
    return this.#child.pid;
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** The exit code or signal, followed by the last lines of stderr. */
  get exitSummary(): string {
    const { exitCode, signalCode } = this.#child;
    const how = signalCode === null ? `exit code ${exitCode}` : String(signalCode);
    const { tail } = this.#stderr;
    const advice = tail.includes("EADDRINUSE") && !tail.includes(SERVER_IN_WORKER) ? SERVER_IN_WORKER : "";
    // The timer remains set if the worker of a bundle never became ready.
    if (this.#startTimer === undefined) return [how, tail, advice].join("\n").trimEnd();
    const why = this.#isOverdue ? `not ready after ${Math.round(bundleStartTimeoutMs() / 1000)} s` : how;
    return [why, tail, BUNDLE_RULE].filter(Boolean).join("\n");
  }

  /** The message for actor calls that fail because this process exited. */
  get reason(): string {
    return `${processText(this.pid)} died: ${this.exitSummary}`;
  }

  /** No-op if the process has exited or is stopping. */
  send(message: ToWorker): void {
    if (!this.hasEnded && !this.#isEnding) this.#link.send(message);
  }

  /** See `MessageLink.expectMessage`. */
  expectReply(): void {
    this.#link.expectMessage();
  }

  /** Calls `onReply` for the replies that have not been read yet. */
  takeReplies(): void {
    this.#link.takeReplies();
  }

  #sendByIpc(message: object): void {
    try {
      this.#child.send(message);
    } catch (error) {
      // The IPC connection closes shortly before the exit is reported.
      if ((error as NodeJS.ErrnoException).code !== "ERR_IPC_CHANNEL_CLOSED") throw error;
    }
  }

  /** Lets this process exit while the child runs. A child that is being stopped is still waited for. */
  unref(): void {
    this.#child.unref();
  }

  /** Kills the process and its subprocesses. */
  kill(): void {
    if (this.hasEnded) return;
    this.#child.ref();
    killGroup(this.pid);
  }

  /** Stops the process and waits for its exit. One that is too busy to notice is killed after a grace period. */
  end(): Promise<void> {
    this.#ended ??= this.#stop();
    return this.#ended;
  }

  async #stop(): Promise<void> {
    this.send({ stop: true });
    this.#isEnding = true;
    this.#child.ref();
    const timer = startTimeout(() => this.kill(), WORKER_STOP_GRACE_MS + this.state.exitMs);
    await this.#child.exited;
    timer.cancel();
    await this.#outputEnded;
  }

  #giveUp(): void {
    this.#isOverdue = true;
    this.kill();
  }
}
