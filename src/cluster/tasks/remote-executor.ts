import { inNextTurn, now, sleep, startTimeout } from "../../base/clock.ts";
import { NodeUnavailableError, ObjectLostError } from "../../base/errors.ts";
import { WaitGroup } from "../../base/wait-group.ts";
import { Code } from "../../native/code.ts";
import { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { withoutValues } from "../../tasks/client/stream.ts";
import type { ModuleRules } from "../../tasks/host/module-rules.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { workerProgramFile } from "../../tasks/process/child.ts";
import { cancelledCall, type Failure, failureOf } from "../../tasks/protocol/failure.ts";
import { wordsOf } from "../../tasks/protocol/ref-words.ts";
import { rejectResults } from "../../tasks/protocol/reject-results.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import type { Job } from "../../tasks/scheduler/job.ts";
import { LIFE_MS } from "../directory/members.ts";
import type { NodeService } from "../node-service.ts";
import type { Report } from "../objects/report.ts";
import {
  ARGUMENT_ARRIVAL_MS,
  CALL_DEDUPLICATION_MS,
  RESULT_FETCH_WINDOW_MS,
  RESULT_HOLD_MS,
  RESULT_HOLD_POLL_MS,
} from "../timeouts.ts";
import { type BundleFile, type ModuleTexts, packageFolderOf } from "./module-texts.ts";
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

interface GuestCall {
  /** The results, until the other node knows of them. */
  results: readonly ObjectRef[];
  /** It is no call of an actor, so its node may send it again. */
  readonly isTask: boolean;
  /** Undefined until the call has ended. */
  end: DoneCall | undefined;
  /** Ends the wait for the parameters. Undefined when the host has the call. */
  arrival: AbortController | undefined;
  /** How often it was cancelled. The second time ends its worker. */
  cancels: number;
}

/** A program of another node. */
interface GuestProgram {
  /** The host's number for it. */
  readonly owner: number;
  /** Its tasks whose lists of parameters are on their way. */
  readonly line: Sequencer;
}

/** Another node, since its last start. */
interface Guest {
  readonly epoch: string;
  readonly programs: Map<number, GuestProgram>;
  readonly calls: Map<number, GuestCall>;
  /** The next message for the node. */
  news: { readonly parts: DoneCall[]; readonly lines: SentLines[] } | undefined;
  /** Settles when the actor of the last call has got it. */
  lastCall: Promise<void>;
  /** Until then it may be missing in this node's list, because it has just joined. */
  newUntil: number;
}

/** Runs the tasks that other nodes send. */
export class RemoteExecutor {
  readonly #node: NodeService;
  readonly #store: Store;
  readonly #host: TaskHost;
  readonly #rules: ModuleRules;
  readonly #texts: ModuleTexts;
  readonly #log: Report;
  readonly #guests = new Map<string, Guest>();
  readonly #numbers = new WeakMap<TaskCall, number>();
  /** Since when calls wait for their parameters. */
  readonly #arriving = new Map<GuestCall, number>();
  /** The messages about results that other nodes have not answered. */
  readonly #telling = new WaitGroup();
  #isStopped = false;
  #toldAt = Number.NEGATIVE_INFINITY;

  constructor(node: NodeService, store: Store, host: TaskHost, rules: ModuleRules, texts: ModuleTexts, log: Report) {
    this.#node = node;
    this.#store = store;
    this.#host = host;
    this.#rules = rules;
    this.#texts = texts;
    this.#log = log;
  }

  /** Whether this node takes tasks. Without the directory it soon counts as dead, and its tasks run again elsewhere. */
  get isOpen(): boolean {
    return !this.#isStopped && this.#node.isDirectoryAvailable;
  }

  /** Takes no further tasks. */
  stop(): void {
    this.#isStopped = true;
  }

  /** The calls that are about to need a worker, also those of this node. */
  get arriving(): number {
    const time = now();
    return this.#arriving
      .values()
      .reduce(
        (count, since) => count + Number(time - since < ARGUMENT_ARRIVAL_MS),
        this.#host.scheduler.heldWithin(ARGUMENT_ARRIVAL_MS),
      );
  }

  /** Whether another node has sent this job. */
  has({ call }: Job): boolean {
    return this.#numbers.has(call);
  }

  /** Takes the calls that this node can run. */
  run(peer: string, { epoch, parts }: CallsOf<SentCall>): Reply[] {
    const guest = this.#guestOf(peer, epoch);
    return parts.map(call => {
      // A message comes again if its answer was lost.
      if (guest.calls.has(call.number)) return "taken";
      if (!this.isOpen) return "absent";
      const file = this.#fileOf(call);
      if (typeof file === "string") return file;
      return this.#start(peer, guest, call, file);
    });
  }

  /** Calls actors of this node. The calls of a node keep their order, although their parameters may arrive in another one. */
  callActors(peer: string, { epoch, parts }: CallsOf<SentActorCall>): void {
    const guest = this.#guestOf(peer, epoch);
    for (const call of parts) if (!guest.calls.has(call.number)) this.#callActor(peer, guest, call);
  }

  states(peer: string, { epoch, parts }: CallsOf<number>): CallState[] {
    const guest = this.#guests.get(peer);
    return parts.map(number => {
      const call = guest?.epoch === epoch ? guest.calls.get(number) : undefined;
      if (call === undefined) return "unknown";
      if (call.end === undefined) return "running";
      this.#told(guest!, [number]);
      return call.end;
    });
  }

  cancel(peer: string, { epoch, parts }: CallsOf<number>): void {
    const guest = this.#guests.get(peer);
    const counts = new Map<number, number>();
    for (const number of guest?.epoch === epoch ? parts : []) {
      const call = guest!.calls.get(number);
      const count = (counts.get(number) ?? 0) + 1;
      counts.set(number, count);
      if (call === undefined || call.end !== undefined || count <= call.cancels) continue;
      call.cancels = count;
      if (call.arrival !== undefined) call.arrival.abort();
      else this.#host.cancel(call.results[0]!);
    }
  }

  /** Ends the tasks and named actors of programs of another node. */
  endPrograms(peer: string, { epoch, parts }: CallsOf<number>): void {
    const guest = this.#guests.get(peer);
    for (const number of guest?.epoch === epoch ? parts : []) {
      const program = guest!.programs.get(number);
      guest!.programs.delete(number);
      if (program !== undefined) this.#host.disconnect(program.owner);
    }
  }

  /** Resolves when other nodes had the time to ask for the last results, or at `end`. This node may stop then. */
  async settled(end: number): Promise<void> {
    for (;;) {
      await this.#telling.wait(end - now());
      const leftMs = Math.min(end, this.#toldAt + RESULT_FETCH_WINDOW_MS) - now();
      if (leftMs <= 0) return;
      await sleep(leftMs);
    }
  }

  /** Ends the tasks of nodes that have left. */
  removeOthers(living: ReadonlySet<string>): void {
    for (const [peer, guest] of [...this.#guests]) {
      if (living.has(peer)) guest.newUntil = 0;
      else if (now() >= guest.newUntil) this.#remove(peer);
    }
  }

  // The bundle to import; undefined for the module itself.
  #fileOf({ module, version, task, code, bundleRef }: SentCall): Reply | BundleFile | undefined {
    try {
      this.#rules.check({ module, task, code });
      if (code) return undefined;
      if (this.#texts.versionOf(module) === version) {
        this.#host.lookForEdit(module);
        return undefined;
      }
    } catch {
      // A bundle may do.
    }
    if (code || !this.#rules.allowsCode) return "refused";
    const known = this.#texts.fileOf(module, version);
    if (known !== undefined || bundleRef === undefined) return known ?? "unknown";
    const fetch = async () => checkStrings([await this.#store.get(this.#store.parse(bundleRef))])[0]!;
    return this.#texts.keep(module, version, fetch, packageFolderOf(workerProgramFile(this.#host.program)));
  }

  #start(peer: string, guest: Guest, sent: SentCall, bundle: BundleFile | undefined): Reply {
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
      ...(needs.length > 0 && { consumes: true }),
      args,
      results: stream ? withoutValues(this.#store, results) : results,
      options,
    };
    const arrival = new AbortController();
    const entry: GuestCall = { results, isTask: true, end: undefined, arrival, cancels: 0 };
    guest.calls.set(number, entry);
    this.#numbers.set(call, number);
    // By then, the other node has told that its reader needs the first value.
    if (stream) startTimeout(() => (entry.results = call.results), RESULT_HOLD_MS).unref();
    const { owner, line } = this.#programOf(peer, guest, sent.program ?? 0);
    this.#arriving.set(entry, now());
    const arrived = () => {
      this.#arriving.delete(entry);
      // The list keeps their objects.
      for (const ref of needs) this.#host.release(ref);
    };
    const fail = (error: unknown) => {
      arrived();
      this.#host.release(args);
      if (isCutOff(error)) return this.#giveUp(guest, number);
      rejectResults(this.#store, results, failureOfArrival(task, arrival, error));
      this.#done(peer, guest, number, true);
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
    // The parameters arrive before the task takes a worker. Others pass it only while it waits for the objects of its refs.
    const missing = needs.filter(ref => !this.#store.contains(ref));
    const objects = missing.length === 0 ? undefined : this.#store.wait(missing, { signal: arrival.signal });
    objects?.catch(() => undefined);
    const inTurn = line.join();
    Promise.all([this.#awaitList(args, arrival.signal), bundle?.arrived]).then(
      () => inTurn(objects === undefined ? begin : () => void objects.then(begin, fail)),
      error => inTurn(() => fail(error)),
    );
    return "taken";
  }

  async #awaitList(args: ObjectRef, signal: AbortSignal): Promise<void> {
    await this.#store.wait([args], { signal });
    if (this.#store.contains(args)) return;
    const reason = await this.#store.get(args, { signal }).catch((error: unknown) => error);
    // The worker reports other reasons.
    if (isCutOff(reason)) throw reason;
  }

  // Its node hears that the task is unknown here, and decides about another run. A failure here would hide the result of that one.
  #giveUp(guest: Guest, number: number): void {
    const results = guest.calls.get(number)?.results ?? [];
    guest.calls.delete(number);
    const { node } = this.#store.internals;
    for (const words of results.map(wordsOf)) if (node.isPromised(words)) node.fail(words, Code.LOST);
  }

  #callActor(peer: string, guest: Guest, { number, actor, method, args, result }: SentActorCall): void {
    const promised = this.#promise(result);
    const arrival = new AbortController();
    const entry: GuestCall = { results: [promised], isTask: false, end: undefined, arrival, cancels: 0 };
    guest.calls.set(number, entry);
    const given = this.#store.parse(args);
    const arrived = this.#store.wait([given], { signal: arrival.signal });
    // The error waits for the turn of the call.
    arrived.catch(() => undefined);
    const call = async () => {
      await arrived;
      arrival.signal.throwIfAborted();
      entry.arrival = undefined;
      this.#host.callActor({ number: actor }, method, given, this.#store.internals.refs.promise(wordsOf(promised)));
    };
    guest.lastCall = guest.lastCall
      .then(call)
      .catch(error => rejectResults(this.#store, [promised], failureOfArrival(method, arrival, error)));
    this.#store
      .wait([promised])
      .then(() => this.#done(peer, guest, number))
      .catch(error => this.#log("the end of an actor's call is unknown", error));
  }

  // A result keeps its id here. Somebody of this node may wait for it already.
  #promise(text: string): ObjectRef {
    const { a, b, c, d } = ObjectRef.parse(text);
    const result = this.#store.internals.refs.promise([0, a, b, c, d]);
    if (this.#store.internals.originOf(result)?.node !== this.#node.number)
      this.#store.internals.node.redirect(wordsOf(result));
    return result;
  }

  #guestOf(peer: string, epoch: string): Guest {
    const known = this.#guests.get(peer);
    if (known?.epoch === epoch) return known;
    if (known !== undefined) this.#remove(peer);
    const newUntil = this.#node.others.includes(peer) ? 0 : now() + LIFE_MS;
    const guest = {
      epoch,
      programs: new Map(),
      calls: new Map(),
      news: undefined,
      lastCall: Promise.resolve(),
      newUntil,
    };
    this.#guests.set(peer, guest);
    return guest;
  }

  #programOf(peer: string, guest: Guest, number: number): GuestProgram {
    const known = guest.programs.get(number);
    if (known !== undefined) return known;
    const owner = this.#host.connect({
      send: message => "printed" in message && this.#newsFor(peer, guest).lines.push({ ...message, program: number }),
      onEnd: job => this.#ended(peer, guest, job),
    });
    const program = { owner, line: new Sequencer() };
    guest.programs.set(number, program);
    return program;
  }

  #remove(peer: string): void {
    const guest = this.#guests.get(peer)!;
    this.#guests.delete(peer);
    for (const [number, { arrival, isTask, end }] of guest.calls) {
      if (isTask && end === undefined) this.#giveUp(guest, number);
      arrival?.abort();
    }
    for (const { owner } of guest.programs.values()) this.#host.disconnect(owner);
  }

  #ended(peer: string, guest: Guest, { call, hasFailed }: Job): void {
    const number = this.#numbers.get(call);
    this.#host.release(call.args);
    if (number !== undefined) this.#done(peer, guest, number, hasFailed);
  }

  #done(peer: string, guest: Guest, number: number, hasFailed = false): void {
    const call = guest.calls.get(number);
    if (call === undefined || call.end !== undefined) return;
    call.end = { number, slots: call.results.map(({ slot }) => slot >>> 0), ...(hasFailed && { hasFailed }) };
    this.#newsFor(peer, guest).parts.push(call.end);
  }

  // News of the same turn share a message, so lines never arrive after the result of their task.
  #newsFor(peer: string, guest: Guest): NonNullable<Guest["news"]> {
    if (guest.news !== undefined) return guest.news;
    guest.news = { parts: [], lines: [] };
    this.#telling.add();
    inNextTurn(() => void this.#tell(peer, guest).finally(() => this.#telling.done()));
    return guest.news;
  }

  // A node that does not get this asks for the states of its calls.
  async #tell(peer: string, guest: Guest): Promise<void> {
    const { parts, lines } = guest.news!;
    guest.news = undefined;
    try {
      await this.#node.ask(peer, TaskPath.DONE, { epoch: guest.epoch, parts, lines } satisfies DoneCalls);
      this.#told(
        guest,
        parts.map(({ number }) => number),
      );
    } catch {
      // See above.
    }
  }

  #told(guest: Guest, numbers: readonly number[]): void {
    this.#toldAt = now();
    this.#release(guest, numbers, RESULT_HOLD_MS);
    startTimeout(() => {
      for (const number of numbers) guest.calls.delete(number);
    }, CALL_DEDUPLICATION_MS).unref();
  }

  // Lets go of results that the other node keeps by now. After a while, it does not need the others.
  #release(guest: Guest, numbers: readonly number[], leftMs: number): void {
    const left = numbers.filter(number => {
      const call = guest.calls.get(number);
      const isKept = leftMs > 0 && call?.results.some(ref => !this.#node.isNeeded(ref));
      if (call === undefined || isKept) return isKept;
      for (const result of call.results) this.#host.release(result);
      call.results = [];
      return false;
    });
    if (left.length > 0)
      startTimeout(() => this.#release(guest, left, leftMs - RESULT_HOLD_POLL_MS), RESULT_HOLD_POLL_MS).unref();
  }
}

function isCutOff(error: unknown): boolean {
  return error instanceof ObjectLostError || error instanceof NodeUnavailableError;
}

function failureOfArrival(task: string, { signal }: AbortController, error: unknown): Failure {
  return signal.aborted ? cancelledCall(task) : failureOf(error, { task, pid: 0 });
}
