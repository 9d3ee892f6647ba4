import { race } from "../../../base/async/race.ts";
import { timeouts } from "../../../base/timeouts.ts";
import type { RefId } from "../../../native/ref-id.ts";
import type { Origin } from "../../../object/ref.ts";
import * as is from "../../../rpc/schema.ts";
import { nextTurn } from "../../../runtime/time/clock.ts";
import { toRefList } from "../../../store/remote/remote-refs.ts";
import type { Peers } from "../peers/peers.ts";
import { ClusterProtocolError, validator } from "../protocol-error.ts";

export const FIND_PATH = "/v1/cluster/find";

/** Maximum objects per request. */
const BATCH = 4096;

/** What a node knows about an object of which it is not a home. */
export const Holding = { NOTHING: 0, COPY: -1, FREED: -2 } as const;

/** The reply to `POST /v1/cluster/find`. */
export type FindReply = is.Shape<typeof isFindReply>;
const isFindReply = is.object({
  /** For each ref, the object's slot if the node is a home of it, or else a `Holding`. */
  holdings: is.instanceOf<Int32Array>(Int32Array),
  isDraining: is.boolean,
});
const checkFindReply = validator("the result of a search", isFindReply);

/** What the other nodes have replied about one object. */
export interface Whereabouts {
  /** A node that has become the object's home, and is not draining. */
  home?: Origin;
  /** A node that has become its home, but is draining too. */
  drainingHome?: Origin;
  readonly copies: string[];
  isFreed?: true;
  /** The nodes that have not replied. */
  readonly silent: Set<string>;
}

interface Query {
  readonly ref: RefId;
  /** Called as soon as the object is found, and when all nodes have replied. */
  readonly resolve: (found: Whereabouts) => void;
  readonly found: Whereabouts;
}

/**
 * Finds objects by asking every node. A ref names its object's first home, which may have been drained. Because the new
 * home's store is the only record of a move, nothing is lost with the directory's data or with a server's memory.
 */
export class ObjectSearch {
  readonly #peers: Peers;
  /** The queries of the current turn, grouped by the home that failed to deliver their objects. */
  readonly #batches = new Map<string, { queries: Query[]; silent: Set<string> }>();

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** Asks all nodes except `home`. Resolves as soon as one has the object, or with what is known after `timeoutMs`. */
  find(ref: RefId, home: string, timeoutMs: number): Promise<Whereabouts> {
    const { queries, silent } = this.#batches.getOrInsertComputed(home, () => {
      const batch = { queries: [], silent: new Set(this.#peers.ids().filter(node => node !== home)) };
      void nextTurn().then(() => {
        this.#batches.delete(home);
        return this.#askAll(batch.queries, batch.silent);
      });
      return batch;
    });
    const found = { copies: [], silent };
    const { promise, resolve } = Promise.withResolvers<Whereabouts>();
    queries.push({ ref, resolve, found });
    return race(promise, { timeoutMs, onTimeout: () => found });
  }

  /** Like `find` for several objects, but waits for every node's reply. */
  async findAll(objects: readonly RefId[]): Promise<Whereabouts[]> {
    const silent = new Set(this.#peers.ids());
    const queries = objects.map((ref): Query => ({ ref, resolve: () => {}, found: { copies: [], silent } }));
    await this.#askAll(queries, silent);
    return queries.map(({ found }) => found);
  }

  async #askAll(queries: readonly Query[], silent: Set<string>): Promise<void> {
    const ask = async (node: string) => {
      try {
        for (let from = 0; from < queries.length; from += BATCH)
          await this.#ask(node, queries.slice(from, from + BATCH));
        silent.delete(node);
      } catch {
        // The node stays in `silent`.
      }
    };
    await Promise.all([...silent].map(ask));
    for (const { resolve, found } of queries) resolve(found);
  }

  async #ask(node: string, queries: readonly Query[]): Promise<void> {
    const refs = toRefList(queries.map(({ ref }) => ref));
    const reply = await this.#peers.send(node, FIND_PATH, { refs }, { timeoutMs: timeouts.fetchAnswerMs });
    const { holdings, isDraining } = checkFindReply(reply);
    if (holdings.length !== queries.length) throw new ClusterProtocolError(`expected ${queries.length} results`);
    for (const [i, { found, resolve }] of queries.entries()) {
      const slot = holdings[i]!;
      if (slot > 0) found[isDraining ? "drainingHome" : "home"] ??= { node, slot };
      else if (slot === Holding.COPY) found.copies.push(node);
      else if (slot === Holding.FREED) found.isFreed = true;
      if (found.home !== undefined || found.copies.length > 0) resolve(found);
    }
  }
}
