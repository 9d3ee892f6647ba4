import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RedisClient } from "bun";
import { directoryProgram } from "../../../scripts/tools/redis.ts";
import { freePort } from "../../support/directory.ts";
import { until } from "../../support/until.ts";

/** A real sentinel that monitors a primary under the name "main". */
export class TestSentinel implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), "plasmid-sentinel-"));
  readonly #socket = join(this.#directory, "s");
  #child!: Bun.Subprocess;
  port = 0;

  /** `lines` are added to its configuration, after replacing PORT with its port. */
  static async start(primaryPort: number, ...lines: string[]): Promise<TestSentinel> {
    const sentinel = new TestSentinel();
    // Another process may take the port first.
    for (let attempt = 0; attempt < 5; attempt++) if (await sentinel.#start(primaryPort, lines)) return sentinel;
    throw new Error("the sentinel does not start");
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  async #start(primaryPort: number, lines: string[]): Promise<boolean> {
    this.port = freePort();
    const file = join(this.#directory, "sentinel.conf");
    const own = ["bind 127.0.0.1", "port PORT", `unixsocket ${this.#socket}`, `dir ${this.#directory}`];
    const monitor = `sentinel monitor main 127.0.0.1 ${primaryPort} 1`;
    writeFileSync(file, `${[...own, monitor, ...lines].join("\n").replace(/ PORT$/gm, ` ${this.port}`)}\n`);
    this.#child = Bun.spawn([directoryProgram()!, file, "--sentinel"], { stdio: ["ignore", "ignore", "ignore"] });
    const isUp = () => this.command("PING").then(Boolean, error => error.code !== "ERR_REDIS_CONNECTION_CLOSED");
    await until(async () => this.#child.exitCode !== null || (await isUp()));
    return this.#child.exitCode === null;
  }

  async command(name: string, ...args: string[]): Promise<unknown> {
    const client = new RedisClient(`redis+unix://${this.#socket}`, { autoReconnect: false, maxRetries: 0 });
    try {
      return await client.send(name, args);
    } finally {
      client.close();
    }
  }

  freeze(): void {
    this.#child.kill("SIGSTOP");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
