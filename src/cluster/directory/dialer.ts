import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { race } from "../../base/async/race.ts";
import { DirectoryUnavailableError } from "../../base/errors.ts";
import { now, startTimeout } from "../../runtime/time/clock.ts";
import {
  DIAGNOSIS_REUSE_MS,
  DIAGNOSIS_TIMEOUT_MS,
  DIRECTORY_REPLY_TIMEOUT_MS,
  NEXT_ADDRESS_DELAY_MS,
} from "../timeouts.ts";
import { Connection, type Target } from "./connection.ts";
import { diagnose } from "./diagnosis.ts";
import { ConnectionError, mostTelling } from "./failure.ts";
import { type Endpoint, formatEndpoint, type Server } from "./url.ts";

export interface DirectoryTls {
  /** The trusted authorities, in PEM. Default: the system's. */
  readonly ca?: string | undefined;
  /** The files of a client certificate and its key. Each connection reads them, so that they can be renewed. */
  readonly client?: { readonly certFile: string; readonly keyFile: string } | undefined;
}

export interface DialerOptions {
  /** Applies if the URL asks for TLS. */
  readonly tls?: DirectoryTls | undefined;
  /** Returns the IP addresses of a host name. Default: the system's resolver. */
  readonly resolve?: ((host: string) => Promise<string[]>) | undefined;
}

/** Bun caches the names that its clients connect to for 30 s. This lookup bypasses that cache. */
async function resolveBySystem(host: string): Promise<string[]> {
  // Names under localhost are loopback (RFC 6761), which not every system's resolver knows.
  const name = /\.localhost\.?$/i.test(host) ? "localhost" : host;
  const found = await Bun.dns.lookup(name, { backend: "system", socketType: "tcp" });
  return found.map(({ address }) => address);
}

/** Connects to a server at any of its addresses, and explains failures. */
export class Dialer {
  readonly #options: DialerOptions;
  readonly #prefix: string;
  /** Recent diagnoses by address. */
  readonly #diagnoses = new Map<string, { readonly at: number; readonly cause: Promise<Error | undefined> }>();

  constructor(options: DialerOptions, prefix: string) {
    this.#options = options;
    this.#prefix = prefix;
  }

  /** Returns the server's current addresses. @throws DirectoryUnavailableError */
  async resolve(server: Server): Promise<Endpoint[]> {
    const { host, port } = server;
    if (port === undefined) return [{ host }];
    if (isIP(host) !== 0) return [{ host, port }];
    const { resolve = resolveBySystem } = this.#options;
    const addresses = await race(resolve(host), { timeoutMs: DIRECTORY_REPLY_TIMEOUT_MS }).catch(error =>
      /NOTFOUND|NODATA/.test(error.code) ? [] : undefined,
    );
    if (!addresses?.length) throw new ConnectionError(server, addresses ? "unknownHost" : "noResolver");
    return [...new Set(addresses)].map(address => ({ host: address, port }));
  }

  /**
   * Returns a connection to the first of `endpoints` where the server has the expected role. The next attempt starts
   * when the previous one fails or is slow, so that a dead address delays the others only briefly.
   *
   * @param onAttempt receives each connection before it connects
   * @throws DirectoryUnavailableError
   */
  async dial(
    server: Server,
    endpoints: readonly Endpoint[],
    idleMs = 0,
    onAttempt?: (connection: Connection, endpoint: Endpoint) => void,
  ): Promise<Connection> {
    const tls = server.isEncrypted ? this.#tlsFor(server) : undefined;
    const connections: Connection[] = [];
    const attempts: Promise<Connection>[] = [];
    let winner: Connection | undefined;
    try {
      for (const endpoint of endpoints) {
        const target = { server, endpoint, tls, prefix: this.#prefix };
        const connection = new Connection(target, idleMs);
        onAttempt?.(connection, endpoint);
        connections.push(connection);
        attempts.push(this.#connect(connection, target));
        const first = Promise.race([Promise.any(attempts), connection.ended]);
        if (await race(first, { timeoutMs: NEXT_ADDRESS_DELAY_MS }).catch(() => undefined)) break;
      }
      winner = await Promise.any(attempts);
      return winner;
    } catch (error) {
      throw error instanceof AggregateError ? mostTelling(error.errors) : error;
    } finally {
      for (const connection of connections) if (connection !== winner) connection.close();
    }
  }

  async #connect(connection: Connection, target: Target): Promise<Connection> {
    // Start early enough that the diagnosis of a timeout does not prolong it.
    const early = startTimeout(() => void this.#diagnose(target), DIRECTORY_REPLY_TIMEOUT_MS - DIAGNOSIS_TIMEOUT_MS);
    try {
      await connection.connect();
      this.#diagnoses.delete(formatEndpoint(target.endpoint));
      return connection;
    } catch (error) {
      const isVague = error instanceof ConnectionError && (error.fault === "closed" || error.fault === "silent");
      throw (isVague && !connection.isClosed && (await this.#diagnose(target))) || error;
    } finally {
      early.cancel();
    }
  }

  /** Reuses a recent diagnosis, so that retries don't multiply the connections to a server that is in trouble. */
  #diagnose(target: Target): Promise<Error | undefined> {
    for (const [address, { at }] of this.#diagnoses)
      if (now() - at > DIAGNOSIS_REUSE_MS) this.#diagnoses.delete(address);
    const start = () => ({ at: now(), cause: diagnose(target).catch(() => undefined) });
    return this.#diagnoses.getOrInsertComputed(formatEndpoint(target.endpoint), start).cause;
  }

  #tlsFor({ host }: Server): Target["tls"] {
    const { ca, client } = this.#options.tls ?? {};
    return {
      ...(ca !== undefined && { ca }),
      ...(client !== undefined && { cert: readPem(client.certFile), key: readPem(client.keyFile) }),
      // The connection goes to an IP address, but the certificate must be that of the name.
      ...(isIP(host) === 0 && { serverName: host }),
    };
  }
}

function readPem(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    const what = `the client certificate for the directory cannot be read: ${(error as Error).message}`;
    throw new DirectoryUnavailableError(what, {}, "Check the files of --cluster-cert and --cluster-key.");
  }
}
