// Decides whether an instance works if it is restored from its properties. The answer depends on no other instance.

import { isProxy } from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import type { Callable } from "../classes/callable.ts";
import { engineClassName } from "../classes/engine-classes.ts";
import { nameOf } from "../classes/names.ts";
import { nativeAncestor, rebuildAdvice } from "../classes/unsupported-reasons.ts";
import { hasAccessors } from "../types/property.ts";
import { disposalReason, sentinelReason } from "./outside-state.ts";
import {
  constructedProxyReason,
  hasLookingGetters,
  heldProxyReason,
  hiddenStateReason,
  weakStateReason,
} from "./private-state.ts";
import type { Sentinel } from "./sentinels.ts";

/** What holds for all instances of a class. */
interface Findings {
  /** Why all instances are refused. */
  readonly refusal: string | null;
  /** Whether instances need no other check, like errors and the runtime's own classes. */
  readonly isExempt: boolean;
  /** Whether an instance without properties has its state elsewhere. */
  readonly looksUp: boolean;
  /** Undefined until an instance is written under an automatic name. */
  sentinels?: readonly Sentinel[];
}

const findings = new WeakMap<Callable, Findings>();

/** Explains why the copy of an instance of `type` would not work. Returns null if no reason is known. */
export function copyReason(value: object, type: Callable, isRegistered: boolean, code: boolean): string | null {
  const found = findings.get(type) ?? examine(value, type);
  if (found.refusal !== null || found.isExempt) return found.refusal;
  if (found.looksUp && Object.keys(value).length === 0) return weakStateReason(value);
  const reason = isProxy(value) ? constructedProxyReason(value, type) : propertiesReason(value, code);
  // The remaining signs prove nothing, so `register` overrules them.
  if (reason !== null || isRegistered) return reason;
  const disposal = disposalReason(value);
  // With `code`, a sentinel is a captured variable, which keeps its identity.
  if (disposal !== null || code) return disposal;
  found.sentinels ??=
    attempt(() => (require("./sentinels.ts") as typeof import("./sentinels.ts")).sentinelsOf(type)) ?? [];
  return found.sentinels.length === 0 ? null : sentinelReason(value, found.sentinels);
}

function examine(value: object, type: Callable): Findings {
  const isKnown = engineClassName(type) !== undefined || nameOf(type)?.name.startsWith("plasmid.") === true;
  const found = {
    refusal: isKnown ? null : (attempt(() => hiddenStateReason(value, type)) ?? null),
    isExempt: isKnown || value instanceof Error,
    looksUp: attempt(() => hasLookingGetters(value)) === true,
  };
  findings.set(type, found);
  return found;
}

function propertiesReason(value: object, code: boolean): string | null {
  // State libraries track an instance with getters.
  if (code || nativeAncestor(value) !== null || !hasAccessors(value)) return heldProxyReason(value);
  return `its own getters would keep their current values in a copy; ${rebuildAdvice(value)}`;
}
