import { sleep, startInterval, type Timeout } from "../../base/clock.ts";
import { localText, ObjectRef } from "../../object/ref.ts";
import type { Handlers } from "../../rpc/dispatch.ts";
import type { Store } from "../../store/store.ts";
import type { FoundActor } from "../../tasks/client/actor.ts";
import { openGate } from "../../tasks/client/stream.ts";
import type { Job } from "../../tasks/core/job.ts";
import { isPlain } from "../../tasks/core/job.ts";
import type { ModuleRules } from "../../tasks/host/module-rules.ts";
import type { Placement, TaskHost } from "../../tasks/host/task-host.ts";
import { bytesHere } from "../../tasks/protocol/arguments.ts";
import type { ActorAddress } from "../../tasks/protocol/messages.ts";
import { wordsOf } from "../../tasks/protocol/ref-words.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { NodeService } from "../node-service.ts";
import type { ErrorLog } from "../objects/fetcher.ts";
import { NODE_POLL_MS, PEER_RETRY_MS } from "../timeouts.ts";
import { bestNodeFor, decidingRefs } from "./locality.ts";
import type { ModuleTexts } from "./module-texts.ts";
import { NO_LOAD, Offers } from "./offers.ts";
import { RemoteDispatcher } from "./remote-dispatcher.ts";
import { RemoteExecutor } from "./remote-executor.ts";
import { Sequencer } from "./sequencer.ts";
import { ASK_DETAILS, ASK_LOAD, checkFoundActors, checkRequest, TaskPath, type TaskRequests } from "./task-messages.ts";

/** Places tasks across the cluster: on the node that holds their arguments, or on one with idle workers. */
export class ClusterTasks implements Placement {
  readonly #node: NodeService;
  readonly #store: Store;
  readonly #host: TaskHost;
  readonly #texts: ModuleTexts;
  readonly #dispatcher: RemoteDispatcher;
  readonly #executor: RemoteExecutor;
  readonly #timer: Timeout;
  readonly #offers: Offers;
  /** Keeps each client's jobs in order while nodes are being chosen for them, which may require asking a peer. */
  readonly #sequencers = new Map<number, Sequencer>();
  /** Round-robin counter for choosing a peer when this node lacks the resources for a job. */
  #turn = 0;
  #isStopped = false;

