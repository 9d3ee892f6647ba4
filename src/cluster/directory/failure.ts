import { DirectoryUnavailableError } from "../../base/errors.ts";
import { SENTINEL_URL_FORM, type Server } from "./url.ts";

/** What is wrong with a server, as the predicate of a sentence about it, and what to do. */
type Cause = readonly [what: string, advice?: string];

const USE_PRIMARY = `Use the primary's address, a name that follows it, or ${SENTINEL_URL_FORM}.`;
const REDIS_CLUSTER: Cause = [
  "is part of a Redis Cluster, which is not supported",
  "Use a server with cluster-enabled no, and Sentinel for failover.",
];

/** Causes by Redis error code. */
const REPLIES: Record<string, Cause> = {
  LOADING: ["is still loading its data", "Retry when it has finished."],
  READONLY: ["is a replica, which accepts no writes", USE_PRIMARY],
  MASTERDOWN: ["is a replica that has lost its primary", USE_PRIMARY],
  OOM: ["has reached its maxmemory", "Raise maxmemory, or remove other data."],
  MISCONF: ["cannot save its data to disk, and accepts no writes", 'Repair its disk, or set save "".'],
  NOREPLICAS: ["has too few replicas to accept writes", "Start its replicas, or lower min-replicas-to-write."],
  BUSY: ["is busy with another client's script", "Wait for the script, or stop it with SCRIPT KILL."],
  NOAUTH: ["needs a user and a password in its URL", "Write USER:PASSWORD@ or :PASSWORD@ before the host."],
  WRONGPASS: ["rejected the user or password in its URL", "Check both, and percent-encode special characters."],
  WRONGTYPE: ["has unrelated keys under this cluster's prefix", "Choose another --cluster-name or database."],
  DENIED: ["is in protected mode, and refuses other machines", "Give it a password, and add that to the URL."],
  NOPROTO: ["does not support the protocol RESP3", "Use Redis 6 or later, or Valkey, without a proxy."],
  MOVED: REDIS_CLUSTER,
  ASK: REDIS_CLUSTER,
  CROSSSLOT: REDIS_CLUSTER,
  CLUSTERDOWN: REDIS_CLUSTER,
};

/** Causes that have only the generic code ERR, by their text. */
const GENERIC_REPLIES: readonly (readonly [RegExp, Cause])[] = [
  [/max number of clients/, ["has reached its maxclients", "Raise maxclients, or close other clients."]],
  [/non local key|cluster is down|same slot/, REDIS_CLUSTER],
  [
    /DB index is out of range/,
    ["does not have the database that the URL names", "Use a lower number, or raise the server's databases setting."],
  ],
  [/unknown command .HELLO/i, ["is too old: it lacks the HELLO command", "Use Redis 6 or later, or Valkey."]],
  [/No such master/, ["does not monitor the primary that the URL names", "SENTINEL MASTERS lists the names."]],
];

const UNREACHABLE = {
  unknownHost: ["cannot be reached: its host name is unknown", "Check the name in the URL."],
  noResolver: ["cannot be reached: the lookup of its host name failed", "Check the name, and this machine's DNS."],
  // Bun reports a missing route as a refusal too.
  refused: ["cannot be reached: connection refused", "Check that it listens on this address and port, and the route."],
  noSocket: ["cannot be reached: the socket does not exist", "Check that it runs, and its unixsocket setting."],
  forbidden: ["cannot be reached: permission denied", "Check the socket's permissions, or the firewall."],
  noConnection: ["cannot be reached: the connection timed out", "Check the address, and firewalls on the way."],
} as const;

/** Causes of a failed connection. */
const FAULTS = {
  ...UNREACHABLE,
  silent: ["does not reply: timed out", "Check that it is a Redis or Valkey server, and not stopped or overloaded."],
  closed: ["closed the connection", "Check its log, and any proxy in front of it."],
  notRedis: ["is not a Redis or Valkey server", "Check the host and port in the URL."],
  needsTls: ["expects TLS", "Start the URL with rediss instead of redis."],
  lacksTls: ["does not use TLS on this port", "Use its TLS port, or start the URL with redis instead of rediss."],
  unknownAuthority: ["has a certificate from an unknown authority", "Pass the CA certificate as --cluster-ca."],
  wrongName: [
    "has a certificate for another name",
    "Use a name that the certificate lists. Sentinels need announce-hostnames to report one.",
  ],
  expired: ["has an expired certificate", "Renew it, or correct this machine's clock."],
  notYetValid: ["has a certificate that is not valid yet", "Check this machine's clock."],
  needsCertificate: ["requires a client certificate", "Pass --cluster-cert and --cluster-key."],
  rejectsCertificate: [
    "rejected the client certificate",
    "Pass a --cluster-cert that has not expired, from an authority in the server's tls-ca-cert-file.",
  ],
  invalidFiles: [
    "cannot be used with this node's TLS files, which are not valid",
    "Check that --cluster-ca, --cluster-cert and --cluster-key are in PEM format, and that the key fits.",
  ],
  tlsFailed: ["failed the TLS handshake", "Check its certificate, its TLS versions and its log."],
  cluster: REDIS_CLUSTER,
  sentinel: ["is a sentinel, not a data server", `Write ${SENTINEL_URL_FORM}.`],
  notSentinel: ["is a data server, not a sentinel", "List the sentinels' ports, or start the URL with redis://."],
} as const satisfies Record<string, Cause>;

export type Fault = keyof typeof FAULTS;

