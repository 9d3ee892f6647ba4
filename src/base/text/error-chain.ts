import { inspect } from "../../runtime/values/values.ts";
import { attempt } from "../attempt.ts";

/** The first this many errors of a chain are shown. */
const MAX_ERRORS = 64;
/** A chain may be this many times as long as one error. In a longer one, each error gets less. */
const MAX_FULL_ERRORS = 8;

/** Cuts out the middle, because a stack ends with its frames, and a crash report with the last output. */
export function truncateMiddle(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  const half = Math.floor(maxLength / 2);
  // Copy the slices, which would otherwise retain the whole string.
  return Buffer.from(`${text.slice(0, half)}…${text.slice(1 - half)}`).toString();
}

/** Formats the stack of an error, and those of its causes and of the errors that it aggregates. `maxLength` is per error. */
export function errorChainText(error: Error, maxLength: number): string {
  const texts = Array.from(chainOf(error, "", "", new Set()).take(MAX_ERRORS + 1));
  if (texts.length > MAX_ERRORS) texts[MAX_ERRORS] = "Further errors are omitted.";
  const share = Math.min(maxLength, (maxLength * MAX_FULL_ERRORS) / texts.length);
  return texts.map(text => truncateMiddle(text, share)).join("\n");
}

function* chainOf(value: unknown, label: string, indent: string, seen: Set<unknown>): Generator<string, void> {
  const text = seen.has(value)
    ? "an error that is shown above"
    : (attempt(() => textOf(value)) ?? "an unreadable value");
  yield `${label}${text}`.replace(/^/gm, indent);
  if (!(value instanceof Error) || seen.has(value)) return;
  seen.add(value);
  // A getter of the application could throw.
  const read = (key: string): unknown => attempt(() => Reflect.get(value, key));
  const errors = read("errors");
  if (Array.isArray(errors))
    for (const [i, each] of errors.entries())
      yield* chainOf(each, `Error ${i + 1} of ${errors.length}: `, `${indent}  `, seen);
  // `error` and `suppressed` belong to a SuppressedError, which `using` throws.
  for (const [key, next] of Object.entries({
    error: "While disposing: ",
    suppressed: "Suppressed: ",
    cause: "Caused by: ",
  })) {
    const inner = read(key);
    if (key === "cause" ? inner !== undefined : inner instanceof Error) yield* chainOf(inner, next, indent, seen);
  }
}

function textOf(value: unknown): string {
  if (!(value instanceof Error)) return typeof value === "string" ? value : inspect(value, { depth: 2 });
  const { name, message, stack } = value;
  const title = message === "" ? name : `${name}: ${message}`;
  // The stack lacks a message that was assigned later.
  return typeof stack !== "string" || stack === "" ? title : stack.includes(message) ? stack : `${title}\n${stack}`;
}
