import { chmodSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { createSecureContext } from "node:tls";
import { routeUpgrades } from "../rpc/accept.ts";
import { directoryOf } from "../store/admin/directory.ts";
import { postponeBody } from "./http/body.ts";
import { type Guard, hostsOf } from "./http/guard.ts";
import { IdleWatch } from "./http/idle-watch.ts";
import { Tokens } from "./http/tokens.ts";
import type { ServeSettings } from "./settings/resolve.ts";
import { OccupiedError, SettingsError } from "./settings/settings-error.ts";

/** A socket on which the server listens. */
export interface Listener {
  /** For people: `unix:/path`, or a URL. */
  readonly address: string;
  /** Reads its files again, and takes other names. @throws (rejects) SettingsError; the old files and names then stay */
  reload(allowHost: readonly string[]): Promise<void>;
  /** Ends all connections, and removes the file of the socket. */
  close(): void;
}

type Handle = (guard: Guard) => RequestListener;

const LOOPBACK = /^(localhost|127\.\d+\.\d+\.\d+|::1)$/;
const MOST_HEADER_BYTES = 16_384;

/** Listens on the Unix socket. Only this user can connect. @throws SettingsError if a living server has it, or the path is another file */
export async function listenOnSocket(settings: ServeSettings, handle: Handle): Promise<Listener> {
  const { socket, directory } = settings;
  const path = socket ?? join(directoryOf({ directory }), "serve.sock");
  if (Buffer.byteLength(path) > 107)
    throw new SettingsError(`the path of the socket ${path} is too long: at most 107 bytes`);
  const existing = lstatSync(path, { throwIfNoEntry: false });
  if (existing !== undefined) {
    if (!existing.isSocket()) throw new SettingsError(`${path} exists and is no socket: give another --socket`);
    if (await answers(path)) throw new OccupiedError(`another program listens on ${path}: give another --socket`);
    rmSync(path);
  }
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const server = createServer({ maxHeaderSize: MOST_HEADER_BYTES }, handle({}));
  // Tools such as socat end their side behind the request. Only on TCP does that look like a client that has gone.
  Object.assign(server, { httpAllowHalfOpen: true });
  const before = process.umask(0o177);
  try {
    await listening(server, () => server.listen(path), path);
  } finally {
    process.umask(before);
  }
  chmodSync(path, 0o600);
  const end = limit(server, settings);
  const close = () => {
    end();
    rmSync(path, { force: true });
  };
  return { address: `unix:${path}`, reload: async () => {}, close };
}

/** Listens on TCP. @throws SettingsError without a token file, and beyond this machine without TLS */
export async function listenOnTcp(settings: ServeSettings & { listen: string }, handle: Handle): Promise<Listener> {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d+)$/.exec(settings.listen);
  if (match === null) throw new SettingsError(`listen is "${settings.listen}": give HOST:PORT, such as 127.0.0.1:8080`);
  const host = match[1] ?? (match[2] || "127.0.0.1");
  const { tlsCert, tlsKey, tokenFile, insecure, allowHost } = settings;
  if (!LOOPBACK.test(host) && tlsCert === undefined && !insecure) {
    throw new SettingsError(`other machines can read what ${host} sends: give --tls-cert and --tls-key, or --insecure`);
  }
  const advertised = settings.advertise === undefined ? [] : [new URL(`http://${settings.advertise}`).hostname];
  const hosts = (allowed: readonly string[]) => hostsOf(host, [...allowed, ...advertised]);
  const guard: Guard = { tokens: new Tokens(tokenFile!), hosts: hosts(allowHost) };
  const options = { maxHeaderSize: MOST_HEADER_BYTES };
  const read = () => (tlsCert === undefined ? undefined : certificateOf(tlsCert, tlsKey!));
  const open = async (port: number, certificate = read()) => {
    const server =
      certificate === undefined
        ? createServer(options, handle(guard))
        : (createTlsServer({ ...options, ...certificate }, handle(guard)) as unknown as Server);
    await listening(server, () => server.listen(port, host), settings.listen);
    return { server, certificate, end: limit(server, settings) };
  };
  let current = await open(Number(match[3]));
  /** How to end the servers that finish requests with an old certificate. */
  const old = new Set<() => void>();
  const { port } = current.server.address() as { port: number };
  const address = `${tlsCert === undefined ? "http" : "https"}://${host.includes(":") ? `[${host}]` : host}:${port}`;
  const reload = async (allowed: readonly string[]) => {
    const tokens = new Tokens(tokenFile!);
    const certificate = read();
    Object.assign(guard, { tokens, hosts: hosts(allowed) });
    const { server, end } = current;
    if (certificate === undefined || (server.listening && isSame(certificate, current.certificate!))) return;
    // Bun cannot give a listening server another certificate, so another one takes its place.
    old.add(end);
    server.once("close", () => {
      end();
      old.delete(end);
    });
    server.close();
    current = await open(port, certificate);
  };
  const close = () => {
    for (const end of [...old, current.end]) end();
  };
  return { address, reload, close };
}

/** The share of the free descriptors that the connections of all listeners may take. Stores and workers need the others. */
const DESCRIPTOR_SHARE = 0.8;

/** Without a free descriptor, the event loop tries to accept a connection again and again, and new clients wait. */
function mostConnections(listeners: number): number {
  const limit = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity;
  return Math.ceil(((Number(limit) - readdirSync("/proc/self/fd").length) * DESCRIPTOR_SHARE) / listeners);
}

/** Sets the limits of a server that listens. Returns a function that ends it with all of its connections. */
function limit(server: Server, { maxConnections, idleTimeout, listen }: ServeSettings): () => void {
  server.maxConnections = Math.min(maxConnections, mostConnections(listen === undefined ? 1 : 2));
  // Otherwise Bun closes connections 5 s after their last request. It closes those without a request after 12 s in any case.
  server.keepAliveTimeout = idleTimeout * 1000;
  const idle = new IdleWatch(server, idleTimeout);
  routeUpgrades(server);
  server.on("checkContinue", (request, response) => {
    postponeBody(request, response);
    server.emit("request", request, response);
  });
  return () => {
    idle.stop();
    server.close();
    server.closeAllConnections?.();
  };
}

interface Certificate {
  cert: Buffer;
  key: Buffer;
}

function isSame(a: Certificate, b: Certificate): boolean {
  return a.cert.equals(b.cert) && a.key.equals(b.key);
}

/** @throws SettingsError if a file is missing, or they do not belong together */
function certificateOf(cert: string, key: string): Certificate {
  let certificate: Certificate;
  try {
    certificate = { cert: readFileSync(cert), key: readFileSync(key) };
  } catch (error) {
    throw new SettingsError(`the certificate cannot be read: ${(error as Error).message}`);
  }
  try {
    createSecureContext(certificate);
    return certificate;
  } catch (error) {
    const isPair = (error as NodeJS.ErrnoException).code !== "ERR_OSSL_X509_KEY_VALUES_MISMATCH";
    throw new SettingsError(
      isPair ? `${cert} and ${key} are no certificate and key in PEM` : `${key} is not the key of ${cert}`,
    );
  }
}

function listening(server: Server, listen: () => void, where: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", (error: NodeJS.ErrnoException) => {
      const isTaken = error.code === "EADDRINUSE";
      const what = `cannot listen on ${where}: ${isTaken ? "another program listens there" : error.message}`;
      reject(isTaken ? new OccupiedError(what) : new SettingsError(what));
    });
    server.once("listening", resolve);
    listen();
  });
}

/** Whether a program accepts connections on a Unix socket. A killed server leaves its file. */
function answers(path: string): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(path);
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}
