/** Each slow consumer. They use Unix sockets, because TCP on loopback buffers megabytes. */
import { execFileSync } from "node:child_process";
import { type EventEmitter, once } from "node:events";
import * as fs from "node:fs";
import * as http from "node:http";
import * as http2 from "node:http2";
import * as https from "node:https";
import { createRequire } from "node:module";
import * as net from "node:net";
import type { Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setImmediate, setTimeout } from "node:timers/promises";
import * as tls from "node:tls";
import { Worker } from "node:worker_threads";
import { createGzip, gunzipSync } from "node:zlib";
import type { SlowAddon } from "../support/slow-addon.ts";
import { type Bytes, compare, KiB, until, VIEW_BYTES } from "./scene.ts";

/** One transmission, whose receiver does not read before `receive`. */
export interface Sink {
  send(view: Bytes): void;
  /** Resolves when the transmission has gone as far as it can. */
  stalled(): Promise<unknown>;
  /** Whether the sender has reported that it no longer needs the view. */
  isSent(): boolean;
  receive(): Promise<Uint8Array>;
}

/** `report` gets the errors that an application would see. */
export type Consumer = (report: (error: unknown) => void) => Promise<Sink>;

function lazy<T>(create: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= create());
}

/** The spec writes these files into the working directory. */
const credentials = () => ({ key: fs.readFileSync("key.pem"), cert: fs.readFileSync("certificate.pem") });
const clientContext = lazy(() => tls.createSecureContext({ ca: credentials().cert }));

let files = 0;

/** Returns the server, and a function that connects to it. */
async function listen<S extends net.Server>(server: S, isSecure: boolean, protocol = "http/1.1") {
  const path = `socket-${process.pid}-${files++}`;
  await once(server.listen(path), "listening");
  const secure = { path, servername: "localhost", ALPNProtocols: [protocol] };
  const connect = () => (isSecure ? tls.connect({ ...secure, secureContext: clientContext() }) : net.connect(path));
  return { server, connect };
}

/** Returns the bytes that arrived, also if the stream fails. */
async function drain(stream: Readable, report: (error: unknown) => void): Promise<Buffer> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of stream) chunks.push(chunk);
  } catch (error) {
    report(error);
  }
  return Buffer.concat(chunks);
}

type Sender = EventEmitter & { end(view: Bytes): unknown };

function streaming(sender: Sender, receiver: Readable, report: (error: unknown) => void): Sink {
  let isSent = false;
  for (const stream of [sender, receiver] as EventEmitter[]) stream.on("error", report);
  sender.on("finish", () => (isSent = true));
  receiver.pause();
  return {
    send: view => sender.end(view),
    stalled: () => setImmediate(),
    isSent: () => isSent,
    receive: () => drain(receiver, report),
  };
}

