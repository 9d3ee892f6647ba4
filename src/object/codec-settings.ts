import type { ResolveOptions } from "../codec/classes/resolver.ts";

/** What a store accepts: plain values; values that include functions and classes; or only `EncodedValue`s. */
export type CodecMode = "values" | "code" | "messages";

export interface CodecSettings {
  readonly mode: CodecMode;
  /** The default of the option `identity`. */
  readonly identity: boolean;
  readonly classes?: ClassOptions;
}

/** The options of a store that say how the names of classes are resolved. */
export type ClassOptions = Pick<ResolveOptions, "resolve" | "imports" | "unknown">;

/**
 * User code (getters, reducers) may run during encoding or decoding, and may call the store again. A call that finds
 * `busy` set must go through `reentrant`.
 */
export interface ExchangeGuard {
  /** True while a value is being encoded into, or decoded from, the exchange buffer. */
  busy: boolean;
  /** Runs `work` while an outer call is using the exchange buffer, and restores its contents afterwards. */
  reentrant<T>(work: () => T): T;
}
