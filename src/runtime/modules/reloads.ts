/**
 * Notices the reloads of `bun --hot`, which has no hook for them, and ends what the previous code has left running. A
 * reload empties `require.cache`, even if the new code throws or no longer imports this package. Only loaded
 * under `--hot`. Canary: spec/runtime/hot-reload.spec.ts.
 */

import { mainFile } from "../process/process.ts";
import { inNextTurn, startInterval, type Timeout } from "../time/clock.ts";
import { randomUuid } from "../values/random.ts";

const { Module } = process.getBuiltinModule("node:module");
// bun-ignore TS100096: a compiled program does not run under `--hot`, so it never loads this module.
const { cache } = Module.createRequire(mainFile());

const POLL_MS = 50;

/** Something that must not outlive the code that created it. */
export interface Resource {
  /** Identifies what it uses, such as a channel or a lock. */
  readonly key?: string | undefined;
  /** Once this returns false, the resource is no longer tracked. */
  isActive(): boolean;
  /** Called at each check after a reload. */
  onOutdated(): void;
}

/** The state that all loads of the application share. */
export class Reloads {
  readonly #marker = `plasmid:load-${randomUuid()}`;
  readonly #current = new Set<Resource>();
  readonly #outdated = new Set<Resource>();
  /** For each key, the newest copy of the package that has started a loop. */
  readonly #newest = new Map<string, number>();
  #stoppingCount = 0;
  /** Runs while resources are tracked. Not unref'd, because an idle process under `--hot` fires only ref'd timers. */
  #poll: Timeout | undefined;

  /** Whether the top-level code of the application is still running. */
  get isLoading(): boolean {
    return !isCached(mainFile());
  }

  /** Whether an outdated loop is still finishing its jobs. */
  get isStopping(): boolean {
    return this.#stoppingCount > 0;
  }

  /** The resources of earlier loads that have this key. */
  outdated(key: string): Resource[] {
    this.noticeReload();
    return [...this.#outdated].filter(resource => resource.key === key);
  }

  add(resource: Resource): void {
    this.noticeReload();
    this.#current.add(resource);
    this.#poll ??= startInterval(() => this.check(), POLL_MS);
  }

  /**
   * Calls `stop` after the next reload, unless a global variable holds `handle`. `stop` must not capture the handle, so
   * that it can be collected. It returns a promise if the loop has jobs to finish.
   */
  addLoop<T extends object>(handle: T, stop: (handle: T) => Promise<unknown> | undefined, key?: string): T {
    this.add(this.#loopOf(new WeakRef(handle), stop, key));
    // The application may assign the handle to a global variable that has held an outdated one.
    queueMicrotask(() => this.check());
    return handle;
  }

  /**
   * Old code can start a loop after the reload, because it was waiting or because it restarts its loop. Its
   * `COPY_NUMBER` identifies it. Returns false if a newer copy has started a loop with this key.
   */
  admit(key: string, copy: number): boolean {
    const newest = this.#newest.get(key) ?? 0;
    if (copy <= newest) return copy === newest;
    this.#newest.set(key, copy);
    for (const loop of this.#current) if (loop.key === key && this.#current.delete(loop)) this.#outdated.add(loop);
    return true;
  }

  /** Whether `handle` is the value of a global variable, or of a property of a plain object in one. */
  isKept(handle: object | undefined): boolean {
    const values = valuesOf(globalThis, [...Object.keys(globalThis), ...Object.getOwnPropertySymbols(globalThis)]);
    const holds = (value: unknown) => isPlain(value) && valuesOf(value, Object.keys(value)).includes(handle);
    return handle !== undefined && (values.includes(handle) || values.some(holds));
  }

  /** Ends the resources of earlier loads. Loops go first, because their jobs may depend on the others. */
  check(): void {
    this.noticeReload();
    for (const resources of [this.#current, this.#outdated])
      for (const resource of resources) if (!resource.isActive()) resources.delete(resource);
    const { loops = [], others = [] } = Object.groupBy(this.#outdated, each => ("isLoop" in each ? "loops" : "others"));
    for (const resource of [...loops, ...others]) resource.onOutdated();
    if (this.#current.size + this.#outdated.size > 0) return;
    this.#poll?.cancel();
    this.#poll = undefined;
  }

  /** Returns whether there has been a reload since the last call. */
  noticeReload(): boolean {
    if (isCached(this.#marker)) return false;
    // bun-ignore TS100092
    cache[this.#marker] = new Module(this.#marker);
    for (const resource of this.#current) this.#outdated.add(resource);
    this.#current.clear();
    return true;
  }

  #loopOf<T extends object>(
    weak: WeakRef<T>,
    stop: (handle: T) => Promise<unknown> | undefined,
    key: string | undefined,
  ): Resource & { isLoop: true } {
    let isStopped = false;
    const onStopped = () => {
      this.#stoppingCount--;
      // The code that awaits the loop runs first, and may release what it holds.
      inNextTurn(() => this.check());
    };
    const onOutdated = () => {
      const handle = weak.deref();
      if (handle === undefined || this.isKept(handle)) return;
      isStopped = true;
      if (stop(handle)?.then(onStopped, onStopped) !== undefined) this.#stoppingCount++;
    };
    return { isLoop: true, key, isActive: () => !isStopped && weak.deref() !== undefined, onOutdated };
  }
}

function isCached(path: string): boolean {
  // bun-ignore TS100093
  return path in cache;
}

function isPlain(value: unknown): value is object {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

// Calls no getters.
function valuesOf(object: object, keys: readonly PropertyKey[]): unknown[] {
  return keys.map(key => Object.getOwnPropertyDescriptor(object, key)?.value);
}
