import { FreedError, NodeUnavailableError, ObjectLostError } from "../../../base/errors.ts";
import { timeouts } from "../../../base/timeouts.ts";
import { idText, weakCopyOf } from "../../../object/ref.ts";
import { now } from "../../../runtime/time/clock.ts";
import { type GatedStore, nodeAccessOf, pendingOf } from "../../../store/access.ts";
import type { FetchRequest } from "../../../store/cluster-node/node-access.ts";
import { refsHomedAt, remoteRef, toRefList } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import type { ErrorLog } from "../../settings.ts";
import { HOLDER_LOOKUP_TIMEOUT_MS, MIN_SEARCH_INTERVAL_MS } from "../../timeouts.ts";
import { checkObjectAnswers, type ObjectAnswer, type PackedAnswers, unpackAnswers } from "../messages.ts";
import type { MovedObjects } from "../moves/moved-objects.ts";
import { ObjectSearch } from "../moves/object-search.ts";
import type { Peers } from "../peers/peers.ts";
import type { Traffic } from "../peers/traffic.ts";
import type { Copies } from "../references/copies.ts";
import type { HeldReferences } from "../references/held-references.ts";

export interface FetchDeps {
  readonly store: GatedStore;
  readonly peers: Peers;
  readonly held: HeldReferences;
  readonly moved: MovedObjects;
  readonly copies: Copies;
  readonly traffic: Traffic;
  readonly log: ErrorLog;
}

export interface PendingFetch extends FetchRequest {
  readonly home: string;
  /** How many retries have been scheduled for this fetch. */
  retries: number;
  /** When the nodes that hold the object stopped responding. Undefined while one of them responds. */
  silentSince?: number | undefined;
  /** How long the home node may be silent. Remembered, because the node's timeout is unknown once it is unlisted. */
  silenceLimitMs?: number;
  /** The error from the last failed request to the home node. */
  silence?: NodeUnavailableError;
  /** When the first search among the other nodes began. */
  missingSince?: number;
  nextSearchAt?: number;
  /** When a search first ended without a reply from some node. */
  unansweredSince?: number;
}

export function pendingFetch({ ref, remote, priority }: FetchRequest): PendingFetch {
  return { ref, remote, priority, home: remote.node, retries: 0 };
}

/** A node's description of an object that it has. */
interface Described {
  readonly node: string;
  readonly answer: ObjectAnswer;
}

/** Asks other nodes for objects, and decides when to stop waiting for one that does not respond. */
export class Sources {
  readonly #deps: FetchDeps;
  readonly #peers: Peers;
  readonly #search: ObjectSearch;
  readonly #signal: AbortSignal;

  constructor(deps: FetchDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#peers = deps.peers;
    this.#search = new ObjectSearch(deps.peers);
    this.#signal = signal;
  }

  /** Requests one object's description. Resolves to undefined if the request fails. */
  describeOne(node: string, wanted: PendingFetch): Promise<ObjectAnswer | undefined> {
    return this.describe(node, wanted.home, [wanted]).then(
      answers => unpackAnswers(answers)[0],
      () => undefined,
    );
  }

