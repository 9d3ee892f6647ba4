import { backoffDelay } from "../../base/async/backoff.ts";
import { DirectoryUnavailableError, NodeUnavailableError } from "../../base/errors.ts";
import { localText, ObjectRef } from "../../object/ref.ts";
import type { Handlers } from "../../rpc/dispatch.ts";
import { now, sleep, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { gateOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { resumeStream } from "../../tasks/client/stream.ts";
import type { EndingActor } from "../../tasks/host/actors.ts";
import { waitingCalls } from "../../tasks/host/deadlocks.ts";
import type { Placement } from "../../tasks/host/placement.ts";
import { TaskError } from "../../tasks/protocol/errors.ts";
import type { ActorAddress, FoundActor, WaitingCall } from "../../tasks/protocol/messages.ts";
import type { ActorCommand, TaskCall } from "../../tasks/protocol/task-call.ts";
import type { Job } from "../../tasks/state-machine/job.ts";
import {
  ACTOR_NODE_BACKOFF_MS,
  END_ACTOR_TIMEOUT_MS,
  LAST_REPORTS_TIMEOUT_MS,
  NODE_POLL_MS,
  PARKED_TASK_TIMEOUT_MS,
  PEER_RETRY_MS,
} from "../timeouts.ts";
import { ActorCalls } from "./actor-calls.ts";
import { ActorService } from "./actor-service.ts";
import type { TaskDeps } from "./deps.ts";
import { GuestCode } from "./guest-code.ts";
import { bestNodeFor } from "./locality.ts";
import { ModuleBundles } from "./module-bundles.ts";
import { HeldResults } from "./results.ts";
import { isQuiet } from "./state-machine/machine.ts";
import { awaitedBy, remoteBlockersOf } from "./state-machine/routing.ts";
import {
  type BundleReply,
  checkDisplaced,
  checkFoundActor,
  checkWaitingCalls,
  TaskPath,
  type TaskRequests,
} from "./task-messages.ts";
import { type CommonPath, codeOfNode, type TaskNode } from "./task-node.ts";
import { TaskQueue } from "./task-queue.ts";

/** Connects a node's task host to the cluster: its tasks to the queue, and its actor calls to other nodes. */
export class ClusterTasks implements Placement {
  readonly actorCalls: ActorCalls;
  readonly #deps: TaskDeps;
  readonly #queue: TaskQueue;
  readonly #bundles = new ModuleBundles();
  readonly #actorService: ActorService;
  readonly #timer: Timeout;
  #isClosed = false;

  constructor(given: Omit<TaskDeps, "peers" | "receiver" | "held">, taskNode: TaskNode) {
    const { node, host } = given;
    const deps = { ...given, peers: node.peers, receiver: node.fetcher.receiver, held: new HeldResults(node, host) };
    const guestCode = new GuestCode(deps, this.#bundles);
    this.#deps = deps;
    this.#queue = new TaskQueue({ ...deps, taskNode, guestCode, place: job => this.#place(job) });
    this.actorCalls = new ActorCalls(deps);
    this.#actorService = new ActorService(deps);
    node.onActorLost = name => host.loseActorName(name);
    this.#timer = startInterval(() => {
      this.#queue.update();
      this.#actorService.update();
      void this.actorCalls.update();
      if (!this.#queue.state.isDraining) this.#forgetStoppedActors();
    }, NODE_POLL_MS);
  }

  // An owner that has died for good must not keep every later drain from being safe.
  #forgetStoppedActors(): void {
    const { stoppedActors } = this.#queue.guests;
    for (const stopped of stoppedActors) if (now() - stopped.at > PARKED_TASK_TIMEOUT_MS) stoppedActors.delete(stopped);
  }

  /** While it drains, a node takes no tasks from other nodes, and returns those that have not started. */
  setDraining(isDraining: boolean): void {
    this.#queue.emit({ type: "drain", isDraining });
    this.#queue.update();
  }

  /** Whether no task or leaving actor of another node is here, and all messages about them have been delivered. */
  get isQuiet(): boolean {
    return isQuiet(this.#queue.state) && !this.#queue.guests.hasLeavingActors;
  }

  /** Call it after the host has closed. Sends the last reports, and lets peers request results until the time `end`. */
  async close(end: number): Promise<void> {
    this.#timer.cancel();
    await Promise.all([
      this.#queue.close(now() + LAST_REPORTS_TIMEOUT_MS),
      this.#actorService.reports.wait(end - now()),
    ]);
    await this.#deps.held.close(end);
    this.#isClosed = true;
    this.#bundles.clear();
  }

  get node(): string {
    return this.#deps.node.number;
  }

  nameOf(node: string): string {
    return this.#deps.peers.recordOf(node)?.name ?? node;
  }

  awaitedBy(job: Job): string {
    return awaitedBy(this.#queue.state, job);
  }

  blockersOf(job: Job): string[] {
    return remoteBlockersOf(this.#queue.state, job);
  }

  get queues(): Placement["queues"] {
    return this.#queue.state.groups.values().map(({ jobs }) => jobs);
  }

  /** See `DrainedTasks`. */
  async displaced(): Promise<EndingActor[]> {
    const ask = async (node: string) => checkDisplaced(await this.#deps.peers.send(node, TaskPath.DISPLACED, null));
    const { members } = this.#queue.state;
    const byOwner = Map.groupBy(this.#queue.guests.stoppedActors, ({ owner }) => owner);
    // Any node may own an actor that stopped here earlier.
    const nodes = [...new Set([...byOwner.keys(), ...members.keys()])].filter(node => node !== this.node);
    const answers = nodes.map(node => ask(node).catch(() => byOwner.get(node)?.map(({ actor }) => actor) ?? []));
    return (await Promise.all(answers)).flat();
  }

  async waitingCalls(): Promise<WaitingCall[]> {
    const ask = async (node: string) => checkWaitingCalls(await this.#deps.peers.send(node, TaskPath.WAITING, null));
    const nodes = this.#deps.peers.ids().filter(node => node !== this.node);
    // Without the calls of a node, no cycle through it is found.
    return (await Promise.all(nodes.map(node => ask(node).catch(() => [])))).flat();
  }

  allowOverflow(needs: readonly ObjectRef[] | undefined): void {
    this.#deps.receiver.allowOverflow(needs);
  }

  place(call: TaskCall, owner: number, parent: number | undefined): void {
    this.allowOverflow(call.needs);
    // Register the job before choosing its node, so that later calls that use its results can wait for it.
    this.#place(this.#deps.host.scheduler.submit(call, owner, parent, true));
  }

  #place(job: Job): void {
    gateOf(this.#deps.store).run(store => this.#submitWhenReady(store, job));
  }

  #submitWhenReady(store: Store, job: Job): void {
    const { call } = job;
    const { scheduler } = this.#deps.host;
    // First wait for the local calls that compute its arguments, because the job should run where their results are.
    const ends = [...(call.needs ?? []), ...(call.near === undefined ? [] : [call.near])]
      .filter(ref => refsOf(store).originOf(ref)?.node === this.node && pendingOf(store).isPending(ref))
      .map(ref => this.actorCalls.ended(ref) ?? scheduler.ended(ref));
    if (ends.length === 0) this.#submit(store, job);
    else void Promise.all(ends).then(() => gateOf(store).run(store => this.#submit(store, job)));
  }

  #submit(store: Store, job: Job): void {
    if (job.state !== "away" || job.isPostponed) return;
    job.queuedAt = now();
    const best = bestNodeFor(job.call, store, this.#deps.node);
    this.#queue.emit({ type: "submit", job, node: typeof best === "string" ? best : undefined });
    if (typeof best !== "string") void best.then(node => this.#queue.emit({ type: "located", job, node }));
  }

  onLacksCode(job: Job): void {
    if (job.call.isGuest) {
      this.#queue.guests.giveBack(job);
      return;
    }
    job.call.lacksCode = true;
    this.#deps.host.scheduler.emit({ type: "sendAway", job });
    this.#queue.emit({ type: "submit", job, node: this.node });
  }

  hasExecutable(version: string): boolean {
    return this.#deps.peers.ids().some(id => codeOfNode(this.#deps.peers.recordOf(id)!).executable === version);
  }

  isPlacing(owner: number): boolean {
    return this.#queue.state.locating.has(owner);
  }

  onEnd(job: Job, isKept: boolean): void {
    if (this.#queue.state.tasks.has(job)) this.#queue.emit({ type: "closed", job, isKept });
    // A subtask may have been submitted, and granted to another node, after its client had gone.
    if (job.parent !== undefined && this.#deps.host.clients.hasEnded(job.owner)) this.onDisconnect(job.owner);
  }

  onDisconnect(owner: number): void {
    this.#queue.emit({ type: "disconnect", client: owner });
  }

  async findActor(name: string): Promise<FoundActor | undefined> {
    const since = now();
    for (let attempt = 0; ; attempt++) {
      let node: string | undefined;
      try {
        node = await this.#deps.node.directory.nodeOfActor(name);
        return node === undefined ? undefined : await this.#findActorOn(node, name);
      } catch (error) {
        // Retry if the actor's node is unavailable: it may have just joined, or have died and be about to lose the
        // name. After the first attempt, also retry during a directory outage.
        const isAway =
          error instanceof NodeUnavailableError || (attempt > 0 && error instanceof DirectoryUnavailableError);
        if (!isAway || this.#isClosed || this.#deps.peers.isOverdue(node ?? this.node, since)) throw error;
      }
      await sleep(backoffDelay(ACTOR_NODE_BACKOFF_MS, attempt));
    }
  }

  async #findActorOn(node: string, name: string): Promise<FoundActor | undefined> {
    if (node === this.#deps.node.number) return this.#deps.host.findOwnActor(name);
    const found = checkFoundActor(await this.#deps.peers.send(node, TaskPath.FIND_ACTOR, name));
    return found === null ? undefined : { ...found, node, store: this.#deps.store.name };
  }

  reserveName(name: string): Promise<boolean> {
    return this.#deps.node.directory.reserveActor(name);
  }

  releaseName(name: string): Promise<void> {
    return this.#deps.node.directory.releaseActor(name);
  }

  command(job: Job, body: ActorCommand): void {
    this.#queue.emit({ type: "command", job, body });
  }

  async countCalls(client: number, max: number): Promise<number> {
    const dialogs = this.#queue.state.dialogs.values().filter(({ servedClients }) => servedClients.has(client));
    // The calls of a node that does not answer are lost with it.
    const ask = (node: string) =>
      this.#deps.peers.send(node, TaskPath.COUNT_CALLS, { client, max }).then(Number, () => 0);
    return (await Promise.all(dialogs.map(({ node }) => ask(node)))).reduce((sum, count) => sum + count, 0);
  }

  async endActor({ number, node }: ActorAddress, limitMs: number | undefined): Promise<number> {
    const start = now();
    // The request would overtake calls that are on their way, or whose arguments are.
    if (limitMs !== undefined) await this.actorCalls.finishAll({ number, node }, limitMs);
    const waitMs = limitMs && Math.max(0, Math.ceil(start + limitMs - now()));
    const timeoutMs = END_ACTOR_TIMEOUT_MS + (waitMs ?? 0);
    const reply = await this.#deps.peers.send(node!, TaskPath.END_ACTOR, { number, waitMs }, { timeoutMs });
    if (typeof reply === "number") return reply;
    throw new TaskError(String(reply), { task: "actor", pid: 0, node: this.nameOf(node!) });
  }

  neededBy(ref: ObjectRef): string[] {
    return this.#deps.node.exported.neededBy(ref);
  }

  async isAnyInUse(refs: readonly ObjectRef[]): Promise<boolean> {
    const nodes = new Set(refs.flatMap(ref => this.neededBy(ref)));
    const texts = refs.map(localText);
    const answers = await Promise.all([...nodes].map(node => this.#deps.peers.send(node, TaskPath.KEEP, texts)));
    return answers.some(isKept => isKept !== false);
  }

  // Resumes or stops a generator paused on another node. Retries, because a lost message would leave it paused.
  async resumeStream(node: string, checkpoint: string, goesOn: boolean): Promise<void> {
    const { peers } = this.#deps;
    while (!this.#isClosed && peers.ids().includes(node)) {
      try {
        await peers.send(node, TaskPath.RESUME, { gate: checkpoint, goesOn });
        return;
      } catch {
        await sleep(PEER_RETRY_MS);
      }
    }
  }

  readonly handlers: Handlers<Omit<TaskRequests, CommonPath>, [peer: string, store: Store], unknown> = {
    [TaskPath.BATCH]: (batch, peer) => this.#queue.receive(peer, batch),
    [TaskPath.BUNDLE]: ({ module, version }) => this.#bundleOf(module, version),
    [TaskPath.DONE]: (calls, peer, store) => this.actorCalls.finish(store, peer, calls),
    [TaskPath.STATES]: (calls, peer) => this.#actorService.states(peer, calls),
    [TaskPath.CANCEL]: (calls, peer, store) => this.#actorService.cancel(store, peer, calls),
    [TaskPath.RESUME]: ({ gate, goesOn }, _, store) => resumeStream(store, ObjectRef.parse(gate), goesOn),
    [TaskPath.FIND_ACTOR]: name => this.#deps.host.findOwnActor(name),
    [TaskPath.CALL_ACTOR]: (calls, peer) => this.#actorService.call(peer, calls),
    [TaskPath.COUNT_CALLS]: ({ client, max }, peer) =>
      this.#queue.guests.countCalls(this.#queue.state.dialogs.get(peer)?.clients.get(client), max),
    [TaskPath.END_ACTOR]: ({ number, waitMs }) =>
      this.#deps.host.disposeActor({ number }, waitMs).catch((error: Error) => error.message),
    [TaskPath.DISPLACED]: (_, peer) => {
      const { actors, actorRegistry } = this.#deps.host;
      const wasThere = (id: string) => actorRegistry.withId(id)!.endedActor.node === this.nameOf(peer);
      return actors.filter(({ id, state }) => state !== "running" && wasThere(id));
    },
    [TaskPath.WAITING]: (_, __, store) => waitingCalls(this.#deps.host, store),
    [TaskPath.KEEP]: (refs, _, store) =>
      refs.some(ref => this.#deps.host.actorRegistry.isInUse(store, ObjectRef.parse(ref))),
  };

  async #bundleOf(module: string, version: string): Promise<BundleReply> {
    try {
      // This throws unless the module is under --modules.
      this.#deps.code.admit(module);
      return { isBuilt: true, text: await this.#bundles.bundleOf(module, version) };
    } catch (error) {
      this.#deps.log("sending a module to another node failed", error);
      return { isBuilt: false, text: (error as Error).message };
    }
  }
}
