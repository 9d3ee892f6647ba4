import { backoffDelay } from "../../../base/async/backoff.ts";
import { WaitGroup } from "../../../base/async/wait-group.ts";
import {
  AbortedError,
  FreedError,
  LockTimeoutError,
  NodeUnavailableError,
  NoSpaceError,
  ObjectLostError,
  StoreDestroyedError,
  StoreFullError,
  TableFullError,
} from "../../../base/errors.ts";
import { Code } from "../../../native/code.ts";
import type { ObjectRef } from "../../../object/ref.ts";
import { now, sleep, startTimeout } from "../../../runtime/time/clock.ts";
import { gateOf, nodeAccessOf, pendingOf, refsOf } from "../../../store/access.ts";
import { forEachRef, type RefList, refKey, unpackRemoteRefs } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import { FETCH_BACKOFF_MS, SILENT_NODE_RETRY_MS } from "../../timeouts.ts";
import { type ObjectAnswer, type PackedAnswers, unpackAnswers } from "../messages.ts";
import { Receiver, type Sealed } from "./receiver.ts";
import { type FetchDeps, type PendingFetch, pendingFetch, Sources } from "./sources.ts";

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

/** Fetches the remote objects that local processes are waiting for. */
export class Fetcher {
  readonly receiver: Receiver;
  readonly #deps: FetchDeps;
  readonly #sources: Sources;
  readonly #stop = new AbortController();
  /** The fetches that have yet to be requested, by home node. */
  readonly #queues = new Map<string, PendingFetch[]>();
  /** The number of unanswered messages, by node. */
  readonly #messages = new Map<string, number>();
  /** For each object whose fetch is waiting to be retried, a function that retries it immediately. */
  readonly #retries = new Map<string, () => void>();
  /** Objects that a peer announced as ready while our request was in flight. They are retried without a delay. */
  readonly #ready = new Set<string>();
  #payloadBytes = 0;
  readonly #running = new WaitGroup();
  readonly #counts = { fetched: 0, fetchedBytes: 0, failed: 0 };

  /** Called for a lost object. If it returns true, it will recover the object or fail its readers. */
  explainLoss: (ref: ObjectRef) => boolean = () => false;

