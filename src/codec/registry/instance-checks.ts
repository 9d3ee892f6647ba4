// Decides whether an instance works if it is restored from its properties. What takes time is done once for each class.

import { isProxy } from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import type { Callable } from "../classes/callable.ts";
import { engineClassName } from "../classes/engine-classes.ts";
import { nameOf } from "../classes/names.ts";
import { nativeAncestor, rebuildAdvice } from "../classes/unsupported-reasons.ts";
import { hasAccessors } from "../types/property.ts";
import { constructedProxyReason, disposalReason, type Sentinel, sentinelReason, sentinelsOf } from "./outside-state.ts";
import { hiddenStateReason, instanceStateReason } from "./private-state.ts";

/** What the first instance of a class has shown. */
interface Findings {
  /** Why all instances are refused. */
  readonly refusal: string | null;
  /** Whether instances need no other check, like errors and the runtime's own classes. */
  readonly isExempt: boolean;
  /** Why instances are refused unless the class is registered. */
  readonly disposal: string | null;
  /** Whether it was refused for its own properties, so that those of each instance are checked. */
  readonly checksEach: boolean;
  /** Undefined until an instance is written under an automatic name. */
  sentinels?: readonly Sentinel[];
}

const findings = new WeakMap<Callable, Findings>();

/** Explains why the copy of an instance of `type` would not work. Returns null if no reason is known. */
export function copyReason(value: object, type: Callable, isRegistered: boolean, code: boolean): string | null {
  const found = findings.get(type) ?? examine(value, type);
  if (found.refusal !== null || found.isExempt) return found.refusal;
  const reason =
    (isProxy(value) ? constructedProxyReason(value, type) : null) ??
    (found.checksEach ? propertiesReason(value, code) : null);
  // The remaining signs prove nothing, so `register` overrules them.
  if (reason !== null || isRegistered) return reason;
  // With `code`, a sentinel is a captured variable, which keeps its identity.
  if (found.disposal !== null || code) return found.disposal;
  found.sentinels ??= attempt(() => sentinelsOf(type)) ?? [];
  return found.sentinels.length === 0 ? null : sentinelReason(value, found.sentinels);
}

function examine(value: object, type: Callable): Findings {
  const isKnown = engineClassName(type) !== undefined || nameOf(type)?.name.startsWith("plasmid.") === true;
  const found = {
    refusal: isKnown ? null : (attempt(() => hiddenStateReason(value, type)) ?? null),
    isExempt: isKnown || value instanceof Error,
    disposal: attempt(() => disposalReason(value)) ?? null,
    checksEach: propertiesReason(value, false) !== null,
  };
  findings.set(type, found);
  return found;
}

function propertiesReason(value: object, code: boolean): string | null {
  // State libraries track an instance with getters.
  const hasGetters = !code && nativeAncestor(value) === null && attempt(() => hasAccessors(value));
  if (hasGetters) return `its own getters would keep their current values in a copy; ${rebuildAdvice(value)}`;
  return attempt(() => instanceStateReason(value)) ?? null;
}
