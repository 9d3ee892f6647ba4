import { nextTurn, now } from "../../runtime/time/clock.ts";
import { type GatedStore, nodeAccessOf } from "../../store/access.ts";
import type { SlotChange } from "../../store/cluster-node/slot-changes.ts";
import type { Store } from "../../store/store.ts";
import { MIN_INHERITED_PIN_MS } from "../timeouts.ts";
import type { MovedObjects } from "./moves/moved-objects.ts";
import type { Orphans } from "./moves/orphans.ts";
import type { PublishedNames } from "./names/published-names.ts";
import type { Copies } from "./references/copies.ts";
import type { ExportedObjects } from "./references/exported-objects.ts";
import type { FreedNotices } from "./references/freed-notices.ts";
import type { HeldReferences } from "./references/held-references.ts";

/** The components of a node that follow the objects in its store. */
interface Followers {
  readonly held: HeldReferences;
  readonly exported: ExportedObjects;
  readonly notices: FreedNotices;
  readonly copies: Copies;
  readonly moved: MovedObjects;
  readonly orphans: Orphans;
  readonly names: PublishedNames;
}

/** Reports the changes in a store to the other nodes and the directory. The cost depends only on the changes. */
export class ReferenceUpdates {
  readonly #followers: Followers;
  readonly #pinTtlMs: number;
  #startedAt = 0;
  #hasInherited = false;

  /** `pinTtlMs` is how long objects stay pinned for other nodes after this server has exited. */
  constructor(followers: Followers, pinTtlMs: number) {
    this.#followers = followers;
    this.#pinTtlMs = pinTtlMs;
  }

  /** Reads the whole store, and takes over a previous server's pins. Call it before serving other nodes. */
  async start(store: Store): Promise<void> {
    const { held, orphans, exported } = this.#followers;
    this.renewPins(store);
    await readChanges(store, change => {
      held.onChange(change);
      orphans.onChange(change);
      if (change.pinned === undefined) return;
      exported.inherit(change.pinned);
      this.#hasInherited = true;
    });
    this.#startedAt = now();
  }

  renewPins(store: GatedStore): void {
    nodeAccessOf(store).renewPeerPins(this.#pinTtlMs);
  }

  /** `peers` lists the other nodes, or returns undefined if they are not known. */
  async run(store: Store, peers: () => readonly string[] | undefined): Promise<void> {
    const { held, exported, notices, copies, moved, orphans, names } = this.#followers;
    const at = held.next();
    const trackers = [exported.tracked, copies.tracked, moved.tracked, names.tracked];
    await readChanges(store, change => {
      held.onChange(change);
      orphans.onChange(change);
      for (const tracked of trackers) tracked.slotChanged(change.slot);
    });
    held.update(store, at);
    for (const [node, refs] of exported.takeFreed(store)) notices.add(node, refs);
    for (const [node, refs] of exported.takeEnded()) notices.add(node, refs, "ended");
    notices.send();
    for (const follower of [copies, orphans, moved, names]) follower.update(store);
    if (this.#hasInherited && this.#haveAllReported(peers())) {
      this.#hasInherited = false;
      exported.releaseInherited();
    }
  }

  #haveAllReported(peers: readonly string[] | undefined): boolean {
    const ms = now() - this.#startedAt;
    if (ms >= this.#pinTtlMs) return true;
    return ms >= MIN_INHERITED_PIN_MS && peers?.every(node => this.#followers.exported.hasFullList(node)) === true;
  }
}

async function readChanges(store: Store, report: (change: SlotChange) => void): Promise<void> {
  for (const _ of nodeAccessOf(store).changes.read(report)) await nextTurn();
}
