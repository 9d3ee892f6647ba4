/** Shrinks the package's source maps, which are a tenth of the tarball if they locate every token. */
import { relative, resolve } from "node:path";

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/** Decodes the base64 variable-length numbers of a segment. */
function decode(segment: string): number[] {
  return segment.match(/[g-z\d+/]*[A-Za-f]/g)!.map(text => {
    const bits = [...text].reduceRight((high, digit) => high * 32 + (DIGITS.indexOf(digit) & 31), 0);
    return bits & 1 ? -(bits >> 1) : bits >> 1;
  });
}

function encode(number: number): string {
  let text = "";
  let bits = Math.abs(number) * 2 + Number(number < 0);
  for (; bits >= 32; bits >>= 5) text += DIGITS[32 | (bits & 31)];
  return text + DIGITS[bits];
}

/** Drops each segment that stays on the source line of the one before it. All fields are relative to that one's. */
export function linesOnly(mappings: string): string {
  let sourceColumn = 0;
  return mappings.replace(/[^;]+/g, line => {
    const kept: string[] = [];
    let column = 0;
    let isMapped = false;
    for (const segment of line.split(",")) {
      const [columns = 0, sources, sourceLines = 0, sourceColumns = 0] = decode(segment);
      column += columns;
      sourceColumn += sourceColumns;
      if (isMapped && sources === 0 && sourceLines === 0) continue;
      // A segment with only one field starts code that has no source.
      isMapped = sources !== undefined;
      kept.push((isMapped ? [column, sources!, sourceLines, sourceColumn] : [column]).map(encode).join(""));
      column = 0;
      if (isMapped) sourceColumn = 0;
    }
    return kept.join(",");
  });
}

/** Makes a source map refer to the package's sources instead of containing them. Bun needs the field anyway. */
export function compactSourceMap(text: string, home: string): string {
  const map = JSON.parse(text) as { sources: string[]; mappings: string };
  const sources = map.sources.map(path => relative(home, resolve(path)));
  return JSON.stringify({
    ...map,
    sources,
    sourcesContent: sources.map(() => null),
    mappings: linesOnly(map.mappings),
  });
}
