import { chmodSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { type DirectoryServer, startDirectory } from "./directory.ts";

/** `plasmid serve features`, for programs that use a node or its workers. */
export class NodeServer implements AsyncDisposable {
  /** Ends with this server. */
  readonly #directory: DirectoryServer | undefined;
  readonly #folder: string;
  readonly #child: Bun.Subprocess<"ignore", "ignore", "pipe">;

  private constructor(folder: string, extra: readonly string[], directory?: DirectoryServer) {
    this.#directory = directory;
    this.#folder = folder;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const tokens = join(folder, "tokens");
    writeFileSync(tokens, "write only-known-in-this-test\nnode the-secret-of-this-test\n");
    chmodSync(tokens, 0o600);
    const program = [process.execPath, join(root, "src", "cli", "main.ts"), "serve", "features"];
    const options = ["--directory", folder, "--capacity", "64MiB", "--listen", "127.0.0.1:0", "--token-file", tokens];
    this.#child = Bun.spawn([...program, ...options, ...extra], {
      stdio: ["ignore", "ignore", "pipe"],
    });
  }

  /** Starts a server, whose store is in this folder, and a directory for it. */
  static async start(folder: string): Promise<NodeServer> {
    const directory = await startDirectory();
    return await NodeServer.#ready(new NodeServer(folder, ["--cluster", directory.url], directory));
  }

  /** Starts a server that joins the cluster of this directory. */
  static async join(folder: string, url: string): Promise<NodeServer> {
    return await NodeServer.#ready(new NodeServer(folder, ["--cluster", url]));
  }

  /** Starts a server without a cluster, which runs the tasks of this checkout. */
  static async withWorker(folder: string): Promise<NodeServer> {
    return await NodeServer.#ready(new NodeServer(folder, ["--workers", "0-1", "--modules", root]));
  }

  static async #ready(server: NodeServer): Promise<NodeServer> {
    let log = "";
    for await (const part of server.#child.stderr.pipeThrough(new TextDecoderStream())) {
      log += part;
      if (log.includes(" ready ")) return server;
    }
    await server[Symbol.asyncDispose]();
    throw new Error(`the server does not start: ${log}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
    await this.#directory?.[Symbol.asyncDispose]();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
