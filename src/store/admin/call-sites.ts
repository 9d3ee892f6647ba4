import { withStackLimit } from "../../codec/classes/intrinsics.ts";
import { publishSite } from "./site-file.ts";

/** The most objects that a Store remembers. The oldest go first. */
const REMEMBERED = 65_536;
const SHOWN_FRAME = /^\s*at (.*)$/;

/** Remembers which line of the program made each object, by `put` or `allocate`, and publishes it for the server. */
export class CallSites {
  readonly #byRef = new Map<string, string>();
  readonly #store: string;

  constructor(store: string) {
    this.#store = store;
  }

  /** Remembers the caller of `called` as the maker of an object. `ref` is the ref's text. */
  made(ref: string, called: (...args: never[]) => unknown): void {
    this.madeAt(ref, callerOf(called));
  }

  /** Remembers the line that made an object. */
  madeAt(ref: string, site: string): void {
    if (this.#byRef.size >= REMEMBERED) this.#byRef.delete(this.#byRef.keys().next().value!);
    this.#byRef.set(ref, site);
    publishSite(this.#store, ref, site);
  }

  /** The line that made an object; undefined if another Store did, or too long ago. */
  of(ref: string): string | undefined {
    return this.#byRef.get(ref);
  }
}

/** The line of the program that called the running function `called`. */
export function callerOf(called: (...args: never[]) => unknown): string {
  const trace: { stack?: string } = {};
  withStackLimit(1, () => Error.captureStackTrace(trace, called));
  const line = trace.stack?.split("\n").find(text => SHOWN_FRAME.test(text));
  return line === undefined ? "unknown" : SHOWN_FRAME.exec(line)![1]!;
}
