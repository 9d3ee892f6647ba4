import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { checkObjectName } from "../name.ts";
import type { Refs } from "../refs.ts";
import type { CollectableObjects } from "../wait/collectable-objects.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";
import { Current } from "./current.ts";
import { Follower, type FollowOptions } from "./follower.ts";
import { NameVersions } from "./name-versions.ts";

export interface VersionReader {
  peek(ref: ObjectRef): unknown;
  get(ref: ObjectRef, options: WaitOptions): Promise<unknown>;
}

/** Implements `Store.follow` and `Store.current`. */
export class Following {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #waits: WaitQueue;
  readonly #reader: VersionReader;
  readonly #collectable: CollectableObjects;
  /** All readers of a name share one `Current`. */
  readonly #currents = new Map<string, WeakRef<Current>>();

  constructor(segment: Segment, refs: Refs, waits: WaitQueue, collectable: CollectableObjects, reader: VersionReader) {
    this.#collectable = collectable;
    this.#segment = segment;
    this.#refs = refs;
    this.#waits = waits;
    this.#reader = reader;
  }

  follow(name: string, options: FollowOptions | undefined): Follower {
    this.#check();
    const versions = this.#versionsOf(name);
    const read = (ref: ObjectRef, waiting: WaitOptions) => this.#reader.get(ref, waiting);
    return new Follower(this.#segment.name, versions, this.#waits, read, options);
  }

  current(name: string): Current {
    this.#check();
    const known = this.#currents.get(name)?.deref();
    if (known !== undefined) return known;
    const versions = this.#versionsOf(name);
    const current = new Current(this.#segment, this.#refs, this.#waits, versions, this.#reader, () => {
      if (this.#currents.get(name)?.deref() === undefined) this.#currents.delete(name);
    });
    this.#currents.set(name, new WeakRef(current));
    return current;
  }

  /** @throws StoreClosedError, StoreDestroyedError. */
  #check(): void {
    const { core, at } = this.#segment;
    this.#segment.check(core.plasmid_is_bound(at, 0, 0, 0, 0, 0));
  }

  /** @throws BadNameError */
  #versionsOf(name: string): NameVersions {
    return new NameVersions(this.#segment, this.#refs, this.#collectable, checkObjectName(name));
  }
}
