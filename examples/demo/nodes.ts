/** Starts a two-node cluster on this machine, and times the transfer of an object between them. Spawned by run.ts. */
import { chmodSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { connect, type NodeConnection } from "plasmid-store/cluster";
import { now } from "./clock.ts";
import { directory, send } from "./parent.ts";

export interface NodesReport {
  bytes: number;
  putMs: number;
  getMs: number;
  getAgainMs: number;
  /** The nodes that hold the object after the transfer. */
  holders: string[];
  /** Whether the second node received the same bytes. */
  isSame: boolean;
}

const store = "shared";
const timeoutMs = 10_000;
const [redisBinary, bytes] = [process.argv[3]!, Number(process.argv[4])];
const baseDirectory = `${directory}/nodes`;

const subprocesses: Bun.Subprocess[] = [];
process.on("exit", () => {
  for (const subprocess of subprocesses) subprocess.kill("SIGKILL");
  rmSync(baseDirectory, { recursive: true, force: true });
});
process.on("SIGTERM", () => process.exit());

function start(...command: string[]): void {
  subprocesses.push(Bun.spawn(command, { stdio: ["ignore", "ignore", "inherit"] }));
}

/** Retries a call until it succeeds, the timeout expires or a subprocess exits. */
async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (const until = now() + timeoutMs; ; await Bun.sleep(20)) {
    try {
      return await call();
    } catch (error) {
      if (now() > until || subprocesses.some(({ exitCode }) => exitCode !== null)) throw error;
    }
  }
}

/** Starts the cluster directory: a Redis or Valkey server on a Unix socket, without persistence. */
async function startDirectory(): Promise<string> {
  const socket = `${baseDirectory}/directory.sock`;
  start(redisBinary, "--port", "0", "--unixsocket", socket, "--dir", baseDirectory, "--save", "", "--appendonly", "no");
  (await retry(() => Bun.connect({ unix: socket, socket: { data() {} } }))).end();
  return `redis+unix://${socket}`;
}

function startNode(name: string, cluster: string, tokens: string): void {
  const command = [process.execPath, `${import.meta.dir}/../../src/cli/main.ts`, "serve", store];
  const options = [
    "--directory",
    `${baseDirectory}/${name}`,
    "--capacity",
    String(bytes + 2 ** 24),
    "--node-name",
    name,
  ];
  start(...command, ...options, "--listen", "127.0.0.1:0", "--token-file", tokens, "--cluster", cluster);
}

const connectTo = (name: string): Promise<NodeConnection> =>
  retry(() => connect(store, { directory: `${baseDirectory}/${name}` }));

mkdirSync(baseDirectory, { mode: 0o700 });
const tokens = `${baseDirectory}/tokens`;
writeFileSync(tokens, `write ${crypto.randomUUID()}\nnode ${crypto.randomUUID()}\n`);
chmodSync(tokens, 0o600);
const cluster = await startDirectory();
for (const name of ["first", "second"]) startNode(name, cluster, tokens);
using first = await connectTo("first");
using second = await connectTo("second");
await retry(async () => {
  if ((await second.nodes()).length < 2) throw new Error("the nodes have not discovered each other");
});

const numbers = Float64Array.from({ length: bytes / 8 }, Math.random);
const began = now();
using ref = first.store.put(numbers);
const put = now();
// The ref's string form is all that a process on another machine needs.
const remoteRef = second.store.parse<Float64Array>(ref.toString());
const received = await second.get(remoteRef);
const fetched = now();
await second.get(remoteRef);
const again = now();
send({
  bytes,
  putMs: put - began,
  getMs: fetched - put,
  getAgainMs: again - fetched,
  holders: (await second.locations(remoteRef)).map(({ name }) => name),
  isSame:
    Buffer.compare(new Uint8Array(numbers.buffer), new Uint8Array(received.buffer, received.byteOffset, bytes)) === 0,
} satisfies NodesReport);
