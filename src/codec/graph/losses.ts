import { warnOnce } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import { knownNameOf } from "../automatic/names.ts";
import type { Callable } from "../classes/callable.ts";
import { engineClassName } from "../classes/engine-classes.ts";
import { nameOf } from "../classes/names.ts";
import { customOf, REDUCE, VIEW_FIELDS } from "../classes/serializers.ts";
import { constructorOf, conversionAdvice, rebuildAdvice } from "../classes/unsupported-reasons.ts";
import type { EncodeContext } from "../context.ts";
import { baseTypeOf } from "../registry/by-prototype.ts";
import { lostAccessors, omittedKeys, sentClassOf } from "../registry/extras.ts";
import { lostMethodReason } from "../registry/hints.ts";
import { outsideStateReason } from "../registry/outside-state.ts";
import { uncopiedStateReason } from "../registry/private-state.ts";
import { checkedPrototypes } from "../registry/select.ts";
import { isPlainError } from "../types/error.ts";
import { instance } from "../types/instance.ts";
import { hasAccessors } from "../types/property.ts";
import { describe, pathOfFirst } from "./unsupported-value.ts";

/**
 * Warns once about each of the encoder's suspects that won't work in the reader. Earlier releases accepted such values,
 * and a program may never use the lost part. `rootPath` is how the caller names `root`.
 */
export function warnOfLosses(encoder: EncodeContext, root: unknown, rootPath: string): void {
  for (const suspect of [...encoder.suspects.values()]) {
    const prototype = Object.getPrototypeOf(suspect) as object | null;
    if (prototype !== null) checkedPrototypes.add(prototype);
    const reason = lossOf(suspect, encoder);
    if (reason === null) continue;
    // A getter or serializer may return a new object each time.
    const isAlike = (other: object) => Object.getPrototypeOf(other) === prototype && lossOf(other, encoder) === reason;
    warnOfLoss(suspect, reason, () => `${rootPath}${pathOfFirst(encoder, root, isAlike).slice(1)}: `);
  }
  encoder.suspects.clear();
}

/** Warns once for each kind of object. */
export function warnOfLoss(value: object, reason: string, prefix = () => ""): void {
  const text = `${describe(value)} is not fully preserved: ${reason}`;
  const subject = `${numberOfClass(value)} ${attempt(() => hiddenCodeOf(value)) || text}`;
  warnOnce(subject, () => prefix() + text, "PLASMID_LOSSY_VALUE");
}

const classNumbers = new WeakMap<Callable, number>();
let classCount = 0;

/** Distinguishes named classes with the same `name`. Others get 0, since each message may have its own. */
function numberOfClass(value: object): number {
  const type = constructorOf(value);
  return type === undefined || (nameOf(type) ?? knownNameOf(type)) === undefined
    ? 0
    : getOrInsertComputed(classNumbers, type, () => ++classCount);
}

/** Identifies a kind of object without a class by the source of its getters and non-enumerable methods. */
function hiddenCodeOf(value: object): string {
  // In V8, all errors have the same getter for their stack.
  if (Array.isArray(value) || ArrayBuffer.isView(value) || value instanceof Error) return "";
  const members = Object.values(Object.getOwnPropertyDescriptors(value));
  const code = members.map(
    ({ get, value, enumerable }) => get ?? (!enumerable && typeof value === "function" ? value : ""),
  );
  return [...new Set(code.map(String))].join("");
}

/** Explains what an encodable object loses, and how to avoid that. Returns null if it is preserved. */
export function lossOf(value: object, encoder: EncodeContext): string | null {
  return attempt(() => (customOf(value) === null ? lostMembers(value, encoder) : lostSubclass(value))) ?? null;
}

function lostSubclass(value: object): string | null {
  const custom = customOf(value)!;
  const prototype = Object.getPrototypeOf(value) as object;
  const own = constructorOf(value);
  if (own === undefined || VIEW_FIELDS in value) return null;
  if (custom === REDUCE) {
    if (Object.hasOwn(value, REDUCE) || Object.hasOwn(prototype, REDUCE)) return null;
    const [build, args] = (value as Record<typeof REDUCE, () => [Callable, unknown[]]>)[REDUCE]();
    if ([build, ...args].includes(own)) return null;
    if (nameOf(build)?.module?.startsWith("plasmid-store")) return null;
    return "the reducer of its base class rebuilds it without knowing its class; register() its class, and give that its own reducer";
  }
  const receivesClass = nameOf(own) !== undefined && custom.serializer.deserialize.length > 1;
  if (prototype === custom.type.prototype || receivesClass) return null;
  return `the serializer of its base class ${custom.type.name} rebuilds it without knowing its class; call registerSerializer(${own.name || "value.constructor"}, …) on both sides`;
}

function lostMembers(value: object, encoder: EncodeContext): string | null {
  if (isPlainError(value, encoder) || encoder.repairs?.copies.has(value))
    return encoder.hintsClasses ? lostMethodReason(value) : null;
  const type = sentClassOf(value, encoder);
  if (type !== undefined) {
    // The classes of the runtime and this package's errors are known to work.
    if (engineClassName(type) !== undefined || nameOf(type)?.name.startsWith("plasmid.")) return null;
    const reason = uncopiedStateReason(value, type);
    if (reason !== null) return reason;
    if (!encoder.code && baseTypeOf(value) === (instance as unknown) && hasAccessors(value))
      return `its own getters are stored as their current values; ${rebuildAdvice(value)}`;
  }
  const [accessor] = lostAccessors(value, encoder);
  if (accessor !== undefined)
    return `its accessor ${String(accessor)} is stored as its current value, because it uses variables that can't be sent; keep that state in properties of \`this\`, or store a copy: { ...value }`;
  const lost = omittedKeys(value, encoder).filter(key => isMissed(value, key, type !== undefined));
  if (lost.length === 0) return type === undefined ? null : outsideStateReason(value, type);
  const advice = type === undefined ? `${conversionAdvice(value)}store a copy of its data` : rebuildAdvice(value);
  return `its non-enumerable ${String(lost.includes("toJSON") ? "toJSON" : lost[0])} is left out; ${advice}`;
}

/** Whether a reader may need an omitted property. In plain data and errors, all but methods are bookkeeping. */
function isMissed(value: object, key: string | symbol, hasClass: boolean): boolean {
  if (key === "toJSON") return !ArrayBuffer.isView(value);
  if (value instanceof Error) return false;
  if (typeof Object.getOwnPropertyDescriptor(value, key)?.value !== "function") return hasClass;
  // Skip bound copies of a class's methods, and the guards with which a cache shadows those of a Map or Date.
  return key === "toString" || key === "valueOf" || !(key in (Object.getPrototypeOf(value) ?? {}));
}
