import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { testRoot } from "../../scripts/support/leftovers.ts";
import { Log } from "../../src/server/process/log.ts";
import { PlasmidServer } from "../../src/server/server.ts";
import { type CommandLine, collectSettings, resolveSettings } from "../../src/server/settings/resolve.ts";
import { expectDescribed } from "./described.ts";

/** A server with a store "main" in a folder of its own, and a client of its socket. */
export class TestServer implements AsyncDisposable {
  readonly #server: PlasmidServer;
  /** The folder of its stores. */
  readonly directory: string;

  private constructor(server: PlasmidServer, directory: string) {
    this.#server = server;
    this.directory = directory;
  }

  static async start(options: CommandLine = {}, log = new Log("text")): Promise<TestServer> {
    const directory = (options.directory as string | undefined) ?? mkdtempSync(join(testRoot(), "plasmid-server-"));
    const own = { stores: ["main"], capacity: "32MiB", directory };
    const settings = resolveSettings(collectSettings({ ...own, ...options }, undefined, {}));
    return new TestServer(await PlasmidServer.start(settings, log), directory);
  }

  get addresses(): string[] {
    return this.#server.addresses;
  }

  /** Sends a request to the Unix socket. The server's OpenAPI document must describe the response. */
  async fetch(path: string, init: RequestInit = {}): Promise<Response> {
    const url = `http://localhost${path}`;
    const response = await fetch(url, { ...init, unix: join(this.directory, "serve.sock") } as RequestInit);
    expectDescribed(init.method ?? "GET", new URL(url), response);
    return response;
  }

  /** Sends text on a separate connection. Returns all that arrives until the server closes the connection, or until `last` arrives. */
  async exchange(request: string | Uint8Array, last?: string): Promise<string> {
    const socket = connect(join(this.directory, "serve.sock"));
    socket.write(request);
    let answer = "";
    for await (const part of socket) {
      answer += part;
      if (last !== undefined && answer.includes(last)) break;
    }
    socket.destroy();
    return answer;
  }

  stop(): Promise<void> {
    return this.#server.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.stop();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
