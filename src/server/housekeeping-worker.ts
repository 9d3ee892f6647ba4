/** The thread of the housekeeping. It evicts single objects here because a large one takes long to write to disk. */
import { StoreNotFoundError } from "../errors.ts";
import { ObjectRef } from "../object/ref.ts";
import { sweepStores } from "../store/admin/sweep.ts";
import { Store } from "../store/store.ts";
import { parseTarget } from "../store/target.ts";
import { type Household, Housekeeper, type Listener } from "./housekeeper.ts";
import type { Order, Report, Sweep } from "./housekeeping.ts";
import { httpErrorOf } from "./http/http-error.ts";

declare const self: Worker;

const report = (message: Report) => self.postMessage(message);

const listener: Listener = {
  failed: failedCheck => report({ failedCheck }),
  destroyed: destroyedStore => report({ destroyedStore }),
};

/** The time between two attempts to begin the housekeeping of a store. */
const RETRY_MS = 5000;

let directory: string | undefined;
const housekeepers: Housekeeper[] = [];

function keep(household: Household): void {
  try {
    housekeepers.push(new Housekeeper(household, listener));
  } catch (error) {
    if (error instanceof StoreNotFoundError) {
      listener.destroyed(household.store);
      return;
    }
    // The process may lack descriptors or memory only for a moment. The other stores still need their housekeeping.
    report({ delayed: { store: household.store, reason: (error as Error).message } });
    setTimeout(keep, RETRY_MS, household);
  }
}

function sweep(folders: Sweep): void {
  try {
    sweepStores(folders);
  } catch {
    // The folder cannot be listed now. The next round tries again.
  }
}

function evict(name: string, target: string): void {
  using store = Store.open(name, { directory, mustExist: true });
  // A ref of the store would keep the object in memory.
  store.server.evict(parseTarget(ObjectRef, target));
}

self.onmessage = ({ data }: MessageEvent<Order>) => {
  if ("households" in data) {
    directory = data.households[0]?.directory;
    for (const household of data.households) keep(household);
    return;
  }
  if ("sweep" in data) {
    setInterval(sweep, data.sweep.everyMs, data.sweep);
    return;
  }
  if ("shares" in data) {
    for (const housekeeper of housekeepers) housekeeper.use(data.shares);
    return;
  }
  const { id, store, target } = data.evict;
  try {
    evict(store, target);
    report({ evicted: { id } });
  } catch (error) {
    const { status, code, message } = httpErrorOf(error);
    report({ evicted: { id, error: { status, code, message } } });
  }
};