/** Faults by the code of a socket's error. The first match counts. */
const SOCKET_ERRORS: readonly (readonly [RegExp, Fault])[] = [
  [/ECONNREFUSED|UNREACH|EADDRNOTAVAIL|EAFNOSUPPORT/, "refused"],
  [/ENOENT|ENOTDIR/, "noSocket"],
  [/EACCES|EPERM/, "forbidden"],
  [/ALERT_CERTIFICATE_REQUIRED/, "needsCertificate"],
  [/ALERT_.*(CERTIFICATE|UNKNOWN_CA|DECRYPT_ERROR)/, "rejectsCertificate"],
  [/SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)|CERT_UNTRUSTED|CERT_SIGNATURE/, "unknownAuthority"],
  [/ALTNAME|HOSTNAME_MISMATCH/, "wrongName"],
  [/CERT_HAS_EXPIRED/, "expired"],
  [/CERT_NOT_YET_VALID/, "notYetValid"],
  [/ALERT|CERT|INVALID_(CA|PURPOSE)/, "tlsFailed"],
];

const MAX_QUOTED_LENGTH = 200;

/** Users see the subclasses below as the public class. */
abstract class ServerError extends DirectoryUnavailableError {
  override get name(): string {
    return "DirectoryUnavailableError";
  }
}

/** An error reply from the server, as opposed to a failure of the connection. */
export class ReplyError extends ServerError {
  /** The Redis error code, such as NOPERM, NOGROUP or BUSYGROUP. */
  readonly reply: string;

  constructor(server: Server, reply: string, [what, advice]: Cause) {
    super(`${server.label} ${what} (${reply})`, {}, advice);
    this.reply = reply;
  }
}

/** A connection failed, or reached the wrong kind of server. */
export class ConnectionError extends ServerError {
  readonly fault: Fault;

  constructor(server: Server, fault: Fault) {
    const [what, advice] = FAULTS[fault];
    const isTlsMismatch = server.role === "sentinel" && (fault === "needsTls" || fault === "lacksTls");
    super(
      `${server.label} ${what}`,
      {},
      isTlsMismatch ? `Set sentinel_tls=${!server.isEncrypted} in the URL.` : advice,
    );
    this.fault = fault;
  }
}

/** Of several attempts to connect, returns the error of the one that got furthest. */
export function mostTelling(errors: readonly unknown[]): unknown {
  const isUnreachable = (error: unknown) => error instanceof ConnectionError && error.fault in UNREACHABLE;
  return errors.find(error => !isUnreachable(error)) ?? errors[0];
}

/** The fault behind a network or TLS error, if its code reveals it. */
export function socketFault(error: unknown): Fault | undefined {
  const { code = "" } = error as { code?: string };
  return SOCKET_ERRORS.find(([pattern]) => pattern.test(code))?.[1];
}

/** The server's error reply that Bun's client has thrown, or undefined for a connection failure. */
export function replyText(error: unknown): string | undefined {
  const { code, message } = error as { code?: string; message?: string };
  return code === "ERR_REDIS_SERVER_ERROR" || code === "ERR_REDIS_AUTHENTICATION_FAILED" ? message : undefined;
}

/** The Redis error code: the first word of the reply, or of the reply that a script's error wraps. */
function replyCode(text: string): string {
  if (/ACL failure in script|The user executing the script can't/.test(text)) return "NOPERM";
  if (/^UNBLOCKED .*instance state changed/.test(text)) return "READONLY";
  const wrapped = /^ERR Error running script .*user_script: ?\d+: -?([A-Z]{3,}) /.exec(text);
  return wrapped?.[1] ?? /^[A-Z]+\b/.exec(text)?.[0] ?? "ERR";
}

/** What the server was asked. */
export interface Request {
  /** The prefix of the cluster's keys and Pub/Sub topics. */
  readonly prefix: string;
  /** The source of the script, if one was run. */
  readonly script?: string | undefined;
}

/**
 * Explains an error reply. Without `request`, it answers the login and is never quoted, because a server may echo the
 * command with its password.
 */
export function replyError(server: Server, text: string, request?: Request): ReplyError {
  const code = replyCode(text);
  if (code === "NOPERM" && request !== undefined) {
    const what = "does not permit the commands that a cluster needs: see its ACL";
    return new ReplyError(server, code, [what, `Add ${missingRight(text, request)} to the rules of the user.`]);
  }
  const known = REPLIES[code] ?? GENERIC_REPLIES.find(([pattern]) => pattern.test(text))?.[1];
  if (known !== undefined) {
    const isSentinelLogin = server.role === "sentinel" && (code === "NOAUTH" || code === "WRONGPASS");
    const advice = isSentinelLogin ? "Set sentinel_password, and sentinel_username if it has one." : known[1];
    return new ReplyError(server, code, [known[0], advice]);
  }
  if (request === undefined) return new ReplyError(server, "ERR", ["refused the login", "Check its log."]);
  const quoted = text.split(", with args")[0]!.slice(0, MAX_QUOTED_LENGTH);
  return new ReplyError(server, code, [`returned the error ${JSON.stringify(quoted)}`]);
}

/** The ACL rule whose absence caused a NOPERM reply. */
function missingRight(text: string, { prefix, script = "" }: Request): string {
  const command = /to run the '([^']+)' command/.exec(text)?.[1];
  if (command !== undefined) return `+${command}`;
  if (/\bchannels?\b/.test(text)) return `&${prefix}*`;
  if (/\bkeys?\b/.test(text)) return `~${prefix}*`;
  // Before Redis 7.2, a script's error has the line instead of the command.
  const line = script.split("\n")[Number(/user_script:(\d+)/.exec(text)?.[1]) - 1] ?? "";
  const rules = new Set(line.matchAll(/redis\.call\('(\w+)'/g).map(([, name]) => `+${name!.toLowerCase()}`));
  return [...rules].join(" ") || "the command that ACL LOG shows";
}
