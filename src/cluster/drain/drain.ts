import { pause, race } from "../../base/async/race.ts";
import { now } from "../../runtime/time/clock.ts";
import type { EndingActor } from "../../tasks/host/actors.ts";
import type { EventLog } from "../directory/membership-log.ts";
import type { NodeService } from "../node-service.ts";
import { ACTOR_PLACEMENT_MS, DRAIN_POLL_MS } from "../timeouts.ts";
import { Adoption } from "./adoption.ts";
import { HandOver, NO_PROGRESS, type Progress } from "./hand-over.ts";
import { DrainFailure } from "./placement.ts";

/** The log names at most this many actors. */
const MAX_LOGGED_ACTORS = 100;

/** The tasks of a draining node. */
export interface DrainedTasks {
  /** Stops taking tasks from other nodes. */
  drain(): void;
  /** Takes tasks again. */
  resume(): void;
  /** How many tasks have yet to finish. */
  readonly remaining: number;
  readonly actors: readonly EndingActor[];
  /** Asks their owners which of the actors that have left do not run again yet. */
  displaced(): Promise<readonly EndingActor[]>;
}

export interface DrainStatus extends Progress {
  /** "drained": all that can move has moved. After "failed", as with "active", the node is in service. */
  readonly state: "active" | "draining" | "drained" | "failed";
  readonly remainingTasks: number;
  /** The live actors, which keep running until the server stops, and those that have left but found no node. */
  readonly actors: readonly EndingActor[];
  /** While draining, what is outstanding. After a failure, its reason. */
  readonly detail?: string;
}

/** Retires the local node. It runs in the server, so it does not depend on the client that has asked for it. */
export class Drain {
  /** Answers the drains of other nodes. */
  readonly adoption: Adoption;
  readonly #node: NodeService;
  readonly #tasks: DrainedTasks;
  readonly #log: EventLog;
  #state: DrainStatus["state"] = "active";
  #detail: string | undefined;
  #progress = NO_PROGRESS;
  #unplaced: readonly EndingActor[] = [];
  #cancel = new AbortController();
  #running: Promise<void> = Promise.resolve();

  constructor(node: NodeService, tasks: DrainedTasks, log: EventLog) {
    this.adoption = new Adoption(node);
    this.#node = node;
    this.#tasks = tasks;
    this.#log = log;
  }

  get status(): DrainStatus {
    const remainingTasks = this.isOutOfService ? this.#tasks.remaining : 0;
    const detail = this.#detail && { detail: this.#detail };
    const actors = [...this.#tasks.actors, ...(this.#state === "drained" ? this.#unplaced : [])];
    return { state: this.#state, ...this.#progress, remainingTasks, actors, ...detail };
  }

  get isOutOfService(): boolean {
    return this.#state === "draining" || this.#state === "drained";
  }

  /** Starts a drain, unless one is running. A drained node hands over whatever has been added since. */
  start(): void {
    if (this.#state === "draining") return;
    if (this.#state !== "drained") {
      this.#node.directory.update({ state: "draining" });
      this.#tasks.drain();
    }
    this.#enter("draining");
    this.#cancel = new AbortController();
    const handOver = new HandOver(this.#node, this.#cancel.signal);
    this.#progress = handOver.progress;
    this.#running = Promise.all([this.#running, this.#run(handOver, this.#cancel.signal)]).then(() => {});
  }

  /** Puts the node back into service. Objects that have moved stay where they are. */
  cancel(): void {
    this.#cancel.abort();
    if (this.isOutOfService) this.#resume("active");
  }

  /**
   * Call it when the server stops. Resolves to whether the node leaves for good. A drained node gets `ms` for a last
   * round, and leaves even if that is unfinished, because its machine is about to be switched off.
   */
  async stop(ms: number): Promise<boolean> {
    const wasDrained = this.#state === "drained";
    if (wasDrained) {
      this.start();
      await race(this.#running, { timeoutMs: ms });
    }
    this.#cancel.abort();
    this.adoption.stop();
    await this.#running;
    return wasDrained && this.isOutOfService;
  }

  async #run(handOver: HandOver, signal: AbortSignal): Promise<void> {
    using _ = handOver;
    let placedBy: number | undefined;
    while (!signal.aborted) {
      try {
        // Count the tasks first: a task that finishes during the round may leave a result that the round has missed.
        const tasks = this.#tasks.remaining;
        let outstanding = (await handOver.round()) ?? (tasks > 0 ? "running tasks" : undefined);
        if (outstanding === undefined) {
          // Something else may have taken the room that an actor has left for.
          const displaced = await this.#tasks.displaced();
          this.#unplaced = displaced.filter(({ state }) => state === "waiting" || state === "unconfirmed");
          placedBy ??= now() + ACTOR_PLACEMENT_MS;
          if (displaced.length > 0 && now() < placedBy) outstanding = "actors to start on other nodes";
        }
        if (signal.aborted) return;
        if (outstanding === undefined) return this.#enter("drained");
        this.#detail = `waiting for ${outstanding}`;
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof DrainFailure) return this.#resume("failed", error.message);
        this.#detail = `retrying: ${(error as Error).message}`;
      }
      await pause(DRAIN_POLL_MS, signal);
    }
  }

  #resume(state: "active" | "failed", reason?: string): void {
    this.#node.directory.update({ state: "active" });
    this.#tasks.resume();
    this.#enter(state, reason);
  }

  #enter(state: DrainStatus["state"], reason?: string): void {
    this.#state = state;
    this.#detail = reason;
    const { movedObjects, movedBytes } = this.#progress;
    const actors = this.isOutOfService ? this.status.actors : [];
    this.#log(EVENTS[state], {
      ...(state === "drained" && { movedObjects, movedBytes }),
      ...(actors.length > 0 && { endingActors: actors.length, actors: actors.slice(0, MAX_LOGGED_ACTORS) }),
      ...(reason && { reason }),
    });
  }
}

const EVENTS = { active: "drain cancelled", draining: "draining", drained: "drained", failed: "drain failed" } as const;
