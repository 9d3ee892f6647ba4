import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";

const START_MS = 5_000;

/** A temporary Redis server, configured for speed as its documentation recommends: a Unix socket, no persistence. */
export class RedisServer implements AsyncDisposable {
  readonly socket: string;
  readonly url: string;
  readonly #child: Bun.Subprocess;

  private constructor(socket: string, child: Bun.Subprocess) {
    this.socket = socket;
    this.url = `redis+unix://${socket}`;
    this.#child = child;
  }

  /** Starts the server. Returns undefined if redis-server is missing. @throws if it does not start */
  static async start(directory: string, dumpDirectory = directory): Promise<RedisServer | undefined> {
    const program = Bun.which("redis-server");
    if (program === null) return undefined;
    const socket = join(directory, "redis.sock");
    rmSync(socket, { force: true });
    const memoryOnly = ["--save", "", "--appendonly", "no", "--daemonize", "no", "--dir", dumpDirectory];
    const child = Bun.spawn([program, "--port", "0", "--unixsocket", socket, ...memoryOnly], {
      stdio: ["ignore", "ignore", "ignore"],
    });
    for (const until = Date.now() + START_MS; !existsSync(socket); await Bun.sleep(10)) {
      if (Date.now() > until || child.exitCode !== null) throw new Error("redis-server failed to start");
    }
    return new RedisServer(socket, child);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }
}
