import { createConnection, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { race } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { AbortedError, NodeUnavailableError, PlasmidError } from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import { connect } from "../../rpc/connect.ts";
import { decodeMessage, encodeMessage, MAX_MESSAGE_BYTES } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";
import { now, startTimeout, timeoutSignal } from "../../runtime/time/clock.ts";
import { LOGIN_REUSE_MS, PEER_REQUEST_TIMEOUT_MS, TUNNEL_CONNECT_TIMEOUT_MS, TUNNEL_RETRY_MS } from "../timeouts.ts";
import {
  ANSWER_HEADER,
  HELLO_PATH,
  INTRODUCTION,
  type LinkIdentity,
  loginKey,
  newNonce,
  proveHello,
  proveWelcome,
  SIGNATURE_HEADER,
  signAnswer,
  signaturesMatch,
  signRequest,
  TUNNEL_PATH,
  tunnelKey,
  type Welcome,
} from "./protocol.ts";
import { LOST, TunnelClient } from "./tunnel-client.ts";

const NO_BODY = new Uint8Array(0);

export interface LinkOptions extends LinkIdentity {
  /** The expected id of the remote node. Default: any node of the cluster. */
  readonly peer?: string | undefined;
  /** CA certificates for TLS, in PEM. Default: the system's. */
  readonly authority?: string | undefined;
}

export interface RequestOptions {
  /** Default: 10 s. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A serialized HTTP request, for callers that write to a socket themselves. */
export interface RequestText {
  readonly host: string;
  readonly port: number;
  /** The request line, the headers and a blank line. */
  readonly text: string;
}

interface ClientLogin {
  readonly id: string;
  readonly key: string;
  counter: number;
  usedMs: number;
}

/** Sends signed requests to one other node. Logs in on demand, and again after that node restarts. */
export class LinkClient implements Disposable {
  readonly #url: URL;
  readonly #options: LinkOptions;
  #login: ClientLogin | undefined;
  /** The login in progress, shared by concurrent requests. */
  #loggingIn: Promise<ClientLogin> | undefined;
  #tunnel: TunnelClient | undefined;
  #opening: Promise<void> | undefined;
  #isClosed = false;
  /** Earliest time for the next attempt to open a tunnel. */
  #nextTunnelMs = 0;

  /** `address`: `http://host:port` or `https://host:port`. */
  constructor(address: string, options: LinkOptions) {
    this.#url = new URL(address);
    this.#options = options;
  }

  get isEncrypted(): boolean {
    return this.#url.protocol === "https:";
  }

  /**
   * Sends a message as an HTTP request and returns the reply. Resends it if the other node has restarted.
   *
   * @throws (rejects) NodeUnavailableError; AbortedError; LinkError with the code of the other node's error.
   */
  async request(method: string, path: string, message?: unknown, options: RequestOptions = {}): Promise<unknown> {
    const body = encodeMessage(message);
    const limit = timeoutSignal(options.timeoutMs ?? PEER_REQUEST_TIMEOUT_MS);
    const signal = options.signal === undefined ? limit : AbortSignal.any([limit, options.signal]);
    return await this.#mapErrors(signal, options.signal, async () => {
      const { response, login, counter } = await this.#send(method, path, body, signal);
      const answer = await readAll(response);
      if (!response.ok) throw refusalOf(response, answer);
      if (!signaturesMatch(signAnswer(login.key, counter, answer), response.headers.get(ANSWER_HEADER)))
        throw new NodeUnavailableError(`the reply from ${this.#url.host} is not signed by that node`);
      return decodeMessage(answer);
    });
  }

  /**
   * Sends a message and returns the reply. All messages share one tunnel, which is opened on demand. If the other node
   * refuses or closes it, the message goes in a request of its own.
   *
   * @throws (rejects) as `request`
   */
  async send(path: string, message: unknown): Promise<unknown> {
    if (!this.#tunnel?.isOpen && !this.#isClosed && now() >= this.#nextTunnelMs) {
      this.#opening ??= this.#openTunnel().finally(() => {
        this.#opening = undefined;
      });
      await this.#opening;
    }
    const reply = this.#tunnel?.isOpen ? await this.#tunnel.send(path, message) : LOST;
    return reply === LOST ? await this.request("POST", path, message) : reply;
  }

  close(): void {
    this.#isClosed = true;
    this.#tunnel?.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Sends a request with no body and returns the response with its unread body. @throws (rejects) as `request` */
  async open(method: string, path: string, signal: AbortSignal): Promise<Response> {
    const { response } = await this.#mapErrors(signal, signal, () => this.#send(method, path, NO_BODY, signal));
    return response;
  }

  /** Returns the signature headers for one request with no body. @throws (rejects) NodeUnavailableError */
  async headers(method: string, path: string): Promise<Record<string, string>> {
    const login = await this.#ensureLogin();
    return this.#sign(login, method, this.#pathOf(path), NO_BODY).headers;
  }

  /** Returns a serialized, signed request with no body. @throws (rejects) NodeUnavailableError */
  async requestText(method: string, path: string): Promise<RequestText> {
    const headers = Object.entries(await this.headers(method, path)).map(([name, value]) => `${name}: ${value}\r\n`);
    const text = `${method} ${this.#pathOf(path)} HTTP/1.1\r\nhost: ${this.#url.host}\r\n${headers.join("")}\r\n`;
    return { ...this.#address, text };
  }

  /** @throws (rejects) NodeUnavailableError if the login fails */
  async #openTunnel(): Promise<void> {
    const hadLogin = this.#login !== undefined;
    const login = await this.#ensureLogin();
    try {
      this.#tunnel = await this.#connect(login);
      if (this.#isClosed) this.#tunnel.close();
    } catch (error) {
      if (hadLogin && error instanceof LinkError && error.code === "ERR_PLASMID_LINK") {
        // The other node has restarted, or the login has expired.
        this.#login = undefined;
        return await this.#openTunnel();
      }
      // Without a tunnel, messages are sent over HTTP, which reports any error.
      this.#nextTunnelMs = now() + TUNNEL_RETRY_MS;
    }
  }

  async #connect(login: ClientLogin): Promise<TunnelClient> {
    const { host } = this.#url;
    const signed = this.#sign(login, "POST", TUNNEL_PATH, NO_BODY);
    const headers = { host, ...signed.headers };
    const timeout = new AbortController();
    const timer = startTimeout(() => timeout.abort(), TUNNEL_CONNECT_TIMEOUT_MS);
    try {
      const connection = await connect({ path: TUNNEL_PATH, dial: () => this.#dial(), headers }, timeout.signal);
      return new TunnelClient(connection, tunnelKey(login.key, signed.counter), host);
    } finally {
      timer.cancel();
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

  /** Normalizes a path the way `fetch` does, so that the signature matches. */
  #pathOf(path: string): string {
    const { pathname, search } = new URL(path, this.#url);
    return pathname + search;
  }

  #sign(login: ClientLogin, method: string, path: string, body: Uint8Array) {
    const counter = ++login.counter;
    login.usedMs = now();
    const signature = signRequest(login.key, method, path, counter, body);
    return { counter, headers: { [SIGNATURE_HEADER]: `${this.#options.node} ${login.id} ${counter} ${signature}` } };
  }

  async #send(method: string, path: string, body: Uint8Array, signal: AbortSignal) {
    for (let isRetry = false; ; isRetry = true) {
      // If already aborted, do not start a login: nothing would await it, and its failure would crash the process.
      signal.throwIfAborted();
      const login = await race(this.#ensureLogin(), { signal });
      const { counter, headers } = this.#sign(login, method, this.#pathOf(path), body);
      const response = await this.#fetch(method, path, body, headers, signal);
      if (response.status !== 401 || isRetry) return { response, login, counter };
      await response.body?.cancel();
      if (this.#login === login) this.#login = undefined;
    }
  }

  #fetch(method: string, path: string, body: Uint8Array, headers: Record<string, string>, signal: AbortSignal) {
    const { authority } = this.#options;
    return fetch(new URL(path, this.#url), {
      method,
      headers,
      signal,
      redirect: "error",
      // Only downloads keep their connections alive. Messages normally use the tunnel.
      keepalive: method === "GET",
      // Cluster traffic ignores proxy settings, as the core's download threads do.
      proxy: false,
      // Refuse to decompress: a small compressed reply could expand beyond the message size limit.
      decompress: false,
      ...(body.length > 0 && { body: body as Uint8Array<ArrayBuffer> }),
      ...(authority !== undefined && { tls: { ca: authority } }),
    });
  }

  /** Runs `work`, and maps network errors and aborts to Plasmid errors. `own` is the caller's signal. */
  async #mapErrors<T>(signal: AbortSignal, own: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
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

  /** Returns the current login, or logs in. */
  async #ensureLogin(): Promise<ClientLogin> {
    if (this.#login !== undefined && now() - this.#login.usedMs < LOGIN_REUSE_MS) return this.#login;
    this.#loggingIn ??= this.#hello().finally(() => {
      this.#loggingIn = undefined;
    });
    return await this.#loggingIn;
  }

  #hello(): Promise<ClientLogin> {
    const { node, secret, peer } = this.#options;
    const signal = timeoutSignal(timeouts.loginMs);
    return this.#mapErrors(signal, undefined, async () => {
      const hello = { ...INTRODUCTION, node, nonce: newNonce() };
      const body = encodeMessage({ ...hello, proof: proveHello(secret, hello) });
      const response = await this.#fetch("POST", HELLO_PATH, body, {}, signal);
      const answer = await readAll(response);
      const { host } = this.#url;
      if (!response.ok)
        throw new NodeUnavailableError(`the node at ${host} refuses: ${refusalOf(response, answer).message}`);
      const welcome = decodeMessage(answer) as Welcome;
      if (!signaturesMatch(proveWelcome(secret, hello, welcome), welcome.proof))
        throw new NodeUnavailableError(`the server at ${host} does not have the secret of this cluster`);
      if (peer !== undefined && welcome.node !== peer)
        throw new NodeUnavailableError(`node ${welcome.node} is at ${host}, not node ${peer}`);
      const key = loginKey(secret, hello, welcome);
      this.#login = { id: welcome.session, key, counter: 0, usedMs: now() };
      return this.#login;
    });
  }
}

/** Reads a body whose Content-Length is within the message size limit. */
async function readAll(response: Response): Promise<Uint8Array> {
  const length = Number(response.headers.get("content-length") ?? Number.NaN);
  if (length <= MAX_MESSAGE_BYTES) return await response.bytes();
  await response.body?.cancel();
  throw new NodeUnavailableError(`a node's reply exceeds ${MAX_MESSAGE_BYTES} bytes or has no Content-Length`);
}

/** Converts another node's error response to an error. */
function refusalOf({ status }: Response, body: Uint8Array): PlasmidError {
  // If the body is not JSON, the responder is not a Plasmid server.
  const error = attempt<{ code?: unknown; message?: unknown }>(() => JSON.parse(new TextDecoder().decode(body)).error);
  const { code, message = `the response has status ${status}` } = error ?? {};
  if (status === 503 || typeof code !== "string") return new NodeUnavailableError(String(message));
  return new LinkError(code, String(message));
}
