import { randomBytes, timingSafeEqual } from "node:crypto";
import { OWN_RELEASE, type Release } from "../../tasks/protocol/release.ts";

/** A login's `version` is the sharing number plus this, because nodes of 0.8 send 1 and accept up to 2. */
const VERSION_OFFSET = 2;
/** The login path. Its message format is the same in all releases. */
export const HELLO_PATH = "/v1/cluster/hello";
/** The path that opens a tunnel: a persistent connection that carries signed frames. */
export const TUNNEL_PATH = "/v1/cluster/channel";
/** The header of a signed request: node, login, counter and signature. */
export const SIGNATURE_HEADER = "plasmid-link";
/** The response header that carries the signature of the reply. */
export const ANSWER_HEADER = "plasmid-answer";

/** The credentials with which a node authenticates to its peers. */
export interface LinkIdentity {
  /** This node's id: 16 hex digits. */
  readonly node: string;
  /** The secret that all nodes of the cluster share. */
  readonly secret: string;
}

/** A client's login message. */
export interface Hello {
  readonly version: number;
  /** Only for messages, and not signed. */
  readonly release?: string | undefined;
  readonly node: string;
  readonly nonce: string;
  readonly proof: string;
}

/** The server's reply to a `Hello`. */
export interface Welcome extends Hello {
  /** The id of the new login. */
  readonly session: string;
}

type Field = string | number;

/** HMAC-SHA256 over a purpose and its data, in hex. */
function sign(key: string, purpose: string, ...fields: readonly Field[]): string {
  return new Bun.CryptoHasher("sha256", key).update(JSON.stringify([purpose, ...fields])).digest("hex");
}

export const newNonce = () => randomBytes(16).toString("hex");

export const proveHello = (secret: string, { version, node, nonce }: Omit<Hello, "proof">) =>
  sign(secret, "hello", version, node, nonce);

const transcript = (hello: Omit<Hello, "proof">, welcome: Omit<Welcome, "proof">): Field[] => [
  ...[hello.version, hello.node, hello.nonce],
  ...[welcome.version, welcome.node, welcome.nonce, welcome.session],
];

export const proveWelcome = (secret: string, hello: Omit<Hello, "proof">, welcome: Omit<Welcome, "proof">) =>
  sign(secret, "welcome", ...transcript(hello, welcome));

/** Derives the key of a login. Both sides compute it, so it is never sent. */
export const loginKey = (secret: string, hello: Omit<Hello, "proof">, welcome: Omit<Welcome, "proof">) =>
  sign(secret, "session", ...transcript(hello, welcome));

/** The key that signs a tunnel's frames. It is unique to the tunnel. */
export const tunnelKey = (key: string, counter: number) => sign(key, "channel", counter);

/**
 * Names the task queue of the nodes that share a secret. The name must not depend on the release, or an upgraded node
 * would seem to have another secret.
 */
export const queueName = (secret: string) => sign(secret, "queue", 1).slice(0, 12);

export const signOffer = (secret: string, stream: string, offer: string) => sign(secret, "offer", stream, offer);

const digest = (body: Uint8Array) => new Bun.CryptoHasher("sha256").update(body).digest("hex");

/** Returns the signature of a request. `path` includes the query string. */
export const signRequest = (key: string, method: string, path: string, counter: number, body: Uint8Array) =>
  sign(key, "request", method, path, counter, digest(body));

export const signAnswer = (key: string, counter: number, body: Uint8Array) =>
  sign(key, "answer", counter, digest(body));

/** Compares two signatures in constant time. */
export function signaturesMatch(known: string, given: unknown): boolean {
  if (typeof given !== "string" || !/^[0-9a-f]{64}$/.test(given)) return false;
  return timingSafeEqual(Buffer.from(known), Buffer.from(given));
}

/** The fields with which both sides of a login state their release. */
export const INTRODUCTION = { version: OWN_RELEASE.sharing + VERSION_OFFSET, release: OWN_RELEASE.release } as const;

export function releaseOf({ version, release }: Hello): Release {
  return { sharing: Math.max(0, version - VERSION_OFFSET), release };
}
