import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type NodeConnection } from "../../src/cluster/index.ts";
import type { HostReport } from "../../src/tasks/host/task-host.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { DirectoryServer } from "../support/directory.ts";
import { type Host, hasNamespaces, TestNetwork } from "../support/network.ts";
import { LinkProxy } from "./link-proxy.ts";

/** The secret of the test's cluster. */
export const SECRET = "only-known-in-this-test";

/** Time limits are longer by this much, because processes of a busy machine wait for a processor. */
export const BUSY_MS = 2000;

/** The directory has a host of its own, so this port is always free. */
const DIRECTORY_PORT = "6379";

/** The place of a server, and the way to it. */
interface Surroundings {
  readonly proxy?: LinkProxy | undefined;
  readonly host?: Host | undefined;
  /** The words before the server's command. */
  readonly launcher?: readonly string[] | undefined;
}

/** A node: a server in a process of its own, and this process as its program. */
export class TestNode implements AsyncDisposable {
  readonly folder = new TestFolder();
  server!: ServeProcess;
  connection!: NodeConnection;
  readonly #directory: { readonly url: string };
  readonly #launcher: readonly string[];
  readonly #options: readonly string[];
  /** Through which the other nodes reach this one. */
  readonly proxy: LinkProxy | undefined;
  /** The network namespace of the server; undefined on loopback. */
  readonly host: Host | undefined;

  constructor(
    directory: { readonly url: string },
    options: readonly string[],
    { proxy, host, launcher = [] }: Surroundings = {},
  ) {
    this.#launcher = [...(host?.launcher ?? []), ...launcher];
    this.host = host;
    this.#directory = directory;
    this.#options = options;
    this.proxy = proxy;
  }

  get store() {
    return this.connection.store;
  }

  /** Starts the server, or starts it again. */
  async start(): Promise<void> {
    const tokens = join(this.folder.path, "tokens");
    writeFileSync(tokens, `write ${SECRET}\n`);
    chmodSync(tokens, 0o600);
    const isDirect = this.host !== undefined && this.proxy === undefined;
    const address = isDirect ? [`${this.host.address}:0`, "--insecure"] : ["127.0.0.1:0"];
    const listen = ["--listen", ...address, "--token-file", tokens];
    const advertised = this.proxy === undefined ? [] : ["--advertise", this.proxy.address];
    const cluster = ["--cluster", this.#directory.url, ...advertised, ...this.#options];
    this.server = await ServeProcess.start(this.folder.path, [...listen, ...cluster], {}, this.#launcher);
    if (!this.server.log.includes(" ready ")) throw new Error(`the server does not start: ${this.server.log}`);
    if (this.proxy !== undefined) this.proxy.target = Number(/127\.0\.0\.1:(\d+)/.exec(this.server.log)![1]);
  }

  /** Kills the server. The store stays. */
  async kill(): Promise<void> {
    this.server.child.kill("SIGKILL");
    await this.server.child.exited;
  }

  async connect(): Promise<void> {
    this.connection = await connect("main", { directory: this.folder.path });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.connection?.close();
    await this.server?.[Symbol.asyncDispose]();
    this.proxy?.[Symbol.dispose]();
    this.folder[Symbol.dispose]();
  }
}

/** Several nodes on this machine, and their directory. */
export class TestCluster implements AsyncDisposable {
  readonly directory: DirectoryServer;
  readonly nodes: TestNode[] = [];
  /** Connects the nodes and the directory; undefined on loopback. */
  readonly network: TestNetwork | undefined;

  private constructor(network: TestNetwork | undefined) {
    this.network = network;
    this.directory = new DirectoryServer(network?.hub.launcher);
  }

  /**
   * - `isProxied`: the nodes reach each other through proxies of the test.
   * - `isSeparated`: each server has its own network namespace, if this process can make one. The test then cannot reach its TCP port.
   */
  static async start(
    count: number,
    options: readonly string[] = ["--capacity", "64MiB"],
    { isProxied = false, isSeparated = false } = {},
  ): Promise<TestCluster> {
    const network = isSeparated && hasNamespaces() ? new TestNetwork() : undefined;
    const cluster = new TestCluster(network);
    try {
      const tcp = network && ["--bind", network.hub.address, "--port", DIRECTORY_PORT, "--protected-mode", "no"];
      await cluster.directory.start(tcp);
      for (let i = 0; i < count; i++) {
        const host = network?.add();
        const proxy = isProxied ? await LinkProxy.start(host) : undefined;
        cluster.#addNode([...options, "--node-name", `n${i}`], { host, proxy });
      }
      await Promise.all(cluster.nodes.map(node => node.start()));
      for (const node of cluster.nodes) await node.connect();
      for (const { connection } of cluster.nodes) await until(async () => (await connection.nodes()).length === count);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** Starts another node. `launcher`: the words before the command of its server. */
  async add(options: readonly string[], launcher?: readonly string[]): Promise<TestNode> {
    const node = this.#addNode(options, { host: this.network?.add(), launcher });
    await node.start();
    await node.connect();
    return node;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.nodes) await node[Symbol.asyncDispose]();
    await this.directory[Symbol.asyncDispose]();
    this.network?.[Symbol.dispose]();
  }

  #addNode(options: readonly string[], surroundings: Surroundings): TestNode {
    // Over the network, a node whose link is down also loses the directory.
    const url = this.network ? `redis://${this.network.hub.address}:${DIRECTORY_PORT}` : this.directory.url;
    const node = new TestNode({ url }, options, surroundings);
    this.nodes.push(node);
    return node;
  }
}

/** The tasks, workers and actors of a node. */
export async function reportOf(node: TestNode): Promise<HostReport> {
  return (await (await node.server.fetch("/v1/stores/main/tasks")).json()) as HostReport;
}

/** Waits until a condition holds, and returns the milliseconds that it took. @throws after 10 s */
export async function until(holds: () => boolean | Promise<boolean>): Promise<number> {
  const start = performance.now();
  for (; !(await holds()); await Bun.sleep(10)) {
    if (performance.now() > start + 10_000) throw new Error(`this does not become true: ${holds}`);
  }
  return performance.now() - start;
}

/** The error with which work fails, and the milliseconds until then. */
export async function failureOf(work: Promise<unknown>): Promise<{ error: unknown; ms: number }> {
  const start = performance.now();
  const error = await work.then(
    () => undefined,
    reason => reason,
  );
  return { error, ms: performance.now() - start };
}
