import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { testRoot } from "../../scripts/support/leftovers.ts";
import { ownBytes } from "../../scripts/support/own-bytes.ts";
import { RELEASE_HEADER } from "../../src/tasks/protocol/messages.ts";
import { OWN_RELEASE } from "../../src/tasks/protocol/release.ts";
import { LONG_HANG_MS, waitForChild } from "../support/child-output.ts";

/** A folder for the stores of a test, which is removed with all that is in it. */
export class TestFolder implements Disposable {
  readonly path = mkdtempSync(join(testRoot(), "plasmid-serve-"));

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

type Env = Record<string, string | undefined>;

/** A `plasmid serve main` in a process of its own. */
export class ServeProcess implements AsyncDisposable {
  readonly child: Bun.Subprocess<"ignore", "pipe", "pipe">;
  readonly #directory: string;
  readonly #lines: AsyncIterator<string>;
  #log = "";

  private constructor(program: readonly string[], directory: string, args: string[], env: Env) {
    this.#directory = directory;
    this.child = Bun.spawn([...program, "serve", "main", "--directory", directory, ...args], {
      env,
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#lines = this.child.stderr.pipeThrough(new TextDecoderStream())[Symbol.asyncIterator]();
  }

  /** Starts the server, and returns when it is ready, or has ended. `launcher`: the words before its command. */
  static start(
    directory: string,
    args: string[] = [],
    env: Env = {},
    launcher: readonly string[] = [],
  ): Promise<ServeProcess> {
    const program = [...launcher, process.execPath, join(root, "src", "cli", "main.ts")];
    return ServeProcess.startProgram(program, directory, args, { ...process.env, ...env });
  }

  /** Starts another build of `plasmid`, with no other variables than these. */
  static async startProgram(
    program: readonly string[],
    directory: string,
    args: string[],
    env: Env,
  ): Promise<ServeProcess> {
    const server = new ServeProcess(program, directory, args, env);
    await server.logged(args.includes("json") ? '"event":"ready"' : " ready ");
    return server;
  }

  /** The server's log so far. */
  get log(): string {
    return this.#log;
  }

  /** Waits until the log has this text, or the server has ended. */
  logged(text: string): Promise<void> {
    const read = this.readLog(() => this.#log.includes(text));
    return waitForChild(this.child, read, () => this.#log, LONG_HANG_MS);
  }

  /** Reads the log until the server has ended, or `isEnough`. It has no timeout. */
  async readLog(isEnough = () => false): Promise<void> {
    while (!isEnough()) {
      const { value, done } = await this.#lines.next();
      if (done) return;
      this.#log += value;
    }
  }

  /** Sends a request to the Unix socket. */
  fetch(path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(`http://localhost${path}`, { ...init, unix: this.socket } as RequestInit);
  }

  get socket(): string {
    return join(this.#directory, "serve.sock");
  }

  /** Memory of the process, without the pages of stores, which all processes share. */
  ownBytes(): number {
    return ownBytes(this.child.pid);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.child.kill("SIGKILL");
    await this.child.exited;
  }
}

/** The header with which a task client of this release introduces itself. */
export const AS_CLIENT = { [RELEASE_HEADER]: `${OWN_RELEASE.sharing} ${OWN_RELEASE.release} ${process.pid}` };
