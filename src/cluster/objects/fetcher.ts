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
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { ArrivingObject } from "../../store/node/arriving-object.ts";
import type { FetchRequest, NodeAccess } from "../../store/node/node-access.ts";
import { nodeText } from "../../store/remote/origins.ts";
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
import type { Report } from "./report.ts";
import type { Traffic } from "./traffic.ts";

/** The share of the store that objects on their way may take. */
const FETCH_SHARE = 0.5;

/** Objects that one message asks for. */
const BATCH = 256;

/** Messages to one node that have no answer yet. */
const MESSAGES = 4;

/** The payloads in answers that wait for space or for their turn. No further objects are asked for beyond that. */
const MOST_PAYLOAD_BYTES = 32 << 20;

/** Notices about objects whose answers are still on their way. */
const MOST_READY = 10_000;

/** Nobody wants the object any more, or it is here already. */
const ENDED: ReadonlySet<number> = new Set([Code.FREED, Code.LOST, Code.ALREADY_SEALED]);

/** From this size on, any node that has the object may send it. */
const SPREAD_BYTES = 4 << 20;

type Sealed = Extract<ObjectAnswer, { state: "sealed" }>;

interface Wanted extends FetchRequest {
  readonly home: string;
  /** How often the request has been postponed. */
  retries: number;
  /** Since when no node that has the object answers. */
  silentSince?: number | undefined;
  /** Why its home has given no answer. */
  silence?: NodeUnavailableError;
}

/** What the fetcher does at the moment. */
export interface FetcherStats {
  readonly waiting: number;
  readonly running: number;
  readonly bytesRunning: number;
  readonly fetched: number;
  readonly fetchedBytes: number;
  readonly failed: number;
}

/** Fetches the objects of other nodes for which processes of this node wait. */
export class Fetcher {
  readonly #access: NodeAccess;
  readonly #peers: Peers;
  readonly #held: HeldReferences;
  readonly #transfers: Budget;
  readonly #traffic: Traffic;
  readonly #stop = new AbortController();
  readonly #queues = new Map<string, Wanted[]>();
  readonly #messages = new Map<string, number>();
  /** Objects that are asked for again after a pause. These functions ask at once. */
  readonly #later = new Map<string, () => void>();
  /** Objects that got ready before their answer was here. */
  readonly #ready = new Set<string>();
  readonly #copies: Copies;
  readonly #capacity: () => number;
  #payloadBytes = 0;
  readonly #running = new WaitGroup();
  #fetched = 0;
  #fetchedBytes = 0;
  #failed = 0;

  readonly #log: Report;

  /** Gives an object that is lost a value that says why. False if it has none. */
  explainLoss: (words: ArrayLike<number>) => boolean = () => false;

