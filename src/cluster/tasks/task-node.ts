import type { Handlers } from "../../rpc/dispatch.ts";
import * as is from "../../rpc/schema.ts";
import { now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { random } from "../../runtime/values/random.ts";
import { refsOf } from "../../store/access.ts";
import type { NodeInfo } from "../../store/cluster-client/local-server.ts";
import type { Store } from "../../store/store.ts";
import { bytesHere } from "../../tasks/protocol/arguments.ts";
import type { ActorShare, Amounts } from "../../tasks/state-machine/resources.ts";
import type { ClusterNode } from "../directory/node.ts";
import { queueName } from "../link/protocol.ts";
import type { NodeService } from "../node-service.ts";
import type { ErrorLog } from "../settings.ts";
import { SELF_CHECK_RETRY_MS } from "../timeouts.ts";
import type { Member } from "./state-machine/events.ts";
import { TaskPath, type TaskRequests } from "./task-messages.ts";

/** How many peers are asked in one round whether they can reach this node. */
const MAX_PROBES = 3;

const NEEDS = { cpus: is.optional(is.count), resources: is.optional(is.record(is.number)) };
const isLoad = is.object(NEEDS);

/** The field `tasks` of a node's record in the directory. */
export type TaskRecord = is.Shape<typeof isTaskRecord>;
const isTaskRecord = is.object({
  /** Part of the streams' keys. It is derived from the secret, so a node with another one cannot swallow offers. */
  queue: is.string,
  /** When the server started, in milliseconds since the Unix epoch. */
  since: is.count,
  workers: is.count,
  resources: is.record(is.number),
  /** See `Member`. */
  actors: is.optional(
    is.array(is.object<ActorShare>({ label: is.string, ...NEEDS })) as is.Schema<readonly ActorShare[]>,
  ),
  /** The node is stopping or draining. */
  isPaused: is.optional(is.boolean),
  /** Why the node takes no tasks. */
  problem: is.optional(is.string),
  /** See `NodeInfo` for these. */
  executable: is.optional(is.string),
  missingCode: is.optional(is.array(is.object({ module: is.string, reason: is.string }))),
});

/** What a node has announced about its code. */
export function codeOfNode({ tasks }: Pick<ClusterNode, "tasks">): Pick<NodeInfo, "executable" | "missingCode"> {
  const { executable, missingCode } = isTaskRecord(tasks) ? tasks : ({} as Partial<TaskRecord>);
  return { ...(executable !== undefined && { executable }), ...(missingCode !== undefined && { missingCode }) };
}

/** What a node has announced about its workers and resources. */
export function usageOfNode({
  tasks,
  load,
}: Pick<ClusterNode, "tasks" | "load">): Pick<NodeInfo, "workers" | "resources"> {
  if (!isTaskRecord(tasks) || tasks.workers === 0) return {};
  const { cpus = null, resources: used } = isLoad(load) ? load : {};
  const entries = Object.entries(tasks.resources).map(([name, total]) => [name, { used: used?.[name] ?? null, total }]);
  return { workers: { used: cpus, total: tasks.workers }, resources: Object.fromEntries(entries) };
}

/** A node's first record. It must be there when the node registers. */
export function taskRecordOf(secret: string, workers: number, resources: Amounts): TaskRecord {
  return { queue: queueName(secret), since: Date.now(), workers, resources };
}

export type CommonPath = (typeof TaskPath)["PROBE" | "BYTES"];

/** What every node does for the task queue, even without workers: it announces itself and checks its configuration. */
export class TaskNode {
  readonly #node: NodeService;
  readonly #log: ErrorLog;
  readonly #stopListening: () => void;
  #record: TaskRecord;
  #changes: Pick<TaskRecord, "isPaused" | "problem" | "executable" | "missingCode" | "actors"> = {};
  #timer: Timeout | undefined;
  #isReachable = false;
  #isStopped = false;
  /** Why other nodes cannot work with this one. */
  problem: string | undefined;
  onProblem: () => void = () => undefined;

  constructor(node: NodeService, log: ErrorLog) {
    this.#node = node;
    this.#log = log;
    this.#record = node.peers.recordOf(node.number)!.tasks as TaskRecord;
    this.#stopListening = node.peers.onMembership(({ type }) => type !== "changed" && this.#scheduleCheck(0));
    this.#scheduleCheck(0);
  }

  get queue(): string {
    return this.#record.queue;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopListening();
    this.#timer?.cancel();
  }

  /** Publishes whether this node takes tasks, if that has changed. */
  announce(changes = this.#changes): void {
    this.#changes = changes;
    const record = { ...this.#record, ...changes, problem: this.problem ?? changes.problem };
    if (Bun.deepEquals(record, this.#record)) return;
    this.#record = record;
    this.#node.directory.update({ tasks: record });
  }

  memberOf({ id, name, epoch, state, tasks }: ClusterNode): Member {
    const node = { id, name, epoch, isActive: state === "active" };
    if (!isTaskRecord(tasks))
      return { ...node, workers: 0, resources: {}, problem: "its record in the directory is invalid" };
    const { workers, resources, isPaused, queue, actors } = tasks;
    const announced = workers === 0 ? "it was started without --workers" : tasks.problem;
    const problem = queue === this.queue ? announced : "it has another secret";
    return { ...node, isActive: node.isActive && !isPaused, workers, resources, problem, actors };
  }

  readonly handlers: Handlers<Pick<TaskRequests, CommonPath>, [peer: string, store: Store], unknown> = {
    [TaskPath.PROBE]: (callsBack, peer) => (callsBack ? this.#callBack(peer) : null),
    [TaskPath.BYTES]: (refs, _, store) => refs.map(ref => bytesHere(store, refsOf(store).parse(ref))),
  };

  #scheduleCheck(ms: number): void {
    if (!this.#isStopped) this.#timer ??= startTimeout(() => void this.#check(), ms).unref();
  }

  async #check(): Promise<void> {
    const problem = this.#secretProblem() ?? (this.#isReachable ? undefined : await this.#addressProblem());
    this.#timer = undefined;
    if (this.#isStopped) return;
    if (problem !== undefined || (!this.#isReachable && this.#node.peers.ids().length > 0))
      this.#scheduleCheck(SELF_CHECK_RETRY_MS);
    if (problem === this.problem) return;
    if (problem === undefined) this.#log("node is usable again", "other nodes can now work with it");
    else this.#log("node is misconfigured", problem);
    this.problem = problem;
    this.announce();
    this.onProblem();
  }

  #peers(): (ClusterNode & { tasks: TaskRecord })[] {
    const peers = this.#node.peers.ids().map(id => this.#node.peers.recordOf(id)!);
    return peers.filter((peer): peer is ClusterNode & { tasks: TaskRecord } => isTaskRecord(peer.tasks));
  }

  // The cluster's secret is the one that most nodes have. In a tie, it is that of the server that started first.
  #secretProblem(): string | undefined {
    // A node that has stopped may return with a new secret.
    const running = this.#peers().filter(({ state }) => state !== "restarting");
    const records = [this.#record, ...running.map(({ tasks }) => tasks)].sort((a, b) => a.since - b.since);
    const [majority] = [...Map.groupBy(records, ({ queue }) => queue).values()].sort((a, b) => b.length - a.length);
    if (majority![0]!.queue === this.queue) return undefined;
    return `its secret differs from that of ${majority!.length} other node(s): give all nodes the same "node SECRET" line in --token-file`;
  }

  // Asks a few peers to call back. Dialing itself is the last resort, since a NAT may forward only outside connections.
  async #addressProblem(): Promise<string | undefined> {
    const { number } = this.#node;
    const peers = this.#peers().filter(({ state, tasks }) => state === "active" && tasks.queue === this.queue);
    const first = Math.floor(random() * peers.length);
    const asked = [...peers.slice(first), ...peers.slice(0, first)].slice(0, MAX_PROBES);
    const replies: unknown[] = [];
    for (const { id } of asked) {
      const reply = await this.#node.peers.send(id, TaskPath.PROBE, true).catch(() => undefined);
      this.#isReachable = reply === true;
      if (this.#isReachable || this.#isStopped) return undefined;
      replies.push(reply);
    }
    const isCutOff = asked.length > 0 && !replies.some(reply => reply !== undefined);
    if (isCutOff) replies.push(await this.#dial(number));
    const failure = replies.find(is.string);
    return failure && `other nodes cannot reach its address (${failure}): check --advertise, --listen and the firewall`;
  }

  // Like `#dial`, but returns null if the peer may have restarted meanwhile, so that the failure proves nothing.
  async #callBack(peer: string): Promise<true | string | null> {
    const dialed = this.#node.peers.recordOf(peer);
    if (dialed === undefined) return null;
    const outcome = await this.#dial(peer);
    if (outcome === true) return true;
    await this.#node.peers.listSince(now());
    return this.#node.directory.isAvailable && this.#node.peers.recordOf(peer)?.epoch === dialed.epoch ? outcome : null;
  }

  // Returns true if the node answers, and otherwise why it does not.
  #dial(node: string): Promise<true | string> {
    return this.#node.peers.send(node, TaskPath.PROBE, false).then(
      () => true,
      (error: Error) => error.message,
    );
  }
}
