import { backoffDelay } from "../../base/async/backoff.ts";
import { timeouts } from "../../base/timeouts.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { gateOf } from "../../store/access.ts";
import type { NodeService } from "../node-service.ts";
import { RECOVERY_BACKOFF_MS } from "../timeouts.ts";
import { type Answer, askToRecover, type Loss, MAX_IDS, type Verdict } from "./messages.ts";

/** `silentOwner` began to recompute the object, and then stopped responding. Undefined if no node has its lineage. */
export type Outcome = Verdict | { readonly silentOwner: string } | undefined;

interface Search {
  readonly loss: Loss;
  /** The nodes that may have the lineage. */
  candidates: Set<string>;
  /** The node that is recomputing the object. */
  owner: string | undefined;
  /** When the search began, or a candidate was last known to be recomputing or restarting. */
  heardAt: number;
  readonly isWanted: () => boolean;
  readonly resolve: (outcome: Outcome) => void;
}

/**
 * Finds the node that submitted the task of a lost object, and waits until it has recomputed it. A ref only names the
 * node that stored the object, so this asks all nodes, with one message for all current losses.
 */
export class OwnerSearch {
  readonly #node: NodeService;
  readonly #searches = new Set<Search>();
  /** The nodes that are being asked. */
  readonly #polled = new Set<string>();
  #isStopped = false;

  constructor(node: NodeService) {
    this.#node = node;
  }

  /** Searches no further, and leaves the open searches unresolved. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves to undefined as well once `isWanted` returns false. */
  find(loss: Loss, isWanted: () => boolean = () => true): Promise<Outcome> {
    const candidates = new Set(this.#node.peers.ids());
    if (candidates.size === 0) return Promise.resolve(undefined);
    return new Promise(resolve => {
      this.#searches.add({ loss, candidates, owner: undefined, heardAt: now(), isWanted, resolve });
      for (const node of candidates) if (!this.#polled.has(node)) void this.#poll(node);
    });
  }

  async #poll(node: string): Promise<void> {
    this.#polled.add(node);
    for (let round = 0; ; round++) {
      // The first pause collects the losses that a failed node causes together.
      await sleep(backoffDelay(RECOVERY_BACKOFF_MS, round));
      if (this.#isStopped) break;
      const searches = [...this.#searches].filter(({ candidates }) => candidates.has(node));
      if (searches.length === 0) break;
      for (let at = 0; at < searches.length; at += MAX_IDS) await this.#ask(node, searches.slice(at, at + MAX_IDS));
    }
    this.#polled.delete(node);
  }

  async #ask(node: string, searches: readonly Search[]): Promise<void> {
    let answers: Answer[] | undefined;
    try {
      // Name the failed node only in the first request, because the recomputed result may be on that node again.
      const losses = searches.map(({ loss, owner }) => (owner === undefined ? loss : { ...loss, node: "" }));
      answers = await askToRecover(this.#node.peers, node, losses);
    } catch {
      // The node is asked again, until it has been silent for too long.
    }
    if (this.#isStopped) return;
    for (const [i, search] of searches.entries()) {
      if (!this.#searches.has(search)) continue;
      const answer = answers === undefined ? this.#answerForSilence(node, search) : answers[i];
      gateOf(this.#node.messages).run(() => {
        if (!search.isWanted()) this.#end(search, undefined);
        else if (answer !== undefined) this.#onAnswer(node, search, answer);
      });
    }
  }

  // For a node that has not replied: returns null to give up on it, or undefined to ask it again.
  #answerForSilence(node: string, search: Search): null | undefined {
    const state = this.#node.peers.stateOf(node);
    if (state === "restarting") search.heardAt = now();
    const isTooLong = now() - search.heardAt > this.#node.directory.timeoutMs + timeouts.fetchSilenceMs;
    return state === "gone" || isTooLong ? null : undefined;
  }

  #onAnswer(node: string, search: Search, answer: Answer): void {
    if (answer === "recomputing") {
      search.owner = node;
      search.candidates = new Set([node]);
      search.heardAt = now();
    } else if (answer !== null) {
      this.#end(search, answer);
    } else if (search.candidates.delete(node) && search.candidates.size === 0) {
      this.#end(search, search.owner === undefined ? undefined : { silentOwner: search.owner });
    }
  }

  #end(search: Search, outcome: Outcome): void {
    this.#searches.delete(search);
    search.resolve(outcome);
  }
}
