import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Subprocess } from "bun";
import { now, startTimeout } from "../../base/clock.ts";
import { PlatformError, VersionError } from "../../base/errors.ts";
import { type FromWorker, type OpenMessage, TASK_PROTOCOL, type ToWorker } from "../protocol/messages.ts";
import { WORKER_EXIT_TIMEOUT_MS, WORKER_STOP_GRACE_MS } from "../timeouts.ts";
import { launchOf } from "./launch.ts";

/** Set in workers, so that a module that opens a pool when it is imported fails there. */
export const WORKER_VARIABLE = "PLASMID_TASK_WORKER";

/** The processes that can open the store of a pool, if it makes the store: each worker and each actor is one. */
export const POOL_CLIENTS = 256;

/** Lines of a worker's errors that the error about its death shows. */
const LAST_LINES = 20;

/** How a worker is started. */
export interface WorkerProgram {
  /** The file that it runs. */
  readonly file: string;
  /** Variables that it gets beside those of this process. */
  readonly environment: Readonly<Record<string, string>>;
  /** What it finds in `process.argv` after the file. Default: nothing. */
  readonly args?: readonly string[];
}

/** How a host starts its workers. */
export interface WorkerSettings {
  readonly open: OpenMessage;
  /** Default: that of this package, with the arguments of this process. */
  readonly program?: WorkerProgram;
}

const IS_COMPILED = import.meta.path.startsWith("/$bunfs/");
const PROGRAM = join(import.meta.dir, "..", "worker", "main.ts");

/**
 * The program for workers of modules in these folders. It belongs to the package that the modules import, because a worker finds their tasks in
 * it. A compiled server has no other, and runs as Bun then.
 *
 * @throws PlatformError if a compiled server finds none; VersionError if the only copy of the package has no worker program
 */
export function findWorkerProgram(folders: readonly string[]): WorkerProgram {
  const environment: Record<string, string> = IS_COMPILED ? { BUN_BE_BUN: "1" } : {};
  const file = findInPackage(folders, join("src", "tasks", "worker", "main.ts"));
  if (file !== undefined) return { file, environment };
  const manifest = findInPackage(folders, "package.json");
  if (manifest !== undefined) {
    const what = `the copy of plasmid-store in ${dirname(manifest)} has no worker program for task protocol ${TASK_PROTOCOL}`;
    throw new VersionError(what, {}, "Install the server's release of plasmid-store there.");
  }
  if (!IS_COMPILED) return { file: PROGRAM, environment };
  const where = folders.length === 0 ? "in a folder of --modules" : `in ${folders.join(" or ")}`;
  throw new PlatformError(`the workers need the package plasmid-store ${where}`, {}, "Install it there.");
}

/** The packages of a monorepo are so many levels below it, as in `packages/app`. Each may have its own packages. */
const PACKAGE_LEVELS = 2;

/** The real path of a file of the package, in the first copy above or below these folders that has it. */
function findInPackage(folders: readonly string[], path: string): string | undefined {
  for (const folder of folders.map(given => realpathSync(given))) {
    const file = findAbove(folder, path) ?? findBelow(folder, path, PACKAGE_LEVELS);
    if (file !== undefined) return realpathSync(file);
  }
  return undefined;
}

// A compiled program cannot resolve packages on the disk by itself.
function findIn(folder: string, path: string): string | undefined {
  const file = join(folder, "node_modules", "plasmid-store", path);
  return existsSync(file) ? file : undefined;
}

function findAbove(folder: string, path: string): string | undefined {
  const above = dirname(folder);
  return findIn(folder, path) ?? (above === folder ? undefined : findAbove(above, path));
}

function findBelow(folder: string, path: string, levels: number): string | undefined {
  if (levels === 0) return undefined;
  const inside = readdirSync(folder, { withFileTypes: true })
    .filter(entry => entry.isDirectory() && entry.name !== "node_modules")
    .map(({ name }) => join(folder, name));
  for (const one of inside) {
    const file = findIn(one, path) ?? findBelow(one, path, levels - 1);
    if (file !== undefined) return file;
  }
  return undefined;
}

/** The file that workers run. */
export function workerProgramFile(program: WorkerProgram | undefined): string {
  return program?.file ?? PROGRAM;
}

