import { isThrowSite } from "../../runtime/values/throw-site.ts";
import { inspect } from "../../runtime/values/values.ts";
import { attempt } from "../attempt.ts";

/** The first this many errors of a chain are shown. */
const MAX_ERRORS = 64;

/** The labels of the errors that an error leads to. `error` and `suppressed` belong to a SuppressedError of `using`. */
const LINKS = { error: "While disposing: ", suppressed: "Suppressed: ", cause: "Caused by: " };

/** Cuts out the middle, because a stack ends with its frames, and a crash report with the last output. */
export function truncateMiddle(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  const half = Math.floor(maxLength / 2);
  // Copy the slices, which would otherwise retain the whole string.
  return Buffer.from(`${text.slice(0, half)}…${text.slice(1 - half)}`).toString();
}

/** Formats the stack and properties of an error, and those of its causes and of the errors that it aggregates. */
export function errorChainText(error: Error, maxLength: number): string {
  const errors = Array.from(chainOf(error, "", "", new Set()).take(MAX_ERRORS + 1));
  if (errors.length > MAX_ERRORS) errors[MAX_ERRORS] = ["Further errors are omitted."];
  const texts = errors.flat();
  // The longest texts share what the others leave.
  let [left, count] = [maxLength - texts.length + 1, texts.length];
  for (const length of texts.map(text => text.length).sort((a, b) => a - b)) {
    if (length * count > left) break;
    left -= length;
    count--;
  }
  const share = count === 0 ? maxLength : Math.floor(left / count);
  return texts.map(text => truncateMiddle(text, share)).join("\n");
}

function* chainOf(value: unknown, label: string, indent: string, seen: Set<unknown>): Generator<string[], void> {
  const text = seen.has(value)
    ? "an error that is shown above"
    : (attempt(() => textOf(value)) ?? "an unreadable value");
  const properties = value instanceof Error && !seen.has(value) && attempt(() => propertiesOf(value));
  yield [`${label}${text}`, ...(properties ? [properties] : [])].map(each => each.replace(/^/gm, indent));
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
  // In Bun, these stay hidden when a parser overwrites them.
  const position = ["line", "column"].filter(key => !Object.hasOwn(error, "sourceURL") || !isThrowSite(error, key));
  const keys = new Set(["code", ...Object.keys(error), ...position]).difference(new Set(["name", "message", "stack"]));
  const lines = [...keys].flatMap(key => {
    const value = read(error, key);
    return value === undefined || isLink(key, value) ? [] : `  ${key}: ${inspect(value, { depth: 1, compact: true })}`;
  });
  return lines.join("\n");
}

function textOf(value: unknown): string {
  if (!(value instanceof Error)) return typeof value === "string" ? value : inspect(value, { depth: 2 });
  const { name, message, stack } = value;
  const title = message === "" ? name : `${name}: ${message}`;
  // The stack lacks a message that was assigned later.
  return typeof stack !== "string" || stack === "" ? title : stack.includes(message) ? stack : `${title}\n${stack}`;
}
