/** Matches one element of a comma-separated header. The closing quote is optional, to avoid backtracking. */
const LIST_ELEMENT = /(?:"(?:[^"\\]|\\.)*"?|[^",])+/g;
const PARAMETER = /;\s*([^\s;=]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"?|([^\s;]*))/g;

/** Splits a comma-separated header into its non-empty elements, ignoring commas inside quoted strings. */
export function listOf(header: string): string[] {
  return (header.match(LIST_ELEMENT) ?? []).map(element => element.trim()).filter(element => element !== "");
}

/** Parses a media type's parameters, lowercased: `text/plain; Charset="UTF-8"` maps `charset` to `utf-8`. */
export function parametersOf(mediaType: string): Map<string, string> {
  const parameters = new Map<string, string>();
  if (!mediaType.includes(";")) return parameters;
  for (const [, name, quoted, token] of mediaType.toLowerCase().matchAll(PARAMETER))
    parameters.set(name!, quoted?.replace(/\\(.)/g, "$1") ?? token!);
  return parameters;
}

/** A media type or range without its parameters, in lower case. */
export function essenceOf(mediaType: string): string {
  return mediaType.split(";", 1)[0]!.trim().toLowerCase();
}
