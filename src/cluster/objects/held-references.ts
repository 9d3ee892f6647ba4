import { readFileSync } from "node:fs";
import { backoffDelay } from "../../base/backoff.ts";
import { nextTurn, now } from "../../base/clock.ts";
import { Code } from "../../native/code.ts";
import type { NodeAccess } from "../../store/node/node-access.ts";
import { formatNode } from "../../store/remote/origins.ts";
import { REFERENCE_BACKOFF_MS, REFERENCE_UPDATE_TIMEOUT_MS } from "../timeouts.ts";
import { REF_WORDS, REMOTE_WORDS, type ReferencesRequest } from "./messages.ts";
import type { Peers } from "./peers.ts";
import { joinWords, refKey } from "./ref-key.ts";

const NONE = new Uint32Array(0);

/** A local reference to a remote object. */
interface Held {
  /** The object's slot on its home node, followed by the four words of its id. */
  readonly words: Uint32Array;
  /** Sequence number of the request that reported this reference to the object's home node. */
  readonly at: number;
  /** True if something here needs the object; false if it is only a cached copy. */
  readonly kept: boolean;
}

type HeldByKey = Map<string, Held>;

/** The refs to one node's objects, collected during a scan of the store's remote refs. */
interface ListedHome {
  readonly low: number;
  readonly high: number;
  readonly found: HeldByKey;
  /** The refs already reported to this home node. */
  readonly known: HeldByKey | undefined;
}

/** The references that this node has reported to one other node, and the state of its updates to that node. */
interface Home {
  readonly refs: HeldByKey;
  /** Sequence number of the last update that listed all of our refs. The receiver ignores older updates. */
  wholeAt: number;
  /** A request is in flight. */
  isBusy: boolean;
  /** An update was skipped because a request was in flight, so another one is due afterwards. */
  isLate: boolean;
  /** The earliest time of the next attempt after a failure. */
  retryAt: number;
  /** Consecutive failed updates. */
  failures: number;
}

/** Reports to other nodes which of their objects this node needs, and which it only caches. */
export class HeldReferences {
  readonly #access: NodeAccess;
  readonly #peers: Peers;
  readonly #homes = new Map<string, Home>();
  /** The nodes whose next update must list all references instead of only the changes. */
  readonly #resets = new Set<string>();
  /** Refs to remote objects that are about to be added to the local store. Each ref is seven words. */
  readonly #arriving = new Set<Uint32Array>();
  #requests = firstRequest();
  #changes = -1;
  /** Forces the next update to run even if the store is unchanged, because the reported refs may be out of date. */
  #isStale = false;

  constructor(access: NodeAccess, peers: Peers) {
    this.#access = access;
    this.#peers = peers;
  }

  /** Returns the next request sequence number, which lets peers order this node's requests. */
  next(): number {
    return ++this.#requests;
  }

  /** Records that request number `at` has reported `refs` (five words each) to their home node. */
  markReported(home: string, at: number, refs: Uint32Array): void {
    const known = this.#homeOf(home);
    this.#isStale = true;
    for (let i = 0; i < refs.length; i += REF_WORDS) {
      const key = refKey(refs, i);
      const old = known.refs.get(key)?.at ?? known.wholeAt;
      if (old < at) known.refs.set(key, { words: refs.slice(i, i + REF_WORDS), at, kept: true });
    }
  }

  /**
   * Runs `work`, which adds the refs in `remotes` (seven words each) to the store. Their home nodes are notified first.
   * An unreachable node is notified later; until then, the object that contains the refs keeps them alive.
   */
  async during<R>(remotes: Uint32Array, work: () => Promise<R>): Promise<R> {
    if (remotes.length === 0) return await work();
    this.#arriving.add(remotes);
    try {
      await this.#announce(remotes);
      return await work();
    } finally {
      this.#arriving.delete(remotes);
      this.#renew(remotes);
    }
  }

  /** Makes the next update to `home` list all references, because it may have lost its state or missed a request. */
  reset(home: string): void {
    this.#resets.add(home);
  }

  /** Forgets which refs were reported to a node. Call it when that node is permanently gone. */
  forget(home: string): void {
    this.#homes.delete(home);
    this.#resets.delete(home);
  }

