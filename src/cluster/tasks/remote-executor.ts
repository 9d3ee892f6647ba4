import { inNextTurn, now, sleep, startTimeout } from "../../base/clock.ts";
import { NodeUnavailableError, ObjectLostError } from "../../base/errors.ts";
import { WaitGroup } from "../../base/wait-group.ts";
import { Code } from "../../native/code.ts";
import { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { withoutValues } from "../../tasks/client/stream.ts";
import type { Job } from "../../tasks/core/job.ts";
import type { ModuleRules } from "../../tasks/host/module-rules.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { workerProgramFile } from "../../tasks/process/child.ts";
import { cancelledCall, type Failure, failureOf } from "../../tasks/protocol/failure.ts";
import { wordsOf } from "../../tasks/protocol/ref-words.ts";
import { rejectResults } from "../../tasks/protocol/reject-results.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import { LIFE_MS } from "../directory/members.ts";
import type { NodeService } from "../node-service.ts";
import type { ErrorLog } from "../objects/fetcher.ts";
import {
  ARGUMENT_ARRIVAL_MS,
  CALL_DEDUPLICATION_MS,
  RESULT_FETCH_WINDOW_MS,
  RESULT_HOLD_MS,
  RESULT_HOLD_POLL_MS,
} from "../timeouts.ts";
import { type BundleFile, type ModuleTexts, packageDirectoryOf } from "./module-texts.ts";
import { Sequencer } from "./sequencer.ts";
import type {
  CallState,
  CallsOf,
  DoneCall,
  DoneCalls,
  Reply,
  SentActorCall,
  SentCall,
  SentLines,
} from "./task-messages.ts";
import { checkStrings, TaskPath } from "./task-messages.ts";

interface IncomingCall {
  /** Refs that keep the results alive until the calling node has registered its own references. */
  results: readonly ObjectRef[];
  /** True for a task, which the peer may resubmit; false for an actor call. */
  readonly isTask: boolean;
  /** The outcome to report to the calling node. Undefined until the call has finished. */
  end: DoneCall | undefined;
  /** Aborts the wait for the arguments. Undefined once the call is handed to the host. */
  arrival: AbortController | undefined;
  /** Number of times the call was cancelled. The second cancellation kills its worker. */
  cancels: number;
}

/** A client on another node. */
interface RemoteClient {
  /** The local host's id for the client. */
  readonly owner: number;
  /** Keeps the client's tasks in order while their argument lists are being fetched. */
  readonly sequencer: Sequencer;
}

/** State for one peer, discarded when it restarts. */
interface PeerState {
  readonly epoch: string;
  readonly programs: Map<number, RemoteClient>;
  readonly calls: Map<number, IncomingCall>;
  /** Results and console output queued for the next message to the peer. */
  outbox: { readonly parts: DoneCall[]; readonly lines: SentLines[] } | undefined;
  /** Settles when the most recent actor call has been handed to its actor. */
  lastCall: Promise<void>;
  /** Until this time, the peer is not considered gone: it may have just joined and not be listed yet. */
  newUntil: number;
}

/** Runs the tasks that other nodes send. */
export class RemoteExecutor {
  readonly #node: NodeService;
  readonly #store: Store;
  readonly #host: TaskHost;
  readonly #rules: ModuleRules;
  readonly #texts: ModuleTexts;
  readonly #log: ErrorLog;
  readonly #peers = new Map<string, PeerState>();
  readonly #numbers = new WeakMap<TaskCall, number>();
  /** When each call started waiting for its arguments. */
  readonly #arriving = new Map<IncomingCall, number>();
  /** Number of result reports not yet acknowledged. */
  readonly #pendingReports = new WaitGroup();
  #isStopped = false;
  #reportedAt = Number.NEGATIVE_INFINITY;

  constructor(node: NodeService, store: Store, host: TaskHost, rules: ModuleRules, texts: ModuleTexts, log: ErrorLog) {
    this.#node = node;
    this.#store = store;
    this.#host = host;
    this.#rules = rules;
    this.#texts = texts;
    this.#log = log;
  }

  /** Whether this node accepts tasks. False while it cannot reach the directory, as peers will presume it dead. */
  get isOpen(): boolean {
    return !this.#isStopped && this.#node.isDirectoryAvailable;
  }

  /** Stops accepting tasks. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Number of calls, remote or local, that are waiting for their arguments and will soon need a worker. */
  get arriving(): number {
    const time = now();
    return this.#arriving
      .values()
      .reduce(
        (count, since) => count + Number(time - since < ARGUMENT_ARRIVAL_MS),
        this.#host.scheduler.heldWithin(ARGUMENT_ARRIVAL_MS),
      );
  }

  /** Whether the job was sent here by another node. */
  has({ call }: Job): boolean {
    return this.#numbers.has(call);
  }

  /** Accepts the calls that this node can run, and returns a reply for each. */
  run(peer: string, { epoch, parts }: CallsOf<SentCall>): Reply[] {
    const state = this.#stateOf(peer, epoch);
    return parts.map(call => {
      // Ignore a duplicate: the peer resends its message if our reply was lost.
      if (state.calls.has(call.number)) return "taken";
      if (!this.isOpen) return "absent";
      const file = this.#fileOf(call);
      if (typeof file === "string") return file;
      return this.#start(peer, state, call, file);
    });
  }

  /** Calls local actors. A peer's calls run in order, even if their arguments arrive out of order. */
  callActors(peer: string, { epoch, parts }: CallsOf<SentActorCall>): void {
    const state = this.#stateOf(peer, epoch);
    for (const call of parts) if (!state.calls.has(call.number)) this.#callActor(peer, state, call);
  }

  states(peer: string, { epoch, parts }: CallsOf<number>): CallState[] {
    const state = this.#peers.get(peer);
    return parts.map(number => {
      const call = state?.epoch === epoch ? state.calls.get(number) : undefined;
      if (call === undefined) return "unknown";
      if (call.end === undefined) return "running";
      this.#onReported(state!, [number]);
      return call.end;
    });
  }

  cancel(peer: string, { epoch, parts }: CallsOf<number>): void {
    const state = this.#peers.get(peer);
    const counts = new Map<number, number>();
    for (const number of state?.epoch === epoch ? parts : []) {
      const call = state!.calls.get(number);
      const count = (counts.get(number) ?? 0) + 1;
      counts.set(number, count);
      if (call === undefined || call.end !== undefined || count <= call.cancels) continue;
      call.cancels = count;
      if (call.arrival !== undefined) call.arrival.abort();
      else this.#host.cancel(call.results[0]!);
    }
  }

  /** Cancels the tasks and stops the named actors of a peer's disconnected clients. */
  endPrograms(peer: string, { epoch, parts }: CallsOf<number>): void {
    const state = this.#peers.get(peer);
    for (const number of state?.epoch === epoch ? parts : []) {
      const program = state!.programs.get(number);
      state!.programs.delete(number);
      if (program !== undefined) this.#host.disconnect(program.owner);
    }
  }

  /** Delays shutdown until peers have had time to request the latest results, but not beyond the time `end`. */
  async settled(end: number): Promise<void> {
    for (;;) {
      await this.#pendingReports.wait(end - now());
      const leftMs = Math.min(end, this.#reportedAt + RESULT_FETCH_WINDOW_MS) - now();
      if (leftMs <= 0) return;
      await sleep(leftMs);
    }
  }

  /** Cancels the tasks of peers that have left. */
  removeOthers(live: ReadonlySet<string>): void {
    for (const [peer, state] of [...this.#peers]) {
      if (live.has(peer)) state.newUntil = 0;
      else if (now() >= state.newUntil) this.#remove(peer);
    }
  }

  // Returns the bundle to import, or undefined if the local module matches, or a `Reply` that rejects the call.
  #fileOf({ module, version, task, code, bundleRef }: SentCall): Reply | BundleFile | undefined {
    try {
      this.#rules.check({ module, task, code });
      if (code) return undefined;
      if (this.#texts.versionOf(module) === version) {
        this.#host.checkForEdits(module);
        return undefined;
      }
    } catch {
      // The server's rules forbid the local module. Continue below, because the peer may send a bundle instead.
    }
    if (code || !this.#rules.allowsCode) return "refused";
    const known = this.#texts.fileOf(module, version);
    if (known !== undefined || bundleRef === undefined) return known ?? "unknown";
    const fetch = async () => checkStrings([await this.#store.get(this.#store.parse(bundleRef))])[0]!;
    return this.#texts.saveBundle(module, version, fetch, packageDirectoryOf(workerProgramFile(this.#host.program)));
  }

  #start(peer: string, state: PeerState, sent: SentCall, bundle: BundleFile | undefined): Reply {
    const { number, module, task, code, each, stream, options } = sent;
    const flags = { ...(code && { code }), ...(each && { each }), ...(bundle !== undefined && { file: bundle.path }) };
    if (!this.#host.scheduler.canRun({ task, options })) return "lacking";
    const results = sent.results.map(text => this.#promise(text));
    const args = this.#store.parse(sent.args);
    const needs = sent.needs.map(text => this.#store.parse(text));
    const call: TaskCall = {
      module,
      task,
      ...flags,
      isGuest: true,
      ...(needs.length > 0 && {
        consumes: true,
        needs: needs.map(ref => this.#store.internals.refs.borrow(wordsOf(ref))),
        sizes: sent.sizes ?? [],
      }),
      args,
      results: stream ? withoutValues(this.#store, results) : results,
      options,
    };
    const arrival = new AbortController();
    const entry: IncomingCall = { results, isTask: true, end: undefined, arrival, cancels: 0 };
    state.calls.set(number, entry);
    this.#numbers.set(call, number);
    // Release the generator's values after `RESULT_HOLD_MS`. By then the peer holds its own reference to them.
    if (stream) startTimeout(() => (entry.results = call.results), RESULT_HOLD_MS).unref();
    const { owner, sequencer } = this.#clientOf(peer, state, sent.program ?? 0);
    this.#arriving.set(entry, now());
    const arrived = () => {
      this.#arriving.delete(entry);
      // Release the argument objects: the stored argument list now keeps them alive.
      for (const ref of needs) this.#host.release(ref);
    };
    const fail = (error: unknown) => {
      arrived();
      this.#host.release(args);
      if (isCutOff(error)) return this.#giveUp(state, number);
      rejectResults(this.#store, results, failureOfArrival(task, arrival, error));
      this.#done(peer, state, number, true);
    };
    const begin = () => {
      try {
        arrival.signal.throwIfAborted();
        arrived();
        entry.arrival = undefined;
        this.#host.scheduler.add(call, owner);
      } catch (error) {
        fail(error);
      }
    };
    // Tasks keep their order while their argument lists are fetched. The scheduler fetches the objects that those lists
    // refer to, within its byte budget.
    const inOrder = sequencer.join();
    Promise.all([this.#awaitList(args, arrival.signal), bundle?.arrived]).then(
      () => inOrder(begin),
      error => inOrder(() => fail(error)),
    );
    return "taken";
  }

  async #awaitList(args: ObjectRef, signal: AbortSignal): Promise<void> {
    await this.#store.wait([args], { signal });
    if (this.#store.contains(args)) return;
    const reason = await this.#store.get(args, { signal }).catch((error: unknown) => error);
    // Throw only if the argument list is lost or its node is unreachable. The worker reports any other error.
    if (isCutOff(reason)) throw reason;
  }

  // Abandons a call. The peer's next poll finds it "unknown", and the peer decides whether to retry. No failure is
  // stored, because readers here would see it instead of the retry's result.
  #giveUp(state: PeerState, number: number): void {
    const results = state.calls.get(number)?.results ?? [];
    state.calls.delete(number);
    const { node } = this.#store.internals;
    for (const words of results.map(wordsOf)) if (node.isPromised(words)) node.fail(words, Code.LOST);
  }

  #callActor(peer: string, state: PeerState, { number, actor, method, args, result }: SentActorCall): void {
    const promised = this.#promise(result);
    const arrival = new AbortController();
    const entry: IncomingCall = { results: [promised], isTask: false, end: undefined, arrival, cancels: 0 };
    state.calls.set(number, entry);
    const given = this.#store.parse(args);
    const arrived = this.#store.wait([given], { signal: arrival.signal });
    // Suppress the unhandled rejection. `call` awaits this promise later, after the preceding calls.
    arrived.catch(() => undefined);
    const call = async () => {
      await arrived;
      arrival.signal.throwIfAborted();
      entry.arrival = undefined;
      this.#host.callActor({ number: actor }, method, given, this.#store.internals.refs.promise(wordsOf(promised)));
    };
    state.lastCall = state.lastCall
      .then(call)
      .catch(error => rejectResults(this.#store, [promised], failureOfArrival(method, arrival, error)));
    this.#store
      .wait([promised])
      .then(() => this.#done(peer, state, number))
      .catch(error => this.#log("waiting for an actor call failed", error));
  }

  // Creates the pending result object under the id that the calling node chose. It may already have waiters here.
  #promise(text: string): ObjectRef {
    const { a, b, c, d } = ObjectRef.parse(text);
    const result = this.#store.internals.refs.promise([0, a, b, c, d]);
    if (this.#store.internals.originOf(result)?.node !== this.#node.number)
      this.#store.internals.node.redirect(wordsOf(result));
    return result;
  }

  #stateOf(peer: string, epoch: string): PeerState {
    const known = this.#peers.get(peer);
    if (known?.epoch === epoch) return known;
    if (known !== undefined) this.#remove(peer);
    const newUntil = this.#node.peerIds.includes(peer) ? 0 : now() + LIFE_MS;
    const state = {
      epoch,
      programs: new Map(),
      calls: new Map(),
      outbox: undefined,
      lastCall: Promise.resolve(),
      newUntil,
    };
    this.#peers.set(peer, state);
    return state;
  }

  #clientOf(peer: string, state: PeerState, number: number): RemoteClient {
    const known = state.programs.get(number);
    if (known !== undefined) return known;
    const owner = this.#host.connect({
      send: message => "printed" in message && this.#outboxFor(peer, state).lines.push({ ...message, program: number }),
      onEnd: job => this.#ended(peer, state, job),
      onFetchError: ({ call }, error) => {
        const number = this.#numbers.get(call);
        if (number === undefined || !isCutOff(error)) return;
        this.#giveUp(state, number);
        this.#host.cancel(call.results[0]!);
      },
    });
    const program = { owner, sequencer: new Sequencer() };
    state.programs.set(number, program);
    return program;
  }

  #remove(peer: string): void {
    const state = this.#peers.get(peer)!;
    this.#peers.delete(peer);
    for (const [number, { arrival, isTask, end }] of state.calls) {
      if (isTask && end === undefined) this.#giveUp(state, number);
      arrival?.abort();
    }
    for (const { owner } of state.programs.values()) this.#host.disconnect(owner);
  }

  #ended(peer: string, state: PeerState, job: Job): void {
    const { call } = job;
    const number = this.#numbers.get(call);
    this.#host.release(call.args);
    if (number !== undefined) this.#done(peer, state, number, job.state !== "done");
  }

  #done(peer: string, state: PeerState, number: number, hasFailed = false): void {
    const call = state.calls.get(number);
    if (call === undefined || call.end !== undefined) return;
    call.end = { number, slots: call.results.map(({ slot }) => slot >>> 0), ...(hasFailed && { hasFailed }) };
    this.#outboxFor(peer, state).parts.push(call.end);
  }

  // Returns the message being collected for a peer. It carries both results and console output, keeping their order.
  #outboxFor(peer: string, state: PeerState): NonNullable<PeerState["outbox"]> {
    if (state.outbox !== undefined) return state.outbox;
    state.outbox = { parts: [], lines: [] };
    this.#pendingReports.add();
    inNextTurn(() => void this.#report(peer, state).finally(() => this.#pendingReports.done()));
    return state.outbox;
  }

  async #report(peer: string, state: PeerState): Promise<void> {
    const { parts, lines } = state.outbox!;
    state.outbox = undefined;
    try {
      await this.#node.request(peer, TaskPath.DONE, { epoch: state.epoch, parts, lines } satisfies DoneCalls);
      this.#onReported(
        state,
        parts.map(({ number }) => number),
      );
    } catch {
      // Ignore a failed report: the peer also polls the states of its calls, and learns of the results that way.
    }
  }

  #onReported(state: PeerState, numbers: readonly number[]): void {
    this.#reportedAt = now();
    this.#release(state, numbers, RESULT_HOLD_MS);
    startTimeout(() => {
      for (const number of numbers) state.calls.delete(number);
    }, CALL_DEDUPLICATION_MS).unref();
  }

  // Releases each call's results once the peer has referenced them, or after `leftMs` at the latest.
  #release(state: PeerState, numbers: readonly number[], leftMs: number): void {
    const left = numbers.filter(number => {
      const call = state.calls.get(number);
      const isKept = leftMs > 0 && call?.results.some(ref => !this.#node.isNeeded(ref));
      if (call === undefined || isKept) return isKept;
      for (const result of call.results) this.#host.release(result);
      call.results = [];
      return false;
    });
    if (left.length > 0)
      startTimeout(() => this.#release(state, left, leftMs - RESULT_HOLD_POLL_MS), RESULT_HOLD_POLL_MS).unref();
  }
}

function isCutOff(error: unknown): boolean {
  return error instanceof ObjectLostError || error instanceof NodeUnavailableError;
}

function failureOfArrival(task: string, { signal }: AbortController, error: unknown): Failure {
  return signal.aborted ? cancelledCall(task) : failureOf(error, { task, pid: 0 });
}
