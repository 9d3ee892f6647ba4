import { nextTurn, now } from "../../base/clock.ts";
import type { NodeAccess } from "../../store/cluster-node/node-access.ts";
import type { SlotChange } from "../../store/cluster-node/slot-changes.ts";
import { MIN_INHERITED_PIN_MS } from "../timeouts.ts";
import type { MovedObjects } from "./moves/moved-objects.ts";
import type { Orphans } from "./moves/orphans.ts";
import type { PublishedNames } from "./names/published-names.ts";
import type { Copies } from "./references/copies.ts";
import type { ExportedObjects } from "./references/exported-objects.ts";
import type { FreedNotices } from "./references/freed-notices.ts";
import type { HeldReferences } from "./references/held-references.ts";

/** The parts of a node that follow the objects in its store. */
export interface Followers {
  readonly held: HeldReferences;
  readonly exported: ExportedObjects;
  readonly notices: FreedNotices;
  readonly copies: Copies;
  readonly moved: MovedObjects;
  readonly orphans: Orphans;
  readonly published: PublishedNames;
}

/** Passes the changes in a store on to the other nodes and the directory. The cost depends only on the changes. */
export class ReferenceUpdates {
  readonly #access: NodeAccess;
  readonly #followers: Followers;
  readonly #pinTtlMs: number;
  #startedAt = 0;
  #hasInherited = false;

  /** `pinTtlMs` is how long objects stay pinned for other nodes after this server has ended. */
  constructor(access: NodeAccess, followers: Followers, pinTtlMs: number) {
    this.#access = access;
    this.#followers = followers;
    this.#pinTtlMs = pinTtlMs;
  }

  /** Reads the whole store, and takes over a previous server's pins. Call it before serving other nodes. */
  async start(): Promise<void> {
    this.renewPins();
    await this.#read(change => {
      this.#followers.held.onChange(change);
      this.#followers.orphans.onChange(change);
      if (change.pinned === undefined) return;
      this.#followers.exported.inherit(change.pinned);
      this.#hasInherited = true;
    });
    this.#startedAt = now();
  }

  renewPins(): void {
    this.#access.renewPeerPins(this.#pinTtlMs);
  }

  /** `peers` lists the other nodes, or returns undefined if they are not known. @throws (rejects) LockTimeoutError */
  async run(peers: () => readonly string[] | undefined): Promise<void> {
    const { held, exported, notices, copies, moved, orphans, published } = this.#followers;
    const at = held.next();
    await this.#read(change => {
      held.onChange(change);
      exported.onChange(change);
      copies.onChange(change);
      moved.onChange(change);
      orphans.onChange(change);
      published.onChange(change);
    });
    held.update(at);
    for (const [node, refs] of exported.takeFreed()) notices.add(node, refs);
    for (const [node, refs] of exported.takeEnded()) notices.add(node, refs, "ended");
    notices.send();
    copies.update();
    orphans.update();
    moved.update();
    published.update();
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

  async #read(report: (change: SlotChange) => void): Promise<void> {
    for (const _ of this.#access.changes.read(report)) await nextTurn();
  }
}
