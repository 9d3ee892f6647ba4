import { now, startInterval, type Timeout } from "../../base/clock.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { HELD_REQUEST_POLL_MS } from "../timeouts.ts";
import type { Request } from "./request.ts";

/** Requests that wait for a server to come back, in order. They keep the process alive until they expire. */
export class HeldRequests {
  readonly #timeoutMs: number;
  readonly #onExpiry: (request: Request) => void;
  readonly #deadlines = new Map<Request, number>();
  readonly #byResult = new Map<string, Request>();
  #timer: Timeout | undefined;

  constructor(timeoutMs: number, onExpiry: (request: Request) => void) {
    this.#timeoutMs = timeoutMs;
    this.#onExpiry = onExpiry;
  }

  add(request: Request): void {
    this.#deadlines.set(request, now() + this.#timeoutMs);
    for (const result of request.results) this.#byResult.set(idText(result), request);
    this.#timer ??= startInterval(() => this.#expire(), HELD_REQUEST_POLL_MS);
  }

  /** Removes and returns the request with this result, if any. */
  take(result: ObjectRef): Request | undefined {
    const request = this.#byResult.get(idText(result));
    if (request !== undefined) this.#delete(request);
    return request;
  }

  takeAll(): Request[] {
    const requests = [...this.#deadlines.keys()];
    for (const request of requests) this.#delete(request);
    return requests;
  }

  #expire(): void {
    for (const [request, deadline] of this.#deadlines) {
      if (deadline > now()) return;
      this.#delete(request);
      this.#onExpiry(request);
    }
  }

  #delete(request: Request): void {
    this.#deadlines.delete(request);
    for (const result of request.results) this.#byResult.delete(idText(result));
    if (this.#deadlines.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
