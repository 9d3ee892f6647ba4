import { inspect } from "../runtime/values/values.ts";
import { type FailureContext, InvalidArgumentError } from "./errors.ts";
import type { OptionNames } from "./option-names.ts";

const MAX_SHOWN_LENGTH = 80;

/** Formats an invalid argument for an error message. Never throws. */
export function showValue(value: unknown): string {
  try {
    return inspect(value, { depth: 0 }).replace(/\n\s*/g, " ").slice(0, MAX_SHOWN_LENGTH);
  } catch {
    return `a value of type ${typeof value}`;
  }
}

/**
 * Returns `value` if it is an integer from `min` to `max`, inclusive.
 *
 * @throws InvalidArgumentError otherwise
 */
export function checkInteger(
  value: number,
  name: string,
  min: number,
  max = Infinity,
  context?: FailureContext,
): number {
  if (isIntegerIn(value, min, max)) return value;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new InvalidArgumentError(`${name} is ${showValue(value)}`, context, `use an integer ${range}`);
}

/** @throws InvalidArgumentError if `value` is not one of `choices` */
export function checkChoice(value: unknown, name: string, choices: readonly string[], context?: FailureContext): void {
  if (choices.includes(value as string)) return;
  throw new InvalidArgumentError(`${name} is ${showValue(value)}`, context, `use "${choices.join('" or "')}"`);
}

/** Adds the code of InvalidArgumentError to a TypeError or RangeError, whose class released callers may test. */
export function asInvalid(error: Error): Error {
  return Object.assign(error, { code: "ERR_PLASMID_INVALID" });
}

/** Returns the TypeError for an argument that is not `expected`, such as "a function". */
export function wrongType(name: string, value: unknown, expected: string): Error {
  return asInvalid(new TypeError(`${name} is ${showValue(value)}. Pass ${expected}.`));
}

/** Whether `value` is an integer from `min` to `max`, inclusive. */
export function isIntegerIn(value: number, min: number, max = Infinity): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}

/** Whether `value` is a non-negative safe integer. */
export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Bounds `warned`, because some subjects contain a name that the program chose. */
const MAX_SUBJECTS = 4096;

const warned = new Set<string>();

/** Emits a warning once per `subject`, which is also its default text. Used for bad arguments that earlier releases accepted and so must not throw. */
export function warnOnce(subject: string, text = () => subject, code?: string): void {
  if (warned.has(subject) || warned.size >= MAX_SUBJECTS) return;
  warned.add(subject);
  process.emitWarning(text(), "PlasmidWarning", code);
}

/** Warns once that a store or channel that already existed has not adopted some options. `unmet` lists them. */
export function warnNotAdopted(what: string, unmet: string): void {
  const text =
    `${what} already exists, and cannot adopt all options: ${unmet}. ` +
    "State the same options in every process that may be the first to open it.";
  warnOnce(text, () => text, "PLASMID_NOT_ADOPTED");
}

/**
 * Warns if a string or array was passed instead of an options object. Numbers are allowed, because `values.map(encode)`
 * passes the index. Also warns about options that are not in `names`.
 */
export function checkOptions(options: unknown, example: string, names: OptionNames): void {
  if (options === undefined || options === null || typeof options === "number") return;
  if (isOptions(options)) names.check(options);
  else warnIgnoredOptions(options, example);
}

export function warnIgnoredOptions(options: unknown, example: string): void {
  warnOnce(example, () => `The options are ${showValue(options)}, and are ignored. Pass an object such as ${example}.`);
}

/**
 * Strict version of `checkOptions`, for APIs added after the first release: rejects anything but an object.
 *
 * @throws InvalidArgumentError
 */
export function checkOptionsStrict(options: unknown, example: string, names: OptionNames): void {
  if (options === undefined || options === null) return;
  if (isOptions(options)) names.check(options);
  else throw new InvalidArgumentError(`the options are ${showValue(options)}`, {}, `pass an object such as ${example}`);
}

export function isOptions(options: unknown): options is object {
  return typeof options === "object" && options !== null && !(Symbol.iterator in options);
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  return (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype;
}

/** Throws when untyped code calls a private constructor. */
export function throwPrivateConstructor(advice: string): never {
  throw new InvalidArgumentError("the constructor is private", {}, advice);
}
