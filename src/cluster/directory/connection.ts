import { RedisClient } from "bun";
import { now } from "../../base/clock.ts";
import { DirectoryUnavailableError, InvalidArgumentError } from "../../base/errors.ts";
import { hidePassword } from "../../base/hide-password.ts";
import { race } from "../../base/race.ts";
import { DIRECTORY_REPLY_GRACE_MS, DIRECTORY_REPLY_TIMEOUT_MS } from "../timeouts.ts";
import { directoryError, replyCode } from "./failure.ts";

/** Where the directory is, and how to reach it. */
export interface DirectoryAddress {
  /** `redis://user:password@host:port/database`, `rediss://` for TLS, or `redis+unix:///path`. */
  readonly url: string;
  /** The certificates for TLS. Default: those of the system. */
  readonly tls?: Bun.TLSOptions | undefined;
}

/** The address without user, password and parameters, for messages. */
function placeOf(url: string): string {
  if (!URL.canParse(url)) throw new TypeError("not a URL");
  const hidden = hidePassword(url);
  const { host, pathname } = URL.parse(hidden) ?? { host: hidden };
  return host || pathname!;
}

/**
 * One connection to the directory. It ends at the first failure, and its owner opens another: a client of Bun that reconnects by itself
 * receives no messages of its subscriptions any more.
 */
export class Connection {
  readonly #client: RedisClient;
  readonly #place: string;
  /** Resolves when the connection has ended. */
  readonly ended: Promise<void>;

  private constructor({ url, tls }: DirectoryAddress, idleTimeout: number) {
    try {
      this.#place = placeOf(url);
      this.#client = new RedisClient(url, {
        connectionTimeout: DIRECTORY_REPLY_TIMEOUT_MS,
        autoReconnect: false,
        maxRetries: 0,
        idleTimeout,
        ...(tls !== undefined && { tls }),
      });
    } catch {
      // The original error may have the URL in it, with the password.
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
   * Connects. With `idleMs`, the connection ends when the server has sent nothing for so long.
   *
   * @throws DirectoryUnavailableError; InvalidArgumentError if the URL is not valid
   */
  static async open(address: DirectoryAddress, idleMs = 0): Promise<Connection> {
    const connection = new Connection(address, idleMs);
    try {
      // Bun tells the reason of a refused login to a command that waits for the connection, but not to connect().
      await connection.#inTime(connection.#client.send("PING", []), DIRECTORY_REPLY_TIMEOUT_MS);
    } catch (error) {
      connection.close();
      throw directoryError(error, connection.#place);
    }
    return connection;
  }

  get isOpen(): boolean {
    return this.#client.connected;
  }

  /**
   * Runs a script that the server knows by its digest, or else gets now.
   *
   * @throws DirectoryUnavailableError
   */
  async run(
    script: Script,
    keys: readonly string[],
    args: readonly string[],
    timeoutMs = DIRECTORY_REPLY_TIMEOUT_MS,
  ): Promise<unknown> {
    // Bun's client would connect again for a command.
    if (!this.isOpen)
      throw new DirectoryUnavailableError(`the connection to the directory at ${this.#place} has ended`);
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
      return await this.#inTime(send(), timeoutMs);
    } catch (error) {
      // After a failover, the address may lead to the new primary.
      if (replyCode(error) === "READONLY") this.close();
      throw directoryError(error, this.#place);
    }
  }

  /** Calls the listener for each message. The connection can do nothing else from now on. @throws DirectoryUnavailableError */
  async subscribe(channel: string, listener: (message: string) => void): Promise<void> {
    try {
      await this.#inTime(this.#client.subscribe(channel, listener), DIRECTORY_REPLY_TIMEOUT_MS);
    } catch (error) {
      throw directoryError(error, this.#place);
    }
  }

  close(): void {
    this.#client.close();
  }

  /** @throws DirectoryUnavailableError if there is no reply in time */
  async #inTime<T>(reply: Promise<T>, timeoutMs: number): Promise<T> {
    const fail = () => {
      throw new DirectoryUnavailableError(`the directory at ${this.#place} does not reply`);
    };
    const due = now() + timeoutMs;
    // If this process was busy, the reply may have arrived but not been read yet.
    const onTimeout = () =>
      now() - due < DIRECTORY_REPLY_GRACE_MS
        ? fail()
        : race(reply, { timeoutMs: DIRECTORY_REPLY_GRACE_MS, onTimeout: fail });
    return await race(reply, { timeoutMs, onTimeout });
  }
}

/** A Lua script, which the server runs without interruption. */
export class Script {
  readonly digest: string;

  constructor(readonly text: string) {
    this.digest = new Bun.CryptoHasher("sha1").update(text).digest("hex");
  }
}
