import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { ADDRESS_RETURN_MS, PRIMARY_POLL_MS } from "../timeouts.ts";
import type { Connection } from "./connection.ts";
import { Dialer, type DialerOptions } from "./dialer.ts";
import { type Primary, Sentinels } from "./sentinels.ts";
import { type Endpoint, formatEndpoint, parseDirectoryUrl } from "./url.ts";

export interface DirectoryAddress extends DialerOptions {
  /** `redis://user:password@host:port/database`, or another form that `parseDirectoryUrl` accepts. */
  readonly url: string;
}

/** The primary and its IP addresses. */
interface Location extends Primary {
  readonly endpoints: readonly Endpoint[];
}

/**
 * Opens connections to the directory's primary, and closes all of them when the sentinels or DNS name another one. A
 * replaced primary may stay up or fall silent, so that a blocked or subscribed connection would never notice.
 */
export class Connector {
  readonly #dialer: Dialer;
  readonly #source: Pick<Sentinels, "primary" | "disconnect">;
  /** The connections that are open or opening, with their addresses. */
  readonly #connections = new Map<Connection, Endpoint>();
  /** Where the open connections lead. */
  #current: (Primary & { readonly endpoint: Endpoint }) | undefined;
  /** The addresses that were recently left for another one, and when. */
  readonly #leftAt = new Map<string, number>();
  #opening = 0;
  #poll: Timeout | undefined;
  #isPolling = false;

  /** `prefix` is that of the cluster's keys. @throws InvalidArgumentError if the URL is not valid */
  constructor({ url, ...options }: DirectoryAddress, prefix: string) {
    const parsed = parseDirectoryUrl(url);
    this.#dialer = new Dialer(options, prefix);
    this.#source =
      "sentinels" in parsed
        ? new Sentinels(parsed, this.#dialer)
        : { primary: async () => ({ server: parsed.server, epoch: 0 }), disconnect: () => {} };
  }

  /**
   * Connects. If `idleMs` is set, the connection closes after that long without data from the server.
   *
   * @throws DirectoryUnavailableError
   */
  async open(idleMs = 0): Promise<Connection> {
    this.#opening++;
    this.#poll ??= startInterval(() => void this.#follow(), PRIMARY_POLL_MS);
    try {
      return await this.#dial(await this.#locate(), idleMs);
    } finally {
      this.#opening--;
      this.#stopIfUnused();
    }
  }

  /** Finds the primary. If the lookup fails or a sentinel is outdated, returns the address of a working connection. */
  async #locate(): Promise<Location> {
    try {
      const primary = await this.#source.primary();
      const found = { ...primary, endpoints: await this.#dialer.resolve(primary.server) };
      const known = this.#working();
      if (known === undefined || found.epoch > known.epoch) return found;
      if (found.epoch < known.epoch) return known;
      return this.#isRotation(found) ? { ...found, endpoints: [...found.endpoints, ...known.endpoints] } : found;
    } catch (error) {
      return this.#working() ?? Promise.reject(error);
    }
  }

  #working(): Location | undefined {
    if (this.#current === undefined || !this.#connections.keys().some(({ isOpen }) => isOpen)) return undefined;
    return { ...this.#current, endpoints: [this.#current.endpoint] };
  }

  /** Connects, preferably to the address in use, and closes the connections to any other. */
  async #dial({ server, epoch, endpoints }: Location, idleMs = 0): Promise<Connection> {
    const rank = (endpoint: Endpoint) => (isSame(endpoint, this.#current?.endpoint) ? 0 : 1);
    const ordered = endpoints.toSorted((a, b) => rank(a) - rank(b));
    const connection = await this.#dialer.dial(server, ordered, idleMs, (attempt, to) => this.#track(attempt, to));
    const endpoint = this.#connections.get(connection);
    // The connection has ended already, which its owner will notice.
    if (endpoint === undefined) return connection;
    const left = this.#current?.endpoint;
    if (left !== undefined && !isSame(left, endpoint)) this.#leftAt.set(formatEndpoint(left), now());
    this.#leftAt.delete(formatEndpoint(endpoint));
    this.#current = { server, epoch, endpoint };
    this.#closeWhere(other => !isSame(other, endpoint));
    return connection;
  }

  #track(connection: Connection, endpoint: Endpoint): void {
    this.#connections.set(connection, endpoint);
    connection.onDemoted = () => this.#closeWhere(other => isSame(other, endpoint));
    void connection.ended.then(() => {
      this.#connections.delete(connection);
      this.#stopIfUnused();
    });
  }

  #closeWhere(matches: (endpoint: Endpoint) => boolean): void {
    for (const [connection, endpoint] of this.#connections) if (matches(endpoint)) connection.close();
  }

  /** If the primary has moved, and works at its new address, closes the connections to the old one. */
  async #follow(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      const found = await this.#locate();
      const isListed = (used: Endpoint) => found.endpoints.some(endpoint => isSame(endpoint, used));
      if (!this.#connections.values().every(isListed)) (await this.#dial(found)).close();
    } catch {
      // The connections stay as they are, and the next poll tries again.
    } finally {
      this.#isPolling = false;
    }
  }

  /** Whether DNS has merely returned to an earlier answer, as it does for a load balancer with several addresses. */
  #isRotation({ endpoints }: Location): boolean {
    for (const [address, at] of this.#leftAt) if (now() - at > ADDRESS_RETURN_MS) this.#leftAt.delete(address);
    return endpoints.some(endpoint => this.#leftAt.has(formatEndpoint(endpoint)));
  }

  #stopIfUnused(): void {
    if (this.#opening > 0 || this.#connections.size > 0) return;
    this.#poll?.cancel();
    this.#poll = undefined;
    this.#source.disconnect();
  }
}

function isSame(a: Endpoint, b: Endpoint | undefined): boolean {
  return a.host === b?.host && a.port === b.port;
}
