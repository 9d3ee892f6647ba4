import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ObjectLostError } from "../../src/base/errors.ts";
import { DEFAULT_TIMEOUTS, type Timeouts } from "../../src/base/timeouts.ts";
import { connect, type NodeConnection } from "../../src/cluster/index.ts";
import { DIRECTORY_RETRY_MS } from "../../src/cluster/timeouts.ts";
import { ObjectRef } from "../../src/object/ref.ts";
import type { HostReport } from "../../src/server/tasks/host-report.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { DirectoryServer } from "../support/directory.ts";
import { evictByFilling } from "../support/filler.ts";
import { type Host, hasNamespaces, TestNetwork } from "../support/network.ts";
import { timeoutsEnv } from "../support/timeouts.ts";
import { until } from "../support/until.ts";
import { LinkProxy } from "./link-proxy.ts";
import { countRenewals } from "./renewals.ts";

/** The secret of the test's cluster. */
export const SECRET = "only-known-in-this-test";

/** Time limits are longer by this much, because processes of a busy machine wait for a processor. */
export const BUSY_MS = 2000;

/**
 * The default of test clusters. A busy machine can hold up a server for seconds, which must not make it count as dead or
 * silent, or let tasks overtake each other. Frequent renewals let the nodes find each other sooner.
 */
export const PATIENT: Timeouts = {
  ...DEFAULT_TIMEOUTS,
  nodeLifeMs: 60_000,
  renewalMs: 250,
  fetchSilenceMs: 30_000,
  maxFetchSilenceMs: 30_000,
  taskOrderMs: 10_000,
};

/** For specs that wait for the death of a node: it is gone after 3 s. A pause of 2 s does not count as one. */
export const FAST_DEATH: Timeouts = { ...DEFAULT_TIMEOUTS, nodeLifeMs: 2000, renewalMs: 200, nodeGoneMs: 300 };

/** The defaults, as with `--node-timeout 3`. */
export const SHORT_TIMEOUT: Timeouts = { ...DEFAULT_TIMEOUTS, nodeLifeMs: 3000 };

/** The longest time from the death of a node until the other nodes drop its references. */
export function deathMs({ nodeLifeMs, renewalMs, nodeGoneMs }: Timeouts): number {
  return nodeLifeMs + 4 * renewalMs + 2 * DIRECTORY_RETRY_MS + nodeGoneMs;
}

/** The options of a node whose store is cheap to fill. */
export const SMALL_STORE = ["--capacity", "16MiB"];

/** The directory has a host of its own, so this port is always free. */
const DIRECTORY_PORT = "6379";

/** The place of a server, and the way to it. */
interface Surroundings {
  readonly proxy?: LinkProxy | undefined;
  readonly host?: Host | undefined;
  /** The words before the server's command. */
  readonly launcher?: readonly string[] | undefined;
  readonly timeouts?: Partial<Timeouts> | undefined;
}

type OwnSurroundings = Pick<Surroundings, "launcher" | "timeouts">;

interface ClusterOptions {
  /** The nodes reach each other through proxies of the test. */
  readonly isProxied?: boolean;
  /** Each server has its own network namespace, if this process can create one. The test then cannot reach its TCP port. */
  readonly isSeparated?: boolean;
  readonly timeouts?: Timeouts;
}

/** A node: a server in a process of its own, and this process as its program. */
export class TestNode implements AsyncDisposable {
  readonly folder = new TestFolder();
  server!: ServeProcess;
  connection!: NodeConnection;
  readonly #directory: { readonly url: string };
  readonly #launcher: readonly string[];
  readonly #options: readonly string[];
  readonly #env: Record<string, string>;
  /** Through which the other nodes reach this one. */
  readonly proxy: LinkProxy | undefined;
  /** The network namespace of the server; undefined on loopback. */
  readonly host: Host | undefined;

