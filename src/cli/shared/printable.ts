/** Control and bidirectional formatting characters. Terminals interpret them, and names and values are untrusted. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
const CONTROLS = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Escapes control characters, including line breaks, in the form `\u001b`. */
export function printable(text: string): string {
  return text.replace(CONTROLS, escaped);
}

/** Like `printable`, but preserves line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replace(CONTROLS, character =>
    character === "\n" || character === "\t" ? character : escaped(character),
  );
}

/** Serializes to JSON with all control characters escaped, so that it is safe to print on a terminal. */
export function jsonText(value: unknown): string {
  return printable(JSON.stringify(value));
}
