import { FreedError } from "../../base/errors.ts";
import { Encoded } from "../../object/encoded.ts";
import { idText, ObjectRef, type Origin, parsedOriginOf, refOfId } from "../../object/ref.ts";
import { inNextTurn, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { gateOf, nodeAccessOf, pendingOf, refsOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { OVERFLOWS } from "../../store/wait/wait-options.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { freeArguments, isPending } from "../../tasks/protocol/arguments.ts";
import { withoutFingerprints } from "../../tasks/protocol/definitions.ts";
import { ARGUMENT_SPACE_TIMEOUT_MS } from "../../tasks/timeouts.ts";
import { RECOMPUTED_HOLD_MS } from "../timeouts.ts";
import type { Entry, Refusal } from "./graph.ts";
import { holdResult, usesOf } from "./ids.ts";
import { type Answer, type Loss, Use, type Verdict } from "./messages.ts";
import type { OwnerSearch } from "./owner-search.ts";
import { callOf, type Recipe } from "./recipe.ts";
import type { LineageDeps, Records } from "./records.ts";

interface RecomputerDeps extends LineageDeps {
  readonly host: TaskHost;
  readonly records: Records;
  readonly search: OwnerSearch;
}

/** A recomputation, from its request to its results. */
interface Run {
  readonly ended: PromiseWithResolvers<void>;
  /** The results that this node waits for. */
  readonly awaited: Set<string>;
  /** The nodes that have failed to deliver a result. */
  readonly failed: Set<string>;
}

/** Runs this node's tasks again when their results are lost, after recovering their inputs in the same way. */
export class Recomputer {
  readonly #deps: RecomputerDeps;
  /** The host's number for the client that submits recomputations. */
  readonly #client: number;
  readonly #runs = new Map<Entry<Recipe>, Run>();
  /** Results that another node, or another recomputation, is about to refer to. */
  readonly #held = new Map<string, { readonly ref: ObjectRef; readonly timer: Timeout }>();
  #isStopped = false;
  /** The number of tasks submitted again. */
  count = 0;

  constructor(deps: RecomputerDeps) {
    this.#deps = deps;
    // With `resubmits`, a stopping host leaves unfinished results pending, and the next server recomputes them.
    this.#client = deps.host.clients.add({ send: () => undefined, resubmits: true });
  }

  get isBusy(): boolean {
    return this.#runs.size > 0;
  }

  /** Starts no further recomputation. Requests for one wait for the next server. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Answers another node's request, and starts a recomputation if necessary. */
  answer(store: Store, loss: Loss): Answer {
    const answer = this.#answer(store, loss);
    if (answer instanceof Object && "at" in answer) this.#hold(store, loss.id);
    return answer;
  }

  /**
   * Like `answer`, for this node: waits for the verdict. The caller must retain the result before the next turn of the
   * event loop.
   */
  async recover(store: Store, loss: Loss): Promise<Verdict | null> {
    for (let failed = loss.node; ; failed = "") {
      const answer = this.#answer(store, { id: loss.id, node: failed });
      if (answer !== "recomputing") return answer;
      const run = this.#runs.get(this.#deps.records.graph.entryOf(loss.id)!);
      run?.awaited.add(loss.id);
      await (run?.ended.promise ?? new Promise(() => undefined));
    }
  }

  #answer(store: Store, { id, node: failed }: Loss): Answer {
    const { graph } = this.#deps.records;
    if (!graph.knows(id)) return null;
    const entry = graph.entryOf(id);
    const refuse = (refusal: Refusal) => ({ refusal, task: entry?.derivation.task ?? refusal.task });
    const earlier = graph.earlierRefusalOf(id);
    if (earlier !== undefined) return refuse(earlier);
    const run = entry && this.#runs.get(entry);
    run?.failed.add(failed);
    const at = run === undefined ? this.#locate(store, id, failed) : undefined;
    if (at !== undefined) return { at };
    if (this.#isStopped && entry !== undefined) return "recomputing";
    if (usesOf(store, [id])[0] === Use.FREED) graph.markFreed(id);
    const decision = graph.request(id, node => node === failed || this.#isGone(node));
    if (decision.type === "unknown") return null;
    if (decision.type === "refuse") return refuse(decision.refusal);
    if (decision.type === "run") void this.#run(decision.entry, failed);
    return "recomputing";
  }

  // Returns where a result is, or will be, according to this store.
  #locate(store: Store, id: string, failed: string): Origin | undefined {
    using ref = holdResult(store, id);
    if (ref === undefined) return undefined;
    const { node, slot, isHere } = refsOf(store).originOf(ref)!;
    if (isHere || !isPending(store, ref)) return { node: this.#deps.node.number, slot: ref.slot >>> 0 };
    return node === failed || this.#isGone(node) ? undefined : { node, slot };
  }

  #isGone(node: string): boolean {
    return node !== this.#deps.node.number && this.#deps.node.peers.stateOf(node) === "gone";
  }

  #hold(store: Store, id: string): void {
    const held = this.#held.get(id);
    const ref = held?.ref ?? holdResult(store, id);
    if (ref === undefined) return;
    held?.timer.cancel();
    const release = () => {
      this.#held.delete(id);
      this.#release([ref]);
    };
    this.#held.set(id, { ref, timer: startTimeout(release, RECOMPUTED_HOLD_MS).unref() });
  }

  #release(refs: readonly ObjectRef[]): void {
    if (!this.#deps.store.closed) refsOf(this.#deps.store).release(refs);
  }

  async #run(entry: Entry<Recipe>, failed: string): Promise<void> {
    const run: Run = { ended: Promise.withResolvers(), awaited: new Set(), failed: new Set([failed]) };
    const { graph, journal } = this.#deps.records;
    const { derivation: recipe } = entry;
    const inputs: ObjectRef[] = [];
    this.#runs.set(entry, run);
    journal.add(recipe);
    try {
      // Unwind the stack, because a chain of tasks may be long.
      await undefined;
      const recover = (i: number) =>
        gateOf(this.#deps.store).retry(store => this.#recoverInput(store, recipe, i, inputs));
      const refusals = await Promise.all(recipe.inputs.keys().map(recover));
      const refusal = refusals.find(found => found !== undefined);
      if (refusal === undefined) await this.#submit(entry, run, inputs);
      else graph.refuse(entry, refusal);
    } catch (error) {
      const { task } = recipe;
      const isFreed = error instanceof FreedError;
      graph.refuse(entry, isFreed ? { cause: "freedInput", task } : { cause: "failed", task, detail: String(error) });
    }
    // The filter skips the holes of inputs that were not recovered.
    this.#release(inputs.filter(() => true));
    if (this.#isStopped) return;
    this.#runs.delete(entry);
    run.ended.resolve();
  }

  // Waits until an input exists on some node, and stores a ref to it in `inputs`.
  async #recoverInput(store: Store, recipe: Recipe, index: number, inputs: ObjectRef[]): Promise<Refusal | undefined> {
    const [id, text] = [recipe.inputs[index]!, recipe.refs[index]!];
    const own = await this.recover(store, { id, node: "" });
    if (own !== null && "at" in own) {
      inputs[index] = refsOf(store).hold(refOfId(id));
      return undefined;
    }
    const { task } = recipe;
    if (own !== null) return refusalFor(task, own.refusal);
    const refs = refsOf(store);
    const ref = ObjectRef.parse(text);
    const wasRetained = refs.localRef(ref) !== undefined;
    if (refs.tryBind(ref).handle === null) return { cause: "freedInput", task };
    inputs[index] = ref;
    const { node, isHere } = refsOf(store).originOf(ref)!;
    const isAvailable = isHere || !isPending(store, ref) || (wasRetained && !this.#isGone(node));
    return isAvailable ? undefined : await this.#findInput(store, task, ref, node);
  }

  // Finds an input that has no lineage here: at its `home`, as a copy, or by asking the node that has its lineage.
  async #findInput(store: Store, task: string, ref: ObjectRef, home: string): Promise<Refusal | undefined> {
    const holders = await this.#deps.node.locations.locate(String(ref)).catch(() => [home]);
    const holder = holders.find(node => !this.#isGone(node));
    if (holder === home) return undefined;
    const outcome =
      holder === undefined
        ? await this.#deps.search.find({ id: idText(ref), node: home })
        : { at: { node: holder, slot: 0 } };
    if (outcome === undefined || "silentOwner" in outcome)
      return this.#isGone(home)
        ? { cause: "lostInput", task, detail: this.#deps.node.peers.nameOf(home) }
        : { cause: "freedInput", task };
    if ("refusal" in outcome) return refusalFor(task, outcome.refusal);
    if (outcome.at.node !== this.#deps.node.number) nodeAccessOf(store).redirect(ref, outcome.at);
    return undefined;
  }

  async #submit(entry: Entry<Recipe>, run: Run, inputs: readonly ObjectRef[]): Promise<void> {
    const { store, host, records, log } = this.#deps;
    const { derivation: recipe } = entry;
    const { inband, buffers, task } = recipe;
    const list = new Encoded({ inband, buffers, references: inputs });
    const gate = gateOf(store);
    const args = await gate.retry(store =>
      valuesOf(store).writer.putWhenFits(list, { timeout: ARGUMENT_SPACE_TIMEOUT_MS, [OVERFLOWS]: true }),
    );
    const near = await gate.retry(store => this.#nearOf(store, recipe));
    const homes = new Map<ObjectRef, Origin>();
    const results: ObjectRef[] = [];
    let noCode: string | undefined;
    const onNoCode = (reason: string) => (noCode = reason);
    let called: Promise<void> | undefined;
    try {
      if (this.#isStopped) return;
      await gate.retry(store => {
        for (const id of recipe.results.slice(results.length)) results.push(this.#takeOver(store, id, run, homes));
        if (recipe.group !== undefined) {
          called = this.#callGroup(recipe, args, results[0]!);
          return;
        }
        // The host releases the refs that it gets.
        const given = results.map(ref => refsOf(store).hold(ref));
        host.submit(callOf(store, recipe, { args, results: given, inputs, near, onNoCode }), this.#client);
      });
      this.#release(inputs);
      this.count++;
      log("recomputing a lost result", { task: withoutFingerprints(task), losses: recipe.losses });
      await (called ?? host.scheduler.ended(results[0]!));
      if (noCode !== undefined) {
        records.graph.refuse(entry, { cause: "failed", task, detail: `its code has changed. ${noCode}` });
        return;
      }
      records.finish(entry, results);
      for (const id of recipe.results) if (!run.awaited.has(id)) await gate.retry(store => this.#hold(store, id));
    } finally {
      // Point unfulfilled results back to their old homes. Otherwise they would be lost when this process exits.
      for (const [ref, home] of homes)
        gate.run(store => {
          if (!store.closed && refsOf(store).originOf(ref)?.isHere) nodeAccessOf(store).redirect(ref, home);
        });
      freeArguments(store, args);
      inNextTurn(() => this.#release([args, ...results, ...(near === undefined ? [] : [near])]));
    }
  }

  #callGroup({ group: number, task: method }: Recipe, args: ObjectRef, result: ObjectRef): Promise<void> {
    const group = this.#deps.host.actorRegistry.groupOf(number!);
    if (group === undefined || group.ended !== undefined) throw new Error("its group has stopped");
    return new Promise(resolve =>
      group.call({ method, args, result, caller: "lineage", onEnd: () => resolve() }, true),
    );
  }

  // Returns a pending result for the task to fulfil, and records in `homes` where it was expected from. If the result
  // still exists or was freed, it returns a substitute that nothing else refers to.
  #takeOver(store: Store, id: string, { failed }: Run, homes: Map<ObjectRef, Origin>): ObjectRef {
    const pending = pendingOf(store);
    const ref = holdResult(store, id);
    if (ref === undefined) {
      const isFreed = usesOf(store, [id])[0] === Use.FREED || this.#deps.records.graph.entryOf(id)?.freed?.includes(id);
      return isFreed ? pending.promise() : pending.promise(refOfId(id));
    }
    const home = refsOf(store).originOf(ref)!;
    if ((failed.has(home.node) || this.#isGone(home.node)) && !home.isHere && nodeAccessOf(store).redirect(ref)) {
      homes.set(ref, home);
      return ref;
    }
    this.#release([ref]);
    return pending.promise();
  }

  #nearOf(store: Store, { near }: Recipe): ObjectRef | undefined {
    const ref = near === undefined ? undefined : ObjectRef.parse(near);
    if (ref === undefined || this.#isGone(parsedOriginOf(ref)?.node ?? this.#deps.node.number)) return undefined;
    return refsOf(store).tryBind(ref).handle === null ? undefined : ref;
  }
}

/** Turns the refusal for an input into that for the task which needs it. */
function refusalFor(task: string, refusal: Refusal): Refusal {
  return refusal.cause === "freed" ? { cause: "freedInput", task } : refusal;
}
