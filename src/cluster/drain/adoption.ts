import { FreedError, PlasmidError } from "../../base/errors.ts";
import { isThisProcess } from "../../base/system/process-id.ts";
import type { RefId } from "../../native/ref-id.ts";
import { ObjectRef } from "../../object/ref.ts";
import { nextTurn, now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { inspectorOf, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import {
  type RefList,
  type RemoteRef,
  refKey,
  remoteText,
  toRefList,
  unpackRemoteRefs,
} from "../../store/remote/remote-refs.ts";
import type { NodeService } from "../node-service.ts";
import { MAX_REFS } from "../objects/messages.ts";
import { ADOPTION_HOLD_MS, ADOPTION_SLICE_MS } from "../timeouts.ts";
import {
  type AdoptReply,
  checkAdoptRequest,
  checkMoves,
  checkNames,
  checkSurveyRequest,
  type Survey,
} from "./messages.ts";

/** The objects that one node is handing over. They are retained until the nodes that need them have registered. */
interface Hold {
  readonly refs: Map<string, ObjectRef>;
  readonly expiry: Timeout;
}

/** Answers a draining node: takes over its objects and names, and follows those that move elsewhere. */
export class Adoption {
  readonly #node: NodeService;
  readonly #holds = new Map<string, Hold>();

  constructor(node: NodeService) {
    this.#node = node;
  }

  async survey(peer: string, body: unknown): Promise<Survey> {
    const { messages: store, peers, number } = this.#node;
    const needs = await this.#needs(peer, new Set(checkSurveyRequest(body)));
    // Read this first, so that an object that starts to arrive during the scan does not reduce the room.
    const { capacity, used, spillDirectories } = store.stats();
    const steps = inspectorOf(store).holderSteps();
    let step = steps.next();
    for (; !step.done; step = steps.next()) await nextTurn();
    const evictable = step.value[0]!.draft.bytes;
    // Objects in transit count as free space, because the peer may be about to assign those same objects here.
    const arriving = step.value.filter(isThisProcess).reduce((sum, { draft }) => sum + draft.bytes, 0);
    const { epoch } = peers.recordOf(number)!;
    const room = Math.max(0, capacity - used + evictable + arriving);
    return { needs, room, spills: spillDirectories > 0, isDraining: this.#isDraining, epoch };
  }

  /** Fetches objects and becomes their home. Replies before a slow transfer ends; the peer then repeats its request. */
  async adopt(peer: string, body: unknown): Promise<AdoptReply> {
    const { refs, pinMs } = checkAdoptRequest(body);
    const slots = pinMs.map(() => 0);
    const deadline = now() + ADOPTION_SLICE_MS;
    try {
      const indexes = new Map(this.#hold(peer, unpackRemoteRefs(refs)).map((ref, i) => [ref, i]));
      while (indexes.size > 0 && now() < deadline) {
        if (this.#isDraining) return { slots, refusal: "it is being drained too" };
        for (const [ref, i] of indexes) {
          if (!this.#take(peer, ref, pinMs[i]!)) continue;
          slots[i] = ref.slot;
          indexes.delete(ref);
        }
        // Adopt each object on arrival. Until adopted it is only a copy, which a full store evicts instead of spilling.
        if (indexes.size > 0) await this.#untilArrived([...indexes.keys()], deadline);
      }
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
      // A freed object is not a refusal: the peer notices the free, and asks again without the object.
      if (!(error instanceof FreedError)) return { slots, refusal: error.message };
    }
    return { slots };
  }

  /** Publishes a draining node's names, except those that have been bound to other objects meanwhile. */
  async adoptNames(body: unknown): Promise<void> {
    const { names, messages: store } = this.#node;
    const adopt = async ({ name, text }: { name: string; text: string }) => {
      const current = await names.lookUp(name);
      if (current !== undefined && !ObjectRef.parse(current).equals(ObjectRef.parse(text))) return;
      await names.publish(store, name, text, { replace: current !== undefined, keeps: true });
    };
    await Promise.all(checkNames(body).map(adopt));
  }

  /** Redirects refs to moved objects. The new home is notified last, so it can release its temporary refs here. */
  async moved(peer: string, body: unknown): Promise<void> {
    const moves = unpackRemoteRefs(checkMoves(body));
    // A ref that still points to the peer is found again by the peer's next survey.
    await this.#node.moved.follow(this.#node.messages, moves, { canStay: true });
    const held = this.#holds.get(peer)?.refs;
    for (const key of moves.map(refKey)) {
      held?.get(key)?.[Symbol.dispose]();
      held?.delete(key);
    }
  }

  stop(): void {
    for (const { expiry } of this.#holds.values()) expiry.cancel();
  }

  get #isDraining(): boolean {
    return this.#node.peers.isDraining(this.#node.number);
  }

  // Reads the store rather than what was reported to the peer, which lags behind and is empty after a restart.
  async #needs(peer: string, living: ReadonlySet<string>): Promise<RefList> {
    const { messages: store, peers } = this.#node;
    const others = new Set(peers.ids().filter(node => node !== peer && living.has(node)));
    const needs: RefId[] = [];
    for (const batch of nodeAccessOf(store).retainedRemotes()) {
      needs.push(...batch.filter(({ node }) => !others.has(node)));
      await nextTurn();
    }
    return toRefList(needs.slice(0, MAX_REFS));
  }

  // Returns a local ref for each of `remotes`, and retains the objects for the peer.
  #hold(peer: string, remotes: readonly RemoteRef[]): ObjectRef[] {
    const { refs, expiry } = this.#holds.get(peer) ?? { refs: new Map<string, ObjectRef>() };
    expiry?.cancel();
    this.#holds.set(peer, { refs, expiry: startTimeout(() => this.#release(peer), ADOPTION_HOLD_MS) });
    return remotes.map(remote =>
      refs.getOrInsertComputed(refKey(remote), () => this.#node.messages.parse(remoteText(remote))),
    );
  }

  #release(peer: string): void {
    for (const ref of this.#holds.get(peer)?.refs.values() ?? []) ref[Symbol.dispose]();
    this.#holds.delete(peer);
  }

  // Makes this node the object's home, if it has arrived. Repeating this for the same object is harmless.
  #take(peer: string, ref: ObjectRef, pinMs: number): boolean {
    const { messages: store, moved } = this.#node;
    if (pendingOf(store).isPending(ref)) return false;
    if (!nodeAccessOf(store).rehome(ref) && !(refsOf(store).originOf(ref)!.isHere && store.contains(ref))) return false;
    moved.addAdopted(ref, peer);
    if (pinMs === Number.POSITIVE_INFINITY) {
      if (!inspectorOf(store).objectInfo(ref)?.pinned.permanent) store.pin(ref);
    } else if (pinMs > nodeAccessOf(store).exports.timeLeft(ref)) {
      nodeAccessOf(store).exports.pin(ref, { ttl: pinMs });
    }
    return true;
  }

  /** Requests the objects, and waits for one of them. @throws (rejects) the reason why one cannot be fetched */
  async #untilArrived(refs: ObjectRef[], deadline: number): Promise<void> {
    const { messages: store } = this.#node;
    const { ready } = await store.wait(refs, { count: 1, timeout: Math.max(1, deadline - now()) });
    // An object that was freed or lost also counts as ready. For those, another request throws.
    for (const ref of ready) if (!store.contains(ref)) nodeAccessOf(store).prefetch(ref);
  }
}