  constructor(node: NodeService, store: Store, host: TaskHost, rules: ModuleRules, texts: ModuleTexts, log: ErrorLog) {
    this.#node = node;
    this.#store = store;
    this.#host = host;
    this.#texts = texts;
    this.#dispatcher = new RemoteDispatcher(node, store, host, texts, log, job => void this.#place(job, node.number));
    this.#executor = new RemoteExecutor(node, store, host, rules, texts, log);
    this.#offers = new Offers(node, host.scheduler, this.#dispatcher, this.#executor);
    node.onActorLost = name => host.loseActorName(name);
    this.#timer = startInterval(() => {
      const live = new Set(node.peerIds);
      this.#executor.removeOthers(live);
      this.#offers.update(live);
      this.#dispatcher.absent.update(live, job => void this.#place(job, node.number));
      // Ignore errors: a peer that did not reply is polled again in the next interval.
      this.#dispatcher.update(live).catch(() => undefined);
    }, NODE_POLL_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#offers.stop();
    this.#executor.stop();
    this.#timer.cancel();
    this.#texts.clear();
  }

  /** See `RemoteExecutor.settled`. */
  settled(end: number): Promise<void> {
    return this.#executor.settled(end);
  }

  get node(): string {
    return this.#node.number;
  }

  get otherWorkers(): number {
    return this.#offers.otherWorkers;
  }

  async findActor(name: string): Promise<FoundActor | undefined> {
    for (;;) {
      const node = await this.#node.actorNames.nodeOfActor(name);
      if (node === undefined) return undefined;
      if (node === this.#node.number) return this.#host.findOwnActor(name);
      if (this.#node.peerIds.includes(node)) {
        const [found] = checkFoundActors(await this.#node.request(node, TaskPath.FIND_ACTOR, [name, ASK_DETAILS]));
        if (found === undefined) return undefined;
        return { ...(typeof found === "number" ? { number: found } : found), node, store: this.#store.name };
      }
      // The node has only just joined. Wait for the next directory renewal to provide its address.
      await sleep(PEER_RETRY_MS);
    }
  }

  claimName(name: string): Promise<boolean> {
    return this.#node.actorNames.claimActor(name);
  }

  releaseName(name: string): Promise<void> {
    return this.#node.actorNames.releaseActor(name);
  }

  callActor(actor: ActorAddress, method: string, args: ObjectRef, result: ObjectRef): void {
    this.#dispatcher.callActor(actor, method, args, result);
  }

  cancelCall(result: ObjectRef): void {
    this.#dispatcher.cancelCall(result);
  }

  async endActor({ number, node }: ActorAddress): Promise<void> {
    await this.#node.request(node!, TaskPath.END_ACTOR, [number]);
  }

  neededBy(ref: ObjectRef): string[] {
    return this.#node.neededBy(ref);
  }

  async isAnyInUse(refs: readonly ObjectRef[]): Promise<boolean> {
    const nodes = new Set(refs.flatMap(ref => this.neededBy(ref)));
    const texts = refs.map(localText);
    const answers = await Promise.all([...nodes].map(node => this.#node.request(node, TaskPath.KEEP, texts)));
    return answers.some(isKept => isKept !== false);
  }

  openGate(node: string, gate: string, goesOn: boolean): void {
    void this.#openGate(node, gate, goesOn);
  }

  // Resumes or stops a generator paused on another node. Retries, because a lost message would leave it paused.
  async #openGate(node: string, gate: string, goesOn: boolean): Promise<void> {
    while (!this.#isStopped && this.#node.peerIds.includes(node)) {
      const isOpen = await this.#node.request(node, TaskPath.GATE, { gate, goesOn }).then(
        () => true,
        () => false,
      );
      if (isOpen) return;
      await sleep(PEER_RETRY_MS);
    }
  }

  /** Replies to a message from another node. @throws ClusterProtocolError */
  answer<Path extends TaskPath>(path: Path, peer: string, message: unknown): unknown {
    return this.#handlers[path](checkRequest(path, message), peer) ?? null;
  }

  readonly #handlers: Handlers<TaskRequests, [peer: string], unknown> = {
    [TaskPath.IDLE]: message => {
      const load = this.#executor.isOpen ? this.#offers.ownLoad : NO_LOAD;
      return message === ASK_LOAD ? load : load.idle;
    },
    [TaskPath.BYTES]: refs => refs.map(ref => bytesHere(this.#store, this.#store.internals.refs.parse(ref))),
    [TaskPath.RUN]: (calls, peer) => this.#executor.run(peer, calls),
    [TaskPath.DONE]: (calls, peer) => {
      this.#dispatcher.finish(peer, calls);
      this.#offers.onDone(peer);
    },
    [TaskPath.STATES]: (calls, peer) => this.#executor.states(peer, calls),
    [TaskPath.CANCEL]: (calls, peer) => this.#executor.cancel(peer, calls),
    [TaskPath.ENDED]: (clients, peer) => this.#executor.endPrograms(peer, clients),
    [TaskPath.GATE]: ({ gate, goesOn }) => openGate(this.#store, ObjectRef.parse(gate), goesOn),
    [TaskPath.FIND_ACTOR]: names => {
      const found = names.flatMap(name => this.#host.findOwnActor(name) ?? []);
      return names[1] === ASK_DETAILS ? found : found.map(({ number }) => number);
    },
    [TaskPath.CALL_ACTOR]: (calls, peer) => this.#executor.callActors(peer, calls),
    [TaskPath.END_ACTOR]: actors => Promise.all(actors.map(number => this.#host.endActor({ number }))).then(() => null),
    [TaskPath.KEEP]: refs => refs.some(ref => this.#host.isInUse(ObjectRef.parse(ref))),
  };

  place(call: TaskCall, owner: number, parent: number | undefined): void {
    const { scheduler } = this.#host;
    // Register the job before choosing its node, so that later calls that use its results can wait for it.
    const job = scheduler.addRemote(call, owner, parent);
    const ends = decidingRefs(call)
      .filter(ref => this.#isPending(ref))
      .map(ref => this.#dispatcher.callEnded(ref) ?? scheduler.ended(ref));
    if (ends.length === 0) void this.#placeInOrder(job, owner);
    else void Promise.all(ends).then(() => this.#placeInOrder(job, owner));
  }

  isPlacing(owner: number): boolean {
    return this.#sequencers.has(owner);
  }

  async #placeInOrder(job: Job, owner: number): Promise<void> {
    const inOrder = this.#sequencerOf(owner).join();
    const best = await bestNodeFor(job.call, this.#store, this.#node).catch(() => this.#node.number);
    inOrder(() => void this.#place(job, best));
  }

  // Assigns a job to the node `best`. Other nodes are tried only if the local node lacks the job's resources.
  async #place(job: Job, best: string): Promise<void> {
    const { scheduler } = this.#host;
    const { absent } = this.#dispatcher;
    const canRun = scheduler.canRun(job.call);
    const others = canRun ? [best] : [best, ...this.#rotatedPeers().filter(node => node !== best)];
    const isPossible = (node: string) => this.#node.peerIds.includes(node) && this.#dispatcher.isPossible(node, job);
    for (const node of others) {
      if (job.state !== "away") break;
      if (!isPossible(node) || absent.has(node)) continue;
      if (isPlain(job.call) && job.call.near === undefined) return this.#offers.add(job, node);
      if ((await this.#dispatcher.send(node, [job])).length === 0) return;
    }
    if (!canRun && job.state === "away" && others.some(node => isPossible(node) && absent.has(node)))
      return absent.postpone(job);
    scheduler.runLocally(job, { refusal: canRun ? "" : noNodeFor(job, this.#dispatcher.refusalOf(job)) });
    this.onWaiting();
  }

  #rotatedPeers(): string[] {
    const { peerIds: others } = this.#node;
    const first = this.#turn++ % Math.max(1, others.length);
    return [...others.slice(first), ...others.slice(0, first)];
  }

  onWaiting(): void {
    this.#offers.onWaiting();
  }

  // Whether `ref` is a pending result, whose location is unknown until its task finishes.
  #isPending(ref: ObjectRef): boolean {
    return (
      this.#store.internals.originOf(ref)?.node === this.#node.number &&
      this.#store.internals.node.isPromised(wordsOf(ref))
    );
  }

  #sequencerOf(owner: number): Sequencer {
    return this.#sequencers.getOrInsertComputed(owner, () => new Sequencer(() => this.#sequencers.delete(owner)));
  }
}

/** Error message for a job that no node has the resources for. `refusals` says why peers rejected its module. */
function noNodeFor({ call: { task, options } }: Job, refusals: string): string {
  const { cpus = 1, resources = {} } = options;
  const amounts = Object.entries(resources).map(([name, amount]) => `${amount} of "${name}"`);
  const needs = [...(cpus > 1 ? [`${cpus} workers`] : []), ...amounts].join(" and ");
  if (refusals !== "") return `${refusals} Task "${task}" needs ${needs}, which no other live node has.`;
  const advice = "Check `plasmid nodes`: a node drops off that list when it stops or cannot reach the directory.";
  return `Task "${task}" needs ${needs}, which no live node has. ${advice}`;
}
