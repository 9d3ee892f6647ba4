/** The thread of the housekeeping. It also evicts single objects and lists objects, because both can take long. */

import { startInterval, startTimeout } from "../base/clock.ts";
import { StoreNotFoundError } from "../base/errors.ts";
import { ObjectRef } from "../object/ref.ts";
import { dispatcher } from "../rpc/dispatch.ts";
import { sweepStores } from "../store/admin/sweep.ts";
import { Store } from "../store/store.ts";
import { parseTarget } from "../store/target.ts";
import { type Household, Housekeeper, type Listener } from "./housekeeper.ts";
import type { Commands, Job, Report, Sweep } from "./housekeeping-messages.ts";
import { httpErrorOf } from "./http/http-error.ts";
import { SMALL } from "./http/send.ts";
import { listObjects } from "./list-objects.ts";
import { HOUSEKEEPING_RETRY_MS } from "./timeouts.ts";

declare const self: Worker;

const report = (message: Report) => self.postMessage(message);

const listener: Listener = {
  failed: failedCheck => report({ failedCheck }),
  destroyed: destroyedStore => report({ destroyedStore }),
};

let directory: string | undefined;
const housekeepers = new Map<string, Housekeeper>();
const running = new Map<number, AbortController>();

function keep(household: Household): void {
  try {
    housekeepers.set(household.store, new Housekeeper(household, listener));
  } catch (error) {
    if (error instanceof StoreNotFoundError) {
      listener.destroyed(household.store);
      return;
    }
    // The process may lack descriptors or memory only for a moment. The other stores still need their housekeeping.
    report({ delayed: { store: household.store, reason: (error as Error).message } });
    startTimeout(() => keep(household), HOUSEKEEPING_RETRY_MS);
  }
}

function sweep(folders: Sweep): void {
  try {
    sweepStores(folders);
  } catch {
    // The folder cannot be listed now. The next round tries again.
  }
}

function reportPage(id: number, json: string, memory: SharedArrayBuffer | undefined): void {
  const bytes = Buffer.byteLength(json);
  // The server does not wait until a short body is sent, so it could not tell when the memory is free.
  if (memory !== undefined && bytes > SMALL && bytes <= memory.byteLength) {
    report({ id, body: Buffer.from(memory).write(json) });
    return;
  }
  const body = new TextEncoder().encode(json);
  self.postMessage({ id, body } satisfies Report, [body.buffer]);
}

async function run(id: number, job: Job): Promise<void> {
  const cancelled = new AbortController();
  running.set(id, cancelled);
  try {
    // The name of a destroyed store may belong to a new one, which this server does not serve.
    housekeepers.get(job.store)?.requireStore();
    using store = Store.open(job.store, { directory, mustExist: true });
    if ("list" in job) {
      reportPage(id, await listObjects(store, new URLSearchParams(job.list), cancelled.signal), job.memory);
      return;
    }
    // A ref of the store would keep the object in memory.
    if ("evict" in job) store.internals.server.evict(parseTarget(ObjectRef, job.evict));
    else store.stats();
    report({ id });
  } catch (error) {
    const { status, code, message } = httpErrorOf(error);
    report({ id, error: { status, code, message } });
  } finally {
    running.delete(id);
  }
}

const dispatch = dispatcher<Commands>({
  households: ({ households }) => {
    directory = households[0]?.directory;
    for (const household of households) keep(household);
  },
  sweep: message => startInterval(() => sweep(message.sweep), message.sweep.everyMs),
  shares: ({ shares }) => {
    for (const housekeeper of housekeepers.values()) housekeeper.use(shares);
  },
  job: ({ id, job }) => void run(id, job),
  cancel: ({ cancel }) => running.get(cancel)?.abort(),
});

self.onmessage = ({ data }) => dispatch(data);
