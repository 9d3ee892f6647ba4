import { coalesced, startTimeout } from "../../base/clock.ts";
import { Code } from "../../native/code.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { gateOf, maintenanceOf, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ServedCode } from "../../tasks/code/served-code.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { isPending } from "../../tasks/protocol/arguments.ts";
import { withoutFingerprints } from "../../tasks/protocol/definitions.ts";
import { Failure } from "../../tasks/protocol/failure.ts";
import { rejectResults } from "../../tasks/protocol/reject-results.ts";
import type { NodeService } from "../node-service.ts";
import { LOST_INPUT_POLL_MS, REFUSAL_TTL_MS } from "../timeouts.ts";
import { usesOf } from "./ids.ts";
import { type Answer, checkIds, checkLosses, type Loss, reasonOf } from "./messages.ts";
import { type Outcome, OwnerSearch } from "./owner-search.ts";
import { type EventLog, Recomputer } from "./recomputer.ts";
import { type RecordSettings, Records } from "./records.ts";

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
  readonly #node: NodeService;
  readonly #store: Store;
  readonly #host: TaskHost | undefined;
  readonly #log: EventLog;
  readonly #search: OwnerSearch;
  readonly #records: Records | undefined;
  readonly #recomputer: Recomputer | undefined;
  /** The ids of the objects that are being recovered for this node. */
  readonly #lost = new Set<string>();
  #refusedCount = 0;
  #isStopped = false;

  constructor(
    node: NodeService,
    store: Store,
    host: TaskHost | undefined,
    code: ServedCode | undefined,
    settings: RecordSettings,
    log: EventLog,
  ) {
    this.#node = node;
    this.#store = store;
    this.#host = host;
    this.#log = log;
    this.#search = new OwnerSearch(node);
    if (host !== undefined) {
      this.#records = new Records(node, store, code!, settings, (event, reason) =>
        log(event, { reason: String(reason) }),
      );
      this.#recomputer = new Recomputer(node, store, host, this.#records, this.#search, log);
      host.observer = this.#records;
    }
    node.fetcher.explainLoss = ref => {
      gateOf(store)
        .retry(() => this.#recover(ref))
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
  answerLosses(message: unknown): Answer[] {
    this.#watchInputs();
    return checkLosses(message).map(loss => this.#recomputer?.answer(loss) ?? null);
  }

  /** Handles a message to `REFERENCED_PATH`. @throws ClusterProtocolError */
  answerUses(message: unknown): Uint8Array {
    return usesOf(this.#store, checkIds(message));
  }

  async #recover(ref: ObjectRef): Promise<void> {
    const id = idText(ref);
    if (this.#lost.has(id)) return;
    const home = refsOf(this.#store).originOf(ref)!.node;
    // The entry may be fulfilled, redirected or removed at any time, for example by a recomputation on this node.
    const isWanted = () => !this.#isStopped && isPending(this.#store, ref) && this.#isStillAt(ref, home);
    if (home === this.#node.number) return;
    this.#lost.add(id);
    this.#watchInputs();
    try {
      let outcome = await this.#find({ id, node: home }, isWanted);
      // The task ran here while this store had a copy of its result, which has been evicted since.
      if (isWanted() && this.#isHere(outcome)) outcome = await this.#find({ id, node: this.#node.number }, isWanted);
      if (isWanted()) this.#apply(ref, home, this.#isHere(outcome) ? undefined : outcome);
    } finally {
      this.#lost.delete(id);
    }
  }

  // While the lock is stuck, nothing can change.
  #isStillAt(ref: ObjectRef, home: string): boolean {
    try {
      return refsOf(this.#store).originOf(ref)?.node === home;
    } catch (error) {
      if (gateOf(this.#store).catches(error)) return true;
      throw error;
    }
  }

  async #find(loss: Loss, isWanted: () => boolean): Promise<Outcome> {
    return (await this.#recomputer?.recover(loss)) ?? (await this.#search.find(loss, isWanted));
  }

  #isHere(outcome: Outcome): boolean {
    return outcome !== undefined && "at" in outcome && outcome.at.node === this.#node.number;
  }

  #apply(ref: ObjectRef, home: string, outcome: Outcome): void {
    const access = nodeAccessOf(this.#store);
    if (outcome === undefined) access.reportMissing(ref);
    else if ("at" in outcome) access.redirect(ref, outcome.at);
    else if ("silentOwner" in outcome)
      this.#reject(
        ref,
        home,
        "",
        `node ${this.#node.peers.nameOf(outcome.silentOwner)}, which submitted its task, is gone`,
      );
    else if (outcome.refusal.cause === "freed") pendingOf(this.#store).fail(ref, Code.FREED);
    else this.#reject(ref, home, outcome.task, reasonOf(outcome.refusal));
  }

  // Stores an error in place of a lost result. `task` is empty if it is unknown.
  #reject(ref: ObjectRef, home: string, task: string, reason: string): void {
    const what = task === "" ? "it" : `the result of task "${task}"`;
    const state = this.#node.peers.stateOf(home) === "gone" ? "is gone" : "no longer has it";
    const loss = `${what} was only on node ${this.#node.peers.nameOf(home)}, which ${state}`;
    const message = withoutFingerprints(`an object cannot be recomputed, because ${reason}: ${loss}`);
    this.#refusedCount++;
    this.#log("a lost result cannot be recomputed", { reason: message });
    rejectResults(this.#store, [ref], new Failure({ kind: "lost", message, task, pid: 0 }));
    startTimeout(() => gateOf(this.#store).run(() => this.#dropError(ref, home)), REFUSAL_TTL_MS).unref();
  }

  // The store treats the error as a copy of the result. Without it, a read asks `home` again, which may have returned.
  #dropError(ref: ObjectRef, home: string): void {
    try {
      if (!this.#isStopped && this.#isStillAt(ref, home)) maintenanceOf(this.#store).evict(ref);
    } catch (error) {
      // Any other error means that the entry has been evicted or removed already.
      if (gateOf(this.#store).catches(error)) throw error;
    }
  }

  // Admitted jobs that wait for lost inputs must give up their bytes, which the recomputation may need.
  readonly #watchInputs: () => void = coalesced(() => {
    if (this.#isStopped || (this.#lost.size === 0 && !this.#recomputer?.isBusy)) return;
    const isLost = (ref: ObjectRef) =>
      isPending(this.#store, ref) &&
      (this.#lost.has(idText(ref)) || refsOf(this.#store).originOf(ref)?.isHere === true);
    gateOf(this.#store).run(() => {
      this.#host?.scheduler.awaitLostInputs(isLost);
      this.#watchInputs();
    });
  }, LOST_INPUT_POLL_MS);
}
