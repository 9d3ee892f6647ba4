/** One run: the real store and cache, the model of them, and the rules that say when the store may be full. */
import { equal, ok, throws } from "node:assert/strict";
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cache } from "../../../src/cache/index.ts";
import {
  type Current,
  FreedError,
  ObjectLostError,
  type ObjectRef,
  Store,
  StoreFullError,
  TimedOutError,
} from "../../../src/index.ts";
import type { Pool } from "../../../src/tasks/index.ts";
import type fc from "../../support/fast-check.ts";
import { temporaryFolder } from "../../support/program.ts";
import { type Random, randomFrom } from "../../support/random.ts";
import { isSharedMemorySmall, releaseDestroyedStores } from "../../support/shared-memory.ts";
import { collected, directory, freshName, ON_BUN } from "../fresh.ts";
import { Application } from "./application.ts";
import {
  childrenOf,
  closureOf,
  deepFootprintOf,
  type Footprint,
  footprintOf,
  Model,
  nameOf,
  rootsOf,
  type Truth,
  total,
} from "./model.ts";
import { checkValue, KIB, MIB, measure, type OnRef, type Value } from "./values.ts";

/** The constant in the sizing rules. */
export const SLACK = MIB;

export interface Config {
  readonly capacity: number;
  readonly spills: boolean;
  readonly cacheCapacity: number;
  readonly workers: number;
  readonly seed: number;
}

/** A command with its arguments. */
export interface Action {
  readonly arguments: unknown;
  run(world: World): unknown;
}

export function command<T>(given: fc.Arbitrary<T>, run: (world: World, generated: T) => unknown): fc.Arbitrary<Action> {
  return given.map(generated => ({ arguments: generated, run: world => run(world, generated) }));
}

export interface Feature {
  readonly commands: Record<string, fc.Arbitrary<Action>>;
  /** Creates a state that random commands seldom reach. Called at the start of each run that has the feature. */
  prepare?(world: World): unknown;
  /** Compares all of the feature's state with the model. Called after each load or restart, and at the end. */
  check?(world: World): unknown;
  /** Frees all that the feature has stored. */
  clear?(world: World): unknown;
}

/** What the application has in its own memory, and loses in a restart. */
class Process {
  readonly refs = new Map<Truth, ObjectRef>();
  /** Decoded values, which may be old versions. */
  readonly held: { truth: Truth; value: Value; lease?: Disposable }[] = [];
  /** `footprint` covers whichever version it holds, of those since `seen`. */
  follower: { name: string; current: Current<Value>; seen: Truth; footprint: Footprint } | undefined;
  readonly opened = new Map<string, unknown>();
  pool: Pool | undefined;
}

/** What a store has until the next reboot. */
class Life {
  /** The space of the channels, counters and limiters, by name. */
  readonly structures = new Map<string, Footprint>();
  /** By limiter and key. */
  readonly uses = new Map<string, number>();
  /** The refs of the unnamed objects with `pin: false`. All other unnamed objects must go with their last holder. */
  readonly evictable = new Set<string>();
}

/** The contents of a snapshot file. */
export interface Saved {
  readonly model: Model;
  readonly structures: ReadonlyMap<string, Footprint>;
}

export class World implements AsyncDisposable {
  readonly config: Config;
  readonly random: Random;
  readonly features: readonly Feature[];
  model = new Model();
  process = new Process();
  life = new Life();
  store!: Store;
  capacity: number;
  saved: Saved | undefined;
  backup: Saved | undefined;
  hadGarbage = false;
  readonly name = freshName();
  /** In shared memory, where syncing a file costs nothing. */
  readonly snapshots = join(isSharedMemorySmall ? tmpdir() : directory, `plasmid-snapshots-${process.pid}`);
  readonly application = new Application();
  readonly #spill = temporaryFolder("model");
  /** Contains the process's temporary directory, to which calls overflow. */
  readonly #temporary = temporaryFolder("model");
  readonly #outerTemporary = process.env.TMPDIR;
  #cache: Cache<Value> | undefined;
  #hasCache = false;
  #lastId = 0;

  constructor(config: Config, features: readonly Feature[]) {
    this.config = config;
    this.features = features;
    this.random = randomFrom(config.seed);
    this.capacity = config.capacity;
    mkdirSync(this.snapshots, { recursive: true, mode: 0o700 });
    this.replaceTemporary(false);
  }

  /** Gives the process an empty temporary directory, as systemd or a container does at each start. */
  replaceTemporary(keepsPath: boolean): void {
    const { path } = this.#temporary;
    for (const name of readdirSync(path)) rmSync(join(path, name), { recursive: true });
    if (!keepsPath) process.env.TMPDIR = join(path, `${this.newId()}`);
    mkdirSync(process.env.TMPDIR!);
  }

