import { isIntegerIn } from "../../base/arguments.ts";
import { race } from "../../base/async/race.ts";
import { SLOW_SENTINEL_WAIT_MS } from "../timeouts.ts";
import type { Connection } from "./connection.ts";
import type { Dialer } from "./dialer.ts";
import { ConnectionError, mostTelling } from "./failure.ts";
import { formatEndpoint, type SentinelUrl, type Server } from "./url.ts";

/** The primary according to a sentinel. */
export interface Primary {
  readonly server: Server;
  /** The sentinels' configuration epoch, which each failover increases. */
  readonly epoch: number;
}

/** Asks Redis Sentinel for the current primary. */
export class Sentinels {
  readonly #url: SentinelUrl;
  readonly #dialer: Dialer;
  readonly #connections = new Map<Server, Promise<Connection>>();

  constructor(url: SentinelUrl, dialer: Dialer) {
    this.#url = url;
    this.#dialer = dialer;
  }

  /**
   * Asks all sentinels, and returns the newest answer. The first answer is not enough: a sentinel that missed a
   * failover names the old primary, which may not know yet that it was replaced.
   *
   * @throws DirectoryUnavailableError if none answers
   */
  async primary(): Promise<Primary> {
    const answers: Primary[] = [];
    const questions = this.#url.sentinels.map(async sentinel => answers.push(await this.#ask(sentinel)));
    await Promise.any(questions).catch((error: AggregateError) => Promise.reject(mostTelling(error.errors)));
    await race(Promise.allSettled(questions), { timeoutMs: SLOW_SENTINEL_WAIT_MS });
    return answers.reduce((newest, answer) => (answer.epoch > newest.epoch ? answer : newest));
  }

  /** Closes the connections. The next question opens new ones. */
  disconnect(): void {
    for (const [sentinel, opening] of this.#connections) this.#drop(sentinel, opening);
  }

  async #ask(sentinel: Server): Promise<Primary> {
    const { primaryName, primaryAccess } = this.#url;
    const opening = this.#connections.getOrInsertComputed(sentinel, () => this.#connect(sentinel));
    try {
      const connection = await opening;
      const state = Object(await connection.command(["SENTINEL", "MASTER", primaryName])) as Record<string, string>;
      // The sentinel that leads a failover reports the new epoch with the old address until all replicas follow.
      const [host, port] = state.flags?.includes("failover_in_progress")
        ? ((await connection.command(["SENTINEL", "GET-MASTER-ADDR-BY-NAME", primaryName])) as string[])
        : [state.ip, state.port];
      const endpoint = { host: host ?? "", port: Number(port) };
      if (!/^[\w.:-]+$/.test(endpoint.host) || !isIntegerIn(endpoint.port, 1, 65535))
        throw new ConnectionError(sentinel, "notRedis");
      const label = `the directory at ${formatEndpoint(endpoint)}`;
      const epoch = Number(state["config-epoch"]) || 0;
      return { server: { ...endpoint, ...primaryAccess, role: "primary", label }, epoch };
    } catch (error) {
      this.#drop(sentinel, opening);
      throw error;
    }
  }

  async #connect(sentinel: Server): Promise<Connection> {
    return await this.#dialer.dial(sentinel, await this.#dialer.resolve(sentinel));
  }

  #drop(sentinel: Server, opening: Promise<Connection>): void {
    if (this.#connections.get(sentinel) === opening) this.#connections.delete(sentinel);
    opening.then(connection => connection.close()).catch(() => {});
  }
}
