import { join } from "node:path";
import { MAX_TIMER_MS, timeoutSignal } from "../base/clock.ts";
import {
  AbortedError,
  DirectoryUnavailableError,
  type FailureContext,
  NameTakenError,
  NodeUnavailableError,
  PlasmidError,
  TimedOutError,
} from "../base/errors.ts";
import { directoryOf } from "../store/admin/directory.ts";
import { LOCAL_SERVER_TIMEOUT_MS } from "./timeouts.ts";

/**
 * A node of the cluster, as its server describes it.
 *
 * @example
 * ```ts
 * const self: NodeInfo | undefined = (await node.nodes()).find(({ isSelf }) => isSelf);
 * ```
 */
export interface NodeInfo {
  /** The number in refs, 16 hexadecimal digits. */
  readonly id: string;
  /** A name for people. */
  readonly name: string;
  /** The URL of its server. */
  readonly address: string;
  /** The size of its store in bytes. */
  readonly capacity: number;
  /** The bytes of it that objects take. */
  readonly used: number;
  /** Whether it is the node of this program. */
  readonly isSelf: boolean;
}

/** The parts of a request beside its path. */
export interface Question {
  /** Sent as JSON. */
  body?: unknown;
  signal?: AbortSignal;
  /** How long the server itself may wait for what the request is about. Default: 0. */
  waitMs?: number;
}

/** The error that the server reports. Its message has the advice and the place already. */
function errorOf(code: string, message: string, context: FailureContext): PlasmidError {
  if (code === "ERR_PLASMID_NAME_TAKEN") return new NameTakenError(message, {}, "");
  if (code === "ERR_PLASMID_DIRECTORY_UNAVAILABLE") return new DirectoryUnavailableError(message, {}, "");
  if (code === "ERR_PLASMID_NODE_UNAVAILABLE") return new NodeUnavailableError(message, {}, "");
  if (code === "ERR_PLASMID_STOPPING") return new NodeUnavailableError("the server is stopping", context);
  if (code === "ERR_PLASMID_TIMED_OUT") return new TimedOutError(message, context);
  return new PlasmidError(code, message);
}

/** The server of this machine's store, on its Unix socket. */
export class LocalServer {
  readonly #socket: string;
  readonly #context: FailureContext;
  readonly #answerMs: number;

  /** `store`: its name in errors. */
  constructor(store: string | undefined, options: { directory?: string; socket?: string; answerMs?: number }) {
    this.#answerMs = options.answerMs ?? LOCAL_SERVER_TIMEOUT_MS;
    this.#socket = options.socket ?? join(directoryOf(options), "serve.sock");
    this.#context = store === undefined ? {} : { store };
  }

  /** Sends a request. @throws NodeUnavailableError, AbortedError, and the error of the answer */
  async ask<T>(method: string, path: string, { body, signal, waitMs = 0 }: Question = {}): Promise<T> {
    const late = timeoutSignal(Math.min(waitMs + this.#answerMs, MAX_TIMER_MS));
    const init = {
      method,
      unix: this.#socket,
      signal: signal === undefined ? late : AbortSignal.any([signal, late]),
      ...(body !== undefined && {
        body: JSON.stringify(body),
        headers: { "content-type": "application/json" },
      }),
    };
    let response: Response;
    let text: string;
    try {
      response = await fetch(`http://localhost${path}`, init as RequestInit);
      text = await response.text();
    } catch (cause) {
      if (signal?.aborted)
        throw new AbortedError("the wait was aborted by its signal", { ...this.#context, cause: signal.reason });
      const [what, advice] = late.aborted
        ? [`the server on ${this.#socket} does not answer`, "continue its process if it is stopped, or start it again"]
        : [`no server answers on ${this.#socket}`, "start one: plasmid serve NAME"];
      throw new NodeUnavailableError(what, { ...this.#context, cause }, advice);
    }
    let answer: { error?: { code?: string; message?: string } } | undefined;
    try {
      answer = text === "" ? undefined : JSON.parse(text);
    } catch (cause) {
      const what = `the reply from ${this.#socket} is not JSON`;
      throw new NodeUnavailableError(
        what,
        { ...this.#context, cause },
        "check that this is the socket of plasmid serve",
      );
    }
    if (response.ok) return answer as T;
    const { code = "ERR_PLASMID_NODE_UNAVAILABLE", message = `status ${response.status}` } = answer?.error ?? {};
    throw errorOf(code, message, this.#context);
  }
}
