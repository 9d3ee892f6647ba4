import { backoffDelay } from "../../base/async/backoff.ts";
import { pause, whenAborted } from "../../base/async/race.ts";
import { NodeUnavailableError, StoreNotFoundError, VersionError } from "../../base/errors.ts";
import { connect } from "../../rpc/connect.ts";
import type { Connection } from "../../rpc/connection.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { readJsonLines } from "../../rpc/json-lines.ts";
import { LinkError } from "../../rpc/link-error.ts";
import { isExecutable } from "../../runtime/process/process.ts";
import { now, sleep, startTimeout } from "../../runtime/time/clock.ts";
import { random } from "../../runtime/values/random.ts";
import { attachmentOf } from "../../store/access.ts";
import { ClusterNames } from "../../store/cluster-client/cluster-names.ts";
import { LocalServer } from "../../store/cluster-client/local-server.ts";
import type { OpenOptions } from "../../store/options.ts";
import { Store } from "../../store/store.ts";
import { checkSignal, timeoutOf, type WaitOptions } from "../../store/wait/wait-options.ts";
import { importClasses } from "../client/class-imports.ts";
import {
  EXECUTABLE_HEADER,
  RELEASE_HEADER,
  RESUBMITS_HEADER,
  type ServerWelcome,
  type ToClient,
  type Welcome,
} from "../protocol/messages.ts";
import { canShareWith, describeMismatch, OWN_RELEASE } from "../protocol/release.ts";
import { RECONNECT_BACKOFF_MS, SERVER_CONNECT_TIMEOUT_MS } from "../timeouts.ts";

const SAME_RELEASE = "Use the same release of plasmid-store in the client and the server.";

export interface ServerAddress {
  /** The server's Unix socket. */
  readonly path: string;
  /** The name of the store, and the options with which to open it. */
  readonly store: string;
  readonly opening: OpenOptions;
  /** See `RESUBMITS_HEADER`. */
  readonly resubmits: boolean;
}

export interface ServerLink {
  readonly connection: Connection;
  readonly welcome: Welcome;
  /** The store that the server uses, newly opened. */
  readonly store: Store;
  /** Receives the messages after the welcome. */
  onMessage: (message: ToClient) => void;
}

/**
 * Connects to the task host of a store through a server's Unix socket, and opens the store.
 *
 * @throws (rejects) NodeUnavailableError, also if the server runs no tasks for the store; VersionError if it has
 * another sharing number; the errors of `Store.open`
 */
async function openServerLink(
  server: ServerAddress,
  signal: AbortSignal | undefined,
  timeoutMs = SERVER_CONNECT_TIMEOUT_MS,
): Promise<ServerLink> {
  let link: ServerLink | undefined;
  const { connection, welcome } = await handshake(server, message => link?.onMessage(message), signal, timeoutMs);
  try {
    if (!canShareWith(welcome)) {
      const what = describeMismatch(`the server on ${server.path}`, welcome, "this client");
      throw new VersionError(what, { store: server.store }, SAME_RELEASE);
    }
    const store = Store.open(server.store, { ...server.opening, mustExist: true });
    importClasses(store);
    if (welcome.isNode)
      attachmentOf(store).clusterNames = new ClusterNames(
        store,
        new LocalServer(server.store, { socket: server.path }),
      );
    link = { connection, welcome, store, onMessage: ignore };
    return link;
  } catch (error) {
    connection.close();
    throw error;
  }
}

