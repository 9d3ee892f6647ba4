import { NodeUnavailableError } from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { Connection } from "../../rpc/connection.ts";
import { decodeMessage, encodeToScratch } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";
import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { TUNNEL_POLL_MS, TUNNEL_REPLY_TIMEOUT_MS } from "../timeouts.ts";
import { type Frame, FrameKind, FrameReader, frameOf } from "./signed-frames.ts";

/** Replaces the reply if the tunnel has closed before it arrived. The message can be resent as an HTTP request. */
export const LOST: unique symbol = Symbol("lost");

interface Pending {
  readonly sentMs: number;
  resolve(reply: unknown): void;
  reject(error: Error): void;
}

/** A persistent connection to another node. With one HTTP request each, headers would dominate short messages. */
export class TunnelClient {
  readonly #connection: Connection;
  readonly #key: string;
  readonly #pending = new Map<number, Pending>();
  readonly #timer: Timeout;
  #sent = 0;
  #repliedMs = now();
  #isOpen = true;

  /** `key` signs the frames. `host` names the peer in errors. */
  constructor(connection: Connection, key: string, host: string) {
    this.#connection = connection;
    this.#key = key;
    this.#timer = startInterval(() => this.#checkTimeout(host), TUNNEL_POLL_MS).unref();
    const reader = new FrameReader(key);
    connection.read(chunk => {
      for (const frame of reader.read(chunk)) this.#receive(frame);
    });
    void connection.closed.then(() => this.close());
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Sends a message to a path and returns the reply, or `LOST`. @throws (rejects) NodeUnavailableError; LinkError */
  send(path: string, message: unknown): Promise<unknown> {
    if (!this.#isOpen) return Promise.resolve(LOST);
    const number = ++this.#sent;
    const frame = frameOf(this.#key, { kind: FrameKind.REQUEST, number, body: encodeToScratch([path, message]) });
    return new Promise((resolve, reject) => {
      this.#pending.set(number, { sentMs: now(), resolve, reject });
      this.#connection.write(frame);
    });
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#timer.cancel();
    this.#connection.close();
    for (const { resolve } of this.#pending.values()) resolve(LOST);
    this.#pending.clear();
  }

  #receive({ kind, number, body }: Frame): void {
    const pending = this.#pending.get(number);
    if (pending === undefined || kind === FrameKind.REQUEST) return;
    const reply = decodeMessage(body);
    this.#pending.delete(number);
    this.#repliedMs = now();
    if (kind === FrameKind.ANSWER) pending.resolve(reply);
    else pending.reject(errorOf(reply as { code: string; message: string }));
  }

  #checkTimeout(host: string): void {
    const [oldest] = this.#pending.values();
    if (oldest === undefined && now() - this.#repliedMs >= timeouts.idleLinkMs) this.close();
    if (oldest === undefined || now() - oldest.sentMs < TUNNEL_REPLY_TIMEOUT_MS) return;
    oldest.reject(new NodeUnavailableError(`the node at ${host} does not answer in time`));
    this.close();
  }
}

function errorOf({ code, message }: { code: string; message: string }): Error {
  return code === "ERR_PLASMID_NODE_UNAVAILABLE" ? new NodeUnavailableError(message) : new LinkError(code, message);
}
