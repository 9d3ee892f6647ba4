import { inspect } from "../runtime/values/values.ts";
import { type FailureContext, InvalidArgumentError } from "./errors.ts";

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

/** @throws InvalidArgumentError if `value` is not a function */
export function checkFunction(value: unknown, name: string, context?: FailureContext): void {
  if (typeof value !== "function")
    throw new InvalidArgumentError(`${name} is ${showValue(value)}`, context, "pass a function");
}

/** @throws InvalidArgumentError if `value` is not a string */
export function checkString(value: unknown, name: string): void {
  if (typeof value !== "string") throw new InvalidArgumentError(`${name} is ${showValue(value)}`, {}, "pass a string");
}

/** Returns `value` if it is an integer of at least 0, or Infinity. @throws InvalidArgumentError otherwise */
export function checkLimit(value: number, name: string): number {
  return value === Infinity ? value : checkInteger(value, name, 0);
}

/** Adds the code of InvalidArgumentError to a TypeError or RangeError. */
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

/**
 * Checks that `options`, if given, is a plain object with only the options in `names`. Call it before changing anything.
 *
 * @param example valid options, for the error message
 * @param names an `OptionNames`
 * @param allowsIndex whether a number is taken for the index that `values.map(encode)` passes
 * @throws InvalidArgumentError
 */
export function checkOptions(
  options: unknown,
  example: string,
  names: { check(options: object): void },
  allowsIndex = false,
): void {
  if (options === undefined || options === null) return;
  if (typeof options === "object" && isOptionsObject(options)) names.check(options);
  else if (!(allowsIndex && isCount(options)))
    throw new InvalidArgumentError(
      `the options are ${showValue(options)}`,
      {},
      `pass a plain object such as ${example}`,
    );
}

/**
 * An instance, such as a Date or a Duration, hides its state from the check of names, and would be ignored. Unlike
 * `isPlainObject`, this accepts inherited defaults, other realms, and an AbortController for `{ signal }`.
 */
function isOptionsObject(options: object): boolean {
  if (options.constructor === Object) return true;
  const type: { name?: unknown } | undefined = Object.getPrototypeOf(options)?.constructor;
  return type === undefined || type?.name === "Object" || options instanceof AbortController;
}

/**
 * Whether a function's third argument shows that `map`, `forEach` or the like has called it. The second is then an index
 * or a key, which must not be taken for options. Without a third, a number stays an error: it may be meant as a timeout.
 */
export function isCallback(third: unknown): boolean {
  return typeof third === "object" && third !== null && "forEach" in third;
}

/**
 * Refuses arguments after the last parameter of a call without options, where a limit or filter would be ignored.
 * The key and the collection that `forEach` passes are allowed.
 *
 * @throws InvalidArgumentError
 */
export function checkNoExtra(call: string, extra: readonly unknown[], advice: string): void {
  if (extra[0] !== undefined && !isCallback(extra[1]))
    throw new InvalidArgumentError(`${call} has no parameter for ${showValue(extra[0])}`, {}, advice);
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  return (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype;
}

/** Throws when untyped code calls a private constructor. */
export function throwPrivateConstructor(advice: string): never {
  throw new InvalidArgumentError("the constructor is private", {}, advice);
}
