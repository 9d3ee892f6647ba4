import { backoffDelay } from "../../base/backoff.ts";
import { Budget } from "../../base/budget.ts";
import { now, sleep, startTimeout } from "../../base/clock.ts";
import {
  AbortedError,
  FreedError,
  NodeUnavailableError,
  NoSpaceError,
  NotSealedError,
  ObjectLostError,
  StoreDestroyedError,
  StoreFullError,
  TableFullError,
} from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import { WaitGroup } from "../../base/wait-group.ts";
import { Code } from "../../native/code.ts";
import { isFull } from "../../native/failure.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { ArrivingObject } from "../../store/node/arriving-object.ts";
import type { FetchRequest, NodeAccess } from "../../store/node/node-access.ts";
import { formatNode } from "../../store/remote/origins.ts";
import { FETCH_BACKOFF_MS, FETCH_SPACE_SLICE_MS, SILENT_NODE_RETRY_MS } from "../timeouts.ts";
import type { Copies } from "./copies.ts";
import type { HeldReferences } from "./held-references.ts";
import {
  checkObjectAnswers,
  type ObjectAnswer,
  type PackedAnswers,
  REF_WORDS,
  refsOf,
  unpackAnswers,
} from "./messages.ts";
import type { Peers } from "./peers.ts";
import { joinWords, refKey } from "./ref-key.ts";
import type { Traffic } from "./traffic.ts";

/** Fraction of the store's capacity that objects still being downloaded may occupy. */
const FETCH_SHARE = 0.5;

/** Maximum objects requested per message. */
const BATCH = 256;

/** Maximum unanswered messages per peer. */
const MAX_MESSAGES = 4;

/** Limit on payload bytes received in replies but not yet stored. Above it, no more objects are requested. */
const MAX_PAYLOAD_BYTES = 32 << 20;

/** Maximum entries in `#ready`, the set of objects reported as ready while a request for them was in flight. */
const MAX_READY_NOTICES = 10_000;

/** Result codes which mean that a fetch is no longer needed: the object is gone, or is already in the store. */
const ENDED: ReadonlySet<number> = new Set([Code.FREED, Code.LOST, Code.ALREADY_SEALED]);

/** Objects of at least this size are downloaded from a random holder, to spread the load. */
const SPREAD_BYTES = 4 << 20;

type Sealed = Extract<ObjectAnswer, { state: "sealed" }>;

interface PendingFetch extends FetchRequest {
  readonly home: string;
  /** How many retries have been scheduled for this fetch. */
  retries: number;
  /** When the nodes that hold the object stopped responding. Undefined while one of them responds. */
  silentSince?: number | undefined;
  /** The error from the last failed request to the home node. */
  silence?: NodeUnavailableError;
}

export interface FetcherStats {
  readonly waiting: number;
  readonly running: number;
  readonly bytesRunning: number;
  readonly fetched: number;
  readonly fetchedBytes: number;
  readonly failed: number;
}

/** Writes an error to the server's log. */
export type ErrorLog = (event: string, reason: unknown) => void;

/** Fetches the remote objects that local processes are waiting for. */
export class Fetcher {
  readonly #access: NodeAccess;
  readonly #peers: Peers;
  readonly #held: HeldReferences;
  readonly #transfers: Budget;
  readonly #traffic: Traffic;
  readonly #stop = new AbortController();
  readonly #queues = new Map<string, PendingFetch[]>();
  readonly #messages = new Map<string, number>();
  /** For each object whose fetch is waiting to be retried, a function that retries it immediately. */
  readonly #retries = new Map<string, () => void>();
  /** Objects that a peer announced as ready while our request was in flight. They are retried without a delay. */
  readonly #ready = new Set<string>();
  readonly #copies: Copies;
  readonly #capacity: () => number;
  #payloadBytes = 0;
  readonly #running = new WaitGroup();
  #fetched = 0;
  #fetchedBytes = 0;
  #failed = 0;

