import { isTypo, meantName } from "../../base/option-names.ts";
import { badRequest } from "./http-error.ts";
import type { RouteMatch } from "./router.ts";

/** Common names of filter parameters in other APIs. Ignoring one would make a request affect more than was meant. */
const SELECTOR =
  /^(key.*|entr.*|(k|id|name|field|member|item|element|record|row|path|prefix|filter|where|only|state|offset|limit|count)s?|index|property)$/;

/** Common names of an expiry time. Objects have none, so ignoring one would keep a value forever. */
const EXPIRY = /^(ttl.*|expir.*|maxage|lifetime|[ep]x)$/;

/** Misspellings of these names are rejected on every route, because the client may expect them to select one entry. */
const ENTRY_NAMES = ["key", "keys", "entry", "entries", "field"];

/**
 * Refuses a query parameter that the route would ignore, although the client seems to rely on it. Others, such as cache
 * busters and trace IDs, are allowed, and so is any in a read that has no parameters.
 *
 * @throws HttpError
 */
export function checkParameters<Context>({ route, path, query }: RouteMatch<Context>): void {
  if (query.size === 0 || (route.query === undefined && route.access !== "write")) return;
  const known = route.query?.map(({ name }) => name) ?? [];
  for (const [name, value] of query) {
    if (known.includes(name) || value === path[name] || !looksIntended(name, known)) continue;
    throw badRequest(
      `this request has no parameter ${JSON.stringify(name)}, so it had no effect: ${adviceFor(name, known)}`,
    );
  }
}

function adviceFor(name: string, known: readonly string[]): string {
  const nearest = meantName(name, known);
  const meant = known.filter(ours => ours === nearest || ours.startsWith(`${name}-`));
  if (meant.length > 0) return `did you mean ?${meant.join(" or ?")}?`;
  return `${known.length === 0 ? "it has none" : `it accepts ?${known.join(", ?")}`}. Correct or remove it`;
}

function looksIntended(name: string, known: readonly string[]): boolean {
  // `amp;` is what remains of an `&` that was escaped for HTML.
  const words = name.replace(/^amp;/, "").match(/[A-Z]?[a-z]+|[A-Z]+|\d{3,}/g) ?? [];
  const [whole, first] = [words.join("").toLowerCase(), words[0]?.toLowerCase() ?? ""];
  // A shorter first word could be the beginning of a random string.
  const isPrefixed = first.length > 2 && (SELECTOR.test(first) || known.includes(first));
  const stems = [whole, whole.replace(/(.)\1/g, "$1")];
  const isNear = (ours: string) => stems.some(stem => isTypo(stem, ours.replace("-", "")));
  // The command line negates a flag in this way: `--no-pin`.
  const isNegated = known.some(ours => whole === `no${ours.replace("-", "")}`);
  if (isPrefixed || isNegated || SELECTOR.test(whole) || EXPIRY.test(whole)) return true;
  return [...known, ...ENTRY_NAMES].some(isNear);
}
