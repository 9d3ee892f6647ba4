import { type FailureContext, InvalidArgumentError } from "./errors.ts";
import type { OptionNames } from "./option-names.ts";

const LONGEST = 80;

/** A wrong argument as messages show it. Never throws, whatever the argument is. */
export function shown(value: unknown): string {
  try {
    return Bun.inspect(value, { depth: 0 }).replace(/\n\s*/g, " ").slice(0, LONGEST);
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
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new InvalidArgumentError(`${name} is ${shown(value)}`, context, `use an integer ${range}`);
}

/** Whether `value` is a non-negative safe integer. */
export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

const warned = new Set<string>();

/** Warns of something that cannot be an error, such as a wrong use that the first release accepted. Each `subject` warns once. */
export function warnOnce(subject: string, text: () => string): void {
  if (warned.has(subject)) return;
  warned.add(subject);
  process.emitWarning(text(), "PlasmidWarning");
}

/**
 * Warns of a name or a list in the place of options, which the call ignores. A number may be the index that `values.map(encode)` passes.
 * With `names`, it also warns of misspelt options.
 */
export function checkOptions(options: unknown, example: string, names?: OptionNames): void {
  if (options === undefined || options === null || typeof options === "number") return;
  if (isOptions(options)) names?.check(options);
  else warnOfOptions(options, example);
}

export function warnOfOptions(options: unknown, example: string): void {
  warnOnce(example, () => `The options are ${shown(options)}, and are ignored. Give an object, such as ${example}.`);
}

/**
 * As `checkOptions`, for calls that the first release did not have: it refuses anything but an object.
 *
 * @throws InvalidArgumentError
 */
export function checkOnlyOptions(options: unknown, example: string, names?: OptionNames): void {
  if (options === undefined || options === null) return;
  if (isOptions(options)) names?.check(options);
  else throw new InvalidArgumentError(`the options are ${shown(options)}`, {}, `give an object, such as ${example}`);
}

function isOptions(options: NonNullable<unknown>): options is object {
  return typeof options === "object" && !(Symbol.iterator in options);
}

/** Refuses `new` on a class with a private constructor. Only a program without types can try it. */
export function refuseNew(advice: string): never {
  throw new InvalidArgumentError("the constructor is private", {}, advice);
}
