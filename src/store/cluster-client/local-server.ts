import { join } from "node:path";
import {
  AbortedError,
  DirectoryUnavailableError,
  type FailureContext,
  NameTakenError,
  NodeUnavailableError,
  ObjectNotFoundError,
  PlasmidError,
  TimedOutError,
} from "../../base/errors.ts";
import { fetchFromSocket } from "../../runtime/http/fetch.ts";
import type { SocketResponse } from "../../runtime/http/http-request.ts";
import { MAX_TIMER_MS, timeoutSignal } from "../../runtime/time/clock.ts";
import { directoryOf } from "../admin/directory.ts";
import { LOCAL_SERVER_TIMEOUT_MS } from "../timeouts.ts";

/** A node of the cluster, as its server describes it. */
export interface NodeInfo {
  /** The node id used in refs: 16 hexadecimal digits. */
  readonly id: string;
  /** Display name. */
  readonly name: string;
  /** The URL of its server. */
  readonly address: string;
  /** The size of its store in bytes. */
  readonly capacity: number;
  /** The bytes used by objects. */
  readonly used: number;
  /** "draining": it is being retired. "restarting": its server has stopped, and the others wait for a new one. */
  readonly state: "active" | "draining" | "restarting";
  /** Whether this is the local node. */
  readonly isSelf: boolean;
  /** Its workers, if it has any. `used` is a few seconds old, and null until the node has reported it. */
  readonly workers?: { readonly used: number | null; readonly total: number };
  /** The same for each of its resources. */
  readonly resources?: Readonly<Record<string, { readonly used: number | null; readonly total: number }>>;
  /** The version of the compiled program that its workers run, if they run one. */
  readonly executable?: string;
  /** The modules whose tasks it has refused, because it lacks them or has another version. Absent if there are none. */
  readonly missingCode?: readonly { readonly module: string; readonly reason: string }[];
}

export interface RequestOptions {
  /** Sent as JSON. */
  body?: unknown;
  signal?: AbortSignal;
  /** Added to the timeout, for a request that asks the server to wait for something. Default: 0. */
  waitMs?: number;
  /** Lets the process exit while the request is pending. Only for requests without a body. Default: false. */
  isBackground?: boolean;
}

/** Rebuilds an error reported by the server. Its message already includes the context and advice. */
function errorOf(code: string, message: string, context: FailureContext): PlasmidError {
  if (code === "ERR_PLASMID_NAME_TAKEN") return new NameTakenError(message, {}, "");
  if (code === "ERR_PLASMID_NOT_FOUND") return new ObjectNotFoundError(message, {});
  if (code === "ERR_PLASMID_DIRECTORY_UNAVAILABLE") return new DirectoryUnavailableError(message, {}, "");
  if (code === "ERR_PLASMID_NODE_UNAVAILABLE") return new NodeUnavailableError(message, {}, "");
  if (code === "ERR_PLASMID_STOPPING") return new NodeUnavailableError("the server is stopping", context);
  if (code === "ERR_PLASMID_TIMED_OUT") return new TimedOutError(message, context);
  return new PlasmidError(code, message);
}

/** HTTP client for the local server's Unix socket. */
export class LocalServer {
  readonly #socket: string;
  readonly #context: FailureContext;
  readonly #answerMs: number;

  /** `store` is only used in error messages. */
  constructor(store: string | undefined, options: { directory?: string; socket?: string; answerMs?: number }) {
    this.#answerMs = options.answerMs ?? LOCAL_SERVER_TIMEOUT_MS;
    this.#socket = options.socket ?? join(directoryOf(options), "serve.sock");
    this.#context = store === undefined ? {} : { store };
  }

  /** Sends a request. @throws NodeUnavailableError, AbortedError, or the error that the server reports */
  async request<T>(method: string, path: string, options: RequestOptions = {}): Promise<T> {
    const { body, signal, waitMs = 0, isBackground = false } = options;
    const timeout = timeoutSignal(Math.min(waitMs + this.#answerMs, MAX_TIMER_MS));
    const init = {
      method,
      unix: this.#socket,
      isBackground,
      signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
      ...(body !== undefined && {
        body: JSON.stringify(body),
        headers: { "content-type": "application/json" },
      }),
    };
    let response: SocketResponse;
    let text: string;
    try {
      response = await fetchFromSocket(path, init);
      text = await response.text();
    } catch (cause) {
      if (signal?.aborted)
        throw new AbortedError("the wait was aborted by its signal", { ...this.#context, cause: signal.reason });
      const [what, advice] = timeout.aborted
        ? [`the server on ${this.#socket} does not answer`, "resume its process if it is stopped, or restart it"]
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
