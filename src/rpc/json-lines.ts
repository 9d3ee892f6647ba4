/** Maximum characters per message. Arguments travel through the store, so even a large batch of calls is far shorter. */
const MAX_LINE_LENGTH = 1 << 26;

/**
 * Returns a function that parses the chunks of a newline-delimited JSON stream and calls `onMessage` for each line.
 * It throws a SyntaxError for invalid JSON and a RangeError for a line that is too long.
 */
export function readJsonLines(onMessage: (message: unknown) => void): (chunk: Uint8Array) => void {
  const decoder = new TextDecoder();
  let unfinished = "";
  return chunk => {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop()!;
    if (unfinished.length > MAX_LINE_LENGTH) throw new RangeError(`a message exceeds ${MAX_LINE_LENGTH} characters`);
    for (const line of lines) if (line !== "") onMessage(JSON.parse(line));
  };
}

export function jsonLineOf(message: unknown): string {
  return `${JSON.stringify(message)}\n`;
}
