import { Code } from "../../native/code.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { coalesced, startTimeout } from "../../runtime/time/clock.ts";
import { gateOf, maintenanceOf, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ServedCode } from "../../tasks/code/served-code.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { isPending } from "../../tasks/protocol/arguments.ts";
import { withoutFingerprints } from "../../tasks/protocol/definitions.ts";
import { Failure, rejectResults } from "../../tasks/protocol/failure.ts";
import { LOST_INPUT_POLL_MS, REFUSAL_TTL_MS } from "../timeouts.ts";
import { usesOf } from "./ids.ts";
import { type Answer, checkIds, checkLosses, type Loss, reasonOf } from "./messages.ts";
import { type Outcome, OwnerSearch } from "./owner-search.ts";
import { Recomputer } from "./recomputer.ts";
import { type LineageDeps, Records } from "./records.ts";

export interface LineageStats {
  readonly tasks: number;
  readonly bytes: number;
  readonly recomputed: number;
  /** Lost results that could not be recomputed. */
  readonly refused: number;
}

/**
 * Recovers the objects that this node fails to fetch, by having their tasks run again. The node that submitted a task
 * keeps its lineage and recomputes it. A node without a `TaskHost` only asks others to.
 */
export class Lineage {
  readonly #deps: LineageDeps;
  readonly #host: TaskHost | undefined;
  readonly #search: OwnerSearch;
  readonly #records: Records | undefined;
  readonly #recomputer: Recomputer | undefined;
  /** The ids of the objects that are being recovered for this node. */
  readonly #lost = new Set<string>();
  #refusedCount = 0;
  #isStopped = false;

  /** `host` and `code` are undefined on a node without workers. */
  constructor(deps: LineageDeps & { readonly store: Store }, host?: TaskHost, code?: ServedCode) {
    const { node, store, log } = deps;
    this.#deps = deps;
    this.#host = host;
    this.#search = new OwnerSearch(node);
    if (host !== undefined) {
      this.#records = new Records(deps, code!, store.stats().capacity);
      this.#recomputer = new Recomputer({ ...deps, host, records: this.#records, search: this.#search });
      host.observer = this.#records;
    }
    node.fetcher.explainLoss = ref => {
      gateOf(store)
        .retry(store => this.#recover(store, ref))
        .catch(error => log("recovering a lost object failed", { reason: String(error) }));
      return true;
    };
  }

  get stats(): LineageStats {
    const { size: tasks = 0, bytes = 0 } = this.#records?.graph ?? {};
    return { tasks, bytes, recomputed: this.#recomputer?.count ?? 0, refused: this.#refusedCount };
  }

  /** Starts no further recomputations. Call it before the host stops. */
  stopRecomputing(): void {
    this.#recomputer?.stop();
  }

  /** Leaves the lineage, and the objects that are being recovered, to the next server. */
  stop(): void {
    this.#isStopped = true;
    this.#search.stop();
    this.#records?.stop();
  }

  /** Handles a message to `RECOVER_PATH`. @throws ClusterProtocolError */
  answerLosses(store: Store, message: unknown): Answer[] {
    this.#watchInputs();
    return checkLosses(message).map(loss => this.#recomputer?.answer(store, loss) ?? null);
  }

  /** Handles a message to `REFERENCED_PATH`. @throws ClusterProtocolError */
  answerUses(store: Store, message: unknown): Uint8Array {
    return usesOf(store, checkIds(message));
  }

  async #recover(store: Store, ref: ObjectRef): Promise<void> {
    const id = idText(ref);
    if (this.#lost.has(id)) return;
    const home = refsOf(store).originOf(ref)!.node;
    // The entry may be fulfilled, redirected or removed at any time, for example by a recomputation on this node.
    // None of that can happen while the lock is stuck.
    const hasMoved = () => gateOf(store).tryNow(store => !isAt(store, ref, home));
    const isWanted = () => !this.#isStopped && isPending(store, ref) && !hasMoved();
    const find = async (loss: Loss) =>
      (await this.#recomputer?.recover(store, loss)) ?? this.#search.find(loss, isWanted);
    if (home === this.#deps.node.number) return;
    this.#lost.add(id);
    this.#watchInputs();
    try {
      let outcome = await find({ id, node: home });
      // The task ran here, but this store has evicted the result since. Report it as lost on this node too.
      if (isWanted() && this.#isHere(outcome)) outcome = await find({ id, node: this.#deps.node.number });
      if (isWanted()) this.#apply(store, ref, home, this.#isHere(outcome) ? undefined : outcome);
    } finally {
      this.#lost.delete(id);
    }
  }

  #isHere(outcome: Outcome): boolean {
    return outcome !== undefined && "at" in outcome && outcome.at.node === this.#deps.node.number;
  }

  #apply(store: Store, ref: ObjectRef, home: string, outcome: Outcome): void {
    if (outcome === undefined) nodeAccessOf(store).reportMissing(ref);
    else if ("at" in outcome) nodeAccessOf(store).redirect(ref, outcome.at);
    else if ("silentOwner" in outcome) {
      const owner = this.#deps.node.peers.nameOf(outcome.silentOwner);
      this.#reject(ref, home, "", `node ${owner}, which submitted its task, is gone`);
    } else if (outcome.refusal.cause === "freed") pendingOf(store).fail(ref, Code.FREED);
    else this.#reject(ref, home, outcome.task, reasonOf(outcome.refusal));
  }

  // Stores an error in place of a lost result. `task` is empty if it is unknown.
  #reject(ref: ObjectRef, home: string, task: string, reason: string): void {
    const what = task === "" ? "it" : `the result of task "${task}"`;
    const state = this.#deps.node.peers.stateOf(home) === "gone" ? "is gone" : "no longer has it";
    const loss = `${what} was only on node ${this.#deps.node.peers.nameOf(home)}, which ${state}`;
    const message = withoutFingerprints(`an object cannot be recomputed, because ${reason}: ${loss}`);
    this.#refusedCount++;
    this.#deps.log("a lost result cannot be recomputed", { reason: message });
    rejectResults(this.#deps.store, [ref], new Failure({ kind: "lost", message, task, pid: 0 }));
    // The store treats the error as a copy of the result. Once it is evicted, a read asks `home`, which may be back.
    const evict = (store: Store) => !this.#isStopped && isAt(store, ref, home) && maintenanceOf(store).evict(ref);
    // Ignore errors: `evict` throws if the entry has already been evicted or removed.
    startTimeout(() => gateOf(this.#deps.store).run(evict, ignore), REFUSAL_TTL_MS).unref();
  }

  // Admitted jobs that wait for lost inputs must give up their bytes, which the recomputation may need.
  readonly #watchInputs: () => void = coalesced(() => {
    if (this.#isStopped || (this.#lost.size === 0 && !this.#recomputer?.isBusy)) return;
    gateOf(this.#deps.store).run(store => {
      const isLost = (ref: ObjectRef) =>
        isPending(store, ref) && (this.#lost.has(idText(ref)) || refsOf(store).originOf(ref)?.isHere === true);
      this.#host?.scheduler.awaitLostInputs(isLost);
      this.#watchInputs();
    });
  }, LOST_INPUT_POLL_MS);
}

function isAt(store: Store, ref: ObjectRef, home: string): boolean {
  return refsOf(store).originOf(ref)?.node === home;
}