/** Like `openServerLink`, but retries while the server may still be starting. @throws (rejects) also AbortedError */
export async function awaitServerLink(server: ServerAddress, options: WaitOptions): Promise<ServerLink> {
  const signal = checkSignal(options, server.store);
  const timeoutMs = timeoutOf(options, signal === undefined ? 0 : Infinity);
  const deadline = now() + timeoutMs;
  for (let retries = 0; ; retries++) {
    // The last attempt starts at the deadline, so it needs some time of its own.
    const remainingMs = timeoutMs === 0 ? Infinity : Math.max(deadline - now(), RECONNECT_BACKOFF_MS.max);
    try {
      return await openServerLink(server, signal, Math.min(remainingMs, SERVER_CONNECT_TIMEOUT_MS));
    } catch (error) {
      checkSignal(options, server.store);
      const mayBeStarting = error instanceof NodeUnavailableError || error instanceof StoreNotFoundError;
      if (!mayBeStarting || now() >= deadline) throw error;
    }
    const delayMs = Math.min(retryDelay(retries), deadline - now());
    await (signal === undefined ? sleep(delayMs) : pause(delayMs, signal));
    checkSignal(options, server.store);
  }
}

// Jitter spreads out the clients of a server, which all start or lose it at the same moment.
function retryDelay(retries: number): number {
  return backoffDelay(RECONNECT_BACKOFF_MS, retries) * (1 - random() / 2);
}

/** Retries `openServerLink` with backoff until it succeeds or `signal` aborts. Does not keep the process alive. */
export async function reconnect(
  server: ServerAddress,
  signal: AbortSignal,
  { onLink, onError }: { onLink(link: ServerLink): void; onError(error: Error): void },
): Promise<void> {
  for (let retries = 0; ; retries++) {
    await new Promise<void>(resolve => startTimeout(resolve, retryDelay(retries)).unref());
    if (signal.aborted) return;
    const link = await openServerLink(server, signal).catch(error => void onError(error));
    // Until it has joined its cluster, a node would fail the waiting calls that need other nodes.
    if (link !== undefined && !signal.aborted && !link.welcome.isJoining) return onLink(link);
    link?.connection.close();
    link?.store.close();
  }
}

function describeExecutable(): string {
  const { describeOwnExecutable } = require("../code/version.ts") as typeof import("../code/version.ts");
  const { version, builtAt } = describeOwnExecutable();
  return `${version} ${builtAt}`;
}

async function handshake(
  { path, store, resubmits }: ServerAddress,
  onMessage: (message: ToClient) => void,
  signal: AbortSignal | undefined,
  timeoutMs: number,
): Promise<{ connection: Connection; welcome: ServerWelcome }> {
  const timeout = new AbortController();
  const timer = startTimeout(() => timeout.abort(), timeoutMs);
  const forgetSignal = signal && whenAborted(signal, () => timeout.abort());
  try {
    const route = `/v1/stores/${encodeURIComponent(store)}/tasks`;
    const headers = {
      host: "localhost",
      [RELEASE_HEADER]: `${OWN_RELEASE.sharing} ${OWN_RELEASE.release} ${process.pid}`,
      ...(resubmits && { [RESUBMITS_HEADER]: "1" }),
      ...(isExecutable && { [EXECUTABLE_HEADER]: describeExecutable() }),
    };
    // Loaded here, because it would add a tenth to the start-up of every pool and worker.
    const { createConnection } = process.getBuiltinModule("node:net");
    const connection = await connect({ path: route, dial: () => createConnection(path), headers }, timeout.signal);
    return await new Promise((resolve, reject) => {
      // The server's first message is the welcome.
      let receive = (welcome: unknown) => {
        receive = message => onMessage(message as ToClient);
        resolve({ connection, welcome: welcome as ServerWelcome });
      };
      connection.read(readJsonLines(message => receive(message)));
      void connection.closed.then(reject);
    });
  } catch (error) {
    let what = timeout.signal.aborted ? `the server on ${path} does not respond` : `no server answers on ${path}`;
    if (error instanceof LinkError) {
      what = `the server on ${path} refused the connection: ${error.message}`;
      if (error.code === "ERR_PLASMID_VERSION") throw new VersionError(what, { store }, SAME_RELEASE);
    }
    throw new NodeUnavailableError(what, { store }, "start one: plasmid serve NAME --workers N --modules DIR");
  } finally {
    timer.cancel();
    forgetSignal?.();
  }
}
