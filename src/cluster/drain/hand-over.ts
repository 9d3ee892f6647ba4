import { race } from "../../base/async/race.ts";
import type { RefId } from "../../native/ref-id.ts";
import { unpackRefs } from "../../object/ref.ts";
import { nodeAccessOf, refsOf } from "../../store/access.ts";
import {
  type RemoteRef,
  refsHomedAt,
  remoteRef,
  remoteText,
  toRefList,
  toRemoteRefList,
} from "../../store/remote/remote-refs.ts";
import type { NodeService } from "../node-service.ts";
import { ObjectSearch } from "../objects/moves/object-search.ts";
import { ClusterProtocolError } from "../objects/protocol-error.ts";
import { Inventory, type Item } from "./inventory.ts";
import { checkAdoptReply, checkSurvey, DrainPath, type Survey } from "./messages.ts";
import { assign, bytesOf, DrainFailure, type Target } from "./placement.ts";

/** Limits of one request to adopt objects. */
const BATCH = 1024;
const BATCH_BYTES = 16 << 20;

/** Maximum names per request. Each takes the receiver two commands to the directory. */
const NAME_BATCH = 256;

export const NO_PROGRESS = {
  movedObjects: 0,
  movedBytes: 0,
  /** The objects known to be left. Containers and running tasks can add more. */
  remainingObjects: 0,
  remainingBytes: 0,
  /** Objects that stay behind, because only a local name keeps them. */
  localObjects: 0,
  /** Channels and counters, which stay behind too. */
  localStructures: 0,
};
export type Progress = typeof NO_PROGRESS;

/** An object that has a new home. */
interface Placed {
  readonly item: Item;
  readonly target: Target;
}

/**
 * Moves a draining node's objects to the other nodes. Each batch is first adopted and retained by its new home, then
 * announced to all nodes, which register their refs there, and only then released by that home. This node keeps every
 * original to the end, so either side can die at any point, and every step can be repeated.
 */
export class HandOver implements Disposable {
  readonly progress: Progress = { ...NO_PROGRESS };
  readonly #node: NodeService;
  readonly #signal: AbortSignal;
  readonly #search: ObjectSearch;
  readonly #placed = new Map<string, Placed>();
  /** Objects to hand over again, though no inventory lists them: their new home is gone, or lacks their names. */
  readonly #unsettled = new Map<string, Item>();
  /** The tokens that retain the originals. */
  readonly #tokens = new Map<string, number>();
  readonly #refusals = new Map<string, Map<string, string>>();
  /** The nodes that replied to the last survey. */
  #surveys = new Map<string, Survey>();

  constructor(node: NodeService, signal: AbortSignal) {
    this.#node = node;
    this.#signal = signal;
    this.#search = new ObjectSearch(node.peers);
  }