  constructor(
    directory: { readonly url: string },
    options: readonly string[],
    { proxy, host, launcher = [], timeouts = {} }: Surroundings = {},
  ) {
    this.#launcher = [...(host?.launcher ?? []), ...launcher];
    this.#env = timeoutsEnv(timeouts);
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
    writeFileSync(tokens, `write the-token-of-this-test\nnode ${SECRET}\n`);
    chmodSync(tokens, 0o600);
    const isDirect = this.host !== undefined && this.proxy === undefined;
    const address = isDirect ? [`${this.host.address}:0`, "--insecure"] : ["127.0.0.1:0"];
    const listen = ["--listen", ...address, "--token-file", tokens];
    const advertised = this.proxy === undefined ? [] : ["--advertise", this.proxy.address];
    const cluster = ["--cluster", this.#directory.url, ...advertised, ...this.#options];
    this.server = await ServeProcess.start(this.folder.path, [...listen, ...cluster], this.#env, this.#launcher);
    if (!this.server.log.includes(" ready ")) throw new Error(`the server does not start: ${this.server.log}`);
    if (this.proxy !== undefined) this.proxy.target = Number(/127\.0\.0\.1:(\d+)/.exec(this.server.log)![1]);
  }

  /** Kills the server. The store stays. */
  async kill(): Promise<void> {
    this.server.child.kill("SIGKILL");
    await this.server.child.exited;
  }

  /** Stops the server with SIGTERM. The store stays. */
  async stop(): Promise<void> {
    this.server.child.kill("SIGTERM");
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
  readonly #options: ClusterOptions;

  private constructor(network: TestNetwork | undefined, options: ClusterOptions) {
    this.#options = options;
    this.network = network;
    this.directory = new DirectoryServer(network?.hub.launcher);
  }

  static async start(
    count: number,
    options: readonly string[] = ["--capacity", "64MiB"],
    clusterOptions: ClusterOptions = {},
  ): Promise<TestCluster> {
    const network = clusterOptions.isSeparated && hasNamespaces() ? new TestNetwork() : undefined;
    const cluster = new TestCluster(network, clusterOptions);
    try {
      const tcp = network && ["--bind", network.hub.address, "--port", DIRECTORY_PORT, "--protected-mode", "no"];
      await cluster.directory.start(tcp);
      for (let i = 0; i < count; i++) await cluster.#addNode([...options, "--node-name", `n${i}`]);
      await Promise.all(cluster.nodes.map(node => node.start()));
      for (const node of cluster.nodes) await node.connect();
      await cluster.untilComplete();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** Waits until each node lists all nodes. */
  async untilComplete(): Promise<void> {
    for (const { connection } of this.nodes)
      await until(async () => (await connection.nodes()).length === this.nodes.length);
  }

  /** Runs `work`, which must end before `nodes` have all renewed their heartbeats as often as they do in `ms` plus a margin. */
  async withinRenewals<T>(nodes: readonly TestNode[], ms: number, work: () => Promise<T>): Promise<T> {
    const { renewalMs } = this.#options.timeouts ?? PATIENT;
    const ids = await Promise.all(nodes.map(async ({ connection }) => (await connection.nodes())[0]!.id));
    const { result, rounds } = await countRenewals(this.directory, { cluster: "main", ids, renewalMs }, work);
    const maxRounds = Math.ceil((ms + BUSY_MS) / renewalMs);
    if (rounds > maxRounds) throw new Error(`this took ${rounds} rounds of renewals, more than ${maxRounds}: ${work}`);
    return result;
  }

  /** Starts another node. Its timeouts take precedence over those of the cluster. */
  async add(options: readonly string[], own: OwnSurroundings = {}): Promise<TestNode> {
    const node = await this.#addNode(options, own);
    await node.start();
    await node.connect();
    return node;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.nodes) await node[Symbol.asyncDispose]();
    await this.directory[Symbol.asyncDispose]();
    this.network?.[Symbol.dispose]();
  }

  async #addNode(options: readonly string[], own: OwnSurroundings = {}): Promise<TestNode> {
    const host = this.network?.add();
    const proxy = this.#options.isProxied ? await LinkProxy.start(host) : undefined;
    // Over the network, a node whose link is down also loses the directory.
    const url = this.network ? `redis://${this.network.hub.address}:${DIRECTORY_PORT}` : this.directory.url;
    const timeouts = { ...(this.#options.timeouts ?? PATIENT), ...own.timeouts };
    const node = new TestNode({ url }, options, { host, proxy, launcher: own.launcher, timeouts });
    this.nodes.push(node);
    return node;
  }
}

/** The tasks, workers and actors of a node. */
export async function reportOf(node: TestNode): Promise<HostReport> {
  return (await (await node.server.fetch("/v1/stores/main/tasks")).json()) as HostReport;
}

/** Reads one of a node's `plasmid_cluster_` metrics. */
export async function metricOf({ server }: TestNode, name: string): Promise<number> {
  const text = await (await server.fetch("/metrics")).text();
  return Number(new RegExp(`^plasmid_cluster_${name} (.+)$`, "m").exec(text)![1]);
}

/** The process of a node's first worker. */
export async function workerOf(node: TestNode): Promise<number> {
  return (await reportOf(node)).workers[0]!.pid;
}

/** Makes a store evict its unreferenced objects, by putting twice its capacity. */
export function evictUnreferenced({ store }: TestNode): void {
  Bun.gc(true);
  evictByFilling(store);
}

/** The pins of an object in its home store: its exports, and the one for all other nodes. */
export function pinsOf({ store }: TestNode, text: string): number {
  // A ref from `store.parse` would keep the object alive.
  try {
    const pins = store.holders(ObjectRef.parse(text)).filter(({ kind }) => kind === "pin");
    return pins.reduce((sum, { count }) => sum + count, 0);
  } catch (error) {
    // An unnamed object goes with its last pin.
    if (error instanceof ObjectLostError) return 0;
    throw error;
  }
}

/** An export that expires soon, but only after a few rounds in which other nodes report their references. */
export const BRIEF_EXPORT = { ttl: 500 };

const originals = new Map<string, ObjectRef>();

/** Holds `ref` until `untilOnlyOthersPin`: on a busy machine, the export may expire before another node has reported. */
export function exportBriefly(ref: ObjectRef): string {
  const text = ref.export(BRIEF_EXPORT);
  originals.set(text, ref);
  return text;
}

/** Waits until the brief export of each object has expired, and only the pin for other nodes is left. */
export async function untilOnlyOthersPin(home: TestNode, ...texts: string[]): Promise<void> {
  await Bun.sleep(BRIEF_EXPORT.ttl + 50);
  // Expired pins are released lazily, and must not pass for the pin of other nodes.
  home.store.internals.maintenance.reap();
  await until(() => texts.every(text => pinsOf(home, text) === 1));
  for (const text of texts) originals.get(text)?.[Symbol.dispose]();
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
