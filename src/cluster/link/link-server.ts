import type { IncomingMessage } from "node:http";
import { attempt } from "../../base/attempt.ts";
import { VersionError } from "../../base/errors.ts";
import { decodeMessage, encodeMessage } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";
import * as is from "../../rpc/schema.ts";
import { canShareWith, describeMismatch } from "../../tasks/protocol/release.ts";
import { type Login, Logins } from "./logins.ts";
import {
  ANSWER_HEADER,
  INTRODUCTION,
  type LinkIdentity,
  loginKey,
  newNonce,
  proveHello,
  proveWelcome,
  releaseOf,
  SIGNATURE_HEADER,
  signAnswer,
  signaturesMatch,
  signRequest,
  tunnelKey,
} from "./protocol.ts";

/** The parts of an HTTP request, other than its body, that are needed to verify its signature. */
export type SignedRequest = Pick<IncomingMessage, "method" | "url" | "headers">;

/** The body and the headers of a response. */
export interface Answer {
  readonly headers: Record<string, string>;
  readonly body: Uint8Array;
}

interface Accepted {
  readonly login: Login;
  readonly counter: number;
  readonly signature: string;
}

const refusal = (what: string) => new LinkError("ERR_PLASMID_LINK", what);

/** Authenticates requests from other nodes. */
export class LinkServer {
  readonly #identity: LinkIdentity;
  readonly #logins = new Logins();
  /** Verified requests, whose replies can be signed. */
  readonly #accepted = new WeakMap<SignedRequest, Accepted>();

  constructor(identity: LinkIdentity) {
    this.#identity = identity;
  }

  /** Logs a node in. Takes the request body and returns the response body. @throws LinkError, VersionError */
  hello(body: Uint8Array): Uint8Array {
    const { node, secret } = this.#identity;
    const hello = attempt(() => decodeMessage(body));
    if (!isHello(hello) || !signaturesMatch(proveHello(secret, hello), hello.proof))
      throw refusal("the node does not have the secret of this cluster");
    const other = releaseOf(hello);
    if (!canShareWith(other))
      throw new VersionError(
        describeMismatch(`node ${hello.node}`, other, `node ${node}`),
        {},
        "Run one release on all nodes.",
      );
    const welcome = { ...INTRODUCTION, node, nonce: newNonce(), session: newNonce() };
    this.#logins.begin(welcome.session, hello.node, loginKey(secret, hello, welcome));
    return encodeMessage({ ...welcome, proof: proveWelcome(secret, hello, welcome) });
  }

  /** Rejects a request that names no valid login, before its body is read. @throws LinkError */
  expect(request: SignedRequest): void {
    this.#read(request);
  }

  /**
   * Verifies a request's signature and returns the sender's node id. Verifying the same request twice fails.
   *
   * @throws LinkError if no node of this cluster has signed it
   */
  verify(request: SignedRequest, body: Uint8Array): string {
    const accepted = this.#read(request);
    const { login, counter, signature } = accepted;
    if (!signaturesMatch(signRequest(login.key, request.method!, request.url!, counter, body), signature))
      throw refusal("the signature is invalid");
    if (!login.counters.accept(counter)) throw refusal("the request is a replay, or arrived too far out of order");
    this.#logins.use(login);
    this.#accepted.set(request, accepted);
    return login.node;
  }

  /** Encodes and signs the reply to a verified request. */
  answer(request: SignedRequest, message: unknown): Answer {
    const accepted = this.#accepted.get(request);
    if (accepted === undefined) throw refusal("cannot sign the reply to an unverified request");
    const { login, counter } = accepted;
    const body = encodeMessage(message);
    const headers = { "content-type": "application/octet-stream", "content-length": String(body.length) };
    return { headers: { ...headers, [ANSWER_HEADER]: signAnswer(login.key, counter, body) }, body };
  }

  /** Returns the key for the tunnel that a verified request opens. */
  tunnelKey(request: SignedRequest): string {
    const { login, counter } = this.#accepted.get(request)!;
    return tunnelKey(login.key, counter);
  }

  #read({ headers }: SignedRequest): Accepted {
    const header = headers[SIGNATURE_HEADER];
    const match = /^([0-9a-f]{16}) ([0-9a-f]{32}) (\d{1,15}) ([0-9a-f]{64})$/.exec(String(header));
    if (match === null) throw refusal("only nodes of this cluster can use this path");
    const [, node, id, counter, signature] = match as unknown as [string, string, string, string, string];
    const login = this.#logins.find(id);
    if (login?.node !== node) throw refusal("the login has expired: log in again");
    return { login, counter: Number(counter), signature };
  }
}

const isHello = is.object({
  version: is.where(is.number, Number.isSafeInteger),
  node: is.where(is.string, node => /^[0-9a-f]{16}$/.test(node)),
  nonce: is.where(is.string, nonce => /^[0-9a-f]{32}$/.test(nonce)),
  proof: is.string,
  release: is.optional(is.string),
});
