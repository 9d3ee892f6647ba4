import type { decode, encode } from "../../src/codec/index.ts";
import type { Store } from "../../src/index.ts";
import type { Batch } from "../run/slice.ts";

/** A checkout to measure, with modules loaded from its own sources. */
export interface Tree {
  readonly Store: typeof Store;
  readonly encode: typeof encode;
  readonly decode: typeof decode;
  /** The directory in which probes create their stores. `bun perf` removes it afterwards. */
  readonly directory: string;
}

/** A short operation that can be repeated in any checkout, so that two checkouts can be compared. */
export interface Probe {
  readonly about: string;
  /** How many bytes one repetition processes, for computing throughput. */
  readonly bytes?: number;
  start(tree: Tree): Started | Promise<Started>;
}

export interface Started {
  batch: Batch;
  /** Restores the initial state after a batch. It is not timed. */
  reset?(): void;
  /** Releases everything that the probe created. */
  end(): void;
}
