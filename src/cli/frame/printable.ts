/**
 * Control characters, and those that reorder text. A terminal obeys them, and names and values are anybody's.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for these
const CONTROLS = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** A text on one line, with control characters as escapes such as `\u001b`. */
export function printable(text: string): string {
  return text.replace(CONTROLS, escaped);
}

/** As `printable`, with its line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replace(CONTROLS, character =>
    character === "\n" || character === "\t" ? character : escaped(character),
  );
}

/** JSON that is safe on a terminal: its strings have escapes for all control characters, and mean the same. */
export function jsonText(value: unknown): string {
  return printable(JSON.stringify(value));
}
