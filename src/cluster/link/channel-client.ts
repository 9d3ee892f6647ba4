import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { NodeUnavailableError } from "../../errors.ts";
import { FrameKind, FrameReader, frameOf } from "./frames.ts";
import { LinkError } from "./link-error.ts";
import { decodeMessage, encodeBriefly } from "./messages.ts";
import { ENDLESS } from "./protocol.ts";

/** How long an answer may take. */
const ANSWER_MS = 10_000;
const OPEN_MS = 5000;
const MOST_HEAD_BYTES = 16_384;

/** The connection ended before the answer came. The request can be sent again in another way. */
export class ChannelLost extends Error {}

export interface ChannelOptions {
  readonly host: string;
  readonly port: number;
  readonly isEncrypted: boolean;
  /** Certificates of authorities, in PEM. Default: those of the system. */
  readonly authority?: string | undefined;
  /** The first line and the headers of a signed request, without the blank line. */
  readonly request: string;
  /** Signs the frames. */
  readonly key: string;
}

interface Pending {
  readonly sentMs: number;
  resolve(answer: unknown): void;
  reject(error: Error): void;
}

/** A connection to another node that stays open, for short messages: the head of a request costs more than they do. */
export class ChannelClient {
  readonly #socket: Socket;
  readonly #key: string;
  readonly #pending = new Map<number, Pending>();
  readonly #timer: Timer;
  #sent = 0;
  #isOpen = true;

  private constructor(socket: Socket, key: string) {
    this.#socket = socket;
    this.#key = key;
    this.#timer = setInterval(() => this.#look(), 1000);
    this.#timer.unref();
  }

  /** Opens a channel. Undefined if the other node has none, or cannot be reached. */
  static async open(options: ChannelOptions): Promise<ChannelClient | undefined> {
    const { host, port, isEncrypted, authority, request, key } = options;
    const secure = { ...(authority !== undefined && { ca: authority }), ...(isIP(host) === 0 && { servername: host }) };
    const socket = isEncrypted ? connectTls({ host, port, ...secure }) : connect({ host, port });
    const { promise, resolve } = Promise.withResolvers<ChannelClient | undefined>();
    const timer = setTimeout(() => socket.destroy(), OPEN_MS);
    let head = Buffer.alloc(0);
    let channel: ChannelClient | undefined;
    const reader = new FrameReader(key);
    socket.setNoDelay(true);
    socket.once(isEncrypted ? "secureConnect" : "connect", () => {
      socket.write(`${request}content-length: ${ENDLESS}\r\n\r\n`);
    });
    socket.on("data", (part: Buffer) => {
      if (channel !== undefined) return channel.#receive(reader, part);
      head = Buffer.concat([head, part]);
      const end = head.indexOf("\r\n\r\n");
      if (end < 0 && head.length < MOST_HEAD_BYTES) return;
      if (end < 0 || !head.toString("latin1").startsWith("HTTP/1.1 200 ")) return void socket.destroy();
      channel = new ChannelClient(socket, key);
      clearTimeout(timer);
      resolve(channel);
      if (head.length > end + 4) channel.#receive(reader, head.subarray(end + 4));
    });
    // "close" follows.
    socket.on("error", () => undefined);
    socket.on("close", () => {
      clearTimeout(timer);
      channel?.close();
      resolve(undefined);
    });
    return await promise;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Sends a message to a path, and returns the answer. @throws (rejects) ChannelLost; NodeUnavailableError; LinkError */
  send(path: string, message: unknown): Promise<unknown> {
    if (!this.#isOpen) return Promise.reject(new ChannelLost());
    const number = ++this.#sent;
    const frame = frameOf(this.#key, { kind: FrameKind.REQUEST, number, body: encodeBriefly([path, message]) });
    return new Promise((resolve, reject) => {
      this.#pending.set(number, { sentMs: performance.now(), resolve, reject });
      this.#socket.write(frame);
    });
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    clearInterval(this.#timer);
    this.#socket.destroy();
    for (const { reject } of this.#pending.values()) reject(new ChannelLost());
    this.#pending.clear();
  }

  #receive(reader: FrameReader, part: Uint8Array): void {
    try {
      for (const { kind, number, body } of reader.read(part)) {
        const pending = this.#pending.get(number);
        if (pending === undefined || kind === FrameKind.REQUEST) continue;
        this.#pending.delete(number);
        const answer = decodeMessage(body);
        if (kind === FrameKind.ANSWER) pending.resolve(answer);
        else pending.reject(errorOf(answer as { code: string; message: string }));
      }
    } catch {
      // What follows a broken frame means nothing.
      this.close();
    }
  }

  #look(): void {
    const before = performance.now() - ANSWER_MS;
    // The first one has waited for the longest time.
    for (const { sentMs, reject } of this.#pending.values()) {
      if (sentMs > before) return;
      reject(new NodeUnavailableError(`the node at ${this.#socket.remoteAddress} does not answer in time`));
      this.close();
      return;
    }
  }
}

function errorOf({ code, message }: { code: string; message: string }): Error {
  return code === "ERR_PLASMID_NODE_UNAVAILABLE" ? new NodeUnavailableError(message) : new LinkError(code, message);
}
