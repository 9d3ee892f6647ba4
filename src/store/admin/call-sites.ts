import { withStackLimit } from "../../codec/wire/errors.ts";
import { publishSite } from "./site-file.ts";

/** Maximum call sites recorded per Store. The oldest are dropped first. */
const MAX_SITES = 65_536;
const STACK_FRAME = /^\s*at (.*)$/;

/** Records the source line that created each object, and makes it readable by `plasmid serve`. */
export class CallSites {
  readonly #byRef = new Map<string, string>();
  readonly #store: string;

  constructor(store: string) {
    this.#store = store;
  }

  /** Records that the object `ref` was created by the source line that called the function `called`. */
  recordCaller(ref: string, called: (...args: never[]) => unknown): void {
    this.record(ref, callerOf(called));
  }

  record(ref: string, site: string): void {
    if (this.#byRef.size >= MAX_SITES) this.#byRef.delete(this.#byRef.keys().next().value!);
    this.#byRef.set(ref, site);
    publishSite(this.#store, ref, site);
  }

  /** Returns an object's call site, or undefined if another Store created it or the entry was dropped. */
  of(ref: string): string | undefined {
    return this.#byRef.get(ref);
  }
}

/** Returns the source location from which the running function `called` was called. */
export function callerOf(called: (...args: never[]) => unknown): string {
  const trace: { stack?: string } = {};
  withStackLimit(1, () => Error.captureStackTrace(trace, called));
  const line = trace.stack?.split("\n").find(text => STACK_FRAME.test(text));
  return line === undefined ? "unknown" : STACK_FRAME.exec(line)![1]!;
}
