import { LockTimeoutError } from "../../base/errors.ts";
import { idText, ObjectRef } from "../../object/ref.ts";
import { startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { type GatedStore, gateOf, inspectorOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ServedCode } from "../../tasks/code/served-code.ts";
import type { CallObserver } from "../../tasks/host/placement.ts";
import { isResubmittable } from "../../tasks/protocol/messages.ts";
import type { MethodCall, TaskCall } from "../../tasks/protocol/task-call.ts";
import type { Job } from "../../tasks/state-machine/job.ts";
import type { EventLog } from "../directory/membership-log.ts";
import type { NodeService } from "../node-service.ts";
import { LINEAGE_SWEEP_MS } from "../timeouts.ts";
import { type Entry, LineageGraph, type Refusal } from "./graph.ts";
import { usesOf } from "./ids.ts";
import { Journal } from "./journal.ts";
import { askForUses, Use } from "./messages.ts";
import { directInputsOf, type Recipe, recipeOf } from "./recipe.ts";

/** The share of the store that may be retained for recomputations. */
const RETAINED_SHARE = 1 / 16;

/** A sweep checks this many entries, plus `SWEEP_FACTOR` for each that is new, so that it keeps up with any load. */
const MIN_SWEPT = 2048;
const SWEEP_FACTOR = 2;

/** A group's result is recomputed as often as that of an idempotent task by default. */
const GROUP_OPTIONS = { idempotent: true, retries: 3 };

export interface LineageDeps {
  readonly node: NodeService;
  readonly store: GatedStore;
  readonly log: EventLog;
  /** The path of the journal. */
  readonly file: string;
  readonly maxBytes: number;
}

/** Keeps a `LineageGraph` and its journal up to date: adds this node's calls, and drops those that nothing needs. */
export class Records implements CallObserver {
  readonly graph: LineageGraph<Recipe>;
  readonly journal: Journal;
  readonly #deps: LineageDeps;
  /** Refs to the inputs that the graph retains. */
  readonly #retained = new Map<string, ObjectRef>();
  /** The entries for which other nodes are being asked whether they refer to the results. */
  readonly #asking = new Set<Entry<Recipe>>();
  readonly #timer: Timeout;
  #addedSinceSweep = 0;
  #isStopped = false;

  constructor(deps: LineageDeps, code: ServedCode, capacity: number) {
    const { node, log, file, maxBytes } = deps;
    this.#deps = deps;
    this.graph = new LineageGraph({
      maxBytes,
      maxRetainedBytes: capacity * RETAINED_SHARE,
      onDrop: recipe => this.journal.drop(recipe),
      onRelease: id => {
        using ref = this.#retained.get(id);
        if (ref !== undefined) node.exported.release(ref);
        this.#retained.delete(id);
      },
    });
    this.journal = new Journal(file, node.number, this.graph, (event, reason) =>
      log(event, { reason: String(reason) }),
    );
    for (const recipe of this.journal.read()) {
      // A group ends with its server.
      if (recipe.group !== undefined) continue;
      // Release 0.3 recorded no version. The present one is the best guess, and guards against later edits.
      if (!recipe.code && recipe.file === undefined) recipe.version ??= code.currentVersionOf(recipe.module);
      this.#add(recipe);
    }
    void this.journal.rewrite();
    this.#timer = startInterval(() => this.#update(), LINEAGE_SWEEP_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
    this.journal.close();
  }

  // The call is copied now, because its argument list may be spilled or freed by the time it ends.
  onSubmit(call: TaskCall, group?: number): void {
    if (!isResubmittable(call.options) || call.stream || this.#isStopped) return;
    const { task } = call;
    try {
      const recipe = recipeOf(this.#deps.node.messages, call, (bytes, refCount) => this.graph.accepts(bytes, refCount));
      if (recipe === undefined) {
        this.#exclude(call.results, { cause: "dropped", task });
      } else {
        if (group !== undefined) recipe.group = group;
        this.#add(recipe);
        this.journal.add(recipe);
      }
    } catch (error) {
      // The host submits the call again when the lock is free.
      if (error instanceof LockTimeoutError) throw error;
      this.#exclude(call.results, { cause: "failed", task, detail: String(error) });
    }
  }

  onVersion({ results, version }: TaskCall): void {
    const recipe = this.graph.entryOf(idText(results[0]!))?.derivation;
    if (recipe === undefined || this.#isStopped) return;
    recipe.version = version;
    this.journal.add(recipe);
  }

  onEnd({ call: { task, options, results, stream }, state }: Job): void {
    if (!isResubmittable(options) || stream) {
      this.#exclude(results, { cause: "notIdempotent", task });
      return;
    }
    const entry = this.graph.entryOf(idText(results[0]!));
    if (entry === undefined || entry.isRunning) return;
    if (state === "cancelled") this.graph.drop(entry);
    else this.finish(entry, results);
  }

  /** Records where a task has stored its results. Small ones may have come to this node with the report. */
  finish(entry: Entry<Recipe>, results: readonly ObjectRef[]): void {
    gateOf(this.#deps.store).run(store => {
      const origins = results.values().map(result => refsOf(store).originOf(result));
      this.graph.finish(entry, origins.find(origin => origin?.isHere === undefined)?.node ?? this.#deps.node.number);
    });
  }

  onGroupCall(group: number, { method, args, result, first }: MethodCall): void {
    if (first === undefined)
      this.onSubmit({ task: method, module: "", args, results: [result], options: GROUP_OPTIONS }, group);
  }

  onGroupCallEnd({ result }: MethodCall): void {
    const entry = this.graph.entryOf(idText(result));
    if (entry !== undefined) this.finish(entry, [result]);
  }

  onActorCall(method: string, result: ObjectRef): void {
    this.#exclude([result], { cause: "actor", task: method });
  }

  #exclude(results: readonly ObjectRef[], refusal: Refusal): void {
    for (const result of results) this.graph.exclude(idText(result), refusal);
  }

  #add(recipe: Recipe): void {
    this.graph.add(recipe);
    this.#addedSinceSweep++;
    for (const index of directInputsOf(recipe))
      gateOf(this.#deps.store).run(store => this.#retain(store, recipe.inputs[index]!, recipe.refs[index]!));
  }

  // Retains a local input that cannot be recomputed. Containers are skipped, because their total size is unknown.
  #retain(store: Store, id: string, text: string): void {
    if (!this.graph.wantsRetained(id)) return;
    const ref = refsOf(store).tryHold(ObjectRef.parse(text));
    const info = ref && inspectorOf(store).objectInfo(ref);
    const isPlain = (info?.state === "sealed" || info?.state === "spilled") && info.references === 0;
    if (!isPlain || !this.graph.retain(id, info.bytes)) return void ref?.[Symbol.dispose]();
    this.#retained.set(id, ref!);
    // The ref ends with this process. A copy needs no pin, because its home waits for the next server.
    if (refsOf(store).originOf(ref!)?.isHere) this.#deps.node.exported.retain(ref!);
  }

  #update(): void {
    try {
      gateOf(this.#deps.store).tryNow(store => this.#sweep(store));
    } catch (error) {
      this.#deps.log("checking lineage failed", { reason: String(error) });
    }
    this.journal.update();
  }

  #sweep(store: Store): void {
    const entries = this.graph.nextToCheck(MIN_SWEPT + SWEEP_FACTOR * this.#addedSinceSweep);
    this.#addedSinceSweep = 0;
    const due = entries.filter(entry => !this.#asking.has(entry));
    const unused = this.#unreferenced(due, usesOf(store, resultsOf(due)));
    for (const [node, group] of Map.groupBy(unused, entry => entry.node)) void this.#askOthers(node, group);
  }

  // Nodes report their refs only to a result's home, so ask that node. If it is unknown or gone, ask all of them.
  async #askOthers(home: string | undefined, entries: readonly Entry<Recipe>[]): Promise<void> {
    const { number, peers } = this.#deps.node;
    const peerIds = peers.ids();
    const nodes = home === number ? [] : home !== undefined && peerIds.includes(home) ? [home] : peerIds;
    let unused = entries;
    for (const entry of entries) this.#asking.add(entry);
    try {
      for (const node of nodes) unused = this.#unreferenced(unused, await askForUses(peers, node, resultsOf(unused)));
      // Skip the results that have been recomputed meanwhile.
      for (const entry of unused) if (entry.node === home && !this.#isStopped) this.graph.markUnreferenced(entry);
    } catch {
      // A later sweep asks again.
    } finally {
      for (const entry of entries) this.#asking.delete(entry);
    }
  }

  // Returns the entries without a referenced result, given the `Use` of all their results.
  #unreferenced(entries: readonly Entry<Recipe>[], uses: Uint8Array): Entry<Recipe>[] {
    let at = 0;
    return entries.filter(({ derivation }) => {
      let isReferenced = false;
      for (const id of derivation.results) {
        const use = uses[at++];
        if (use === Use.FREED) this.graph.markFreed(id);
        isReferenced ||= use === Use.REFERENCED;
      }
      return !isReferenced;
    });
  }
}

function resultsOf(entries: readonly Entry<Recipe>[]): string[] {
  return entries.flatMap(({ derivation }) => derivation.results);
}
