import { CODEC } from "./codec.ts";
import type { Probe } from "./probe.ts";
import { STORE } from "./store.ts";

/** All probes. */
export const PROBES: Readonly<Record<string, Probe>> = { ...STORE, ...CODEC };

/** Probes that start quickly and do little, for tests that repeat them often. */
export const CHEAP: readonly string[] = ["peek", "get", "put", "encode:small-object"];
