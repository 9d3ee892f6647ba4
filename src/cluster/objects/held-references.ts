import { readFileSync } from "node:fs";
import { backoffDelay } from "../../base/backoff.ts";
import { nextTurn, now } from "../../base/clock.ts";
import { Code } from "../../native/code.ts";
import type { NodeAccess } from "../../store/node/node-access.ts";
import { nodeText } from "../../store/remote/origins.ts";
import { REFERENCE_BACKOFF_MS, REFERENCE_UPDATE_TIMEOUT_MS } from "../timeouts.ts";
import { REF_WORDS, REMOTE_WORDS, type ReferencesRequest } from "./messages.ts";
import type { Peers } from "./peers.ts";
import { joinWords, refKey } from "./ref-key.ts";

const NONE = new Uint32Array(0);

/** A ref of this store to an object of another node. */
interface Held {
  /** Slot at its home, and id. */
  readonly words: Uint32Array;
  /** The number of the request that told its home. */
  readonly at: number;
  /** Something here needs it. Otherwise it is a copy in the cache. */
  readonly kept: boolean;
}

type HeldByKey = Map<string, Held>;

/** A home while the store's refs are listed. */
interface ListedHome {
  readonly low: number;
  readonly high: number;
  readonly found: HeldByKey;
  /** The refs that it knows. */
  readonly known: HeldByKey | undefined;
}

/** What this node has told a home. */
interface Home {
  readonly refs: HeldByKey;
  /** The number of the last request with the whole list: the home ignores older ones. */
  wholeAt: number;
  /** A request is on its way. */
  isBusy: boolean;
  /** An update left this home out, because it was busy. */
  isLate: boolean;
  /** The earliest time of the next attempt after a failure. */
  retryAt: number;
  /** Consecutive failed updates. */
  failures: number;
}

/** Tells other nodes which of their objects this one needs, and which it only has copies of. */
export class HeldReferences {
  readonly #access: NodeAccess;
  readonly #peers: Peers;
  readonly #homes = new Map<string, Home>();
  /** Homes that must get the whole list. */
  readonly #resets = new Set<string>();
  /** Refs that are about to get entries in the store, seven words each. */
  readonly #arriving = new Set<Uint32Array>();
  #requests = firstRequest();
  #changes = -1;
  /** The homes may know something else than the store has, although nothing changes there. */
  #isStale = false;

  constructor(access: NodeAccess, peers: Peers) {
    this.#access = access;
    this.#peers = peers;
  }

  /** The number of this node's next request to other nodes. It tells them which of two requests is the newer one. */
  next(): number {
    return ++this.#requests;
  }

  /** Notes refs (five words each) of which the home has heard by the request with this number. */
  told(home: string, at: number, refs: Uint32Array): void {
    const known = this.#homeOf(home);
    this.#isStale = true;
    for (let i = 0; i < refs.length; i += REF_WORDS) {
      const key = refKey(refs, i);
      const old = known.refs.get(key)?.at ?? known.wholeAt;
      if (old < at) known.refs.set(key, { words: refs.slice(i, i + REF_WORDS), at, kept: true });
    }
  }

  /**
   * Tells the homes of `remotes` (seven words each) that this node needs them. Then `work` makes their entries in the store. A home that
   * cannot be reached hears of them later; until then, the container that has them keeps them.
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

  /** The home may have forgotten what it knew, or missed a request: it gets the whole list. */
  reset(home: string): void {
    this.#resets.add(home);
  }

  /** The home has ended for good. */
  forget(home: string): void {
    this.#homes.delete(home);
    this.#resets.delete(home);
  }

  /** Compares the store with what its homes know, and sends them the difference. It does not wait for slow homes. */
  async update(): Promise<void> {
    const changes = this.#access.remoteChanges;
    if (changes === this.#changes && !this.#isStale && !this.#resets.values().some(home => this.#isReady(home))) return;
    this.#isStale = false;
    // Refs that arrive while the list is read have greater numbers, so that nobody takes them for dropped.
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
      // Objects of one home often follow each other.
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
    const name = nodeText(low, high);
    const ofHome: HeldByKey = found.get(name) ?? new Map();
    found.set(name, ofHome);
    return { low, high, found: ofHome, known: this.#homes.get(name)?.refs };
  }

  async #updateHome(home: string, at: number, found: HeldByKey): Promise<void> {
    const known = this.#homeOf(home);
    const { refs } = known;
    const isWhole = this.#resets.delete(home);
    // Refs that came while the list was read belong to it, too.
    if (isWhole) for (const [key, ref] of refs) if (ref.at > at && !found.has(key)) found.set(key, ref);
    const changed = [...found].filter(([key, { kept }]) => {
      const old = refs.get(key);
      return isWhole || old === undefined || (old.kept !== kept && old.at < at);
    });
    const gone = [...refs].filter(([key, ref]) => ref.at < at && !found.has(key));
    if (!isWhole && changed.length === 0 && gone.length === 0) return;
    const states = this.#access.states(new Int32Array(wordsOf(gone)));
    const isFreed = (_: unknown, i: number) => states[i] === Code.FREED;
    // From now on, nobody may rely on what the home is about to forget.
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
      // The home may have got the request or not. Frees would be lost with the list.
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
      const home = nodeText(remotes[i + 5]!, remotes[i + 6]!);
      if (home === own || this.#homeOf(home).refs.get(refKey(remotes, i))?.kept) continue;
      const list = added.get(home);
      const words = remotes.slice(i, i + REF_WORDS);
      if (list === undefined) added.set(home, [words]);
      else list.push(words);
    }
    const telling = [...added].map(async ([home, list]) => {
      const refs = joinWords(list, REF_WORDS);
      const at = this.next();
      try {
        await this.#send(home, at, { add: refs });
        this.told(home, at, refs);
      } catch {
        this.reset(home);
      }
    });
    await Promise.all(telling);
  }

  // An update that has read the store's list before must not take them for dropped.
  #renew(remotes: Uint32Array): void {
    const at = this.next();
    this.#isStale = true;
    for (let i = 0; i < remotes.length; i += REMOTE_WORDS) {
      const refs = this.#homes.get(nodeText(remotes[i + 5]!, remotes[i + 6]!))?.refs;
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
    const known = this.#homes.get(home);
    if (known !== undefined) return known;
    const none: Home = {
      refs: new Map(),
      wholeAt: 0,
      isBusy: false,
      isLate: false,
      retryAt: 0,
      failures: 0,
    };
    this.#homes.set(home, none);
    // An earlier server of this store may have told the home other refs.
    this.#resets.add(home);
    return none;
  }
}

/** The numbers of a server are greater than those of its predecessor. They count from the start of the machine, so no clock matters. */
function firstRequest(): number {
  return Math.round(Number(readFileSync("/proc/uptime", "utf8").split(" ")[0]) * 1e6);
}

function wordsOf(refs: readonly [string, Held][]): Uint32Array {
  return joinWords(
    refs.map(([, { words }]) => words),
    REF_WORDS,
  );
}
