import type { Derivation } from "../../../src/cluster/lineage/graph.ts";
import type { Future } from "../../tasks/simulator/pool.ts";
import type { Cluster } from "./cluster.ts";
import type { NodeSetup } from "./scenario.ts";
import { Server } from "./server.ts";
import type { Task } from "./task.ts";

/** A task's result in one store. */
export interface Entry extends Future {
  /** In the store of the task's owner: the other node that has the result, or will have it. */
  at?: Node | undefined;
}

/** A machine, with what survives its server: the store, the journal of lineage, and a client. */
export class Node {
  readonly id: string;
  readonly secret: string;
  readonly store = new Map<Task, Entry>();
  /** The tasks that the client has submitted. */
  readonly tasks: Task[] = [];
  server!: Server;
  isOff = false;
  /** The client has exited. */
  hasNoClient = false;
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
    this.secret = setup.defect === "wrongSecret" ? this.id : "";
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
    this.server = new Server(this, `${this.id}${++this.#starts}e`, journal);
    this.server.start();
  }

  switchOff(): void {
    this.isOff = true;
    this.hasNoClient = true;
    this.store.clear();
    this.server.exit();
  }
}
