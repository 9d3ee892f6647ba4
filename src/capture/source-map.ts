import type { Position } from "acorn";

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/**
 * Returns an inline source map for output that is the original source shifted down by one line. Bun uses it to show the
 * original lines in errors.
 *
 * @param name the source file's name
 * @param positions the source positions to map, in order
 */
export function sourceMap(name: string, positions: readonly Position[]): string {
  let mappings = "";
  let line = 0;
  let column = 0;
  let last: Position = { line: 1, column: 0 };
  for (const position of positions) {
    const target = position.line;
    if (target > line) {
      mappings += ";".repeat(target - line);
      column = 0;
    } else if (mappings !== "") {
      mappings += ",";
    }
    const deltas = [position.column - column, 0, position.line - last.line, position.column - last.column];
    mappings += deltas.map(encodeVlq).join("");
    line = target;
    column = position.column;
    last = position;
  }
  const map = JSON.stringify({ version: 3, sources: [name], sourcesContent: [null], names: [], mappings });
  return `//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toBase64()}`;
}

/** Encodes a Base64 VLQ: five bits per digit, least significant first, with the sign in the lowest bit. */
function encodeVlq(value: number): string {
  let rest = value < 0 ? (-value << 1) | 1 : value << 1;
  let digits = "";
  do {
    const more = rest > 31 ? 32 : 0;
    digits += DIGITS[(rest & 31) | more];
    rest >>>= 5;
  } while (rest > 0);
  return digits;
}
