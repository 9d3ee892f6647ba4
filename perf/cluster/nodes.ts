import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { ownBytes } from "../../scripts/support/own-bytes.ts";
import { type ObjectRef, Store } from "../../src/index.ts";
import { RedisServer } from "../peers/redis.ts";
import { directory as runDirectory } from "../run/bench.ts";

const STORE = "node";
/** Interval for sampling a server's memory. */
const SAMPLE_INTERVAL_MS = 2;

/** A `plasmid serve` subprocess and its store, which this process opens as a local client. */
export class BenchNode implements AsyncDisposable {
  readonly directory: string;
  readonly #arguments: readonly string[];
  #server: Bun.Subprocess<"ignore", "ignore", "pipe"> | undefined;
  #store: Store | undefined;

  private constructor(name: string, capacity: string, options: readonly string[]) {
    this.directory = join(runDirectory, name);
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    const tokens = join(this.directory, "tokens");
    writeFileSync(tokens, "write only-known-in-this-run\nnode the-secret-of-this-run\n", { mode: 0o600 });
    const listen = ["--listen", "127.0.0.1:0", "--token-file", tokens];
    this.#arguments = ["serve", STORE, "--directory", this.directory, "--capacity", capacity, ...listen, ...options];
  }

  /** Starts a node, or a standalone server if no cluster directory is given. */
  static async start(
    name: string,
    capacity: string,
    directory?: RedisServer,
    options: readonly string[] = [],
  ): Promise<BenchNode> {
    const node = new BenchNode(name, capacity, options);
    await node.serve(directory);
    node.#store = Store.open(STORE, { directory: node.directory, mustExist: true });
    return node;
  }

  get store(): Store {
    return this.#store!;
  }

  /** Starts or restarts the server. */
  async serve(directory?: RedisServer): Promise<void> {
    await this.#stop();
    const program = [process.execPath, join(root, "src", "cli", "main.ts"), ...this.#arguments];
    const cluster = directory === undefined ? [] : ["--cluster", directory.url];
    this.#server = Bun.spawn([...program, ...cluster], { stdio: ["ignore", "ignore", "pipe"] });
    const log = this.#server.stderr.pipeThrough(new TextDecoderStream())[Symbol.asyncIterator]();
    for (let text = ""; !text.includes(" ready ");) {
      const { value, done } = await log.next();
      if (done) throw new Error(`the server of ${this.directory} failed to start: ${text}`);
      text += value;
    }
  }

  /** The server's peak additional private memory while `work` runs. */
  async extraBytes(work: Promise<unknown>): Promise<number> {
    const before = ownBytes(this.#server!.pid);
    return (await this.peakBytes(work)) - before;
  }

  /** The server's peak private memory while `work` runs. */
  async peakBytes(work: Promise<unknown>): Promise<number> {
    const { pid } = this.#server!;
    let peak = ownBytes(pid);
    const timer = setInterval(() => {
      peak = Math.max(peak, ownBytes(pid));
    }, SAMPLE_INTERVAL_MS);
    await work.finally(() => clearInterval(timer));
    return peak;
  }

  async #stop(): Promise<void> {
    this.#server?.kill();
    await this.#server?.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#store?.close();
    await this.#stop();
    // Free the memory for the next benchmark.
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** A cluster on this machine: its nodes, and the Redis server through which they find each other. */
export class BenchCluster implements AsyncDisposable {
  readonly directory: RedisServer;
  readonly nodes: readonly BenchNode[];

  private constructor(directory: RedisServer, nodes: readonly BenchNode[]) {
    this.directory = directory;
    this.nodes = nodes;
  }

  /** Starts a connected cluster. `options` are flags of `plasmid serve`. Exits without results if Redis is missing. */
  static async start(count: number, capacity: string, options: readonly string[] = []): Promise<BenchCluster> {
    const directory = await RedisServer.start(runDirectory);
    if (directory === undefined) {
      console.error("a cluster needs redis-server, which is not installed");
      process.exit(0);
    }
    const nodes = await Promise.all(
      Array.from({ length: count }, (_, i) => BenchNode.start(`node-${i}`, capacity, directory, options)),
    );
    const cluster = new BenchCluster(directory, nodes);
    await cluster.#awaitDiscovery();
    return cluster;
  }

  /** Waits until every node can fetch an object from the first one. */
  async #awaitDiscovery(): Promise<void> {
    const [home, ...others] = this.nodes.map(({ store }) => store);
    const ref = home!.put("hello");
    for (const other of others) {
      for (const end = performance.now() + 10_000; ; await Bun.sleep(50)) {
        const found = await Promise.try(() => other.get(refOn(ref, other))).catch(error => String(error));
        if (found === "hello") break;
        if (performance.now() > end) throw new Error(`the nodes have not discovered each other: ${found}`);
      }
    }
    // Free the test object, or it could fragment the heap so that the benchmark's large objects no longer fit.
    home!.free(ref);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.nodes) await node[Symbol.asyncDispose]();
    await this.directory[Symbol.asyncDispose]();
  }
}

/** Converts a ref for use on another node, through its string form. */
export function refOn<T>(ref: ObjectRef<T>, to: Store): ObjectRef<T> {
  return to.parse<T>(ref.toString());
}
