/** Control and bidirectional formatting characters that could manipulate a terminal, except line breaks and tabs. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
const CONTROLS = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Escapes control characters, including line breaks, in the form `\u001b`. */
export function printable(text: string): string {
  return printableLines(text).replace(/[\t\n]/g, escaped);
}

/** Like `printable`, but preserves line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replace(CONTROLS, escaped);
}

/** Quotes a word for the shell, if necessary. */
export function shellWord(word: string): string {
  return /^[\w./:@%+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
