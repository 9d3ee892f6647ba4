import { showValue } from "../base/arguments.ts";
import { now } from "../base/clock.ts";
import type { Entry } from "./entry.ts";
import { REFRESH_WARNING_INTERVAL_MS } from "./timeouts.ts";

/** Maximum number of error classes that a thread remembers. */
const MAX_CLASSES = 1024;

/** Per-thread state about failed computations that is not stored in the shared cache. */
export class Failures {
  readonly #cache: string;
  /** By entry name, the prototype of the last error that this thread stored, and when it was stored. */
  readonly #classes = new Map<string, { createdAt: number; prototype: object }>();
  #nextWarningAt = -Infinity;

  constructor(cache: string) {
    this.#cache = cache;
  }

  /** Remembers the class of a stored error. Decoding loses the class unless it is registered with the codec. */
  rememberClass(name: string, createdAt: number, error: unknown): void {
    this.#classes.delete(name);
    if (!Error.isError(error)) return;
    if (this.#classes.size >= MAX_CLASSES) this.#classes.delete(this.#classes.keys().next().value!);
    this.#classes.set(name, { createdAt, prototype: Object.getPrototypeOf(error) as object });
  }

  /** Restores the class of a decoded error, if this thread stored it. */
  restoreClass(name: string, { createdAt, value }: Entry): void {
    const known = this.#classes.get(name);
    if (known?.createdAt === createdAt && Error.isError(value)) Reflect.setPrototypeOf(value, known.prototype);
  }

  /** Warns about a failed refresh. Callers get the stale value, so the error would otherwise go unnoticed. */
  warnOfRefresh(key: string, error: unknown): void {
    if (now() < this.#nextWarningAt) return;
    this.#nextWarningAt = now() + REFRESH_WARNING_INTERVAL_MS;
    const what = `Refreshing ${showValue(key)} in the cache ${showValue(this.#cache)} failed, so callers get the old value`;
    const reason = Error.isError(error) ? Error.prototype.toString.call(error) : showValue(error);
    process.emitWarning(`${what}: ${reason}. stats().total.errors counts all failures.`, "PlasmidWarning");
  }
}
