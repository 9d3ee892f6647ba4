import { createConnection } from "node:net";
import { connect as connectTls, createSecureContext } from "node:tls";
import type { DirectoryUnavailableError } from "../../base/errors.ts";
import { DIAGNOSIS_TIMEOUT_MS } from "../timeouts.ts";
import { awaitReply, type Target } from "./connection.ts";
import { ConnectionError, type Fault, replyError, socketFault } from "./failure.ts";

/** The first bytes that a server sent, or why there were none. */
type Outcome = { readonly reply: string; readonly fault?: never } | { readonly reply?: never; readonly fault: Fault };

/** Faults that a mismatch in the use of TLS also causes. */
const VAGUE: ReadonlySet<Fault | undefined> = new Set(["silent", "closed", "notRedis"]);

/**
 * Finds out why a connection failed, which Bun's client reports only as "closed" or "timed out". Sends a PING with TLS
 * and one without, and no credentials. Returns undefined if the server answers normally.
 */
export async function diagnose(target: Target): Promise<DirectoryUnavailableError | undefined> {
  const { server } = target;
  try {
    if (target.tls !== undefined) createSecureContext(target.tls);
  } catch {
    return new ConnectionError(server, "invalidFiles");
  }
  const opposite = server.port === undefined ? undefined : probe(target, !server.isEncrypted);
  const { reply, fault } = await probe(target, server.isEncrypted);
  if (reply !== undefined) return /^(\+|-NOAUTH|-NOPERM)/.test(reply) ? undefined : replyError(server, reply.slice(1));
  const other = VAGUE.has(fault) ? await opposite : undefined;
  if (other === undefined) return new ConnectionError(server, fault);
  if (server.isEncrypted && other.reply !== undefined) return new ConnectionError(server, "lacksTls");
  if (other.fault === "notRedis") return new ConnectionError(server, "notRedis");
  // A complaint about a certificate also shows that the server speaks TLS.
  const speaksTls = !server.isEncrypted && !VAGUE.has(other.fault) && !isUnconnected(other.fault);
  return new ConnectionError(server, speaksTls ? "needsTls" : fault);
}

function isUnconnected(fault: Fault | undefined): boolean {
  return fault === "refused" || fault === "noConnection";
}

async function probe({ endpoint: { host, port }, tls }: Target, isEncrypted: boolean): Promise<Outcome> {
  const { serverName, ...certificates } = tls ?? {};
  const address = port === undefined ? { path: host } : { host, port };
  const socket = isEncrypted
    ? connectTls({ ...address, ...certificates, ...(serverName !== undefined && { servername: serverName }) })
    : createConnection(address);
  const outcome = new Promise<Outcome>(resolve => {
    socket.on("error", error => resolve({ fault: socketFault(error) ?? "closed" }));
    socket.on("close", () => resolve({ fault: "closed" }));
    socket.on("data", (data: Buffer) => {
      const reply = data.toString("latin1");
      resolve(/^[+-][A-Z]/.test(reply) ? { reply } : { fault: isTlsAlert(data) ? "closed" : "notRedis" });
    });
  });
  socket.write("PING\r\n");
  try {
    const onTimeout = (): Outcome => ({ fault: socket.connecting ? "noConnection" : "silent" });
    return await awaitReply(outcome, DIAGNOSIS_TIMEOUT_MS, onTimeout);
  } finally {
    socket.destroy();
  }
}

function isTlsAlert(data: Buffer): boolean {
  return data[0] === 0x15 && data[1] === 0x03;
}
