import type { Judgement } from "../compare/verdict.ts";
import type { Environment } from "./recording.ts";

/** A comparison of this checkout with a revision. */
export interface SavedComparison extends Environment {
  base: string;
  /** The core to which the workers were pinned, or null. */
  core: number | null;
  judgements: Judgement[];
  /** The error message of each probe that failed in either checkout. */
  failed: Record<string, string>;
  /** Whether it was interrupted before all measurements had run. */
  brokenOff?: boolean;
}

/** The file of the last comparison. */
export const COMPARISON = "compare.json";
