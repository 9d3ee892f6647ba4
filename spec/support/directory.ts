import { existsSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { directoryProgram } from "../../scripts/tools/redis.ts";

/** Skips tests where no server can run. */
export const withoutDirectory = directoryProgram() === null;

const START_MS = 10_000;

/** A port that was free a moment ago. Another program can take it before the server does. */
export function freePort(): number {
  using listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  return listener.port;
}

/** A Redis or Valkey server of a test, on a Unix socket in a folder of its own. */
export class DirectoryServer implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "plasmid-directory-"));
  readonly socket = join(this.folder, "s");
  readonly url = `redis+unix://${this.socket}`;
  readonly #launcher: readonly string[];
  readonly #standbys = new AsyncDisposableStack();
  #args: readonly string[] = [];
  #child: Bun.Subprocess | undefined;

  /** `launcher`: the words before the server's command. */
  constructor(launcher: readonly string[] = []) {
    this.#launcher = launcher;
  }

  /** Starts the server, or starts it again after `kill`. Without arguments it gets those of the last time. */
  async start(args = this.#args): Promise<void> {
    this.#args = args;
    rmSync(this.socket, { force: true });
    const own = ["--port", "0", "--unixsocket", this.socket, "--dir", this.folder, "--save", "", "--appendonly", "no"];
    const command = [...this.#launcher, directoryProgram()!, ...own, ...args];
    const child = Bun.spawn(command, { stdio: ["ignore", "ignore", "ignore"] });
    this.#child = child;
    for (const until = performance.now() + START_MS; !(await this.#isUp()); await Bun.sleep(5)) {
      if (performance.now() > until || child.exitCode !== null) throw new Error(`${directoryProgram()} does not start`);
    }
  }

  /**
   * Starts an empty server in advance. The returned function kills the running one, if any, and puts the new one in its
   * place, so that an outage does not last as long as a busy machine needs to start a process.
   */
  async prepareRestart(): Promise<() => Promise<void>> {
    const next = this.#standbys.use(await startDirectory(...this.#args));
    return async () => {
      await this.kill();
      this.#child = next.#child;
      renameSync(next.socket, this.socket);
    };
  }

  /** Starts the server again, with a TCP port of the loopback, and returns the port. */
  async startOnPort(option: "--port" | "--tls-port", ...args: string[]): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      const port = freePort();
      await this.kill();
      try {
        await this.start(["--bind", "127.0.0.1", option, String(port), ...args]);
        return port;
      } catch (error) {
        if (attempt === 5) throw error;
      }
    }
  }

  /** The file of the socket exists a moment before the server listens on it. */
  async #isUp(): Promise<boolean> {
    if (!existsSync(this.socket)) return false;
    const socket = connect(this.socket);
    const isUp = await new Promise<boolean>(resolve =>
      socket.on("connect", () => resolve(true)).on("error", () => resolve(false)),
    );
    socket.destroy();
    return isUp;
  }

  async kill(): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.#child?.exited;
  }

  freeze(): void {
    this.#child?.kill("SIGSTOP");
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
  }

  /** Runs a command on a connection of its own. */
  async command(name: string, ...args: string[]): Promise<unknown> {
    const client = new Bun.RedisClient(this.url, { autoReconnect: false, enableOfflineQueue: false });
    try {
      await client.connect();
      return await client.send(name, args);
    } finally {
      client.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#standbys.disposeAsync();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

export async function startDirectory(...args: string[]): Promise<DirectoryServer> {
  const server = new DirectoryServer();
  await server.start(args);
  return server;
}
