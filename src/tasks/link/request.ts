import { idText, type ObjectRef } from "../../object/ref.ts";
import { MAX_TIMER_MS, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { storeOfRef } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { Failure, type FailureData, rejectResults } from "../protocol/failure.ts";
import type { FromClient, SubmitMessage } from "../protocol/messages.ts";

interface RequestRefs {
  /** The pending objects into which the host or a worker writes the outcome. */
  readonly results: readonly ObjectRef[];
  /** What else must stay in the store until the host retains it, beginning with the argument list. */
  readonly inputs: readonly ObjectRef[];
  /** Defers the disposal of the results until the host has taken the request. */
  readonly hold?: Disposable | undefined;
}

export interface TaskRequest extends RequestRefs {
  readonly call: SubmitMessage;
  /** How often the server has crashed while it had this call. */
  readonly crashes?: number;
}

interface OtherRequest extends RequestRefs {
  readonly call?: undefined;
  readonly message: FromClient;
}

/** A request that expects a reply from the host: a task call, an actor call or a query. */
export type Request = TaskRequest | OtherRequest;

export function isActorCall(request: Request): boolean {
  return request.call === undefined && "callActor" in request.message;
}

/** The store in which a request was made. Its pool may have switched to a recreated one since. */
export function storeOf({ results }: Request): Store {
  return storeOfRef(results[0]!)!;
}

/** Fails a request from the client's side. `describe` builds the message around the request's name. */
export function rejectRequest(request: Request, kind: FailureData["kind"], describe: (what: string) => string): void {
  const task = request.call?.task ?? "unknown";
  const message = describe(request.call === undefined ? "the call" : `task "${task}"`);
  const isRequested = kind === "cancelled";
  rejectResults(storeOf(request), request.results, new Failure({ kind, message, task, pid: 0, isRequested }));
  request.hold?.[Symbol.dispose]();
}

/** Requests that wait for a server to come back, in order. They keep the process alive until they expire. */
export class UnsentRequests {
  readonly #timeoutMs: number;
  readonly #onExpiry: (request: Request) => void;
  readonly #timers = new Map<Request, Timeout>();
  readonly #byResult = new Map<string, Request>();

  constructor(timeoutMs: number, onExpiry: (request: Request) => void) {
    this.#timeoutMs = Math.min(timeoutMs, MAX_TIMER_MS);
    this.#onExpiry = onExpiry;
  }

  add(request: Request): void {
    const expire = () => {
      this.#delete(request);
      this.#onExpiry(request);
    };
    this.#timers.set(request, startTimeout(expire, this.#timeoutMs));
    for (const result of request.results) this.#byResult.set(idText(result), request);
  }

  has(result: ObjectRef): boolean {
    return this.#byResult.size > 0 && this.#byResult.has(idText(result));
  }

  /** Removes and returns the request with this result, if any. */
  take(result: ObjectRef): Request | undefined {
    const request = this.#byResult.get(idText(result));
    if (request !== undefined) this.#delete(request);
    return request;
  }

  takeAll(): Request[] {
    const requests = [...this.#timers.keys()];
    for (const request of requests) this.#delete(request);
    return requests;
  }

  #delete(request: Request): void {
    this.#timers.get(request)?.cancel();
    this.#timers.delete(request);
    for (const result of request.results) this.#byResult.delete(idText(result));
  }
}
