import { LIFE_MS } from "../../cluster/directory/members.ts";
import type { NodeService } from "../../cluster/node/node-service.ts";
import type { Report } from "../../cluster/node/report.ts";
import { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { cancelledCall, type Failure, failureOf } from "../../tasks/failure.ts";
import { giveFailure } from "../../tasks/give-failure.ts";
import { workerProgramFile } from "../../tasks/host/child.ts";
import type { Job } from "../../tasks/host/job.ts";
import type { ModuleRules } from "../../tasks/host/module-rules.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { wordsOf } from "../../tasks/ref-words.ts";
import { withoutValues } from "../../tasks/stream.ts";
import type { TaskCall } from "../../tasks/task-call.ts";
import { type ModuleTexts, packageFolderOf } from "./module-texts.ts";
import type { CallState, CallsOf, DoneCall, Reply, SentActorCall, SentCall } from "./task-messages.ts";
import { TaskPath } from "./task-messages.ts";

/** For so long this node keeps results after the other one knows of them. By then it has told that it needs them. */
const KEEP_MS = 3000;

/** How often this node looks whether the other one needs them. */
const LOOK_MS = 200;

/** Within this time after it has heard of a result, another node asks for it if a program waits for it. */
const FETCH_MS = 500;

/** For so long this node knows that it has got a call, in case the message comes again. */
const REMEMBER_MS = 30_000;

/** For so long a worker is kept for a call whose parameters have not arrived. They may be results of tasks that need it first. */
const ARRIVAL_MS = 1000;

interface GuestCall {
  /** The results, until the other node knows of them. */
  results: readonly ObjectRef[];
  /** Undefined until the call has ended. */
  end: DoneCall | undefined;
  /** Ends the wait for the parameters. Undefined when the host has the call. */
  arrival: AbortController | undefined;
  /** How often it was cancelled. The second time ends its worker. */
  cancels: number;
}

/** Another node, since its last start. */
interface Guest {
  readonly epoch: string;
  /** The host's number for the node. */
  readonly owner: number;
  readonly calls: Map<number, GuestCall>;
  done: DoneCall[];
  /** Settles when the actor of the last call has got it. */
  lastCall: Promise<void>;
  /** Until then it may be missing in this node's list, because it has just joined. */
  newUntil: number;
}

/** Runs the tasks that other nodes send. */
export class GuestTasks {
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
  #telling = 0;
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

  /** The calls that are about to need a worker. */
  get arriving(): number {
    const now = performance.now();
    return this.#arriving.values().reduce((count, since) => count + Number(now - since < ARRIVAL_MS), 0);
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
      return this.#start(peer, guest, call, file.path);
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

  /** Resolves when other nodes had the time to ask for the last results, or at `end`. This node may stop then. */
  async settled(end: number): Promise<void> {
    const isDue = () => this.#telling === 0 && performance.now() - this.#toldAt > FETCH_MS;
    while (!isDue() && performance.now() < end) await Bun.sleep(10);
  }

  /** Ends the tasks of nodes that have left. */
  removeOthers(living: ReadonlySet<string>): void {
    for (const [peer, guest] of [...this.#guests]) {
      if (living.has(peer)) guest.newUntil = 0;
      else if (performance.now() >= guest.newUntil) this.#remove(peer);
    }
  }

  // The file to import, if it is not the module itself.
  #fileOf({ module, version, task, code, bundle }: SentCall): Reply | { path?: string } {
    try {
      this.#rules.check({ module, task, code });
      if (code) return {};
      if (this.#texts.versionOf(module) === version) {
        this.#host.lookForEdit(module);
        return {};
      }
    } catch {
      // A bundle may do.
    }
    if (code || !this.#rules.allowsCode) return "refused";
    const known = this.#texts.fileOf(module, version);
    if (known !== undefined) return { path: known };
    if (bundle === undefined) return "unknown";
    const folder = packageFolderOf(workerProgramFile(this.#host.program));
    return { path: this.#texts.keep(module, version, bundle, folder) };
  }

  #start(peer: string, guest: Guest, sent: SentCall, file: string | undefined): Reply {
    const { number, module, task, code, each, stream, options } = sent;
    const results = sent.results.map(text => this.#promise(text));
    const [args, ...needs] = [sent.args, ...sent.needs].map(text => this.#store.parse(text)) as [ObjectRef];
    const flags = { ...(code && { code }), ...(each && { each }), ...(file !== undefined && { file }) };
    const call: TaskCall = {
      module,
      task,
      ...flags,
      ...(needs.length > 0 && { consumes: true }),
      args,
      results: stream ? withoutValues(this.#store, results) : results,
      options,
    };
    if (!this.#host.scheduler.canRun(call)) return "lacking";
    const arrival = new AbortController();
    const entry: GuestCall = { results, end: undefined, arrival, cancels: 0 };
    guest.calls.set(number, entry);
    this.#numbers.set(call, number);
    // By then, the other node has told that its reader needs the first value.
    if (stream) setTimeout(() => (entry.results = call.results), KEEP_MS).unref();
    const begin = async () => {
      // The parameters arrive before the task takes a worker. A failed one fails the task.
      this.#arriving.set(entry, performance.now());
      try {
        await this.#store.wait([args, ...needs], { signal: arrival.signal });
      } finally {
        this.#arriving.delete(entry);
      }
      arrival.signal.throwIfAborted();
      entry.arrival = undefined;
      this.#host.scheduler.add(call, guest.owner);
    };
    begin().catch(error => {
      giveFailure(this.#store, results, failureOfArrival(task, arrival, error));
      this.#done(peer, guest, number, true);
    });
    return "taken";
  }

  #callActor(peer: string, guest: Guest, { number, actor, method, args, result }: SentActorCall): void {
    const promised = this.#promise(result);
    const arrival = new AbortController();
    const entry: GuestCall = { results: [promised], end: undefined, arrival, cancels: 0 };
    guest.calls.set(number, entry);
    const given = this.#store.parse(args);
    const arrived = this.#store.wait([given], { signal: arrival.signal });
    // The error waits for the turn of the call.
    arrived.catch(() => undefined);
    const call = async () => {
      await arrived;
      arrival.signal.throwIfAborted();
      entry.arrival = undefined;
      this.#host.callActor({ number: actor }, method, given, promised);
    };
    guest.lastCall = guest.lastCall
      .then(call)
      .catch(error => giveFailure(this.#store, [promised], failureOfArrival(method, arrival, error)));
    this.#store
      .wait([promised])
      .then(() => this.#done(peer, guest, number))
      .catch(error => this.#log("the end of an actor's call is unknown", error));
  }

  // A result keeps its id here. Somebody of this node may wait for it already.
  #promise(text: string): ObjectRef {
    const { a, b, c, d } = ObjectRef.parse(text);
    const result = this.#store.promise([0, a, b, c, d]);
    if (this.#store.originOf(result)?.node !== this.#node.number) this.#store.node.redirect(wordsOf(result));
    return result;
  }

  #guestOf(peer: string, epoch: string): Guest {
    const known = this.#guests.get(peer);
    if (known?.epoch === epoch) return known;
    if (known !== undefined) this.#remove(peer);
    const owner = this.#host.connect({ send: () => undefined, onEnd: job => this.#ended(peer, job) });
    const newUntil = this.#node.others.includes(peer) ? 0 : performance.now() + LIFE_MS;
    const guest = { epoch, owner, calls: new Map(), done: [], lastCall: Promise.resolve(), newUntil };
    this.#guests.set(peer, guest);
    return guest;
  }

  #remove(peer: string): void {
    const { owner, calls } = this.#guests.get(peer)!;
    for (const { arrival } of calls.values()) arrival?.abort();
    this.#guests.delete(peer);
    this.#host.disconnect(owner);
  }

  #ended(peer: string, { call, hasFailed }: Job): void {
    const guest = this.#guests.get(peer);
    const number = this.#numbers.get(call);
    if (guest !== undefined && number !== undefined) this.#done(peer, guest, number, hasFailed);
  }

  #done(peer: string, guest: Guest, number: number, hasFailed = false): void {
    const call = guest.calls.get(number);
    if (call === undefined || call.end !== undefined) return;
    call.end = { number, slots: call.results.map(({ slot }) => slot >>> 0), ...(hasFailed && { hasFailed }) };
    if (guest.done.push(call.end) > 1) return;
    this.#telling++;
    setImmediate(() => void this.#tell(peer, guest).finally(() => this.#telling--));
  }

  // A node that does not get this asks for the states of its calls.
  async #tell(peer: string, guest: Guest): Promise<void> {
    const parts = guest.done;
    guest.done = [];
    try {
      await this.#node.ask(peer, TaskPath.DONE, { epoch: guest.epoch, parts } satisfies CallsOf<DoneCall>);
      this.#told(
        guest,
        parts.map(({ number }) => number),
      );
    } catch {
      // See above.
    }
  }

  #told(guest: Guest, numbers: readonly number[]): void {
    this.#toldAt = performance.now();
    this.#release(guest, numbers, KEEP_MS);
    setTimeout(() => {
      for (const number of numbers) guest.calls.delete(number);
    }, REMEMBER_MS).unref();
  }

  // Lets go of results that the other node keeps by now. After a while, it does not need the others.
  #release(guest: Guest, numbers: readonly number[], leftMs: number): void {
    const left = numbers.filter(number => {
      const call = guest.calls.get(number);
      const isKept = leftMs > 0 && call?.results.some(ref => !this.#node.isNeeded(ref));
      if (call !== undefined && !isKept) call.results = [];
      return isKept;
    });
    if (left.length > 0) setTimeout(() => this.#release(guest, left, leftMs - LOOK_MS), LOOK_MS).unref();
  }
}

function failureOfArrival(task: string, { signal }: AbortController, error: unknown): Failure {
  return signal.aborted ? cancelledCall(task) : failureOf(error, { task, pid: 0 });
}