  /** Tells each node which refs to its objects were added or dropped here. Does not wait for the replies. */
  async update(): Promise<void> {
    const changes = this.#access.remoteChanges;
    if (changes === this.#changes && !this.#isStale && !this.#resets.values().some(home => this.#isReady(home))) return;
    this.#isStale = false;
    // Refs that arrive during the scan get higher sequence numbers, so they are not mistaken for dropped ones.
    const at = this.next();
    const found = await this.#list(at);
    this.#changes = changes;
    for (const home of new Set([...found.keys(), ...this.#homes.keys(), ...this.#resets])) {
      if (this.#isReady(home)) void this.#updateHome(home, at, found.get(home) ?? new Map());
      else this.#homeOf(home).isLate = true;
    }
  }

  #isReady(home: string): boolean {
    const known = this.#homes.get(home);
    const isFree = known === undefined || (!known.isBusy && now() >= known.retryAt);
    return isFree && this.#peers.isAlive(home);
  }

  async #list(at: number): Promise<Map<string, HeldByKey>> {
    const found = new Map<string, HeldByKey>();
    let home: ListedHome | undefined;
    const note = (refs: Uint32Array, start: number, kept: boolean) => {
      const [low, high] = [refs[start + 5]!, refs[start + 6]!];
      // Reuse the previous lookup if possible: consecutive refs usually point to objects of the same node.
      if (home === undefined || low !== home.low || high !== home.high) home = this.#listedHome(low, high, found);
      const key = refKey(refs, start);
      const known = home.known?.get(key);
      const isSame = known !== undefined && known.kept === kept;
      home.found.set(key, isSame ? known : { words: refs.slice(start, start + REF_WORDS), at, kept });
    };
    for (const { refs, kept } of this.#access.remotes()) {
      for (let i = 0; i < kept.length; i++) note(refs, i * REMOTE_WORDS, kept[i]!);
      await nextTurn();
    }
    for (const refs of this.#arriving) for (let i = 0; i < refs.length; i += REMOTE_WORDS) note(refs, i, true);
    found.delete(this.#access.number!);
    return found;
  }

  #listedHome(low: number, high: number, found: Map<string, HeldByKey>): ListedHome {
    const name = formatNode(low, high);
    return { low, high, found: found.getOrInsert(name, new Map()), known: this.#homes.get(name)?.refs };
  }

  async #updateHome(home: string, at: number, found: HeldByKey): Promise<void> {
    const known = this.#homeOf(home);
    const { refs } = known;
    const isWhole = this.#resets.delete(home);
    // When sending the complete list of refs, include those that were added while the store was being scanned.
    if (isWhole) for (const [key, ref] of refs) if (ref.at > at && !found.has(key)) found.set(key, ref);
    const changed = [...found].filter(([key, { kept }]) => {
      const old = refs.get(key);
      return isWhole || old === undefined || (old.kept !== kept && old.at < at);
    });
    const gone = [...refs].filter(([key, ref]) => ref.at < at && !found.has(key));
    if (!isWhole && changed.length === 0 && gone.length === 0) return;
    const states = this.#access.states(new Int32Array(wordsOf(gone)));
    const isFreed = (_: unknown, i: number) => states[i] === Code.FREED;
    // Forget dropped refs before sending, so that no code relies on a reference that the peer is about to release.
    for (const [key] of gone) refs.delete(key);
    for (const [key, ref] of changed) if (!ref.kept) refs.set(key, ref);
    known.isBusy = true;
    if (isWhole) known.wholeAt = at;
    try {
      await this.#send(home, at, {
        whole: isWhole,
        add: wordsOf(changed.filter(([, { kept }]) => kept)),
        cache: wordsOf(changed.filter(([, { kept }]) => !kept)),
        free: wordsOf(gone.filter(isFreed)),
        drop: wordsOf(gone.filter((ref, i) => !isFreed(ref, i))),
      });
      for (const [key, ref] of changed) if ((refs.get(key)?.at ?? 0) < at) refs.set(key, ref);
      known.failures = 0;
    } catch {
      // The request may not have arrived. Put the freed refs back, so that the next update reports the frees again.
      for (const [key, ref] of gone.filter(isFreed)) if (!refs.has(key)) refs.set(key, ref);
      this.#resets.add(home);
      known.retryAt = now() + backoffDelay(REFERENCE_BACKOFF_MS, known.failures++);
    } finally {
      known.isBusy = false;
      this.#isStale ||= known.isLate;
      known.isLate = false;
    }
  }

  async #announce(remotes: Uint32Array): Promise<void> {
    const added = new Map<string, Uint32Array[]>();
    const own = this.#access.number;
    for (let i = 0; i < remotes.length; i += REMOTE_WORDS) {
      const home = formatNode(remotes[i + 5]!, remotes[i + 6]!);
      if (home === own || this.#homeOf(home).refs.get(refKey(remotes, i))?.kept) continue;
      added.getOrInsert(home, []).push(remotes.slice(i, i + REF_WORDS));
    }
    const requests = [...added].map(async ([home, list]) => {
      const refs = joinWords(list, REF_WORDS);
      const at = this.next();
      try {
        await this.#send(home, at, { add: refs });
        this.markReported(home, at, refs);
      } catch {
        this.reset(home);
      }
    });
    await Promise.all(requests);
  }

  // Gives the refs a new sequence number, so that an update based on an older scan does not report them as dropped.
  #renew(remotes: Uint32Array): void {
    const at = this.next();
    this.#isStale = true;
    for (let i = 0; i < remotes.length; i += REMOTE_WORDS) {
      const refs = this.#homes.get(formatNode(remotes[i + 5]!, remotes[i + 6]!))?.refs;
      const key = refKey(remotes, i);
      const known = refs?.get(key);
      if (known !== undefined) refs!.set(key, { ...known, at });
    }
  }

  async #send(home: string, at: number, changes: Partial<ReferencesRequest>): Promise<void> {
    const request: ReferencesRequest = { at, whole: false, add: NONE, cache: NONE, drop: NONE, free: NONE, ...changes };
    await this.#peers.send(home, "/v1/cluster/references", request, { timeoutMs: REFERENCE_UPDATE_TIMEOUT_MS });
  }

  #homeOf(home: string): Home {
    return this.#homes.getOrInsertComputed(home, () => {
      // A previous server of this store may have reported other refs, so start with a full list.
      this.#resets.add(home);
      return { refs: new Map(), wholeAt: 0, isBusy: false, isLate: false, retryAt: 0, failures: 0 };
    });
  }
}

/** Returns the first sequence number: the uptime in µs, which exceeds the numbers that any previous server used. */
function firstRequest(): number {
  return Math.round(Number(readFileSync("/proc/uptime", "utf8").split(" ")[0]) * 1e6);
}

function wordsOf(refs: readonly [string, Held][]): Uint32Array {
  return joinWords(
    refs.map(([, { words }]) => words),
    REF_WORDS,
  );
}
