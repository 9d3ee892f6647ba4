/** Maximum characters per message. Arguments travel through the store, so even a large batch of calls is far shorter. */
const MAX_LINE_LENGTH = 1 << 26;

/** Shorter lines are not checked, because they are cheap to parse whatever they contain. */
const CHECKED_FROM_LENGTH = 1 << 16;
/** Maximum values in a client's message, apart from its refs. A full batch of calls has about 40,000. */
const MAX_VALUES = 1 << 18;
/** Limits keys such as "999", for which `JSON.parse` allocates 999 array slots. Only resource names can be numeric. */
const MAX_INDEX_KEYS = 4096;

const REF = /\[(?:-?\d+,){4}-?\d+\],?/g;
const INDEX_KEY = /"(?:\d|\\u003\d){2,3}"\s*:/g;

/** Refuses a line whose parsing would take far more time and memory than any real request. @throws RangeError */
export function checkRequestLine(line: string): void {
  if (line.length < CHECKED_FROM_LENGTH) return;
  const rest = line.replace(REF, "");
  const exceeds = (pattern: RegExp, limit: number) => !rest.matchAll(pattern).drop(limit).next().done;
  if (exceeds(/[[{,]/g, MAX_VALUES) || exceeds(INDEX_KEY, MAX_INDEX_KEYS))
    throw new RangeError(`a message exceeds ${MAX_VALUES} values or ${MAX_INDEX_KEYS} numeric keys`);
}

/**
 * Returns a function that parses the chunks of a newline-delimited JSON stream and calls `onMessage` for each line.
 * It throws a SyntaxError for invalid JSON and a RangeError for a line that is too long, and any error of `check`.
 */
export function readJsonLines(
  onMessage: (message: unknown) => void,
  check?: (line: string) => void,
): (chunk: Uint8Array) => void {
  const decoder = new TextDecoder();
  let unfinished = "";
  return chunk => {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop()!;
    if (unfinished.length > MAX_LINE_LENGTH) throw new RangeError(`a message exceeds ${MAX_LINE_LENGTH} characters`);
    for (const line of lines) {
      check?.(line);
      if (line !== "") onMessage(JSON.parse(line));
    }
  };
}

export function jsonLineOf(message: unknown): string {
  return `${JSON.stringify(message)}\n`;
}
