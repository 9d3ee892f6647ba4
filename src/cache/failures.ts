import { shown } from "../base/arguments.ts";
import { now } from "../base/clock.ts";
import type { Entry } from "./entry.ts";
import { REFRESH_WARNING_INTERVAL_MS } from "./timeouts.ts";

/** Errors whose classes a thread remembers. */
const MAX_CLASSES = 1024;

/** What a thread knows about the failures of its own functions, beyond the errors in the cache. */
export class Failures {
  readonly #cache: string;
  /** By the name of the entry. */
  readonly #classes = new Map<string, { madeAt: number; prototype: object }>();
  #nextWarningAt = -Infinity;

  constructor(cache: string) {
    this.#cache = cache;
  }

  /** Remembers the class of a stored error. Unless it is registered, the entry has only the nearest built-in class. */
  rememberClass(name: string, madeAt: number, error: unknown): void {
    this.#classes.delete(name);
    if (!Error.isError(error)) return;
    if (this.#classes.size >= MAX_CLASSES) this.#classes.delete(this.#classes.keys().next().value!);
    this.#classes.set(name, { madeAt, prototype: Object.getPrototypeOf(error) as object });
  }

  /** Gives the error of an entry its class back, if this thread has stored it. */
  restoreClass(name: string, { madeAt, value }: Entry): void {
    const known = this.#classes.get(name);
    if (known?.madeAt === madeAt && Error.isError(value)) Reflect.setPrototypeOf(value, known.prototype);
  }

  /** The callers of a refresh get the old value, so nobody else sees its error. */
  warnOfRefresh(key: string, error: unknown): void {
    if (now() < this.#nextWarningAt) return;
    this.#nextWarningAt = now() + REFRESH_WARNING_INTERVAL_MS;
    const what = `Refreshing ${shown(key)} in the cache ${shown(this.#cache)} failed, so callers get the old value`;
    const reason = Error.isError(error) ? Error.prototype.toString.call(error) : shown(error);
    process.emitWarning(`${what}: ${reason}. stats().total.errors counts all failures.`, "PlasmidWarning");
  }
}
