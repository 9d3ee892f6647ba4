import { createConnection, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { AbortedError, NodeUnavailableError, PlasmidError } from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import { connect } from "../../rpc/connect.ts";
import { decodeMessage, encodeMessage, MAX_MESSAGE_BYTES } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";
import { ChannelClient, ChannelLost } from "./channel-client.ts";
import { newNonce } from "./link-server.ts";
import {
  ANSWER_HEADER,
  areNeighbours,
  CHANNEL_PATH,
  channelKey,
  HELLO_PATH,
  isSame,
  type LinkIdentity,
  PROTOCOL_VERSION,
  proveHello,
  proveWelcome,
  SIGNATURE_HEADER,
  sessionKey,
  signAnswer,
  signRequest,
  type Welcome,
} from "./protocol.ts";

/** The default time for an answer. */
const ANSWER_MS = 10_000;
/** The server forgets a session after an hour without a request. */
const IDLE_MS = 1_800_000;
/** A node of an earlier release has no channels. */
const CHANNEL_PAUSE_MS = 1000;
const CHANNEL_CONNECT_TIMEOUT_MS = 5000;
const NO_BODY = new Uint8Array(0);

export interface LinkOptions extends LinkIdentity {
  /** The id of the node that must answer. Default: any node of the cluster. */
  readonly peer?: string | undefined;
  /** For TLS: the certificates of authorities, in PEM. Default: those of the system. */
  readonly authority?: string | undefined;
}

export interface RequestOptions {
  /** Default: 10 s. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A request for a program that speaks HTTP by itself. */
export interface RequestText {
  readonly host: string;
  readonly port: number;
  /** The first line, the headers and a blank line. */
  readonly text: string;
}

interface ClientSession {
  readonly id: string;
  readonly key: string;
  counter: number;
  usedMs: number;
}

/** Sends signed requests to one other node. It logs in by itself, and again when that node has restarted. */
export class LinkClient implements Disposable {
  readonly #url: URL;
  readonly #options: LinkOptions;
  #session: ClientSession | undefined;
  /** The login in progress, which all requests of the time share. */
  #login: Promise<ClientSession> | undefined;
  #channel: ChannelClient | undefined;
  #isOpening = false;
  #isClosed = false;
  /** When a channel may be tried again. */
  #nextChannelMs = 0;

  /** `address`: `http://host:port` or `https://host:port`. */
  constructor(address: string, options: LinkOptions) {
    this.#url = new URL(address);
    this.#options = options;
  }

  /** Whether the connection uses TLS. */
  get isEncrypted(): boolean {
    return this.#url.protocol === "https:";
  }

  /**
   * Sends a message, and returns the answer. If the other node has restarted, the message is sent again.
   *
   * @throws (rejects) NodeUnavailableError; AbortedError; LinkError with the code of the other node's error.
   */
  async request(method: string, path: string, message?: unknown, options: RequestOptions = {}): Promise<unknown> {
    const body = encodeMessage(message);
    const limit = AbortSignal.timeout(options.timeoutMs ?? ANSWER_MS);
    const signal = options.signal === undefined ? limit : AbortSignal.any([limit, options.signal]);
    return await this.#reach(signal, options.signal, async () => {
      const { response, session, counter } = await this.#send(method, path, body, signal);
      const answer = await readAll(response);
      if (!response.ok) throw refusalOf(response, answer);
      if (!isSame(signAnswer(session.key, counter, answer), response.headers.get(ANSWER_HEADER)))
        throw new NodeUnavailableError(`the answer of ${this.#url.host} is not signed by that node`);
      return decodeMessage(answer);
    });
  }

  /**
   * Sends a message by POST, and returns the answer. Most messages share a connection that stays open, because a request of their own costs
   * several times as much.
   *
   * @throws (rejects) as `request`
   */
  async send(path: string, message: unknown): Promise<unknown> {
    const channel = this.#channel;
    if (channel?.isOpen) {
      try {
        return await channel.send(path, message);
      } catch (error) {
        if (!(error instanceof ChannelLost)) throw error;
      }
    }
    const answer = await this.request("POST", path, message);
    void this.#openChannel();
    return answer;
  }

  /** Ends the connection for messages. */
  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Sends a request without a message, and returns the response with its unread body. @throws (rejects) as `request` */
  async open(method: string, path: string, signal: AbortSignal): Promise<Response> {
    return await this.#reach(signal, signal, async () => (await this.#send(method, path, NO_BODY, signal)).response);
  }

  /** The headers that sign one request without a message. @throws (rejects) NodeUnavailableError */
  async headers(method: string, path: string): Promise<Record<string, string>> {
    const session = await this.#open();
    return this.#sign(session, method, this.#pathOf(path), NO_BODY).headers;
  }

  /** A whole signed request without a message. @throws (rejects) NodeUnavailableError */
  async requestText(method: string, path: string): Promise<RequestText> {
    const headers = Object.entries(await this.headers(method, path)).map(([name, value]) => `${name}: ${value}\r\n`);
    const text = `${method} ${this.#pathOf(path)} HTTP/1.1\r\nhost: ${this.#url.host}\r\n${headers.join("")}\r\n`;
    return { ...this.#address, text };
  }

  async #openChannel(): Promise<void> {
    // Several first messages may have been on their way at once.
    if (this.#channel?.isOpen || this.#isOpening || this.#isClosed || performance.now() < this.#nextChannelMs) return;
    this.#isOpening = true;
    const timeout = new AbortController();
    let timer: Timer | undefined;
    try {
      const session = await this.#open();
      const { host } = this.#url;
      let key = "";
      const headers = () => {
        const signed = this.#sign(session, "POST", CHANNEL_PATH, NO_BODY);
        key = channelKey(session.key, signed.counter);
        return { host, ...signed.headers };
      };
      timer = setTimeout(() => timeout.abort(), CHANNEL_CONNECT_TIMEOUT_MS);
      const connection = await connect({ path: CHANNEL_PATH, dial: () => this.#dial(), headers }, timeout.signal);
      this.#channel = new ChannelClient(connection, key, host);
      if (this.#isClosed) this.#channel.close();
    } catch {
      // The next message is a request of its own, and says what is wrong.
    } finally {
      clearTimeout(timer);
      this.#isOpening = false;
      if (!this.#channel?.isOpen) this.#nextChannelMs = performance.now() + CHANNEL_PAUSE_MS;
    }
  }

  get #address(): { host: string; port: number } {
    const { hostname, port } = this.#url;
    return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) || (this.isEncrypted ? 443 : 80) };
  }

  #dial(): Socket {
    const { host, port } = this.#address;
    const { authority } = this.#options;
    const tls = { ...(authority !== undefined && { ca: authority }), ...(isIP(host) === 0 && { servername: host }) };
    return (this.isEncrypted ? connectTls({ host, port, ...tls }) : createConnection({ host, port })).setNoDelay(true);
  }

  /** The path as it is sent. */
  #pathOf(path: string): string {
    const { pathname, search } = new URL(path, this.#url);
    return pathname + search;
  }

  #sign(session: ClientSession, method: string, path: string, body: Uint8Array) {
    const counter = ++session.counter;
    session.usedMs = performance.now();
    const signature = signRequest(session.key, method, path, counter, body);
    return { counter, headers: { [SIGNATURE_HEADER]: `${this.#options.node} ${session.id} ${counter} ${signature}` } };
  }

  async #send(method: string, path: string, body: Uint8Array, signal: AbortSignal) {
    for (let isAgain = false; ; isAgain = true) {
      // A login that nobody waits for would fail unhandled, and end the process.
      signal.throwIfAborted();
      const session = await orAborted(this.#open(), signal);
      const { counter, headers } = this.#sign(session, method, this.#pathOf(path), body);
      const response = await this.#fetch(method, path, body, headers, signal);
      if (response.status !== 401 || isAgain) return { response, session, counter };
      await response.body?.cancel();
      if (this.#session === session) this.#session = undefined;
    }
  }

  #fetch(method: string, path: string, body: Uint8Array, headers: Record<string, string>, signal: AbortSignal) {
    const { authority } = this.#options;
    return fetch(new URL(path, this.#url), {
      method,
      headers,
      signal,
      redirect: "error",
      // The settings of a proxy are for other servers. The core's threads connect directly, too.
      proxy: false,
      // An answer that grows while it is read would not be bounded.
      decompress: false,
      ...(body.length > 0 && { body: body as Uint8Array<ArrayBuffer> }),
      ...(authority !== undefined && { tls: { ca: authority } }),
    });
  }

  /** Runs a part of a request, and names its failure. */
  async #reach<T>(signal: AbortSignal, own: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (own?.aborted) throw new AbortedError("the request to another node was aborted", { cause: own.reason });
      if (error instanceof PlasmidError) throw error;
      const { code } = error as { code?: unknown };
      const what = signal.aborted ? "does not answer in time" : `cannot be reached (${code ?? error})`;
      throw new NodeUnavailableError(`the node at ${this.#url.host} ${what}`, { cause: error });
    }
  }

  /** Returns the open session, or logs in. */
  async #open(): Promise<ClientSession> {
    if (this.#session !== undefined && performance.now() - this.#session.usedMs < IDLE_MS) return this.#session;
    this.#login ??= this.#hello().finally(() => {
      this.#login = undefined;
    });
    return await this.#login;
  }

  #hello(): Promise<ClientSession> {
    const { node, secret, peer, version = PROTOCOL_VERSION } = this.#options;
    const signal = AbortSignal.timeout(timeouts.loginMs);
    return this.#reach(signal, undefined, async () => {
      const hello = { version, node, nonce: newNonce() };
      const body = encodeMessage({ ...hello, proof: proveHello(secret, hello) });
      const response = await this.#fetch("POST", HELLO_PATH, body, {}, signal);
      const answer = await readAll(response);
      const { host } = this.#url;
      if (!response.ok)
        throw new NodeUnavailableError(`the node at ${host} refuses: ${refusalOf(response, answer).message}`);
      const welcome = decodeMessage(answer) as Welcome;
      if (!isSame(proveWelcome(secret, hello, welcome), welcome.proof))
        throw new NodeUnavailableError(`the server at ${host} does not have the secret of this cluster`);
      if (!areNeighbours(version, welcome.version))
        throw new NodeUnavailableError(
          `the node at ${host} speaks version ${welcome.version} of the protocol, not ${version}`,
        );
      if (peer !== undefined && welcome.node !== peer)
        throw new NodeUnavailableError(`node ${welcome.node} is at ${host}, not node ${peer}`);
      const key = sessionKey(secret, hello, welcome);
      this.#session = { id: welcome.session, key, counter: 0, usedMs: performance.now() };
      return this.#session;
    });
  }
}

/** Rejects when the signal is aborted, while `work` goes on for others. */
async function orAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>();
  const abort = () => reject(signal.reason);
  signal.addEventListener("abort", abort);
  try {
    return await Promise.race([work, promise]);
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/** Reads a body whose length the server has announced. */
async function readAll(response: Response): Promise<Uint8Array> {
  const length = Number(response.headers.get("content-length") ?? Number.NaN);
  if (length <= MAX_MESSAGE_BYTES) return await response.bytes();
  await response.body?.cancel();
  throw new NodeUnavailableError(`the answer of a node is longer than ${MAX_MESSAGE_BYTES} bytes, or has no length`);
}

/** The error of a response that the other node's server has made. */
function refusalOf({ status }: Response, body: Uint8Array): PlasmidError {
  let error: { code?: unknown; message?: unknown } = {};
  try {
    error = JSON.parse(new TextDecoder().decode(body)).error ?? {};
  } catch {
    // Another program answers.
  }
  const { code, message = `the status of the answer is ${status}` } = error;
  if (status === 503 || typeof code !== "string") return new NodeUnavailableError(String(message));
  return new LinkError(code, String(message));
}