  get overflowFiles(): string[] {
    const entries = readdirSync(this.#temporary.path, { recursive: true, withFileTypes: true });
    return entries.flatMap(entry => (entry.isFile() && entry.name.endsWith(".spill") ? [entry.name] : []));
  }

  newId(): number {
    return ++this.#lastId;
  }

  // The store's life

  open(): void {
    const spill = this.config.spills ? { directories: this.#spill.path } : undefined;
    this.store = Store.open(this.name, { capacity: this.capacity, directory, spill });
  }

  get hasCache(): boolean {
    return this.#hasCache;
  }

  get cache(): Cache<Value> {
    this.#hasCache = true;
    this.#cache ??= Cache.open(this.name, { capacity: this.config.cacheCapacity, directory });
    return this.#cache;
  }

  async close(): Promise<void> {
    await this.process.pool?.close();
    for (const { lease } of this.process.held) lease?.[Symbol.dispose]();
    this.process = new Process();
    this.store?.close();
    this.#cache?.close();
    this.#cache = undefined;
  }

  async destroy(): Promise<void> {
    await this.close();
    for (const name of [this.name, `cache/${this.name}`])
      if (Store.list({ directory }).includes(name)) Store.destroy(name, { directory });
    this.life = new Life();
    this.model = new Model();
    releaseDestroyedStores();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.destroy();
    if (this.#outerTemporary === undefined) delete process.env.TMPDIR;
    else process.env.TMPDIR = this.#outerTemporary;
    for (const each of [this.application, this.#spill, this.#temporary]) each[Symbol.dispose]();
    rmSync(this.snapshots, { recursive: true });
  }

  /** Opens a channel, counter or limiter once per process. Returns undefined if the store may be too full, and is. */
  structure<T>(name: string, bytes: number, open: (store: Store) => T): T | undefined {
    const { opened } = this.process;
    if (!opened.has(name) && this.attempt(this.fits(bytes), () => opened.set(name, open(this.store))))
      this.life.structures.set(name, { bytes, pieces: 2 });
    return opened.get(name) as T | undefined;
  }

  // Space

  /** What the store can neither evict nor spill. */
  get occupied(): Footprint {
    const { refs, held, follower } = this.process;
    const viewed = held.map(({ truth }) => truth);
    const stored = [...rootsOf(this.model), ...refs.keys(), ...viewed.flatMap(truth => [...truth.mayHold])];
    return total([
      ...(this.config.spills ? [] : [deepFootprintOf(stored)]),
      ...viewed.map(footprintOf),
      ...(follower ? [follower.footprint] : []),
      ...this.life.structures.values(),
    ]);
  }

  /** The bytes that the sizing rules leave for more data. */
  get room(): number {
    return this.capacity - SLACK - this.occupied.bytes;
  }

  /** Whether an object must fit, beside `more`. It needs one contiguous range, wherever the other objects lie. */
  fits(bytes: number, ...more: Footprint[]): boolean {
    if (this.store.stats().largest >= bytes + total(more).bytes + 128 * KIB) return true;
    const occupied = total([this.occupied, ...more]);
    // Structures, and the blocks from which small objects are allocated, can lie anywhere.
    const pieces = occupied.pieces + 2;
    return (this.capacity - SLACK - occupied.bytes) / (pieces + 1) >= bytes + 4 * KIB;
  }

  /** Only a spilled object needs space to be read. */
  isReadable(truth: Truth): boolean {
    const footprint = footprintOf(truth);
    return !this.config.spills || this.fits(footprint.bytes, footprint);
  }

  /** Returns false if `work` failed for lack of space, which is a fault if it `mustFit`. */
  attempt(mustFit: boolean, work: () => unknown): boolean {
    try {
      work();
      return true;
    } catch (error) {
      return this.#excuse(error, mustFit);
    }
  }

  /** Like `attempt`. An operation that need not fit gets options that keep it from waiting for seconds. */
  async attemptAsync(mustFit: boolean, work: (wait: { timeout?: number }) => Promise<unknown>): Promise<boolean> {
    try {
      await work(mustFit ? {} : { timeout: 30 });
      return true;
    } catch (error) {
      return error instanceof TimedOutError && !mustFit ? false : this.#excuse(error, mustFit);
    }
  }

  #excuse(error: unknown, mustFit: boolean): false {
    if (!(error instanceof StoreFullError)) throw error;
    if (!mustFit) return false;
    const occupied = JSON.stringify(this.occupied);
    throw new Error(`the sizing rules don't let this fail: ${occupied} of ${this.capacity}`, { cause: error });
  }

  // Garbage

  /** Returns false if collections don't make the condition true. */
  collectUntil(done: () => boolean): Promise<boolean> {
    return collected(done, ON_BUN ? 4 : 50);
  }

  /** Bun scans the stack conservatively, so garbage survives now and then. `runModel` checks that it is rare. */
  excuseGarbage(): boolean {
    this.hadGarbage = true;
    return ON_BUN;
  }

  // Objects

  /** The objects that must exist, in a stable order. */
  get kept(): Truth[] {
    const { refs, held } = this.process;
    const roots = [...rootsOf(this.model), ...refs.keys(), ...held.flatMap(({ truth }) => childrenOf(truth))];
    return [
      ...closureOf(roots, childrenOf)
        .values()
        .filter(truth => truth.ref !== undefined),
    ];
  }

  /** Returns a function that creates refs, which last as long as `scope`. */
  refsIn(scope: DisposableStack): (truth: Truth) => ObjectRef {
    return truth => scope.use(this.store.parse(truth.ref!));
  }

  /** Records that a name now has this object, or none. */
  bind(name: string, truth: Truth | undefined): void {
    const old = this.model.names.get(name);
    if (old !== undefined && old !== truth) old.isPinnedByName = false;
    if (truth === undefined) this.model.names.delete(name);
    else this.model.names.set(name, truth);
    const { follower } = this.process;
    if (follower?.name !== name) return;
    if (truth?.isPinnedByName) this.mayFollow(truth);
    else this.process.follower = undefined;
  }

  /** Records that the follower may hold this version from now on. */
  mayFollow(truth: Truth): void {
    const follower = this.process.follower!;
    const { bytes, pieces } = deepFootprintOf([truth]);
    const before = follower.footprint;
    follower.footprint = { bytes: Math.max(bytes, before.bytes), pieces: Math.max(pieces, before.pieces) };
  }

  markFreed(truth: Truth): void {
    const name = nameOf(this.model, truth);
    if (name !== undefined) this.bind(name, undefined);
    truth.isFreed = true;
    this.model.pinned.delete(truth);
    this.process.refs.get(truth)?.[Symbol.dispose]();
    this.process.refs.delete(truth);
  }

  /** An object on disk goes as soon as nothing holds it, which does not count as an eviction. */
  get mayHaveEvicted(): boolean {
    const { evictedTotal, spilledTotal } = this.store.stats();
    return evictedTotal + spilledTotal > 0;
  }

  /** Forgets the names that were evicted. */
  noteEvictions(): void {
    const mayLack = this.model.mayLack.names || this.mayHaveEvicted;
    let kept: Truth[] | undefined;
    for (const [name, truth] of this.model.names) {
      if (this.store.contains(name)) continue;
      kept ??= this.kept;
      ok(mayLack && !truth.isPinnedByName && truth.pins === 0 && !kept.includes(truth), `the name ${name} is lost`);
      this.bind(name, undefined);
    }
  }

  /** Checks that a ref is to the expected object, and is dead if that was freed. */
  readonly checkRef: OnRef = (ref, truth) => {
    if (truth.isFreed) {
      const isGone = (error: unknown) => error instanceof FreedError || error instanceof ObjectLostError;
      throws(() => this.store.peek(ref), isGone, `the ref of the freed object ${truth.id} is not dead`);
      return;
    }
    truth.ref ??= `${ref}`;
    equal(`${ref}`, truth.ref, `the ref of object ${truth.id}`);
    ok(this.store.contains(ref), `object ${truth.id} is lost`);
  };

  checkValue(value: Value, truth: Truth): void {
    checkValue(value, truth, this.random, this.checkRef);
  }

  /** Reads objects and all that they contain, one at a time. */
  checkObjects(roots: Iterable<Truth>, seen = new Set<Truth>()): void {
    const pending = [...roots];
    for (const truth of pending) {
      if (truth.isFreed || seen.has(truth)) continue;
      seen.add(truth);
      const isRead = this.attempt(this.isReadable(truth), () => {
        using ref = this.store.parse<Value>(truth.ref!);
        using lease = this.store.lease(ref);
        this.checkValue(lease.value, truth);
        measure(lease.value, truth);
      });
      if (isRead) pending.push(...childrenOf(truth));
    }
  }

  async checkAll(): Promise<void> {
    for (const feature of this.features) await feature.check?.(this);
    this.store.check();
  }
}
