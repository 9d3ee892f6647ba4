import { RedisClient } from "bun";
import { race } from "../../base/async/race.ts";
import { DirectoryUnavailableError } from "../../base/errors.ts";
import { now } from "../../runtime/time/clock.ts";
import { DIRECTORY_REPLY_GRACE_MS, DIRECTORY_REPLY_TIMEOUT_MS } from "../timeouts.ts";
import { ConnectionError, replyError, replyText, socketFault } from "./failure.ts";
import { type Endpoint, formatEndpoint, type Server } from "./url.ts";

/** A server at one of its addresses. */
export interface Target {
  readonly server: Server;
  /** Has an IP address instead of the server's host name. */
  readonly endpoint: Endpoint;
  /** Certificates in PEM, and the name that the server's must have. Set if the connection is encrypted. */
  readonly tls?: { ca?: string; cert?: string; key?: string; serverName?: string } | undefined;
  /** The prefix of the cluster's keys, for messages about ACL rules. */
  readonly prefix: string;
}

/**
 * A connection to the cluster directory. It closes on the first failure and its owner opens a new one, because Bun's
 * client loses its subscriptions when it reconnects automatically.
 */
export class Connection {
  readonly #client: RedisClient;
  readonly #server: Server;
  readonly #prefix: string;
  readonly #ended = Promise.withResolvers<void>();
  /** The scripts whose source this connection has sent. */
  readonly #sent = new Set<Script>();
  #isClosed = false;
  /** Resolves when the connection has closed. */
  readonly ended = this.#ended.promise;
  /** Called when the server turns out to have become a replica. */
  onDemoted: () => void = () => {};

