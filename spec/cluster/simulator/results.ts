/** How a server fetches results from other nodes, and has them recomputed. Follows src/cluster/lineage. */

import { backoffDelay } from "../../../src/base/async/backoff.ts";
import { type Derivation, LineageGraph, type Refusal } from "../../../src/cluster/lineage/graph.ts";
import { FETCH_BACKOFF_MS } from "../../../src/cluster/timeouts.ts";
import type { Job } from "../../../src/tasks/state-machine/job.ts";
import type { Node } from "./node.ts";
import { NODE_TIMEOUT_MS } from "./scenario.ts";
import type { Server } from "./server.ts";
import type { Task } from "./task.ts";

/** A node gives a guest back when the node with its argument has been silent for this long. */
const FETCH_SILENCE_MS = NODE_TIMEOUT_MS + 5000;

export class Results {
  readonly #server: Server;
  readonly graph: LineageGraph<Derivation>;
  readonly fetching = new Set<Task>();

  constructor(server: Server, journal: readonly Derivation[]) {
    this.#server = server;
    const limits = { maxBytes: server.cluster.scenario.lineageBytes, maxRetainedBytes: 0 };
    this.graph = new LineageGraph({ ...limits, onDrop() {}, onRelease() {} });
    for (const derivation of journal) this.graph.add(derivation);
  }

  onSubmit({ name, needs, program, isResubmittable }: Task): void {
    const inputs = needs.map(need => need.name);
    const maxLosses = program.options.retries;
    if (isResubmittable) this.graph.add({ task: name, results: [name], inputs, bytes: 0, maxLosses, losses: 0 });
  }

  onEnd(task: Task, { state }: Job): void {
    const { node } = this.#server;
    const entry = this.graph.entryOf(task.name);
    if (entry === undefined) return;
    if (state === "cancelled" && !entry.isRunning) this.graph.drop(entry);
    else this.graph.finish(entry, (node.entryOf(task).at ?? node).id);
  }

  /** Brings a result to this node, unless it is being computed for this node. */
  fetch(task: Task): void {
    if (this.fetching.has(task)) return;
    this.fetching.add(task);
    this.#try(task, 0, this.#server.now);
  }

  #try(task: Task, failures: number, heardAt: number): void {
    const server = this.#server;
    const { node, cluster } = server;
    const { home } = task;
    const own = node.entryOf(task);
    const isWanted = own.result === undefined && own.waiters.length > 0;
    if (!isWanted || (home === node && own.at === undefined)) {
      // It is being recomputed as the argument of another lost result.
      if (isWanted) server.onLostInput(task);
      this.fetching.delete(task);
      return;
    }
    const retry = (at = server.now) =>
      server.after(backoffDelay(FETCH_BACKOFF_MS, failures), () => this.#try(task, failures + 1, at));
    const known = home.store.get(task);
    const source = known?.result === undefined ? (known?.at ?? home) : home;
    const recover = () => {
      server.onLostInput(task);
      if (home === node) this.recover(task, source);
      else
        cluster.network.request(
          server,
          home,
          ({ results }) => results.recover(task, source),
          () => {},
        );
      retry();
    };
    if (server.stateOf(home) === "gone") {
      this.fetching.delete(task);
      server.queue.onFetchError(task);
    } else if (server.stateOf(source) === "gone" || (source === node && !server.isComputing(task))) {
      recover();
    } else if (source === node) {
      retry();
    } else {
      const answer = (other: Server) =>
        source.store.get(task)?.result ?? (source === home || other.isComputing(task) ? "pending" : "missing");
      cluster.network.request(server, source, answer, reply => {
        if (reply === "missing") return recover();
        if (reply === "pending") server.onLostInput(task);
        if (reply === "pending" || server.stateOf(source) === "restarting") return void retry();
        if (reply === undefined && server.now - heardAt < FETCH_SILENCE_MS) return void retry(heardAt);
        if (reply === undefined) {
          cluster.losses++;
          server.queue.onFetchError(task);
          return void retry();
        }
        server.at(Math.max(server.now + task.program.bytes / 10, node.fullUntil), () => {
          this.fetching.delete(task);
          server.put(task, reply);
        });
      });
    }
  }

  /** Runs a task of this node again, after those that computed its lost arguments. `failed` had the result. */
  recover(task: Task, failed?: Node): void {
    const server = this.#server;
    const { node, cluster } = server;
    const entry = node.entryOf(task);
    const hasFailed = (other: Node) => other === failed || server.stateOf(other) === "gone";
    if (server.isStopping || entry.result !== undefined || entry.at === undefined || !hasFailed(entry.at)) return;
    const copy = cluster.nodes.find(other => other.store.get(task)?.result !== undefined && !hasFailed(other));
    entry.at = copy;
    if (copy !== undefined) return;
    const decision = this.graph.request(task.name, id => hasFailed(cluster.nodeOf(id)));
    if (decision.type === "run") {
      for (const need of task.needs) this.recover(need);
      const isRecursive = task.needs.some(need => this.graph.entryOf(need.name)?.isRunning);
      cluster.seen.add(isRecursive ? "recomputed recursively" : "recomputed");
      task.resubmissions++;
      server.log(() => `recomputes ${task.name}`);
      server.place(task, 0);
    } else if (decision.type !== "wait") {
      const cause: Refusal["cause"] = decision.type === "refuse" ? decision.refusal.cause : this.#unknownCause(task);
      task.checkLoss({ cause });
      server.put(task, "failure");
    }
  }

  // The journal does not record why a task has no lineage.
  #unknownCause({ isResubmittable }: Task): Refusal["cause"] {
    return isResubmittable ? "dropped" : "notIdempotent";
  }
}
