/** Node.js runs source as it is written, and cannot reproduce what Bun makes of it. */
export function normalizedSource(text: string): string {
  return text;
}
