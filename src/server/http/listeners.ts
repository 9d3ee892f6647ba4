import { chmodSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { createSecureContext } from "node:tls";
import { routeUpgrades } from "../../rpc/accept.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import type { ServeSettings } from "../settings/resolve.ts";
import { OccupiedError, SettingsError } from "../settings/settings-error.ts";
import { postponeBody } from "./body.ts";
import { closeRevoked, type Guard, hostsOf } from "./guard.ts";
import { watchIdle } from "./idle-watch.ts";
import { Tokens } from "./tokens.ts";

/** A socket on which the server listens. */
export interface Listener {
  /** Display form: `unix:/path` or a URL. */
  readonly address: string;
  /**
   * Reloads the tokens, certificate and allowed hosts. Returns the changes that need a restart.
   *
   * @throws (rejects) SettingsError, leaving the old ones in use
   */
  reload(allowHost: readonly string[]): Promise<string[]>;
  /** Closes all connections and removes the socket file. */
  close(): void;
}

type Handle = (guard: Guard) => RequestListener;

const LOOPBACK = /^(localhost|127\.\d+\.\d+\.\d+|::1)$/;
const MAX_HEADER_BYTES = 16_384;

/**
 * Listens on the Unix socket, which only this user can connect to.
 *
 * @throws SettingsError if another server is listening on it, or the path is not a socket
 */
export async function listenOnSocket(settings: ServeSettings, handle: Handle): Promise<Listener> {
  const { socket, directory } = settings;
  const path = socket ?? join(directoryOf({ directory }), "serve.sock");
  if (Buffer.byteLength(path) > 107)
    throw new SettingsError(`the path of the socket ${path} is too long: at most 107 bytes`);
  const existing = lstatSync(path, { throwIfNoEntry: false });
  if (existing !== undefined) {
    if (!existing.isSocket()) throw new SettingsError(`${path} exists and is not a socket: choose another --socket`);
    if (await isListening(path))
      throw new OccupiedError(`another process is listening on ${path}: choose another --socket`);
    rmSync(path);
  }
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const server = createServer({ maxHeaderSize: MAX_HEADER_BYTES }, handle({}));
  // Allow half-open connections, because tools such as socat close their sending side after the request.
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
  return { address: `unix:${path}`, reload: async () => [], close };
}

/** Listens on TCP. @throws SettingsError without a token file, or for a non-loopback address without TLS */
export async function listenOnTcp(settings: ServeSettings & { listen: string }, handle: Handle): Promise<Listener> {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d+)$/.exec(settings.listen);
  if (match === null)
    throw new SettingsError(`listen is "${settings.listen}": expected HOST:PORT, such as 127.0.0.1:8080 or [::1]:8080`);
  const host = match[1] ?? (match[2] || "127.0.0.1");
  const { tlsCert, tlsKey, tokenFile, insecure, allowHost } = settings;
  if (!LOOPBACK.test(host) && tlsCert === undefined && !insecure) {
    throw new SettingsError(`traffic on ${host} would be unencrypted: pass --tls-cert and --tls-key, or --insecure`);
  }
  const advertised = settings.advertise === undefined ? [] : [new URL(`http://${settings.advertise}`).hostname];
  const hosts = (allowed: readonly string[]) => hostsOf(host, [...allowed, ...advertised]);
  const guard: Guard = { tokens: new Tokens(tokenFile!), hosts: hosts(allowHost), granted: new Map() };
  const { nodeSecret } = guard.tokens!;
  const options = { maxHeaderSize: MAX_HEADER_BYTES };
  const read = () => (tlsCert === undefined ? undefined : certificateOf(tlsCert, tlsKey!));
  const open = async (port: number, certificate = read()) => {
    const server =
      certificate === undefined
        ? createServer(options, handle(guard))
        : (createTlsServer({ ...options, ...certificate }, handle(guard)) as unknown as Server);
    const listenOn = (host: string) => listening(server, () => server.listen(port, host), settings.listen);
    await listenOn(host).catch(error => {
      // [::] stands for all addresses of both families, so it also works on a kernel without IPv6.
      if (host === "::" && error.cause?.code === "EAFNOSUPPORT") return listenOn("0.0.0.0");
      throw error;
    });
    return { server, certificate, end: limit(server, settings) };
  };
  let current = await open(Number(match[3]));
  /** Functions that close the servers replaced by a certificate reload, which may still be finishing requests. */
  const old = new Set<() => void>();
  const { port } = current.server.address() as { port: number };
  const address = `${tlsCert === undefined ? "http" : "https"}://${host.includes(":") ? `[${host}]` : host}:${port}`;
  const reload = async (allowed: readonly string[]) => {
    const tokens = new Tokens(tokenFile!);
    const certificate = read();
    Object.assign(guard, { tokens, hosts: hosts(allowed) });
    closeRevoked(guard);
    const needRestart = settings.cluster !== undefined && tokens.nodeSecret !== nodeSecret ? ["node secret"] : [];
    const { server, end } = current;
    if (certificate === undefined || (server.listening && isSame(certificate, current.certificate!)))
      return needRestart;
    // Bun cannot change the certificate of a listening server, so replace the server.
    old.add(end);
    server.once("close", () => {
      end();
      old.delete(end);
    });
    server.close();
    current = await open(port, certificate);
    return needRestart;
  };
  const close = () => {
    for (const end of [...old, current.end]) end();
  };
  return { address, reload, close };
}

/** Fraction of the free file descriptors that connections may use. Stores and workers need the rest. */
const DESCRIPTOR_SHARE = 0.8;

/** Returns the connection limit per listener. Running out of descriptors would make the event loop spin on accept. */
function connectionLimit(listeners: number): number {
  const limit = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity;
  return Math.ceil(((Number(limit) - readdirSync("/proc/self/fd").length) * DESCRIPTOR_SHARE) / listeners);
}

/** Applies connection limits and timeouts. Returns a function that closes the server and all its connections. */
function limit(server: Server, { maxConnections, idleTimeout, listen }: ServeSettings): () => void {
  server.maxConnections = Math.min(maxConnections, connectionLimit(listen === undefined ? 1 : 2));
  // Override Bun's keep-alive timeout, which defaults to 5 s. Whatever this is set to, Bun closes a connection after 12
  // s if it has never sent a request.
  server.keepAliveTimeout = idleTimeout * 1000;
  const idle = watchIdle(server, idleTimeout);
  routeUpgrades(server);
  server.on("checkContinue", (request, response) => {
    postponeBody(request, response);
    server.emit("request", request, response);
  });
  return () => {
    idle.cancel();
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

/** @throws SettingsError if a file is missing, or the key does not match the certificate */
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
      isPair ? `${cert} and ${key} are not a PEM certificate and key` : `${key} is not the key of ${cert}`,
    );
  }
}

function listening(server: Server, listen: () => void, where: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", (error: NodeJS.ErrnoException) => {
      const isTaken = error.code === "EADDRINUSE";
      const what = `cannot listen on ${where}: ${isTaken ? "the address is already in use" : error.message}`;
      reject(isTaken ? new OccupiedError(what) : new SettingsError(what, { cause: error }));
    });
    server.once("listening", resolve);
    listen();
  });
}

/** Whether a process is listening on a Unix socket. A killed server leaves a stale socket file behind. */
function isListening(path: string): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(path);
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}
