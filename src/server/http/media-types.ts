import { decoderOf, decodeStrictly, encodingNamed } from "../../base/text/text-file.ts";
import { HttpError } from "./http-error.ts";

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

/** The q-value of an element of Accept or Accept-Encoding, from 0 to 1. */
export function qualityOf(element: string): number {
  return Math.min(1, Number(parametersOf(element).get("q") ?? 1) || 0);
}

const MESSAGE_TYPE = "application/x-plasmid";

/** One element of an Accept header, such as `text/*;q=0.5`. */
interface MediaRange {
  type: string;
  quality: number;
  /** How well the parameters match: 1 for `charset=utf-8` (all text is UTF-8), 0 for none, -1 for unsupported ones. */
  fit: number;
}

function mediaRangeOf(range: string): MediaRange {
  const parameters = parametersOf(range);
  parameters.delete("q");
  const type = essenceOf(range);
  // A message names its own format, so this parameter selects nothing.
  if (type === MESSAGE_TYPE) parameters.delete("format");
  const isUtf8 = parameters.size === 1 && /^utf-?8$/.test(parameters.get("charset") ?? "");
  return { type, quality: qualityOf(range), fit: isUtf8 ? 1 : parameters.size === 0 ? 0 : -1 };
}

/** Returns the acceptable formats, best first. Each gets the q-value of the most specific range that matches it. */
function ranked<F extends { type: string }>(ranges: readonly MediaRange[], forms: readonly F[]): F[] {
  const byFit = ranges.toSorted((a, b) => b.fit - a.fit);
  return forms
    .flatMap(form => {
      const names = [form.type, `${form.type.split("/")[0]}/*`, "*/*"];
      const range = names.map(name => byFit.find(({ type }) => type === name)).find(found => found !== undefined);
      return range !== undefined && range.quality > 0 ? [{ form, range }] : [];
    })
    .sort((a, b) => b.range.quality - a.range.quality || ranges.indexOf(a.range) - ranges.indexOf(b.range))
    .map(({ form }) => form);
}

/** Returns the formats that an Accept header allows, best first. */
export function accepted<F extends { type: string }>(header: string | undefined, forms: readonly F[]): readonly F[] {
  if (header === undefined || header === "" || header === "*/*") return forms;
  const ranges = listOf(header).map(mediaRangeOf);
  const fitting = ranges.filter(({ fit }) => fit >= 0);
  if (fitting.length === ranges.length) return ranked(ranges, forms);
  // As a last resort, ignore unsupported parameters: for `application/json;version=2`, JSON is better than a 406.
  return [...new Set([...ranked(fitting, forms), ...ranked(ranges, forms)])];
}

/** Charset names for Latin-1. TextDecoder would decode them as windows-1252, which differs from 0x80 on. */
const LATIN_1 = /^(?:iso[-_]?8859-?1(?::1987)?|latin-?1|l1)$/;
const ASCII = /^(?:(?:us-)?ascii|ansi_x3\.4-1968)$/;

function charsetOf(contentType = ""): string {
  const charset = parametersOf(contentType).get("charset");
  // Treat "ASCII" as UTF-8, because some clients label UTF-8 that way. Invalid UTF-8 is still rejected.
  return !charset || ASCII.test(charset) ? "utf-8" : charset;
}

/** Returns the encoding that a media type's charset names. @throws HttpError if it is unknown */
export function encodingOfType(contentType = ""): string {
  const charset = charsetOf(contentType);
  const encoding = LATIN_1.test(charset) ? "latin1" : encodingNamed(charset);
  if (encoding !== undefined) return encoding;
  throw new HttpError(415, "ERR_PLASMID_TYPE", `the charset ${charset} is unknown: send the text in utf-8`);
}

/** Decodes text without normalizing it. @throws HttpError for an unknown charset; TypeError for invalid bytes */
export function decodeExactly(body: Uint8Array, contentType = ""): string {
  // The byte-order mark is stripped only for UTF-16 (RFC 2781).
  const hasMark = charsetOf(contentType) === "utf-16";
  const encoding = hasMark && body[0] === 0xfe && body[1] === 0xff ? "utf-16be" : encodingOfType(contentType);
  return decodeStrictly(decoderOf(encoding, { fatal: true, ignoreBOM: !hasMark }), body);
}
