import type { Retirement } from "../../base/arrays/retired.ts";
import { parseDuration } from "../../base/units/duration.ts";
import { DecodedViews } from "../../codec/tables/decoded-views.ts";
import { recordForeignObjects } from "../../codec/types/custom.ts";
import { NO_REF, type ObjectRef } from "../../object/ref.ts";
import { shareValue } from "../../object/shared-arrays.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { MAX_TIMER_MS } from "../../runtime/time/clock.ts";
import type { ClusterNames } from "../cluster-client/cluster-names.ts";
import { checkObjectName } from "../name.ts";
import type { Waker } from "../wait/wait-queue.ts";
import { type Components, Current, type CurrentOptions, type VersionReader } from "./current.ts";
import { Follower, type FollowOptions } from "./follower.ts";
import { NameVersions, type Versions } from "./name-versions.ts";
import { PublishedVersions, type VersionFetcher } from "./published-versions.ts";

type FollowedStore = VersionFetcher & Pick<VersionReader, "get"> & { peek(ref: ObjectRef): unknown };
type Deps = Components & { retiringReader(name: string, retirement: Retirement): VersionReader };
/** By their `Retirement`, and then by name. */
type Currents = Map<number | string, Map<string, Weak<Current>>>;

const newMap = () => new Map<string, Weak<Current>>();

/** Implements `Store.follow` and `Store.current`. */
export class Following {
  readonly #deps: Deps;
  readonly #store: FollowedStore;
  readonly #reader: VersionReader;
  /** All readers of a name that have the same options share one `Current`. */
  readonly #currents: Record<"local" | "published", Currents> = { local: new Map(), published: new Map() };

  constructor(deps: Deps, store: FollowedStore) {
    const { codec, resolver } = deps;
    this.#deps = deps;
    this.#store = store;
    this.#reader = {
      get: (ref, options) => store.get(ref, options),
      share(ref, message) {
        const views = new DecodedViews();
        const read = () => (message ? resolver.decode(message).value : store.peek(ref));
        return shareValue(codec.decoder.recording(views, read), views);
      },
    };
  }

  /** With `names`, follows the published name. */
  follow(name: string, options: FollowOptions | undefined, names: ClusterNames | undefined): Follower {
    this.#check();
    const versions = this.#versionsOf(name, names, false);
    return new Follower(this.#store, versions, this.#deps.waits, this.#readerOf(name, retirementOf(options)), options);
  }

  /** With `names`, tracks the published name. */
  current(name: string, options: CurrentOptions | undefined, names: ClusterNames | undefined): Current {
    this.#check();
    const retirement = retirementOf(options);
    const currents = this.#currents[names === undefined ? "local" : "published"].getOrInsertComputed(
      retirement.unsafeReuse ? `unsafe ${retirement.retireAfterMs}` : retirement.retireAfterMs,
      newMap,
    );
    const known = currents.get(name)?.deref();
    if (known !== undefined) return known;
    recordForeignObjects();
    const versions = this.#versionsOf(name, names, true);
    const reader = this.#readerOf(name, retirement);
    const current = new Current(name, this.#deps, versions, reader, () => {
      if (currents.get(name)?.deref() === undefined) currents.delete(name);
    });
    currents.set(name, weakRef(current));
    return current;
  }

  #readerOf(name: string, retirement: Retirement): VersionReader {
    return retirement.retireAfterMs === Infinity ? this.#reader : this.#deps.retiringReader(name, retirement);
  }

  /** @throws StoreClosedError, StoreDestroyedError. */
  #check(): void {
    this.#deps.segment.check(this.#deps.segment.byRef.isBound(NO_REF));
  }

  /** @throws BadNameError */
  #versionsOf(name: string, names: ClusterNames | undefined, prefetches: boolean): Versions {
    checkObjectName(name);
    if (names === undefined) return new NameVersions(this.#deps.segment, this.#deps.refs, name);
    const check = () => this.#check();
    const wake = (waker: Waker) => this.#deps.waits.wake(waker);
    return new PublishedVersions(name, { names, store: this.#store, check, wake, prefetches });
  }
}

/** @throws InvalidArgumentError */
function retirementOf(options: CurrentOptions | undefined): Retirement {
  const ms = parseDuration(options?.retireAfter ?? Infinity, "retireAfter");
  return { retireAfterMs: ms > MAX_TIMER_MS ? Infinity : ms, unsafeReuse: options?.unsafeReuse === true };
}