/** The client is a plain socket, because an HTTP client may read ahead. */
function http1(isSecure: boolean): Consumer {
  const listening = lazy(() => listen(isSecure ? https.createServer(credentials()) : http.createServer(), isSecure));
  return async report => {
    const { server, connect } = await listening();
    const client = connect();
    client.write("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    const [, response] = await once(server, "request");
    return {
      ...streaming(response, client, report),
      async receive() {
        const message = await drain(client, report);
        const start = message.indexOf("\r\n\r\n") + 4;
        const length = Number(/content-length: (\d+)/i.exec(message.toString("latin1", 0, start))![1]);
        if (message.length - start < length) report(new Error("the body is shorter than its Content-Length"));
        return message.subarray(start);
      },
    };
  };
}

/** The socket stays idle, while each stream waits for its flow control window. */
function h2(isSecure: boolean): Consumer {
  const options = { maxSessionMemory: 1000 };
  const connected = lazy(async () => {
    const created = isSecure ? http2.createSecureServer({ ...options, ...credentials() }) : http2.createServer(options);
    const { server, connect } = await listen(created, isSecure, "h2");
    const origin = `${isSecure ? "https" : "http"}://localhost`;
    return { server, session: http2.connect(origin, { ...options, createConnection: connect }) };
  });
  return async report => {
    const { server, session } = await connected();
    const request = session.request({ ":path": "/" });
    const [, response] = await once(server, "request");
    const sink = streaming(response, request, report);
    const ping = () => new Promise(resolve => session.ping(resolve));
    const hasStarted = () => request.readableLength > 0 || request.destroyed || sink.isSent();
    return { ...sink, stalled: () => until(hasStarted).then(ping) };
  };
}

const STUCK = Symbol("stuck");

/** A Writable never finishes if a chunk in its queue is detached, because it keeps counting the original length. */
function enqueue(stream: Writable, view: Bytes, report: (error: unknown) => void): void {
  stream.write(view, error => {
    if (error || stream.writableLength === 0) return;
    report(STUCK);
    stream.destroy();
  });
}

const EARLIER_WRITE = new Uint8Array(VIEW_BYTES);

/** `hold` makes the view wait in the Writable's queue. TLS would otherwise encrypt all of it at once. */
function socket(isSecure: boolean, hold?: "behind a write" | "corked"): Consumer {
  const listening = lazy(() => listen(isSecure ? tls.createServer(credentials()) : net.createServer(), isSecure));
  return async report => {
    const { server, connect } = await listening();
    const client = connect();
    const [accepted] = (await once(server, isSecure ? "secureConnection" : "connection")) as [Writable];
    const sink = streaming(accepted, client, report);
    if (hold === undefined) return sink;
    if (hold === "corked") accepted.cork();
    else accepted.write(EARLIER_WRITE);
    return {
      ...sink,
      send: view => enqueue(accepted, view, report),
      async receive() {
        accepted.end();
        return (await sink.receive()).subarray(hold === "corked" ? 0 : EARLIER_WRITE.length);
      },
    };
  };
}

/** Without compression, the output fills the stream's buffer long before the input ends. */
const gzip: Consumer = async report => {
  const stream = createGzip({ level: 0 });
  const sink = streaming(stream, stream, report);
  return {
    ...sink,
    stalled: () => until(() => stream.readableLength >= stream.readableHighWaterMark || !stream.writableLength),
    receive: async () => gunzipSync(await buffer(stream)),
  };
};

const idleFifos: string[] = [];

/** `write` has to close the descriptor, and to call `done`. */
function fifo(write: (fd: number, view: Bytes, done: (error?: unknown) => void) => void): Consumer {
  return async report => {
    if (idleFifos.length === 0) {
      idleFifos.push(...Array.from({ length: 40 }, () => `fifo-${process.pid}-${files++}`));
      execFileSync("mkfifo", idleFifos);
    }
    const path = idleFifos.pop()!;
    const reader = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    let isSent = false;
    return {
      send: view =>
        write(fs.openSync(path, "w"), view, error => {
          isSent = true;
          if (error) report(error);
        }),
      stalled: () => setImmediate(),
      isSent: () => isSent,
      // Reads on this thread, because the writes occupy the thread pool.
      async receive() {
        const chunks: Buffer[] = [];
        for (let length = -1; length !== 0;) {
          const chunk = Buffer.allocUnsafe(64 * KiB);
          try {
            length = fs.readSync(reader, chunk);
            chunks.push(chunk.subarray(0, length));
          } catch (error) {
            if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
            await setTimeout(1);
          }
        }
        await until(() => isSent);
        fs.closeSync(reader);
        idleFifos.push(path);
        return Buffer.concat(chunks);
      },
    };
  };
}

/** Holds each view until it is asked for a copy. It collects garbage, so that the memory can return. */
const HOLDING_WORKER = `
  const { parentPort } = require("node:worker_threads");
  const views = new Map();
  parentPort.on("message", ({ id, view }) => {
    const copy = views.get(id)?.slice();
    if (!views.delete(id)) views.set(id, view);
    parentPort.postMessage({ id, copy }, copy && [copy.buffer]);
    if (views.size === 0) setImmediate(() => (process.versions.bun ? Bun.gc(true) : gc()));
  });`;

const replies = new Map<number, (copy: Bytes) => void>();
const holder = lazy(() =>
  new Worker(HOLDING_WORKER, { eval: true }).on("message", ({ id, copy }) => replies.get(id)!(copy)),
);

function worker(transfers: boolean): Consumer {
  return async () => {
    const id = files++;
    const reply = () => new Promise<Bytes>(resolve => replies.set(id, resolve)).finally(() => replies.delete(id));
    const arrived = reply();
    return {
      send: view => holder().postMessage({ id, view }, transfers ? [view.buffer] : []),
      stalled: () => arrived,
      isSent: () => false,
      receive() {
        holder().postMessage({ id });
        return reply();
      },
    };
  };
}

const addon = lazy<SlowAddon>(() => createRequire(`${process.cwd()}/`)("./slow.node"));

/** Like sharp, it keeps the array's address and a reference to it. The runtime knows of no I/O. */
const native: Consumer = async () => {
  let finish: () => Uint8Array;
  return {
    send(view) {
      finish = addon().hold(view);
    },
    stalled: () => setImmediate(),
    isSent: () => false,
    receive: async () => finish(),
  };
};

export const CONSUMERS: Record<string, Consumer> = {
  "HTTP/1": http1(false),
  HTTPS: http1(true),
  "HTTP/2": h2(false),
  "HTTP/2 with TLS": h2(true),
  "a socket": socket(false),
  "a socket's queue": socket(false, "behind a write"),
  "a TLS socket's queue": socket(true, "corked"),
  gzip,
  "a file stream": fifo((fd, view, done) => {
    const stream = fs.createWriteStream("", { fd }).on("error", done).on("close", done);
    enqueue(stream, view, done);
    stream.end();
  }),
  "fs.write": fifo((fd, view, done) => {
    const { length } = view;
    fs.write(fd, view, (error, written) => {
      fs.closeSync(fd);
      done(error ?? (written < length && new Error("a partial write")));
    });
  }),
  "a Worker with the view": worker(true),
  "a Worker with a clone": worker(false),
  "native code": native,
};

export type Verdict = ReturnType<typeof compare> | "error" | "never finishes";

/** A sink, and the judgement of what it delivers. */
export class Transmission {
  #sink!: Sink;
  readonly #errors: unknown[] = [];

  static async open(consumer: Consumer): Promise<Transmission> {
    const transmission = new Transmission();
    transmission.#sink = await consumer(error => transmission.#errors.push(error));
    return transmission;
  }

  get sink(): Sink {
    return this.#sink;
  }

  /** An error excuses missing bytes, but never wrong ones. */
  async verdict(expected: Bytes): Promise<Verdict> {
    const result = compare(await this.#sink.receive(), expected);
    if (result !== "short" || this.#errors.length === 0) return result;
    return this.#errors[0] === STUCK ? "never finishes" : "error";
  }
}