  async describe(node: string, home: string, batch: readonly PendingFetch[]): Promise<PackedAnswers> {
    const isHome = node === home;
    const { held } = this.#deps;
    // A slot is valid only on the object's home node.
    const refs = toRefList(batch.map(({ remote }) => (isHome ? remote : weakCopyOf(remote, null, 0))));
    const at = held.next();
    const message = { refs, at };
    const options = { timeoutMs: timeouts.fetchAnswerMs, signal: this.#signal };
    try {
      const answers = await this.#peers.send(node, "/v1/cluster/objects", message, options);
      const checked = checkObjectAnswers(answers, batch.length);
      if (isHome) held.markReported(home, at, refs);
      // The objects may contain refs to other objects of that node. By replying, it has registered those refs for us.
      for (const answer of checked.objects) {
        if (answer.state === "sealed" && answer.references.length > 0)
          held.markReported(node, at, refsHomedAt(node, answer.references));
      }
      return checked;
    } catch (error) {
      // The node may have registered our refs despite the error, so send it our full list of refs next time.
      held.reset(node);
      if (isHome && error instanceof NodeUnavailableError) for (const wanted of batch) wanted.silence = error;
      throw error;
    }
  }

  /** Returns the fetch with the object's current home, or undefined if it no longer comes from another node. */
  current(store: Store, wanted: PendingFetch): PendingFetch | undefined {
    const { ref, priority } = wanted;
    if (!pendingOf(store).isPending(ref)) return undefined;
    const remote = nodeAccessOf(store).remoteRefsOf([ref])[0]!;
    if (remote.node === wanted.home) return wanted;
    return remote.node === nodeAccessOf(store).number ? undefined : pendingFetch({ ref, remote, priority });
  }

  /**
   * Looks for an object whose home does not respond, or has replied that it `isLost`. Returns another node's
   * description of it, or undefined if the caller should ask the home again, which may have changed.
   *
   * @throws FreedError, ObjectLostError, NodeUnavailableError
   */
  async findElsewhere(store: Store, wanted: PendingFetch, isLost: boolean): Promise<Described | undefined> {
    const { home } = wanted;
    wanted.missingSince ??= now();
    const since = wanted.missingSince;
    const isGone = isLost || this.#peers.isGone(home, wanted.silentSince ?? since);
    if (isGone || now() >= (wanted.nextSearchAt ?? 0)) {
      // Search less and less often: a restart can take a minute, with thousands of objects waiting.
      wanted.nextSearchAt = now() + Math.max(MIN_SEARCH_INTERVAL_MS, now() - since);
      const listed = await this.#describeAny(await this.#peers.holders(idText(wanted.ref)), wanted);
      if (listed !== undefined) return listed;
      const mayHaveMoved = this.#peers.mayHaveDrained(home);
      const timeoutMs = mayHaveMoved ? timeouts.fetchAnswerMs : HOLDER_LOOKUP_TIMEOUT_MS;
      const found = await this.#search.find(wanted.remote, home, timeoutMs);
      if (found.isFreed) throw new FreedError("the object was freed on another node");
      const next = found.home ?? (isGone ? found.drainingHome : undefined);
      if (next !== undefined) return void (await this.#deps.moved.follow(store, [remoteRef(wanted.ref, next)]));
      const copy = await this.#describeAny(found.copies, wanted);
      if (copy !== undefined) return copy;
      if (isGone && mayHaveMoved && this.#expectsReply(found.silent, wanted)) return undefined;
      if (isLost) throw new ObjectLostError("the object is no longer on its node");
      if (isGone) throw new ObjectLostError("the object's node is gone, and no other node has a copy");
    }
    this.checkSilence(wanted);
    return undefined;
  }

  /** Gives up if the home has been silent for too long, unless it is restarting. @throws NodeUnavailableError */
  checkSilence(wanted: PendingFetch): void {
    this.#signal.throwIfAborted();
    if (wanted.silentSince === undefined || this.#peers.isRestarting(wanted.home)) wanted.silentSince = now();
    wanted.silenceLimitMs ??= this.#peers.silenceLimitMs(wanted.home);
    if (this.#peers.isOverdue(wanted.home, wanted.silentSince, wanted.silenceLimitMs))
      throw wanted.silence ?? new NodeUnavailableError("the object's node does not answer");
  }

  // Whether to wait for nodes that did not reply to a search, as one of them may be the object's new home.
  #expectsReply(silent: ReadonlySet<string>, wanted: PendingFetch): boolean {
    if (silent.size === 0) return false;
    if (wanted.unansweredSince === undefined || silent.values().some(node => this.#peers.isRestarting(node)))
      wanted.unansweredSince = now();
    return silent.values().some(node => !this.#peers.isOverdue(node, wanted.unansweredSince!));
  }

  async #describeAny(nodes: readonly string[], wanted: PendingFetch): Promise<Described | undefined> {
    for (const node of nodes) {
      const answer = await this.describeOne(node, wanted);
      if (answer?.state === "sealed") return { node, answer };
    }
    return undefined;
  }
}
