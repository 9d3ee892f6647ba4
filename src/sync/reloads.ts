/** What happens to locks and permits when `bun --hot` replaces the code that has acquired them. */

import { timeouts } from "../base/timeouts.ts";
import { warn } from "../base/warnings.ts";
import type { Reloads, Resource } from "../runtime/modules/reloads.ts";
import { now } from "../runtime/time/clock.ts";

interface Held extends Disposable {
  readonly held: boolean;
  release(): void;
}

export type Executor<P> = (resolve: (permit: P) => void, reject: (error: unknown) => void) => void;

/**
 * Tracks one `acquire` or `tryAcquire` call. A permit that top-level code acquired without `using` would leak, so it is
 * released after a reload. Any other permit may protect running work, so it is revoked only if newer code needs it, and
 * after a grace period. In both cases, the jobs of the old code's loops finish first.
 */
export class Acquisition implements Resource {
  readonly key: string;
  readonly #reloads: Reloads;
  readonly #title: string;
  #isTopLevel: boolean;
  #state: "waiting" | "abandoned" | "ended" = "waiting";
  #permit: Held | undefined;
  /** The promise that `acquire` has returned. */
  #promise: object | undefined;
  /** Which kind of newer code has requested the permits and not got them, if any. */
  #wantedBy: "top level" | "other" | undefined;
  #graceEnd: number | undefined;

  constructor(reloads: Reloads, { id, title }: { readonly id: string; readonly title: string }) {
    this.key = id;
    this.#reloads = reloads;
    this.#title = title;
    this.#isTopLevel = reloads.isLoading;
    reloads.add(this);
  }

  /** Returns the promise that `create` builds from `executor`. It stays pending if a reload abandons the wait. */
  watch<P extends Held>(executor: Executor<P>, create: (executor: Executor<P>) => Promise<P>): Promise<P> {
    const promise = create((resolve, reject) =>
      executor(
        permit => (this.#state === "abandoned" ? permit.release() : resolve(this.onGranted(permit))),
        error => {
          if (this.#state === "waiting") reject(error);
          this.onFailed();
        },
      ),
    );
    this.#promise = promise;
    return promise;
  }

  // Requests the permits that code from before a reload still holds. If both the holder and the caller are top-level
  // code and the caller cannot wait, they are released immediately.
  onRefused(canWait: boolean): void {
    for (const earlier of this.#reloads.outdated(this.key) as Acquisition[]) earlier.want(this.#isTopLevel, canWait);
  }

  /** Not private, because each reload creates a new copy of this class, which must call it on older instances. */
  want(isTopLevel: boolean, canWait: boolean): void {
    this.#wantedBy = isTopLevel ? "top level" : (this.#wantedBy ?? "other");
    if (isTopLevel && this.#isTopLevel && !canWait) this.#giveUp();
  }

  onGranted<P extends Held>(permit: P): P {
    this.#permit = permit;
    if (!this.#isTopLevel) return permit;
    // Detect a `using` declaration with a getter: it reads `Symbol.dispose` immediately.
    const dispose = permit[Symbol.dispose];
    const get = () => {
      this.#isTopLevel = false;
      return dispose;
    };
    return Object.defineProperty(permit, Symbol.dispose, { get, configurable: true });
  }

  onFailed(): void {
    this.#state = "ended";
  }

  isActive(): boolean {
    return this.#permit?.held ?? this.#state === "waiting";
  }

  onOutdated(): void {
    if (this.#reloads.isStopping) return;
    if (this.#isTopLevel) {
      if (!this.#isKept()) this.#giveUp();
    } else if (this.#permit !== undefined) {
      this.#graceEnd ??= now() + timeouts.reloadGraceMs;
      if (this.#wantedBy === undefined || now() < this.#graceEnd || this.#isKept()) return;
      const what = `Code from before the reload still held ${this.#title}, so it was released for the new code.`;
      warn("PLASMID_LOCK_RELOADED", what);
      this.#giveUp();
    }
  }

  // In `globalThis.lock = await Lock.acquire(...)`, the variable holds the old permit until the new one is granted.
  #isKept(): boolean {
    return this.#wantedBy !== "top level" && [this.#permit, this.#promise].some(each => this.#reloads.isKept(each));
  }

  #giveUp(): void {
    this.#state = "abandoned";
    this.#permit?.release();
  }
}