  readonly #log: ErrorLog;

  /** Called for a lost object. It may store a more specific error for the object's readers, and then returns true. */
  explainLoss: (words: ArrayLike<number>) => boolean = () => false;

  /** `capacity` is a function because the store can grow. */
  constructor(
    access: NodeAccess,
    peers: Peers,
    held: HeldReferences,
    copies: Copies,
    traffic: Traffic,
    capacity: () => number,
    log: ErrorLog,
  ) {
    this.#copies = copies;
    this.#traffic = traffic;
    this.#log = log;
    this.#access = access;
    this.#peers = peers;
    this.#held = held;
    this.#transfers = new Budget(capacity() * FETCH_SHARE);
    this.#capacity = capacity;
  }

  get stats(): FetcherStats {
    return {
      waiting: this.#queues.values().reduce((sum, queue) => sum + queue.length, 0),
      running: this.#running.count,
      bytesRunning: this.#transfers.used,
      fetched: this.#fetched,
      fetchedBytes: this.#fetchedBytes,
      failed: this.#failed,
    };
  }

  /** Serves the fetch requests of local processes until `stop` is called. */
  async run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      let requests: FetchRequest[];
      try {
        requests = await this.#access.requests(signal);
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof StoreDestroyedError) throw error;
        this.#log("reading fetch requests failed", error);
        await sleep(FETCH_BACKOFF_MS.max);
        continue;
      }
      let home = "";
      for (const [i, { words, remote, priority }] of requests.entries()) {
        // Reuse the previous request's node id if possible: consecutive objects usually come from the same node.
        const before = requests[i - 1]?.remote;
        if (before?.[5] !== remote[5] || before?.[6] !== remote[6]) home = formatNode(remote[5]!, remote[6]!);
        this.#enqueue({ words, remote, priority, home, retries: 0 });
      }
    }
  }

  /** Immediately retries objects that have become available. `refs` has five words per object. */
  retry(refs: Uint32Array): void {
    if (this.#ready.size > MAX_READY_NOTICES) this.#ready.clear();
    for (let at = 0; at < refs.length; at += REF_WORDS) {
      const key = refKey(refs, at);
      const ask = this.#retries.get(key);
      if (ask === undefined) this.#ready.add(key);
      else ask();
    }
  }

  /** Aborts all transfers. Resolves once their drafts are discarded. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running.wait();
  }

  #enqueue(wanted: PendingFetch): void {
    const queue = this.#queues.get(wanted.home);
    if (queue !== undefined) {
      // The queue exists, so a message to this node is already scheduled and will pick up this request.
      queue.push(wanted);
      return;
    }
    this.#queues.set(wanted.home, [wanted]);
    // Batch the requests of one tick into one message.
    queueMicrotask(() => this.#next(wanted.home));
  }

  #next(home: string): void {
    const queue = this.#queues.get(home);
    const messages = this.#messages.get(home) ?? 0;
    const isBusy = messages >= MAX_MESSAGES || this.#payloadBytes >= MAX_PAYLOAD_BYTES;
    if (queue === undefined || queue.length === 0 || isBusy || this.#stop.signal.aborted) return;
    queue.sort((x, y) => y.priority - x.priority);
    const batch = queue.splice(0, BATCH);
    if (queue.length === 0) this.#queues.delete(home);
    this.#messages.set(home, messages + 1);
    this.#running.add(batch.length);
    void this.#ask(home, batch).finally(() => {
      this.#messages.set(home, this.#messages.get(home)! - 1);
      this.#next(home);
    });
    this.#next(home);
  }

  // Requests objects from the node that created them. Resolves on its reply; large objects download afterwards.
  async #ask(home: string, batch: readonly PendingFetch[]): Promise<void> {
    let answers: PackedAnswers;
    const since = now();
    try {
      answers = await this.#describe(home, home, batch);
    } catch (error) {
      if (!(error instanceof NodeUnavailableError || error instanceof AbortedError))
        this.#log(`invalid reply from node ${home}`, error);
      for (const wanted of batch) {
        wanted.silentSince ??= since;
        void this.#settle(wanted, this.#tryOtherHolders(wanted));
      }
      return;
    }
    const left = this.#fillSmall(home, batch, answers);
    if (left.length === 0) return;
    const unpacked = unpackAnswers(answers);
    for (const i of left) void this.#settle(batch[i]!, this.#handleAnswer(batch[i]!, unpacked[i]!, home));
  }

  /** Requests one object's description. Resolves to undefined if the request fails. */
  #describeOne(node: string, wanted: PendingFetch): Promise<ObjectAnswer | undefined> {
    return this.#describe(node, wanted.home, [wanted]).then(
      answers => unpackAnswers(answers)[0],
      () => undefined,
    );
  }

  async #describe(node: string, home: string, batch: readonly PendingFetch[]): Promise<PackedAnswers> {
    const isHome = node === home;
    const refs = joinWords(
      batch.map(({ remote }) => remote),
      REF_WORDS,
    );
    const at = this.#held.next();
    const message = { refs: isHome ? refs : withoutSlots(refs), at };
    const options = { timeoutMs: timeouts.fetchAnswerMs, signal: this.#stop.signal };
    try {
      const answers = await this.#peers.send(node, "/v1/cluster/objects", message, options);
      const checked = checkObjectAnswers(answers, batch.length);
      if (isHome) this.#held.markReported(home, at, refs);
      // The objects may contain refs to other objects of that node. By replying, it has registered those refs for us.
      for (const answer of checked.objects) {
        if (answer.state === "sealed" && answer.references.length > 0)
          this.#held.markReported(node, at, refsOf(node, answer.references));
      }
      return checked;
    } catch (error) {
      // The node may have registered our refs despite the error, so send it our full list of refs next time.
      this.#held.reset(node);
      if (isHome && error instanceof NodeUnavailableError) for (const wanted of batch) wanted.silence = error;
      throw error;
    }
  }

  // Stores a reply's small objects directly, bypassing the limit on concurrent transfers. Returns the indexes of the
  // objects that still need to be handled one by one.
  #fillSmall(home: string, batch: readonly PendingFetch[], { small, payload }: PackedAnswers): number[] {
    const refs = joinWords(
      batch.map(({ words }) => words),
      REF_WORDS,
    );
    const left: number[] = [];
    let bytes = 0;
    this.#access.fill(refs, small, payload).forEach((code, i) => {
      if (code === 0) {
        this.#fetched++;
        bytes += small[i]!;
      } else if (!ENDED.has(code)) left.push(i);
    });
    this.#running.done(batch.length - left.length);
    this.#fetchedBytes += bytes;
    this.#traffic.addReceived(home, bytes);
    return left;
  }

  async #settle(wanted: PendingFetch, work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      this.#fail(wanted, error);
    } finally {
      this.#running.done();
    }
  }

  // Reports the failure to the processes waiting for the object.
  #fail(wanted: PendingFetch, error: unknown): void {
    // On shutdown, leave the fetch request in the store, so that the next server handles it.
    if (this.#stop.signal.aborted) return;
    this.#failed++;
    const code = codeOf(error);
    if (code !== Code.FREED && code !== Code.LOST) {
      // Don't record a failed prefetch: a later reader would get this error instead of a fresh attempt.
      if (wanted.priority < 2) return;
      this.#log("fetching an object failed", error);
    }
    // Don't fail an object that another request has fetched meanwhile, unless the error says that it was freed.
    if (code !== Code.FREED && !this.#access.isPromised(wanted.words)) return;
    if (code !== Code.LOST || !this.explainLoss(wanted.words)) this.#access.fail(wanted.words, code);
  }

  async #handleAnswer(wanted: PendingFetch, answer: ObjectAnswer, source: string): Promise<void> {
    wanted.silentSince = undefined;
    if (answer.state !== "sealed") return await this.#miss(wanted, answer);
    const { references, payload } = answer;
    const bytes = payload?.length ?? 0;
    this.#payloadBytes += bytes;
    try {
      await this.#held.during(references, () =>
        this.#access.holding(references, children => this.#receive(wanted, answer, children, source)),
      );
    } finally {
      const wasFull = this.#payloadBytes >= MAX_PAYLOAD_BYTES;
      this.#payloadBytes -= bytes;
      if (wasFull) for (const home of [...this.#queues.keys()]) this.#next(home);
    }
  }

  async #miss(wanted: PendingFetch, answer: Exclude<ObjectAnswer, Sealed>): Promise<void> {
    if (answer.state === "failed") throw new NodeUnavailableError(`the object's node cannot read it: ${answer.reason}`);
    if (answer.state === "freed") throw new FreedError("the object was freed on its node");
    if (answer.state === "lost") await this.#tryOtherHolders(wanted, true);
    else this.#retryLater(wanted, FETCH_BACKOFF_MS.max);
  }

  // Allocates and fills an object. In a full store it retries in short waits, so that small objects can go first.
  async #receive(wanted: PendingFetch, answer: Sealed, references: ObjectRef[], source: string): Promise<void> {
    const { inband, buffers } = answer;
    const bytes = buffers.reduce((sum, length) => sum + length, inband);
    const end = now() + timeouts.fetchSpaceMs;
    for (;;) {
      // Prefetches (priority 1 or lower) never wait for store space.
      const left = wanted.priority > 1 ? Math.max(0, end - now()) : 0;
      const options = { timeoutMs: Math.min(FETCH_SPACE_SLICE_MS, left), signal: this.#stop.signal };
      try {
        return await this.#transfers.run(bytes, wanted.priority, async () => {
          const object = await this.#access.receive(wanted.words, { inband, buffers, references }, options);
          await this.#complete(object, wanted, answer, bytes, source);
        });
      } catch (error) {
        // The object is no longer wanted, or is already here.
        if (!this.#access.isPromised(wanted.words)) return;
        // Retry later. Either an earlier fetch of this object is unfinished and may still fail, or an object that it
        // contains has disappeared since the reply.
        if (error instanceof NotSealedError || error instanceof FreedError || error instanceof ObjectLostError)
          return this.#retryLater(wanted, FETCH_BACKOFF_MS.max);
        if (!isFull(error) || left <= FETCH_SPACE_SLICE_MS || bytes > this.#capacity()) throw error;
      }
    }
  }

  async #complete(
    object: ArrivingObject,
    wanted: PendingFetch,
    answer: Sealed,
    bytes: number,
    source: string,
  ): Promise<void> {
    try {
      if (answer.payload === undefined) {
        await this.#fill(object, wanted, bytes, source);
      } else {
        object.fill(answer.payload);
        this.#traffic.addReceived(source, bytes);
      }
    } catch (error) {
      // Record the failure before discarding the draft, or its waiters would immediately request the object again.
      this.#fail(wanted, error);
      object.abort();
      return;
    }
    try {
      object.seal();
    } catch {
      // The object, or an object that it contains, is gone. Any process still waiting will request it again.
      object.abort();
      return;
    }
    this.#fetched++;
    this.#fetchedBytes += bytes;
    this.#copies.add(wanted.words, bytes);
  }

  // Downloads the payload, switching to another node if one fails. If all of them fail, it tries them again.
  async #fill(object: ArrivingObject, wanted: PendingFetch, bytes: number, source: string): Promise<void> {
    const { signal } = this.#stop;
    const id = idOf(wanted);
    const destinations = object.destinations();
    let from = 0;
    // A popular object soon has copies on other nodes, so pick a source at random.
    const sources = [source, ...(bytes >= SPREAD_BYTES ? await this.#peers.holders(id) : [])];
    let next = sources[Math.floor(Math.random() * sources.length)];
    for (;;) {
      const before = from;
      const tried = new Set<string>();
      while (next !== undefined) {
        tried.add(next);
        const slot = next === wanted.home ? wanted.remote[0]! : 0;
        const reached = await this.#peers.download(next, { slot, id, destinations, from, bytes }, signal);
        this.#traffic.addReceived(next, reached - from);
        if (reached === bytes) return;
        if (reached > from) wanted.silentSince = undefined;
        from = reached;
        next = [wanted.home, ...(await this.#peers.holders(id))].find(other => !tried.has(other));
      }
      this.#checkHome(wanted);
      if (from === before) await sleep(SILENT_NODE_RETRY_MS);
      const answer = await this.#describeOne(wanted.home, wanted);
      if (answer?.state === "freed") throw new FreedError("the object was freed on its node");
      if (answer?.state === "lost" && tried.size === 1)
        throw new ObjectLostError("the object is no longer on its node");
      next = wanted.home;
    }
  }

  // Tries other holders, because the home node has lost the object or does not respond.
  async #tryOtherHolders(wanted: PendingFetch, isLost = false): Promise<void> {
    const { home } = wanted;
    // Retry the object's home node once, before asking the directory which other nodes have a copy.
    if (!isLost && wanted.retries === 0 && this.#peers.isAlive(home)) {
      this.#retryLater(wanted, FETCH_BACKOFF_MS.initial);
      return;
    }
    for (const node of await this.#peers.holders(idOf(wanted))) {
      const answer = await this.#describeOne(node, wanted);
      if (answer?.state === "sealed") return await this.#handleAnswer(wanted, answer, node);
    }
    if (isLost) throw new ObjectLostError("the object is no longer on its node");
    this.#checkHome(wanted);
    this.#retryLater(wanted, SILENT_NODE_RETRY_MS);
  }

  /** Gives up if the object's node is gone or silent for too long. @throws ObjectLostError, NodeUnavailableError */
  #checkHome(wanted: PendingFetch): void {
    this.#stop.signal.throwIfAborted();
    wanted.silentSince ??= now();
    if (this.#peers.isGone(wanted.home, wanted.silentSince))
      throw new ObjectLostError("the object's node is gone, and no other node has a copy");
    if (now() - wanted.silentSince >= timeouts.fetchSilenceMs)
      throw wanted.silence ?? new NodeUnavailableError("the object's node does not answer");
  }

  #retryLater(wanted: PendingFetch, maxPauseMs: number): void {
    const key = refKey(wanted.words);
    // A retry is already scheduled.
    if (this.#retries.has(key)) return;
    const delayMs = backoffDelay(FETCH_BACKOFF_MS, wanted.retries++);
    const pauseMs = this.#ready.delete(key) ? 0 : Math.min(maxPauseMs, delayMs);
    const again = () => {
      timer.cancel();
      this.#retries.delete(key);
      if (!this.#stop.signal.aborted && this.#access.isPromised(wanted.words)) this.#enqueue(wanted);
    };
    const timer = startTimeout(again, pauseMs);
    this.#retries.set(key, again);
  }
}

function idOf({ remote }: PendingFetch): string {
  const [, a, b, c, d] = remote;
  return idText({ a: a!, b: b!, c: c!, d: d! });
}

/** Returns a copy of `refs` with the slot numbers zeroed, because a slot is valid only on the object's home node. */
function withoutSlots(refs: Uint32Array): Uint32Array {
  const found = refs.slice();
  for (let i = 0; i < found.length; i += REF_WORDS) found[i] = 0;
  return found;
}

function codeOf(error: unknown): number {
  if (error instanceof FreedError) return Code.FREED;
  if (error instanceof ObjectLostError) return Code.LOST;
  if (error instanceof StoreFullError) return Code.STORE_FULL;
  if (error instanceof TableFullError) return Code.TABLE_FULL;
  return error instanceof NoSpaceError ? Code.NO_SPACE : Code.NODE_UNAVAILABLE;
}
