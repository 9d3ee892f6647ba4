import { randomBytes } from "node:crypto";
import { DirectoryUnavailableError } from "../../../src/base/errors.ts";
import { Directory, type DirectoryOptions } from "../../../src/cluster/directory/directory.ts";
import type { ClusterNode } from "../../../src/cluster/directory/node.ts";
import { renewalIntervalMs } from "../../../src/cluster/timeouts.ts";
import type { DirectoryServer } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { countRenewals } from "../renewals.ts";

/** The node timeout of these specs. */
export const TIMEOUT_MS = 2000;

export const RENEWAL_MS = renewalIntervalMs(TIMEOUT_MS);

/** A node with its own id and address. A node that joins at the address of a restarting one would replace it. */
export function someNode(changes: Partial<ClusterNode> = {}): ClusterNode {
  const id = changes.id ?? randomBytes(8).toString("hex");
  return {
    id,
    epoch: randomBytes(8).toString("hex"),
    name: "a node",
    address: `http://node-${id}.invalid:7420`,
    capacity: 1 << 30,
    used: 0,
    state: "active",
    ...changes,
  };
}

interface JoinOptions extends Partial<DirectoryOptions> {
  readonly onReturned?: () => void;
  readonly onJoined?: (node: ClusterNode) => void;
  readonly onLeft?: (node: ClusterNode) => void;
}

/** Joins a cluster as another node. */
export function join(url: string, { onJoined, onLeft, onReturned, ...options }: JoinOptions = {}): Promise<Directory> {
  return Directory.connect({
    url,
    cluster: "tests",
    node: someNode(),
    timeoutMs: TIMEOUT_MS,
    onContact: ({ type }) => type === "returned" && onReturned?.(),
    onMembership: ({ type, node }) => {
      if (type === "joined") onJoined?.(node);
      if (type === "left") onLeft?.(node);
    },
    ...options,
  });
}

/** Joins from a separate process, which a test can pause or kill. The process then runs `code`. */
export async function joinFromProcess({ url }: { readonly url: string }, code = "", timeoutMs = TIMEOUT_MS) {
  const node = someNode();
  const program = `
    import { Directory } from ${JSON.stringify(require.resolve("../../../src/cluster/directory/directory.ts"))};
    const directory = await Directory.connect(${JSON.stringify({ url, cluster: "tests", node, timeoutMs })});
    ${code}
    console.log("joined");`;
  const child = Bun.spawn([process.execPath, "-e", program], { stdio: ["ignore", "pipe", "inherit"] });
  for await (const _ of child.stdout) break;
  return { node, child, [Symbol.dispose]: () => child.kill("SIGKILL") };
}

/** Joins, and records the membership events as "joined NAME", "changed NAME", or the reason for leaving and the name. */
export async function joinAndWatch(url: string, options: JoinOptions = {}) {
  const events: string[] = [];
  const directory = await join(url, {
    ...options,
    onMembership: event => events.push(`${event.type === "left" ? event.reason : event.type} ${event.node.name}`),
  });
  return Object.assign(directory, { events });
}

/** Waits until a condition holds, and returns how often `node` has renewed its heartbeat meanwhile. */
export async function renewalsUntil(
  server: DirectoryServer,
  { id }: ClusterNode,
  holds: () => boolean | Promise<boolean>,
): Promise<number> {
  const nodes = { cluster: "tests", ids: [id], renewalMs: RENEWAL_MS };
  return (await countRenewals(server, nodes, () => until(holds))).rounds;
}

/** Repeats a call while the directory is unavailable. Any other error fails the test. */
export async function patiently<T>(call: () => Promise<T>): Promise<T> {
  for (const end = performance.now() + 20_000; ; await Bun.sleep(50)) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof DirectoryUnavailableError) || performance.now() > end) throw error;
    }
  }
}

/** A node timeout that no test reaches. */
export const PATIENT_MS = 60_000;