  /** If `idleMs` is set, the connection closes after that long without data from the server. */
  constructor({ server, endpoint, tls, prefix }: Target, idleMs = 0) {
    this.#server = server;
    this.#prefix = prefix;
    const url =
      endpoint.port === undefined
        ? `redis+unix://${server.credentials}localhost${endpoint.host}`
        : `${server.isEncrypted ? "rediss" : "redis"}://${server.credentials}${formatEndpoint(endpoint)}`;
    this.#client = new RedisClient(url, {
      connectionTimeout: 0,
      autoReconnect: false,
      maxRetries: 0,
      idleTimeout: idleMs,
      // Bun refuses an empty object.
      ...(tls !== undefined && Object.keys(tls).length > 0 && { tls }),
    });
    this.#client.onclose = () => this.#ended.resolve();
  }

  /** Connects, logs in, checks the server's role and selects the database. @throws DirectoryUnavailableError */
  async connect(): Promise<void> {
    const server = this.#server;
    try {
      // Bun reports why a login failed only to a queued command. Unlike ROLE, HELLO needs no ACL right.
      const hello = await this.#withTimeout(this.#client.send("HELLO", ["3"]), DIRECTORY_REPLY_TIMEOUT_MS);
      const { mode, role } = Object(hello) as { mode?: string; role?: string };
      if ((mode === "sentinel") !== (server.role === "sentinel"))
        throw new ConnectionError(server, mode === "sentinel" ? "sentinel" : "notSentinel");
      if (role === "replica") throw replyError(server, "READONLY");
      if (server.database === 0) return;
      // A cluster fails only at the first key that it cannot serve, but Valkey's would blame the database first.
      if (mode === "cluster") throw new ConnectionError(server, "cluster");
      await this.command(["SELECT", String(server.database)]);
    } catch (error) {
      this.#client.close();
      this.#ended.resolve();
      const text = replyText(error);
      throw text === undefined ? this.#connectionError(error) : replyError(server, text);
    }
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.#client.connected;
  }

  /** Whether `close` was called. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Runs a script. Its first run on a connection sends the source: trying the digest first would take a second round
   * trip, in which later commands could overtake it.
   *
   * @throws DirectoryUnavailableError
   */
  run(
    script: Script,
    keys: readonly string[],
    args: readonly string[],
    timeoutMs = DIRECTORY_REPLY_TIMEOUT_MS,
  ): Promise<unknown> {
    const rest = [String(keys.length), ...keys, ...args];
    const send = async () => {
      try {
        if (this.#sent.has(script)) return await this.#client.send("EVALSHA", [script.digest, ...rest]);
      } catch (error) {
        if (!replyText(error)?.startsWith("NOSCRIPT") || !this.isOpen) throw error;
        // The server's script cache was flushed.
        this.#sent.clear();
      }
      this.#sent.add(script);
      return await this.#client.send("EVAL", [script.text, ...rest]);
    };
    return this.#request(send, timeoutMs, script.text);
  }

  /**
   * Runs a command, whose name is the first of `args`. Concurrent commands are pipelined in call order. Replies are
   * those of RESP3, with maps as objects. For a blocking command, `timeoutMs` must include the time that it may block.
   * A timeout leaves the connection open, and the command may still take effect.
   *
   * @throws DirectoryUnavailableError, which is a `ReplyError` if the server refused the command
   */
  command(args: readonly string[], timeoutMs = DIRECTORY_REPLY_TIMEOUT_MS): Promise<unknown> {
    return this.#request(() => this.#client.send(args[0]!, args.slice(1)), timeoutMs);
  }

  /** Subscribes to a Pub/Sub topic. The connection cannot run commands afterwards. @throws DirectoryUnavailableError */
  async subscribe(topic: string, listener: (message: string) => void): Promise<void> {
    await this.#request(() => this.#client.subscribe(topic, listener), DIRECTORY_REPLY_TIMEOUT_MS);
  }

  close(): void {
    this.#isClosed = true;
    this.#client.close();
    this.#ended.resolve();
  }

  async #request(send: () => Promise<unknown>, timeoutMs: number, script?: string): Promise<unknown> {
    // Fail here if the connection is closed: sending a command would make Bun's client reconnect.
    if (!this.isOpen) throw this.#endedError();
    try {
      return await this.#withTimeout(send(), timeoutMs);
    } catch (error) {
      const text = replyText(error);
      if (text === undefined) throw this.#connectionError(error);
      const failure = replyError(this.#server, text, { prefix: this.#prefix, script });
      // The server has become a replica. Close, so that the next connection can reach the new primary.
      if (failure.reply === "READONLY" || failure.reply === "MASTERDOWN") {
        this.close();
        this.onDemoted();
      }
      throw failure;
    }
  }

  /** Converts an error that is no reply. The result has no `cause`, which might contain the URL with its password. */
  #connectionError(error: unknown): DirectoryUnavailableError {
    if (error instanceof DirectoryUnavailableError) return error;
    return this.#isClosed ? this.#endedError() : new ConnectionError(this.#server, socketFault(error) ?? "closed");
  }

  #endedError(): DirectoryUnavailableError {
    return new DirectoryUnavailableError(`the connection to ${this.#server.label} has ended`);
  }

  /** Awaits a reply from the directory. @throws DirectoryUnavailableError after `timeoutMs` */
  async #withTimeout<T>(reply: Promise<T>, timeoutMs: number): Promise<T> {
    return await awaitReply(reply, timeoutMs, () => {
      throw new ConnectionError(this.#server, "silent");
    });
  }
}

/** Waits for a server's reply, with extra time if the timer is late: this process was busy, and may not have read it yet. */
export function awaitReply<T>(reply: Promise<T>, timeoutMs: number, onSilence: () => T): Promise<T> {
  const due = now() + timeoutMs;
  const onTimeout = () =>
    now() - due < DIRECTORY_REPLY_GRACE_MS
      ? onSilence()
      : race(reply, { timeoutMs: DIRECTORY_REPLY_GRACE_MS, onTimeout: onSilence });
  return race(reply, { timeoutMs, onTimeout });
}

/** A Lua script, which the server runs atomically. */
export class Script {
  readonly digest: string;

  constructor(readonly text: string) {
    this.digest = new Bun.CryptoHasher("sha1").update(text).digest("hex");
  }
}
