/** Shrinks the package's source maps, which are a tenth of the tarball if they locate every token. */
import { relative, resolve } from "node:path";
import { decode, encode, type SourceMapSegment } from "@jridgewell/sourcemap-codec";

/** Drops each segment that stays on the source line of the one before it. */
export function linesOnly(mappings: string): string {
  // A segment with only one field starts code that has no source.
  const startsLine = (segment: SourceMapSegment, i: number, line: SourceMapSegment[]): boolean =>
    segment.length === 1 || segment[1] !== line[i - 1]?.[1] || segment[2] !== line[i - 1]?.[2];
  return encode(decode(mappings).map(line => line.filter(startsLine)));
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
