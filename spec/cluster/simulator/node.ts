import type { Derivation } from "../../../src/cluster/lineage/graph.ts";
import type { Future } from "../../tasks/simulator/pool.ts";
import type { Cluster } from "./cluster.ts";
import { CLIENTS, type NodeSetup } from "./scenario.ts";
import { Server } from "./server.ts";
import type { Task } from "./task.ts";

/** A task's result in one store. */
export interface Entry extends Future {
  /** In the store of the task's owner: the other node that has the result, or will have it. */
  at?: Node | undefined;
}

/** A machine, with what survives its server: the store, the journal of lineage, and the clients. */
export class Node {
  readonly id: string;
  readonly secret: string;
  readonly store = new Map<Task, Entry>();
  /** The tasks that the clients have submitted. */
  readonly tasks: Task[] = [];
  server!: Server;
  /** The clients that have not exited. */
  readonly clients = new Set(CLIENTS);
  /** See `NodeSetup`. */
  version: number;
  /** Tasks that it has granted or been granted until then may be lost through a fault of this node. */
  doubtedUntil = -1;
  fullUntil = 0;
  /** The most tasks of other nodes that it has had at once. */
  maxGuests = 0;
  offAt = Infinity;
  pausedUntil = 0;
  cutOffUntil = 0;
  lacksAclUntil = 0;
  #starts = 0;

  constructor(
    readonly cluster: Cluster,
    readonly setup: NodeSetup,
    index: number,
  ) {
    this.id = String.fromCharCode(65 + index);
    this.version = setup.version;
    this.secret = setup.defect === "wrongSecret" ? this.id : "";
  }

  get isOff(): boolean {
    return this.offAt < Infinity;
  }

  get reachesRedis(): boolean {
    return this.cluster.clock.now >= Math.max(this.cutOffUntil, this.cluster.redis.upAt);
  }

  get lacksAcl(): boolean {
    return this.cluster.clock.now < this.lacksAclUntil;
  }

  get mayUseStreams(): boolean {
    return this.reachesRedis && !this.lacksAcl;
  }

  versionOf(module: string): number {
    return module === "b" ? this.version : 1;
  }

  entryOf(task: Task): Entry {
    return this.store.get(task) ?? this.store.getOrInsert(task, { waiters: [] });
  }

  /** Starts a server, which has to join the cluster before it takes tasks. */
  start(journal: readonly Derivation[] = []): void {
    if (this.isOff) return;
    if (!this.reachesRedis) {
      this.cluster.clock.after(200, () => this.start(journal));
      return;
    }
    if (this.#starts > 0) this.cluster.disturb();
    this.server = new Server(this, `${this.id}${++this.#starts}e`, journal);
    this.server.start();
  }

  switchOff(): void {
    this.offAt = this.cluster.clock.now;
    this.clients.clear();
    this.store.clear();
    this.server.exit();
  }
}