  /**
   * Hands over what can be moved now. Returns what is still outstanding, or undefined if there was nothing to do.
   *
   * @throws (rejects) DrainFailure; the signal's reason
   */
  async round(): Promise<string | undefined> {
    const { peers } = this.#node;
    const silent = await this.#survey();
    const needs = [...this.#surveys.values()].map(({ needs }) => needs);
    const inventory = await Inventory.take(this.#node, needs);
    this.#signal.throwIfAborted();
    this.progress.localStructures = inventory.structureCount;
    this.progress.localObjects = inventory.named.filter(
      key => !inventory.items.has(key) && !this.#placed.has(key),
    ).length;
    const targets = [...this.#surveys].flatMap(([node, { isDraining, epoch, spills, room }]) =>
      isDraining ? [] : [{ node, epoch, spills, room }],
    );
    const items = this.#due(inventory, silent);
    const waiting = silent.length > 0 ? `node ${silent.map(peer => peers.nameOf(peer)).join(", ")}` : undefined;
    const moves = [...inventory.forwarded, ...(await this.#trace(inventory.absent))];
    await this.#announce(moves);
    try {
      await this.#moveNames(inventory.foreignNames, targets);
      for (let next = items; next.length > 0;) next = await this.#move(next, targets);
    } catch (error) {
      // Don't give up while a node is silent: it may be restarting, and have the room that the others lack.
      if (!(error instanceof DrainFailure) || waiting === undefined) throw error;
    }
    if (waiting !== undefined) return waiting;
    if (items.length + moves.length + inventory.foreignNames.length > 0) return "the other nodes";
    return inventory.unsealed.size > 0 ? `${inventory.unsealed.size} unfinished objects` : undefined;
  }

  [Symbol.dispose](): void {
    for (const token of this.#tokens.values()) refsOf(this.#node.messages).forget(token);
    this.#tokens.clear();
  }

  // Returns the nodes that did not reply.
  async #survey(): Promise<string[]> {
    const peers = this.#node.peers.ids();
    const surveys = new Map<string, Survey>();
    const silent: string[] = [];
    const ask = async (peer: string) => {
      try {
        surveys.set(peer, checkSurvey(await this.#send(peer, DrainPath.SURVEY, peers)));
      } catch {
        silent.push(peer);
      }
    };
    await Promise.all(peers.map(ask));
    this.#surveys = surveys;
    return silent;
  }

  // Returns the objects to hand over, including those whose new home has died, restarted, or begun to drain.
  #due({ items }: Inventory, silent: readonly string[]): Item[] {
    for (const [key, { item, target }] of this.#placed) {
      const survey = this.#surveys.get(target.node);
      if (silent.includes(target.node) || (survey?.epoch === target.epoch && !survey.isDraining)) continue;
      this.#placed.delete(key);
      this.progress.movedObjects--;
      this.progress.movedBytes -= item.bytes;
      this.#unsettled.set(key, item);
    }
    for (const [key, item] of this.#unsettled) {
      if (this.#node.messages.contains(item.ref)) items.getOrInsert(key, item);
      else this.#unsettled.delete(key);
    }
    return [...items.values()].filter(
      ({ key, isNeeded, names }) => isNeeded || names.length > 0 || !this.#placed.has(key) || this.#unsettled.has(key),
    );
  }

  // Returns the new homes of objects that an earlier drain has moved.
  async #trace(absent: readonly RefId[]): Promise<RemoteRef[]> {
    const found = await this.#search.findAll(absent);
    return found.flatMap(({ home }, i) => (home === undefined ? [] : [remoteRef(absent[i]!, home)]));
  }

  // Hands objects over, and returns the local objects that they contain.
  async #move(candidates: readonly Item[], targets: readonly Target[]): Promise<Item[]> {
    const found = await this.#search.findAll(candidates.map(({ ref }) => ref));
    this.#signal.throwIfAborted();
    for (const [i, { isFreed }] of found.entries()) if (isFreed) this.#node.messages.free(candidates[i]!.ref);
    const isLive = candidates.map(item => this.#retain(item));
    const items = candidates.filter((_, i) => isLive[i]);
    const fresh = items.filter(({ key }) => !this.#placed.has(key));
    this.progress.remainingObjects = fresh.length;
    this.progress.remainingBytes = bytesOf(fresh);
    const whereabouts = found.filter((_, i) => isLive[i]);
    const plan = assign(items, whereabouts, targets, this.#refusals);
    const moveAll = async ([target, assigned]: [Target, Item[]]) => {
      for (const batch of batchesOf(assigned)) if (!(await this.#moveBatch(batch, target))) return;
    };
    // A node that fails is left to the next round, whose survey shows what has become of it.
    for (const result of await Promise.allSettled([...plan].map(moveAll)))
      if (result.status === "rejected") throw result.reason;
    return await this.#contentsOf(fresh.filter(({ key, isContainer }) => isContainer && this.#placed.has(key)));
  }

  // Returns false if the object was freed or lost.
  #retain({ key, ref }: Item): boolean {
    if (!this.#node.messages.contains(ref)) return false;
    const token = this.#tokens.get(key) ?? refsOf(this.#node.messages).retain(ref);
    if (token >= 0) this.#tokens.set(key, token);
    return token >= 0;
  }

  // Returns false if the node refuses an object.
  async #moveBatch(batch: readonly Item[], target: Target): Promise<boolean> {
    const { messages: store, peers } = this.#node;
    for (let left = batch; left.length > 0;) {
      const refs = toRemoteRefList(nodeAccessOf(store).remoteRefsOf(left.map(({ ref }) => ref)));
      const request = { refs, pinMs: left.map(({ pinMs }) => pinMs) };
      const { slots, refusal } = checkAdoptReply(await this.#send(target.node, DrainPath.ADOPT, request));
      if (slots.length !== left.length) throw new ClusterProtocolError(`expected ${left.length} slots`);
      const adopted = left.map((item, i) => ({
        item,
        move: remoteRef(item.ref, { node: target.node, slot: slots[i]! }),
      }));
      await this.#commit(
        adopted.filter(({ move }) => move.slot !== 0),
        target,
      );
      left = left.filter(({ ref }, i) => slots[i] === 0 && store.contains(ref));
      if (refusal === undefined) continue;
      for (const { key } of left)
        this.#refusals.getOrInsert(key, new Map()).set(target.node, `${peers.nameOf(target.node)}: ${refusal}`);
      return false;
    }
    return true;
  }

  // Points names and refs at the objects that a node has adopted.
  async #commit(adopted: readonly { item: Item; move: RemoteRef }[], target: Target): Promise<void> {
    // Record the placement first. If the node dies with a name that it has just taken, the name is published again.
    const names = adopted.flatMap(({ item, move }) =>
      this.#place(item, target).map(name => ({ name, text: remoteText(move) })),
    );
    await this.#moveNames(names, [target]);
    for (const { item } of adopted) this.#unsettled.delete(item.key);
    const moves = adopted.map(({ move }) => move);
    await this.#announce(moves, target.node);
  }

  // Returns the object's names, including those that an earlier home has taken.
  #place(given: Item, target: Target): string[] {
    const { key, ref } = given;
    const earlier = this.#placed.get(key)?.item ?? this.#unsettled.get(key);
    const item = { ...given, names: [...new Set([...(earlier?.names ?? []), ...given.names])] };
    this.#node.moved.addGiven(ref, target.node);
    if (!this.#placed.has(key)) this.#count(item);
    this.#placed.set(key, { item, target });
    this.#unsettled.set(key, item);
    return item.names;
  }

  #count({ bytes }: Item): void {
    this.progress.movedObjects++;
    this.progress.movedBytes += bytes;
    this.progress.remainingObjects--;
    this.progress.remainingBytes -= bytes;
  }

  async #moveNames(names: readonly { name: string; text: string }[], [target]: readonly Target[]): Promise<void> {
    if (names.length > 0 && target === undefined) throw new DrainFailure("no other node can take the published names");
    const { names: published } = this.#node;
    for (let from = 0; from < names.length; from += NAME_BATCH) {
      const batch = names.slice(from, from + NAME_BATCH);
      const before = batch.map(({ name }) => published.texts.get(name));
      await this.#send(target!.node, DrainPath.ADOPT_NAMES, batch);
      // A local program may have published the name again meanwhile.
      const unchanged = batch.filter(({ name }, i) => published.texts.get(name) === before[i]);
      await Promise.all(unchanged.map(({ name }) => published.unpublish(name)));
    }
  }

  // Notifies all nodes of new homes, and `last` after the others. The next survey finds a node that has missed it.
  async #announce(moves: readonly RemoteRef[], last?: string): Promise<void> {
    if (moves.length === 0) return;
    const message = toRemoteRefList(moves);
    const others = [...this.#surveys.keys()].filter(node => node !== last);
    await Promise.allSettled(others.map(node => this.#send(node, DrainPath.MOVED, message)));
    if (last !== undefined) await this.#send(last, DrainPath.MOVED, message);
  }

  // The next survey would find these objects too, but then each level of nesting would take a round.
  async #contentsOf(containers: readonly Item[]): Promise<Item[]> {
    const inventory = new Inventory(this.#node);
    for (const batch of batchesOf(containers)) {
      const { objects } = await this.#node.reader.describe(toRefList(batch.map(({ ref }) => ref)));
      for (const answer of objects)
        if (answer.state === "sealed")
          for (const ref of unpackRefs(refsHomedAt(this.#node.number, answer.references))) inventory.addNeeded(ref);
    }
    return [...inventory.items.values()].filter(({ key }) => !this.#placed.has(key));
  }

  async #send(node: string, path: string, message: unknown): Promise<unknown> {
    this.#signal.throwIfAborted();
    return await race(this.#node.peers.send(node, path, message), { signal: this.#signal });
  }
}

function* batchesOf(items: readonly Item[]): Generator<Item[], void> {
  let batch: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    if (batch.length === BATCH || (batch.length > 0 && bytes + item.bytes > BATCH_BYTES)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(item);
    bytes += item.bytes;
  }
  if (batch.length > 0) yield batch;
}
