import { ObjectNotFoundError, StoreClosedError, TimedOutError } from "../../base/errors.ts";
import { isGone } from "../../native/failure.ts";
import { isRefText, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { checkObjectName } from "../name.ts";
import type { Target } from "../target.ts";
import { NAME_WAIT_ROUND_MS } from "../timeouts.ts";
import { countAsWait } from "../wait/thread-waits.ts";
import { signalOf, timeoutOf, type WaitOptions } from "../wait/wait-options.ts";
import type { LocalServer } from "./local-server.ts";

/** The methods of the local Store that cluster-wide names need. */
export interface LocalReader {
  readonly name: string;
  parse(text: string): ObjectRef;
  get(target: Target, options?: WaitOptions): Promise<unknown>;
}

/** Publishes and resolves cluster-wide names, through the server of the local node. */
export class ClusterNames {
  readonly #store: LocalReader;
  readonly #server: LocalServer;
  readonly #closing = new AbortController();

  constructor(store: LocalReader, server: LocalServer) {
    this.#store = store;
    this.#server = server;
  }

  /** @throws (rejects) NameTakenError, NodeUnavailableError, DirectoryUnavailableError */
  async publish(name: string, ref: ObjectRef, replace: boolean): Promise<void> {
    // The object has the same name locally, so it needs no keeper.
    await this.#server.request("PUT", pathOf(name, { pin: "false" }), { body: { ref: ref.toString(), replace } });
  }

  /** Like `Store.get`, but resolves names across the cluster. */
  async get(target: Target | readonly Target[], options: WaitOptions): Promise<unknown> {
    if (Array.isArray(target)) return await Promise.all(target.map(one => this.get(one, options)));
    const waiting = { timeout: options.timeout, signal: options.signal };
    if (typeof target !== "string" || isRefText(target)) return await this.#store.get(target as Target, waiting);
    const deadline = now() + timeoutOf(options);
    const signal = signalOf(options, this.#store.name);
    for (let last: ObjectRef | undefined; ;) {
      const ref = await countAsWait(this.#find(target, deadline, signal));
      try {
        return await this.#store.get(ref, { ...waiting, timeout: timeUntil(deadline) });
      } catch (error) {
        // Retry: the name may have been rebound since the lookup.
        if (!isGone(error) || last?.equals(ref)) throw error;
        last = ref;
      }
    }
  }

  /**
   * Returns the ref string published under a name, or null if there is none. If the answer would be `known`, waits
   * up to `NAME_WAIT_ROUND_MS` for a change. The request does not keep the process alive.
   *
   * @throws (rejects) NodeUnavailableError, DirectoryUnavailableError, AbortedError
   */
  async poll(name: string, known: string | null | undefined, signal: AbortSignal): Promise<string | null> {
    const waitMs = known === undefined ? 0 : NAME_WAIT_ROUND_MS;
    const query = known === undefined ? {} : { wait: "", timeout: `${waitMs}`, ...(known && { unless: known }) };
    try {
      const options = { waitMs, signal, isBackground: true };
      return (await this.#server.request<{ ref: string }>("GET", pathOf(name, query), options)).ref;
    } catch (error) {
      if (error instanceof ObjectNotFoundError) return null;
      if (error instanceof TimedOutError) return known ?? null;
      throw error;
    }
  }

  /** Rejects the pending calls of `get`. */
  close(): void {
    this.#closing.abort();
  }

  // Waits for a name to be published and returns its ref. `deadline` is on the clock of `now()`.
  async #find(name: string, deadline: number, given: AbortSignal | undefined): Promise<ObjectRef> {
    const closing = this.#closing.signal;
    const signal = given === undefined ? closing : AbortSignal.any([given, closing]);
    for (;;) {
      const waitMs = Math.min(Math.ceil(timeUntil(deadline)), NAME_WAIT_ROUND_MS);
      const path = pathOf(name, { wait: "", timeout: `${waitMs}` });
      try {
        const { ref } = await this.#server.request<{ ref: string }>("GET", path, { waitMs, signal });
        return this.#store.parse(ref);
      } catch (error) {
        if (closing.aborted)
          throw new StoreClosedError("the store was closed while this was awaited", { store: this.#store.name });
        if (!(error instanceof TimedOutError) || waitMs < NAME_WAIT_ROUND_MS) throw error;
      }
    }
  }
}

function timeUntil(deadline: number): number {
  return Math.max(0, deadline - now());
}

/**
 * Returns the URL path for a published name. `.` and `..` go in the query, because URLs strip them from paths.
 * @throws BadNameError
 */
function pathOf(name: string, query: Record<string, string> = {}): string {
  const isDots = [".", ".."].includes(checkObjectName(name));
  const parameters = new URLSearchParams(isDots ? { name, ...query } : query);
  const search = parameters.size === 0 ? "" : `?${parameters}`;
  return `/v1/cluster/names${isDots ? "" : `/${encodeURIComponent(name)}`}${search}`;
}
