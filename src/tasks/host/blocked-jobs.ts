import { backoffDelay } from "../../base/async/backoff.ts";
import { attempt } from "../../base/attempt.ts";
import { timeouts } from "../../base/timeouts.ts";
import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { attachmentOf, type GatedStore } from "../../store/access.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import type { Job } from "../state-machine/job.ts";
import { ACTOR_COLLECTION_BACKOFF_MS, UNREACHABLE_ACTOR_POLL_MS } from "../timeouts.ts";
import type { Actors } from "./actors.ts";
import type { Clients } from "./clients.ts";

interface Host {
  readonly actorRegistry: Actors;
  readonly clients: Clients;
  readonly blockedJobs: readonly Job[];
  awaitedBy(job: Job): string | undefined;
}

const ADVICE = "Dispose of actors that you no longer need, for example with `await using`, or add resources.";

/** Watches for jobs that cannot start until an actor stops: has dropped handles collected, and then warns the caller. */
export function watchBlockedJobs(host: Host, store: GatedStore): Timeout {
  const waits = new WeakMap<Job, { warnAt: number; collectAt: number; collections: number }>();
  const warned = new Set<string>();
  const poll = () => {
    const blocked = host.blockedJobs;
    if (blocked.length === 0) warned.clear();
    for (const job of blocked) {
      const wait = waits.getOrInsert(job, { warnAt: now() + timeouts.actorWarningMs, collectAt: 0, collections: 0 });
      if (now() >= wait.collectAt && host.actorRegistry.mayHaveDropped) {
        wait.collectAt = now() + backoffDelay(ACTOR_COLLECTION_BACKOFF_MS, wait.collections++);
        attempt(() => store.closed || attachmentOf(store).gc.collectAll());
      }
      const who = `${job.call.actor ? "Actor" : "Task"} "${withoutFingerprints(job.call.task)}"`;
      if (now() < wait.warnAt || warned.has(job.owner + who)) continue;
      warned.add(job.owner + who);
      const what = `${who} in the pool "${store.name}" waits for ${host.awaitedBy(job)}`;
      host.clients.warn([job], `${what}. ${ADVICE}`, "PLASMID_HELD_BY_ACTOR");
    }
  };
  return startInterval(poll, UNREACHABLE_ACTOR_POLL_MS).unref();
}
