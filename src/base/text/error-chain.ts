import { inspect } from "../../runtime/values/values.ts";
import { attempt } from "../attempt.ts";

/** The first this many errors of a chain are shown. */
const MAX_ERRORS = 64;
/** A chain may be this many times as long as one error. In a longer one, each error gets less. */
const MAX_FULL_ERRORS = 8;
/** Leaves room for the stack beside a large property, such as an HTTP client's request. */
const MAX_PROPERTIES_LENGTH = 600;

/** The labels of the errors that an error leads to. `error` and `suppressed` belong to a SuppressedError of `using`. */
const LINKS = { error: "While disposing: ", suppressed: "Suppressed: ", cause: "Caused by: " };

/** Cuts out the middle, because a stack ends with its frames, and a crash report with the last output. */
export function truncateMiddle(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  const half = Math.floor(maxLength / 2);
  // Copy the slices, which would otherwise retain the whole string.
  return Buffer.from(`${text.slice(0, half)}…${text.slice(1 - half)}`).toString();
}

/** Formats the stack and properties of an error, and those of its causes and of the errors that it aggregates. `maxLength` is per error. */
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
  const errors = read(value, "errors");
  if (Array.isArray(errors))
    for (const [i, each] of errors.entries())
      yield* chainOf(each, `Error ${i + 1} of ${errors.length}: `, `${indent}  `, seen);
  for (const [key, next] of Object.entries(LINKS))
    if (isLink(key, read(value, key))) yield* chainOf(read(value, key), next, indent, seen);
}

/** A getter of the application could throw. */
function read(error: Error, key: string): unknown {
  return attempt(() => Reflect.get(error, key));
}

/** Whether the chain shows a property as an error of its own. */
function isLink(key: string, value: unknown): boolean {
  if (key === "errors") return Array.isArray(value);
  return key === "cause" ? value !== undefined : Object.hasOwn(LINKS, key) && value instanceof Error;
}

/** Formats each property on a line. The code comes first, and need not be enumerable. */
function propertiesOf(error: Error): string {
  const keys = new Set(["code", ...Object.keys(error)]).difference(new Set(["name", "message", "stack"]));
  const lines = [...keys].flatMap(key => {
    const value = read(error, key);
    return value === undefined || isLink(key, value)
      ? []
      : `\n  ${key}: ${inspect(value, { depth: 1, compact: true })}`;
  });
  return truncateMiddle(lines.join(""), MAX_PROPERTIES_LENGTH);
}

function textOf(value: unknown): string {
  if (!(value instanceof Error)) return typeof value === "string" ? value : inspect(value, { depth: 2 });
  const { name, message, stack } = value;
  const title = message === "" ? name : `${name}: ${message}`;
  // The stack lacks a message that was assigned later.
  const text =
    typeof stack !== "string" || stack === "" ? title : stack.includes(message) ? stack : `${title}\n${stack}`;
  return text + (attempt(() => propertiesOf(value)) ?? "");
}