/** A bundle has no file for the worker's program. @throws PlatformError */
export function checkProgram(store: string): void {
  if (existsSync(PROGRAM)) return;
  throw new PlatformError(
    `the program of the workers, ${PROGRAM}, is missing`,
    { store },
    IS_COMPILED
      ? "Run the program with Bun. A compiled one has no actors, and tasks only with `workers: 0`."
      : "Bundle with --external plasmid-store, and install the package beside the bundle.",
  );
}

/** The processes of all hosts here. */
const running = new Set<Child>();

// A `last-close` store is removed by the last process that has it open, and killed workers cannot do that.
function endRunning(): void {
  for (const child of running) child.kill();
  const end = now() + WORKER_EXIT_TIMEOUT_MS;
  for (const { pid } of running) while (isAlive(pid) && now() < end) Bun.sleepSync(1);
}

/** Whether a child of this process still has files open. */
function isAlive(pid: number): boolean {
  try {
    const [state, ...numbers] = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ").at(-1)!.split(" ");
    // The first thread may end before the others.
    return state !== "Z" || Number(numbers[THREADS]) > 1;
  } catch {
    return false;
  }
}

/** The place of the number of threads behind the state in `/proc/PID/stat`. */
const THREADS = 16;

/** A process of a host, and the channel to it. */
export class Child {
  readonly #child: Subprocess<"ignore", "inherit", "pipe">;
  #errors = "";
  #isEnding = false;

  /** `file`: the process gets this open file with the number 3. */
  constructor(
    { open, program = { file: PROGRAM, environment: {}, args: process.argv.slice(2) } }: WorkerSettings,
    onMessage: (message: FromWorker) => void,
    onExit: () => void,
    file?: number,
  ) {
    const { command, cwd, env, inherited } = launchOf(program.file, program.args ?? []);
    this.#child = Bun.spawn(command, {
      ...(cwd !== undefined && { cwd }),
      env: { ...env, ...program.environment, [WORKER_VARIABLE]: "1" },
      stdio: ["ignore", "inherit", "pipe", ...(file === undefined ? [] : [file])],
      serialization: "json",
      ipc: message => onMessage(message as FromWorker),
      onExit: () => {
        running.delete(this);
        onExit();
      },
    });
    if (running.size === 0) process.off("exit", endRunning).on("exit", endRunning);
    running.add(this);
    this.send({ open, inherited });
    void this.#forwardErrors();
  }

  get pid(): number {
    return this.#child.pid;
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** How the process ended, and the last lines that it wrote. */
  get lastWords(): string {
    const { exitCode, signalCode } = this.#child;
    const how = signalCode === null ? `exit code ${exitCode}` : String(signalCode);
    const lines = this.#errors.trimEnd().split("\n").slice(-LAST_LINES).join("\n");
    return lines === "" ? how : `${how}\n${lines}`;
  }

  /** Why it answers no calls after its end. */
  get reason(): string {
    return `process ${this.pid} died: ${this.lastWords}`;
  }

  /** Without effect on a process that has ended. */
  send(message: ToWorker): void {
    if (this.hasEnded || this.#isEnding) return;
    try {
      this.#child.send(message);
    } catch (error) {
      // The channel closes a moment before the process counts as ended.
      if ((error as NodeJS.ErrnoException).code !== "ERR_IPC_CHANNEL_CLOSED") throw error;
    }
  }

  /** Ends the process at once. */
  kill(): void {
    this.#child.kill("SIGKILL");
  }

  /** Lets the process end, and waits for it. One that computes does not notice, and is killed after a while. */
  async end(): Promise<void> {
    if (!this.hasEnded && !this.#isEnding) this.#child.disconnect();
    this.#isEnding = true;
    const timer = startTimeout(() => this.kill(), WORKER_STOP_GRACE_MS);
    await this.#child.exited;
    timer.cancel();
  }

  async #forwardErrors(): Promise<void> {
    const decoder = new TextDecoder();
    for await (const part of this.#child.stderr) {
      process.stderr.write(part);
      this.#errors = (this.#errors + decoder.decode(part, { stream: true })).slice(-10_000);
    }
  }
}
