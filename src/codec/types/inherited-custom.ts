// Refuses an instance of a subclass that an inherited serializer or reducer would rebuild as another class of its family.
// Only a trial shows that, because a builder may select the subclass by the data, or ignore the class that it is given.

import { attempt } from "../../base/attempt.ts";
import type { Callable } from "../classes/callable.ts";
import { isClassLike } from "../classes/intrinsics.ts";
import { type Entry, REDUCE } from "../classes/serializers.ts";
import { constructorOf, ownConstructor, UnsupportedValue } from "../classes/unsupported-reasons.ts";
import type { EncodeContext } from "../context.ts";
import { isBuiltinPrototype } from "./error.ts";

interface Trial {
  /** The function that rebuilds instances, and the class that it is given. Registrations change both. */
  readonly build: unknown;
  readonly given: unknown;
  readonly isLost: boolean;
}

/** By subclass. */
const trials = new WeakMap<Callable, Trial>();
let isInTrial = false;

/** `given` is the class that the message names. @throws UnsupportedValue */
export function checkInheritedSerializer(
  value: object,
  own: Callable,
  custom: Entry,
  given: Callable,
  encoder: EncodeContext,
): void {
  if (!losesClass(value, own, custom.type, custom.serializer, given, encoder)) return;
  const name = own.name || "value.constructor";
  throw new UnsupportedValue(
    `the serializer of its base class ${custom.type.name} would not restore its class; call registerSerializer(${name}, …) on both sides, or register() ${name} and use the second argument of deserialize(data, type)`,
  );
}

/** `build` and `args` are the result of the reducer. @throws UnsupportedValue */
export function checkInheritedReducer(value: object, build: Callable, args: unknown[], encoder: EncodeContext): void {
  if (build.prototype === Object.getPrototypeOf(value) || Object.hasOwn(value, REDUCE)) return;
  let owner = Object.getPrototypeOf(value) as object | null;
  while (owner !== null && !Object.hasOwn(owner, REDUCE)) owner = Object.getPrototypeOf(owner);
  const own = owner === null || owner === Object.getPrototypeOf(value) ? undefined : constructorOf(value);
  if (own === undefined || isBuiltinError(value)) return;
  const base = ownConstructor(owner!) ?? { [Symbol.hasInstance]: Object.prototype.isPrototypeOf.bind(owner) };
  const given = args.includes(own) ? own : undefined;
  // Spare a trial that constructs a base class, which may open a resource.
  const buildsBase = given === undefined && isClassLike(build) && value instanceof build;
  if (!buildsBase && !losesClass(value, own, base, build, given, encoder)) return;
  throw new UnsupportedValue(
    `the reducer that it inherits would not restore its class; return [this.constructor, args] there, with args that cover the fields of the subclass, or give ${own.name || "its class"} its own method Symbol.for("plasmid.reduce")`,
  );
}

/** A thrown error that can't be encoded becomes one of these, and must still reach its caller. */
function isBuiltinError(value: object): boolean {
  return value instanceof Error && isBuiltinPrototype(Object.getPrototypeOf(value));
}

function losesClass(
  value: object,
  own: Callable,
  base: object,
  build: unknown,
  given: Callable | undefined,
  encoder: EncodeContext,
): boolean {
  if (isInTrial) return false;
  const known = trials.get(own);
  if (known?.build === build && known!.given === given) return known!.isLost;
  if (isBuiltinError(value)) return false;
  isInTrial = true;
  try {
    const decode = encoder.roundTrip(value);
    // The encoder is about to refuse a part of the value, with its path.
    if (decode === null) return false;
    const copy = attempt(decode);
    // If only readers can run the builder, it must at least be given the class.
    const isLost = copy === undefined ? given !== own : copy instanceof (base as Callable) && !(copy instanceof own);
    trials.set(own, { build, given, isLost });
    return isLost;
  } finally {
    isInTrial = false;
  }
}