  /** `capacity` is the size of the store. */
  constructor(deps: FetchDeps, capacity: number) {
    const { signal } = this.#stop;
    this.#deps = deps;
    this.#sources = new Sources(deps, signal);
    this.receiver = new Receiver(deps, this.#sources, capacity, signal, {
      stored: ({ ref }, bytes) => {
        this.#counts.fetched++;
        this.#counts.fetchedBytes += bytes;
        deps.copies.add(ref, bytes);
      },
      failed: (wanted, error) => this.#fail(wanted, error),
      retry: wanted => this.#retryLater(wanted, FETCH_BACKOFF_MS.max),
    });
  }

  get stats() {
    const waiting = this.#queues.values().reduce((sum, queue) => sum + queue.length, 0);
    return { waiting, running: this.#running.count, bytesRunning: this.receiver.bytesRunning, ...this.#counts };
  }

  /** Serves the fetch requests of local processes until `stop` is called. */
  async run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        for (const request of await nodeAccessOf(this.#deps.store).requests(signal))
          this.#enqueue(pendingFetch(request));
      } catch (error) {
        if (signal.aborted || error instanceof StoreDestroyedError) return;
        this.#deps.log("reading fetch requests failed", error);
        await sleep(FETCH_BACKOFF_MS.max);
      }
    }
  }

  /** Immediately retries objects that have become available. */
  retry(refs: RefList): void {
    if (this.#ready.size > MAX_READY_NOTICES) this.#ready.clear();
    forEachRef(refs, ref => {
      const key = refKey(ref);
      const ask = this.#retries.get(key);
      if (ask === undefined) this.#ready.add(key);
      else ask();
    });
  }

  /** Immediately retries all objects, because a node has joined or left. */
  retryAll(): void {
    for (const ask of [...this.#retries.values()]) ask();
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
      answers = await this.#sources.describe(home, home, batch);
    } catch (error) {
      if (!(error instanceof NodeUnavailableError || error instanceof AbortedError))
        this.#deps.log(`invalid reply from node ${home}`, error);
      for (const wanted of batch) {
        wanted.silentSince ??= since;
        void this.#settle(wanted, store => this.#tryOtherHolders(store, wanted));
      }
      return;
    }
    const left = this.#fillSmall(home, batch, answers);
    if (left.length === 0) return;
    const unpacked = unpackAnswers(answers);
    for (const i of left)
      void this.#settle(batch[i]!, store => this.#handleAnswer(store, batch[i]!, unpacked[i]!, home));
  }

  // Stores a reply's small objects directly, bypassing the limit on concurrent transfers. Returns the indexes of the
  // objects that still need to be handled one by one.
  #fillSmall(home: string, batch: readonly PendingFetch[], { small, payload }: PackedAnswers): number[] {
    const refs = batch.map(({ ref }) => ref);
    const left: number[] = [];
    let bytes = 0;
    const codes = nodeAccessOf(this.#deps.store).fill(refs, small, payload);
    codes.forEach((code, i) => {
      if (code === 0) {
        this.#counts.fetched++;
        bytes += small[i]!;
      } else if (!ENDED.has(code)) left.push(i);
    });
    this.#running.done(batch.length - left.length);
    this.#counts.fetchedBytes += bytes;
    this.#deps.traffic.addReceived(home, bytes);
    return left;
  }

  // Runs the rest of a fetch. After a stuck lock it starts over, because the peer's answer may be outdated by then.
  async #settle(wanted: PendingFetch, work: (store: Store) => Promise<void>): Promise<void> {
    try {
      await gateOf(this.#deps.store).retry(work, { timeoutMs: 0 });
    } catch (error) {
      if (!(error instanceof LockTimeoutError)) this.#fail(wanted, error);
      else if (!this.#stop.signal.aborted) this.#retryLater(wanted, 0);
    } finally {
      this.#running.done();
    }
  }

  // Reports the failure to the processes waiting for the object.
  #fail(wanted: PendingFetch, error: unknown): void {
    // On shutdown, leave the fetch request in the store, so that the next server handles it.
    if (this.#stop.signal.aborted) return;
    this.#counts.failed++;
    gateOf(this.#deps.store).run(store => this.#report(store, wanted, error));
  }

  #report(store: Store, wanted: PendingFetch, error: unknown): void {
    const code = codeOf(error);
    // Don't fail an object that has arrived or moved meanwhile, unless the error says that it was freed.
    if (code !== Code.FREED && this.#sources.current(store, wanted) !== wanted) return;
    if (code !== Code.FREED && code !== Code.LOST) {
      // Don't record a failed prefetch: a later reader would get this error instead of a fresh attempt.
      if (wanted.priority < 2) return;
      this.#deps.log("fetching an object failed", error);
    }
    if (code !== Code.LOST) pendingOf(store).fail(wanted.ref, code);
    else if (!this.explainLoss(refsOf(store).borrow(wanted.ref))) nodeAccessOf(store).reportMissing(wanted.ref);
  }

  async #handleAnswer(store: Store, wanted: PendingFetch, answer: ObjectAnswer, source: string): Promise<void> {
    wanted.silentSince = undefined;
    if (answer.state !== "sealed") return await this.#miss(store, wanted, answer);
    const references = unpackRemoteRefs(answer.references);
    const bytes = answer.payload?.length ?? 0;
    this.#payloadBytes += bytes;
    try {
      await this.#deps.held.during(references, () =>
        nodeAccessOf(store).holding(references, children =>
          this.receiver.receive(store, wanted, answer, children, source),
        ),
      );
    } finally {
      const wasFull = this.#payloadBytes >= MAX_PAYLOAD_BYTES;
      this.#payloadBytes -= bytes;
      if (wasFull) for (const home of [...this.#queues.keys()]) this.#next(home);
    }
  }

  async #miss(store: Store, wanted: PendingFetch, answer: Exclude<ObjectAnswer, Sealed>): Promise<void> {
    if (answer.state === "failed") throw new NodeUnavailableError(`the object's node cannot read it: ${answer.reason}`);
    if (answer.state === "freed") throw new FreedError("the object was freed on its node");
    if (answer.state === "lost") await this.#tryOtherHolders(store, wanted, true);
    else this.#retryLater(wanted, FETCH_BACKOFF_MS.max);
  }

  // Tries other holders, because the home node has lost the object or does not respond.
  async #tryOtherHolders(store: Store, wanted: PendingFetch, isLost = false): Promise<void> {
    const { home } = wanted;
    // Retry the object's home node once, before asking the other nodes.
    if (!isLost && wanted.retries === 0 && this.#deps.peers.isServing(home))
      return this.#retryLater(wanted, FETCH_BACKOFF_MS.initial);
    const found = await this.#sources.findElsewhere(store, wanted, isLost);
    if (found !== undefined) return await this.#handleAnswer(store, wanted, found.answer, found.node);
    if (this.#sources.current(store, wanted) !== wanted) this.#retryLater(wanted, 0);
    else this.#retryLater(wanted, this.#deps.peers.isRestarting(home) ? FETCH_BACKOFF_MS.max : SILENT_NODE_RETRY_MS);
  }

  #retryLater(wanted: PendingFetch, maxPauseMs: number): void {
    const key = refKey(wanted.ref);
    // A retry is already scheduled.
    if (this.#retries.has(key)) return;
    const delayMs = backoffDelay(FETCH_BACKOFF_MS, wanted.retries++);
    const pauseMs = this.#ready.delete(key) ? 0 : Math.min(maxPauseMs, delayMs);
    const again = () => {
      timer.cancel();
      this.#retries.delete(key);
      gateOf(this.#deps.store).run(store => {
        const current = this.#stop.signal.aborted ? undefined : this.#sources.current(store, wanted);
        if (current !== undefined) this.#enqueue(current);
      });
    };
    const timer = startTimeout(again, pauseMs);
    this.#retries.set(key, again);
  }
}

function codeOf(error: unknown): number {
  if (error instanceof FreedError) return Code.FREED;
  if (error instanceof ObjectLostError) return Code.LOST;
  if (error instanceof StoreFullError) return Code.STORE_FULL;
  if (error instanceof TableFullError) return Code.TABLE_FULL;
  return error instanceof NoSpaceError ? Code.NO_SPACE : Code.NODE_UNAVAILABLE;
}
