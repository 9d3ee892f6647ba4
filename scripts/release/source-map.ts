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
    for (const segment of line.split(",")) {
      const [columns, sources, sourceLines, sourceColumns] = decode(segment) as [number, number, number, number];
      column += columns;
      sourceColumn += sourceColumns;
      if (kept.length > 0 && sources === 0 && sourceLines === 0) continue;
      kept.push([column, sources, sourceLines, sourceColumn].map(encode).join(""));
      column = sourceColumn = 0;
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