  /** `capacity`: returns that of the store, which may grow. */
  constructor(
    access: NodeAccess,
    peers: Peers,
    held: HeldReferences,
    copies: Copies,
    traffic: Traffic,
    capacity: () => number,
    log: Report,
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

  /** Serves requests until `stop`. */
  async run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      let requests: FetchRequest[];
      try {
        requests = await this.#access.requests(signal);
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof StoreDestroyedError) throw error;
        this.#log("requests for objects cannot be read", error);
        await sleep(FETCH_BACKOFF_MS.max);
        continue;
      }
      let home = "";
      for (const [i, { words, remote, priority }] of requests.entries()) {
        // Objects of one home often follow each other.
        const before = requests[i - 1]?.remote;
        if (before?.[5] !== remote[5] || before?.[6] !== remote[6]) home = nodeText(remote[5]!, remote[6]!);
        this.#enqueue({ words, remote, priority, home, retries: 0 });
      }
    }
  }

  /** Asks again at once for objects that are ready now. `refs`: five words each. */
  retry(refs: Uint32Array): void {
    if (this.#ready.size > MOST_READY) this.#ready.clear();
    for (let at = 0; at < refs.length; at += REF_WORDS) {
      const key = refKey(refs, at);
      const ask = this.#later.get(key);
      if (ask === undefined) this.#ready.add(key);
      else ask();
    }
  }

  /** Ends all transfers. Their drafts are aborted when it resolves. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running.wait();
  }

  #enqueue(wanted: Wanted): void {
    const queue = this.#queues.get(wanted.home);
    if (queue !== undefined) {
      // The queue goes on by itself: in this turn, or when an answer or space arrives.
      queue.push(wanted);
      return;
    }
    this.#queues.set(wanted.home, [wanted]);
    // Requests of the same turn share a message.
    queueMicrotask(() => this.#next(wanted.home));
  }

  #next(home: string): void {
    const queue = this.#queues.get(home);
    const messages = this.#messages.get(home) ?? 0;
    const isBusy = messages >= MESSAGES || this.#payloadBytes >= MOST_PAYLOAD_BYTES;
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

  // Asks the home about its objects. The message ends here, but the objects may take longer.
  async #ask(home: string, batch: readonly Wanted[]): Promise<void> {
    let answers: PackedAnswers;
    const since = now();
    try {
      answers = await this.#describe(home, home, batch);
    } catch (error) {
      if (!(error instanceof NodeUnavailableError || error instanceof AbortedError))
        this.#log(`node ${home} gives no valid answer`, error);
      for (const wanted of batch) {
        wanted.silentSince ??= since;
        void this.#settle(wanted, this.#askOthers(wanted));
      }
      return;
    }
    const left = this.#fillSmall(home, batch, answers);
    if (left.length === 0) return;
    const unpacked = unpackAnswers(answers);
    for (const i of left) void this.#settle(batch[i]!, this.#take(batch[i]!, unpacked[i]!, home));
  }

  /** The answer about one object; undefined if the node gives none. */
  #describeOne(node: string, wanted: Wanted): Promise<ObjectAnswer | undefined> {
    return this.#describe(node, wanted.home, [wanted]).then(
      answers => unpackAnswers(answers)[0],
      () => undefined,
    );
  }

  async #describe(node: string, home: string, batch: readonly Wanted[]): Promise<PackedAnswers> {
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
      if (isHome) this.#held.told(home, at, refs);
      // The node that answers has noted which of its objects the values contain.
      for (const answer of checked.objects) {
        if (answer.state === "sealed" && answer.references.length > 0)
          this.#held.told(node, at, refsOf(node, answer.references));
      }
      return checked;
    } catch (error) {
      // The node may have got the message nevertheless.
      this.#held.reset(node);
      if (isHome && error instanceof NodeUnavailableError) for (const wanted of batch) wanted.silence = error;
      throw error;
    }
  }

  // Most objects are small, and need neither space nor time that others wait for. Returns the places of those that take the usual way.
  #fillSmall(home: string, batch: readonly Wanted[], { small, payload }: PackedAnswers): number[] {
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

  async #settle(wanted: Wanted, work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      this.#fail(wanted, error);
    } finally {
      this.#running.done();
    }
  }

  // Tells those who wait why the object does not arrive.
  #fail(wanted: Wanted, error: unknown): void {
    // The next server continues.
    if (this.#stop.signal.aborted) return;
    this.#failed++;
    const code = codeOf(error);
    if (code !== Code.FREED && code !== Code.LOST) {
      // Somebody who needs the object would get the failure instead of another attempt.
      if (wanted.priority < 2) return;
      this.#log("an object cannot be fetched", error);
    }
    // Another request for the object may have succeeded. Only its home can end it then.
    if (code !== Code.FREED && !this.#access.isPromised(wanted.words)) return;
    if (code !== Code.LOST || !this.explainLoss(wanted.words)) this.#access.fail(wanted.words, code);
  }

  async #take(wanted: Wanted, answer: ObjectAnswer, source: string): Promise<void> {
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
      const wasFull = this.#payloadBytes >= MOST_PAYLOAD_BYTES;
      this.#payloadBytes -= bytes;
      if (wasFull) for (const home of [...this.#queues.keys()]) this.#next(home);
    }
  }

  async #miss(wanted: Wanted, answer: Exclude<ObjectAnswer, Sealed>): Promise<void> {
    if (answer.state === "failed") throw new NodeUnavailableError(`the object's node cannot read it: ${answer.reason}`);
    if (answer.state === "freed") throw new FreedError("the object was freed on its node");
    if (answer.state === "lost") await this.#askOthers(wanted, true);
    else this.#askLater(wanted, FETCH_BACKOFF_MS.max);
  }

  // Waits for space in turns, so that a large object does not stop the small ones.
  async #receive(wanted: Wanted, answer: Sealed, references: ObjectRef[], source: string): Promise<void> {
    const { inband, buffers } = answer;
    const bytes = buffers.reduce((sum, length) => sum + length, inband);
    const end = now() + timeouts.fetchSpaceMs;
    for (;;) {
      // What nobody waits for takes only free space.
      const left = wanted.priority > 1 ? Math.max(0, end - now()) : 0;
      const options = { timeoutMs: Math.min(FETCH_SPACE_SLICE_MS, left), signal: this.#stop.signal };
      try {
        return await this.#transfers.run(bytes, wanted.priority, async () => {
          const object = await this.#access.receive(wanted.words, { inband, buffers, references }, options);
          await this.#complete(object, wanted, answer, bytes, source);
        });
      } catch (error) {
        // Nobody wants it any more, or it is here already.
        if (!this.#access.isPromised(wanted.words)) return;
        // An earlier request for it still has a draft, which may fail. Or an object in it has ended since the answer.
        if (error instanceof NotSealedError || error instanceof FreedError || error instanceof ObjectLostError)
          return this.#askLater(wanted, FETCH_BACKOFF_MS.max);
        if (!isFull(error) || left <= FETCH_SPACE_SLICE_MS || bytes > this.#capacity()) throw error;
      }
    }
  }

  async #complete(
    object: ArrivingObject,
    wanted: Wanted,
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
      // First the reason: those who wait would ask again at once.
      this.#fail(wanted, error);
      object.abort();
      return;
    }
    try {
      object.seal();
    } catch {
      // The object has ended, or one in it. Those who still wait ask again.
      object.abort();
      return;
    }
    this.#fetched++;
    this.#fetchedBytes += bytes;
    this.#copies.add(wanted.words, bytes);
  }

  // Continues with the next node that has the object where one fails, and with the same ones after a pause.
  async #fill(object: ArrivingObject, wanted: Wanted, bytes: number, source: string): Promise<void> {
    const { signal } = this.#stop;
    const id = idOf(wanted);
    const destinations = object.destinations();
    let from = 0;
    // A node whose object many others want at once has copies elsewhere soon.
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
      if (answer?.state === "lost" && tried.size === 1) throw new ObjectLostError("the object has left its node");
      next = wanted.home;
    }
  }

  // The home does not have the object any more, or does not answer.
  async #askOthers(wanted: Wanted, isLost = false): Promise<void> {
    const { home } = wanted;
    // One lost connection is no reason to ask the directory.
    if (!isLost && wanted.retries === 0 && this.#peers.isAlive(home)) {
      this.#askLater(wanted, FETCH_BACKOFF_MS.initial);
      return;
    }
    for (const node of await this.#peers.holders(idOf(wanted))) {
      const answer = await this.#describeOne(node, wanted);
      if (answer?.state === "sealed") return await this.#take(wanted, answer, node);
    }
    if (isLost) throw new ObjectLostError("the object has left its node");
    this.#checkHome(wanted);
    this.#askLater(wanted, SILENT_NODE_RETRY_MS);
  }

  /** Returns if the home may answer later. @throws ObjectLostError, NodeUnavailableError */
  #checkHome(wanted: Wanted): void {
    this.#stop.signal.throwIfAborted();
    wanted.silentSince ??= now();
    if (this.#peers.hasEnded(wanted.home, wanted.silentSince))
      throw new ObjectLostError("the object's node has ended, and no other node has a copy");
    if (now() - wanted.silentSince >= timeouts.fetchSilenceMs)
      throw wanted.silence ?? new NodeUnavailableError("the object's node does not answer");
  }

  #askLater(wanted: Wanted, longestMs: number): void {
    const key = refKey(wanted.words);
    // Another request for it waits already.
    if (this.#later.has(key)) return;
    const delayMs = backoffDelay(FETCH_BACKOFF_MS, wanted.retries++);
    const pauseMs = this.#ready.delete(key) ? 0 : Math.min(longestMs, delayMs);
    const again = () => {
      timer.cancel();
      this.#later.delete(key);
      if (!this.#stop.signal.aborted && this.#access.isPromised(wanted.words)) this.#enqueue(wanted);
    };
    const timer = startTimeout(again, pauseMs);
    this.#later.set(key, again);
  }
}

function idOf({ remote }: Wanted): string {
  const [, a, b, c, d] = remote;
  return idText({ a: a!, b: b!, c: c!, d: d! });
}

/** The slots are those of another node. */
function withoutSlots(refs: Uint32Array): Uint32Array {
  const found = refs.slice();
  for (let i = 0; i < found.length; i += REF_WORDS) found[i] = 0;
  return found;
}

function isFull(error: unknown): boolean {
  return error instanceof StoreFullError || error instanceof TableFullError || error instanceof NoSpaceError;
}

function codeOf(error: unknown): number {
  if (error instanceof FreedError) return Code.FREED;
  if (error instanceof ObjectLostError) return Code.LOST;
  if (error instanceof StoreFullError) return Code.STORE_FULL;
  if (error instanceof TableFullError) return Code.TABLE_FULL;
  return error instanceof NoSpaceError ? Code.NO_SPACE : Code.NODE_UNAVAILABLE;
}
