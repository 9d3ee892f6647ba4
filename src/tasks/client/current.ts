import { InvalidArgumentError } from "../../base/errors.ts";
import { PACKAGE_ROOT, PEERS_ADVICE } from "../../base/package-root.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { keptAcrossReloads, keptByOtherCopies } from "../../runtime/modules/hot-reload.ts";
import { storeOfRef } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { OpenStreams } from "./open-streams.ts";

/** The interface that every registered pool provides. */
export interface OpenPool {
  /** The store that holds arguments and results. */
  readonly store: Store;
  /** @internal */
  readonly streams: OpenStreams;
  /** @internal See `PoolClient.resumeStream`. */
  resumeStream(checkpoint: ObjectRef, shouldContinue: boolean): void;
}

const pools = keptAcrossReloads("pools", (): OpenPool[] => []);

/** Closed pools, by the `home` of their refs. After a drain, their results can still be read. */
const closedPools = new WeakMap<Store, OpenPool>();

/** The most recently opened pool that is still open. @throws InvalidArgumentError if there is none */
export function currentPool(): OpenPool {
  const pool = pools.at(-1);
  if (pool !== undefined) return pool;
  if (keptByOtherCopies<OpenPool[]>("pools").some(others => others.length > 0)) {
    const what = `no pool is open in the copy of plasmid-store in ${PACKAGE_ROOT}, but another copy has one`;
    throw new InvalidArgumentError(what, {}, `Install one copy for all modules. ${PEERS_ADVICE}`);
  }
  throw new InvalidArgumentError("no pool is open", {}, 'open one first: await Pool.open("name")');
}

/** The newest open pool on the named store. */
export function openPoolOn(store: string | undefined): OpenPool | undefined {
  return pools.findLast(pool => pool.store.name === store);
}

/** Finds the pool that owns `ref`, else the newest pool on the named store, else the current pool. */
export function findPool(store: string | undefined, ref?: ObjectRef): OpenPool {
  const own = ref && pools.findLast(pool => pool.store === storeOfRef(ref));
  const open = own ?? openPoolOn(store);
  if (open !== undefined) return open;
  const home = ref && storeOfRef(ref);
  const closed = home && closedPools.get(home);
  return closed?.store.closed === false ? closed : currentPool();
}

/** Makes a pool the current one until the returned function is called. */
export function enterPool(pool: OpenPool): () => void {
  pools.push(pool);
  return () => {
    const at = pools.lastIndexOf(pool);
    if (at >= 0) pools.splice(at, 1);
    closedPools.set(pool.store, pool);
  };
}
