import { essenceOf, listOf, parametersOf } from "./fields.ts";

const MESSAGE_TYPE = "application/x-plasmid";

/** One element of an Accept header, such as `text/*;q=0.5`. */
interface MediaRange {
  type: string;
  quality: number;
  /** How well the parameters match: 1 for `charset=utf-8` (all text is UTF-8), 0 for none, -1 for unsupported ones. */
  fit: number;
  /** The parameter `format` of Plasmid's own type: the latest message format that the client can read. */
  format: number;
}

function mediaRangeOf(range: string): MediaRange {
  const parameters = parametersOf(range);
  const quality = Math.min(1, Number(parameters.get("q") ?? 1) || 0);
  parameters.delete("q");
  const type = essenceOf(range);
  const format = Number(parameters.get("format") ?? 1);
  if (type === MESSAGE_TYPE) parameters.delete("format");
  const isUtf8 = parameters.size === 1 && /^utf-?8$/.test(parameters.get("charset") ?? "");
  return { type, quality, format, fit: isUtf8 ? 1 : parameters.size === 0 ? 0 : -1 };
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

/** The latest message format that an Accept header allows, as in `application/x-plasmid; format=2`. */
export function acceptedFormat(header: string | undefined): 1 | 2 | 3 {
  const ranges = listOf(header ?? "").map(mediaRangeOf);
  const allows = (min: number) =>
    ranges.some(({ type, format, quality }) => type === MESSAGE_TYPE && format >= min && quality > 0);
  return allows(3) ? 3 : allows(2) ? 2 : 1;
}
