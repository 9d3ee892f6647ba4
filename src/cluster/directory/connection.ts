import { RedisClient } from "bun";
import { now } from "../../base/clock.ts";
import { DirectoryUnavailableError, InvalidArgumentError } from "../../base/errors.ts";
import { hidePassword } from "../../base/hide-password.ts";
import { race } from "../../base/race.ts";
import { DIRECTORY_REPLY_GRACE_MS, DIRECTORY_REPLY_TIMEOUT_MS } from "../timeouts.ts";
import { directoryError, replyCode } from "./failure.ts";

export interface DirectoryAddress {
  /** `redis://user:password@host:port/database`, `rediss://` for TLS, or `redis+unix:///path`. */
  readonly url: string;
  /** TLS options. Default: the system's root certificates. */
  readonly tls?: Bun.TLSOptions | undefined;
}

/** The address without credentials or query string, safe to show in messages. */
function displayAddress(url: string): string {
  if (!URL.canParse(url)) throw new TypeError("not a URL");
  const hidden = hidePassword(url);
  const { host, pathname } = URL.parse(hidden) ?? { host: hidden };
  return host || pathname!;
}

/**
 * A connection to the cluster directory. It closes on the first failure and its owner opens a new one, because Bun's
 * client loses its subscriptions when it reconnects automatically.
 */
export class Connection {
  readonly #client: RedisClient;
  readonly #displayAddress: string;
  /** Resolves when the connection has closed. */
  readonly ended: Promise<void>;

  private constructor({ url, tls }: DirectoryAddress, idleTimeout: number) {
    try {
      this.#displayAddress = displayAddress(url);
      this.#client = new RedisClient(url, {
        connectionTimeout: DIRECTORY_REPLY_TIMEOUT_MS,
        autoReconnect: false,
        maxRetries: 0,
        idleTimeout,
        ...(tls !== undefined && { tls }),
      });
    } catch {
      // Drop the original error: it may contain the URL, including the password.
      throw new InvalidArgumentError(
        "the URL of the directory is not valid",
        {},
        "Write redis://user:password@host:port.",
      );
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    this.ended = promise;
    this.#client.onclose = () => resolve();
  }

  /**
   * Connects. If `idleMs` is set, the connection closes after that long without data from the server.
   *
   * @throws DirectoryUnavailableError; InvalidArgumentError if the URL is not valid
   */
  static async open(address: DirectoryAddress, idleMs = 0): Promise<Connection> {
    const connection = new Connection(address, idleMs);
    try {
      // Connect by sending PING: Bun reports the reason for an authentication failure only to a queued command.
      await connection.#withTimeout(connection.#client.send("PING", []), DIRECTORY_REPLY_TIMEOUT_MS);
    } catch (error) {
      connection.close();
      throw directoryError(error, connection.#displayAddress);
    }
    return connection;
  }

  get isOpen(): boolean {
    return this.#client.connected;
  }

  /**
   * Runs a script by its digest, sending the source if the server has not cached it.
   *
   * @throws DirectoryUnavailableError
   */
  async run(
    script: Script,
    keys: readonly string[],
    args: readonly string[],
    timeoutMs = DIRECTORY_REPLY_TIMEOUT_MS,
  ): Promise<unknown> {
    // Fail here if the connection is closed: sending a command would make Bun's client reconnect.
    if (!this.isOpen)
      throw new DirectoryUnavailableError(`the connection to the directory at ${this.#displayAddress} has ended`);
    const rest = [String(keys.length), ...keys, ...args];
    const send = async () => {
      try {
        return await this.#client.send("EVALSHA", [script.digest, ...rest]);
      } catch (error) {
        if (replyCode(error) !== "NOSCRIPT") throw error;
        return await this.#client.send("EVAL", [script.text, ...rest]);
      }
    };
    try {
      return await this.#withTimeout(send(), timeoutMs);
    } catch (error) {
      // The server has become a replica. Close, so that the next connection can reach the new primary.
      if (replyCode(error) === "READONLY") this.close();
      throw directoryError(error, this.#displayAddress);
    }
  }

  /** Subscribes to a channel. The connection cannot run commands afterwards. @throws DirectoryUnavailableError */
  async subscribe(channel: string, listener: (message: string) => void): Promise<void> {
    try {
      await this.#withTimeout(this.#client.subscribe(channel, listener), DIRECTORY_REPLY_TIMEOUT_MS);
    } catch (error) {
      throw directoryError(error, this.#displayAddress);
    }
  }

  close(): void {
    this.#client.close();
  }

  /** Awaits a reply from the directory. @throws DirectoryUnavailableError after `timeoutMs` */
  async #withTimeout<T>(reply: Promise<T>, timeoutMs: number): Promise<T> {
    const fail = () => {
      throw new DirectoryUnavailableError(`the directory at ${this.#displayAddress} does not reply`);
    };
    const due = now() + timeoutMs;
    // A late timer means this process was busy and may not have read the reply yet, so allow some extra time.
    const onTimeout = () =>
      now() - due < DIRECTORY_REPLY_GRACE_MS
        ? fail()
        : race(reply, { timeoutMs: DIRECTORY_REPLY_GRACE_MS, onTimeout: fail });
    return await race(reply, { timeoutMs, onTimeout });
  }
}

/** A Lua script, which the server runs atomically. */
export class Script {
  readonly digest: string;

  constructor(readonly text: string) {
    this.digest = new Bun.CryptoHasher("sha1").update(text).digest("hex");
  }
}
