import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { ClusterNames } from "../cluster/cluster-names.ts";
import { checkObjectName } from "../name.ts";
import type { Refs } from "../refs.ts";
import type { CollectableObjects } from "../wait/collectable-objects.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";
import { Current } from "./current.ts";
import { Follower, type FollowOptions } from "./follower.ts";
import { NameVersions, type Versions } from "./name-versions.ts";
import { PublishedVersions, type VersionFetcher } from "./published-versions.ts";

export interface VersionReader extends VersionFetcher {
  peek(ref: ObjectRef): unknown;
}

/** Implements `Store.follow` and `Store.current`. */
export class Following {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #waits: WaitQueue;
  readonly #reader: VersionReader;
  readonly #collectable: CollectableObjects;
  /** All readers of a name share one `Current`. */
  readonly #currents = { local: new Map<string, WeakRef<Current>>(), published: new Map<string, WeakRef<Current>>() };

  constructor(segment: Segment, refs: Refs, waits: WaitQueue, collectable: CollectableObjects, reader: VersionReader) {
    this.#collectable = collectable;
    this.#segment = segment;
    this.#refs = refs;
    this.#waits = waits;
    this.#reader = reader;
  }

  /** With `names`, follows the published name. */
  follow(name: string, options: FollowOptions | undefined, names: ClusterNames | undefined): Follower {
    this.#check();
    const versions = this.#versionsOf(name, names, false);
    return new Follower(this.#segment.name, versions, this.#waits, this.#reader, options);
  }

  /** With `names`, tracks the published name. */
  current(name: string, names: ClusterNames | undefined): Current {
    this.#check();
    const currents = this.#currents[names === undefined ? "local" : "published"];
    const known = currents.get(name)?.deref();
    if (known !== undefined) return known;
    const versions = this.#versionsOf(name, names, true);
    const current = new Current(this.#segment, this.#refs, this.#waits, versions, this.#reader, () => {
      if (currents.get(name)?.deref() === undefined) currents.delete(name);
    });
    currents.set(name, new WeakRef(current));
    return current;
  }

  /** @throws StoreClosedError, StoreDestroyedError. */
  #check(): void {
    const { core, at } = this.#segment;
    this.#segment.check(core.plasmid_is_bound(at, 0, 0, 0, 0, 0));
  }

  /** @throws BadNameError */
  #versionsOf(name: string, names: ClusterNames | undefined, prefetches: boolean): Versions {
    checkObjectName(name);
    if (names === undefined) return new NameVersions(this.#segment, this.#refs, this.#collectable, name);
    const check = () => this.#check();
    const wake = () => this.#waits.poll();
    return new PublishedVersions(name, { names, store: this.#reader, check, wake, prefetches });
  }
}
