import { backoffDelay } from "../../base/backoff.ts";
import { now, sleep, startInterval, type Timeout } from "../../base/clock.ts";
import { DirectoryUnavailableError, NodeUnavailableError } from "../../base/errors.ts";
import { localText, ObjectRef } from "../../object/ref.ts";
import type { Handlers } from "../../rpc/dispatch.ts";
import { gateOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { FoundActor } from "../../tasks/client/actor.ts";
import { openGate } from "../../tasks/client/stream.ts";
import { relativePartOf } from "../../tasks/code/version.ts";
import type { Placement, TaskHost } from "../../tasks/host/task-host.ts";
import type { ActorAddress } from "../../tasks/protocol/messages.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { Job } from "../../tasks/state-machine/job.ts";
import type { NodeService } from "../node-service.ts";
import type { ErrorLog } from "../settings.ts";
import {
  ACTOR_NODE_BACKOFF_MS,
  END_ACTOR_TIMEOUT_MS,
  LAST_REPORTS_TIMEOUT_MS,
  NODE_POLL_MS,
  PEER_RETRY_MS,
} from "../timeouts.ts";
import { ActorCalls } from "./actor-calls.ts";
import { ActorService } from "./actor-service.ts";
import { GuestCode } from "./guest-code.ts";
import type { TaskParts } from "./guests.ts";
import { bestNodeFor } from "./locality.ts";
import { ModuleBundles } from "./module-bundles.ts";
import { HeldResults } from "./results.ts";
import { ASK_DETAILS, type BundleReply, checkFoundActors, TaskPath, type TaskRequests } from "./task-messages.ts";
import { type CommonPath, codeOfNode, type TaskNode } from "./task-node.ts";
import { TaskQueue } from "./task-queue.ts";

/** Connects a node's task host to the cluster: its tasks to the queue, and its actor calls to other nodes. */
export class ClusterTasks implements Placement {
  readonly #parts: TaskParts;
  readonly #node: NodeService;
  readonly #store: Store;
  readonly #host: TaskHost;
  readonly #log: ErrorLog;
  readonly #queue: TaskQueue;
  readonly #held: HeldResults;
  readonly #bundles = new ModuleBundles();
  readonly #actorCalls: ActorCalls;
  readonly #actorService: ActorService;
  readonly #timer: Timeout;
  #isClosed = false;

  constructor(parts: TaskParts, taskNode: TaskNode, log: ErrorLog) {
    const { node, store, host } = parts;
    this.#parts = parts;
    this.#node = node;
    this.#store = store;
    this.#host = host;
    this.#log = log;
    this.#held = new HeldResults(node, host);
    const guestCode = new GuestCode(node, parts.code, this.#bundles, log);
    const place = (job: Job) => this.#place(job);
    this.#queue = new TaskQueue({ ...parts, taskNode, guestCode, held: this.#held, log, place });
    this.#actorCalls = new ActorCalls(node, store, host);
    this.#actorService = new ActorService(node, store, host, this.#held, log);
    node.onActorLost = name => host.loseActorName(name);
    this.#timer = startInterval(() => {
      this.#queue.update();
      this.#actorService.update();
      void this.#actorCalls.update();
    }, NODE_POLL_MS);
  }

  /** While it drains, a node takes no tasks from other nodes, and returns those that have not started. */
  setDraining(isDraining: boolean): void {
    this.#queue.emit({ type: "drain", isDraining });
    this.#queue.update();
  }

  /** Whether no task of another node is here, and all messages about tasks have been delivered. */
  get isQuiet(): boolean {
    return this.#queue.isQuiet;
  }

  /** Call it after the host has closed. Sends the last reports, and lets peers request results until the time `end`. */
  async close(end: number): Promise<void> {
    this.#timer.cancel();
    await Promise.all([
      this.#queue.close(now() + LAST_REPORTS_TIMEOUT_MS),
      this.#actorService.reports.wait(end - now()),
    ]);
    await this.#held.close(end);
    this.#isClosed = true;
    this.#bundles.clear();
  }

  get node(): string {
    return this.#node.number;
  }

  get otherWorkers(): number {
    return this.#queue.otherWorkers;
  }

  nameOf(node: string): string {
    return this.#node.peers.recordOf(node)?.name ?? node;
  }

  place(call: TaskCall, owner: number, parent: number | undefined): void {
    // Register the job before choosing its node, so that later calls that use its results can wait for it.
    this.#place(this.#host.scheduler.addAway(call, owner, parent));
  }

  #place(job: Job): void {
    gateOf(this.#store).run(() => this.#submitWhenReady(job));
  }

  #submitWhenReady(job: Job): void {
    const { call } = job;
    const { scheduler } = this.#host;
    // A job waits here for the calls that compute its arguments. Where those end up may decide its node.
    const ends = [...(call.needs ?? []), ...(call.near === undefined ? [] : [call.near])]
      .filter(ref => this.#isPending(ref))
      .map(ref => this.#actorCalls.ended(ref) ?? scheduler.ended(ref));
    if (ends.length === 0) this.#submit(job);
    else void Promise.all(ends).then(() => gateOf(this.#store).run(() => this.#submit(job)));
  }

  #submit(job: Job): void {
    if (job.state !== "away" || job.isHeld) return;
    job.queuedAt = now();
    const best = bestNodeFor(job.call, this.#store, this.#node);
    this.#queue.emit({ type: "submit", job, node: typeof best === "string" ? best : undefined });
    if (typeof best !== "string") void best.then(node => this.#queue.emit({ type: "located", job, node }));
  }

  onLacksCode(job: Job): void {
    if (job.call.isGuest) {
      this.#queue.returnGuest(job);
      return;
    }
    job.call.lacksCode = true;
    this.#host.scheduler.emit({ type: "sendAway", job });
    this.#queue.emit({ type: "submit", job, node: this.node });
  }

  hasExecutable(version: string): boolean {
    return this.#node.peers.ids().some(id => codeOfNode(this.#node.peers.recordOf(id)!).executable === version);
  }

  isPlacing(owner: number): boolean {
    return this.#queue.isLocating(owner);
  }

  onEnd(job: Job, isKept: boolean): void {
    if (this.#queue.has(job)) this.#queue.emit({ type: "closed", job, isKept });
    // A subtask may have been submitted, and granted to another node, after its client had gone.
    if (job.parent !== undefined && this.#host.hasEnded(job.owner)) this.onDisconnect(job.owner);
  }

  onDisconnect(owner: number): void {
    this.#queue.emit({ type: "disconnect", client: owner });
  }

  async findActor(name: string): Promise<FoundActor | undefined> {
    const since = now();
    for (let attempt = 0; ; attempt++) {
      let node: string | undefined;
      try {
        node = await this.#node.directory.nodeOfActor(name);
        return node === undefined ? undefined : await this.#findActorOn(node, name);
      } catch (error) {
        // The node has only just joined, or it is dead and its name about to be released. An outage may interrupt that wait.
        const isAway =
          error instanceof NodeUnavailableError || (attempt > 0 && error instanceof DirectoryUnavailableError);
        if (!isAway || this.#isClosed || this.#node.peers.isOverdue(node ?? this.node, since)) throw error;
      }
      await sleep(backoffDelay(ACTOR_NODE_BACKOFF_MS, attempt));
    }
  }

  async #findActorOn(node: string, name: string): Promise<FoundActor | undefined> {
    if (node === this.#node.number) return this.#host.findOwnActor(name);
    const [found] = checkFoundActors(await this.#node.peers.send(node, TaskPath.FIND_ACTOR, [name, ASK_DETAILS]));
    if (found === undefined) return undefined;
    return { ...(typeof found === "number" ? { number: found } : found), node, store: this.#store.name };
  }

  reserveName(name: string): Promise<boolean> {
    return this.#node.directory.reserveActor(name);
  }

  releaseName(name: string): Promise<void> {
    return this.#node.directory.releaseActor(name);
  }

  callActor(actor: ActorAddress, method: string, args: ObjectRef, result: ObjectRef): void {
    this.#actorCalls.call(actor, method, args, result);
  }

  cancelCall(result: ObjectRef): void {
    this.#actorCalls.cancel(result);
  }

  async endActor({ number, node }: ActorAddress): Promise<void> {
    await this.#node.peers.send(node!, TaskPath.END_ACTOR, [number], { timeoutMs: END_ACTOR_TIMEOUT_MS });
  }

  neededBy(ref: ObjectRef): string[] {
    return this.#node.exported.neededBy(ref);
  }

  async isAnyInUse(refs: readonly ObjectRef[]): Promise<boolean> {
    const nodes = new Set(refs.flatMap(ref => this.neededBy(ref)));
    const texts = refs.map(localText);
    const answers = await Promise.all([...nodes].map(node => this.#node.peers.send(node, TaskPath.KEEP, texts)));
    return answers.some(isKept => isKept !== false);
  }

  openGate(node: string, gate: string, goesOn: boolean): void {
    void this.#openGate(node, gate, goesOn);
  }

  // Resumes or stops a generator paused on another node. Retries, because a lost message would leave it paused.
  async #openGate(node: string, gate: string, goesOn: boolean): Promise<void> {
    while (!this.#isClosed && this.#node.peers.ids().includes(node)) {
      const isOpen = await this.#node.peers.send(node, TaskPath.GATE, { gate, goesOn }).then(
        () => true,
        () => false,
      );
      if (isOpen) return;
      await sleep(PEER_RETRY_MS);
    }
  }

  readonly handlers: Handlers<Omit<TaskRequests, CommonPath>, [peer: string], unknown> = {
    [TaskPath.BATCH]: (batch, peer) => this.#queue.receive(peer, batch),
    [TaskPath.BUNDLE]: ({ module, version }) => this.#bundleOf(module, version),
    [TaskPath.DONE]: (calls, peer) => this.#actorCalls.finish(peer, calls),
    [TaskPath.STATES]: (calls, peer) => this.#actorService.states(peer, calls),
    [TaskPath.CANCEL]: (calls, peer) => this.#actorService.cancel(peer, calls),
    [TaskPath.GATE]: ({ gate, goesOn }) => openGate(this.#store, ObjectRef.parse(gate), goesOn),
    [TaskPath.FIND_ACTOR]: names => {
      const found = names.flatMap(name => this.#host.findOwnActor(name) ?? []);
      return names[1] === ASK_DETAILS ? found : found.map(({ number }) => number);
    },
    [TaskPath.CALL_ACTOR]: (calls, peer) => this.#actorService.call(peer, calls),
    [TaskPath.END_ACTOR]: actors => Promise.all(actors.map(number => this.#host.endActor({ number }))).then(() => null),
    [TaskPath.KEEP]: refs => refs.some(ref => this.#host.isInUse(this.#store, ObjectRef.parse(ref))),
  };

  async #bundleOf(module: string, version: string): Promise<BundleReply> {
    try {
      const own = this.#parts.code.admit(module).version;
      // Release 0.3 asks for the relative part.
      return {
        isBuilt: true,
        text: await this.#bundles.bundleOf(module, relativePartOf(own) === version ? own : version),
      };
    } catch (error) {
      this.#log("sending a module to another node failed", error);
      return { isBuilt: false, text: (error as Error).message };
    }
  }

  // Whether `ref` is a pending result, whose location is unknown until its task finishes.
  #isPending(ref: ObjectRef): boolean {
    return refsOf(this.#store).originOf(ref)?.node === this.#node.number && pendingOf(this.#store).isPending(ref);
  }
}
