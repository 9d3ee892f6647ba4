/** The functions that `tasks-jobs` maps over its items. piscina's threads load this file too. */

type Event = { action?: string; sender?: { login: string } };

export const square = (n: number): number => n * n;
export const route = ({ action, sender }: Event): object => ({ action, sender: sender?.login });
export const upper = (text: string): string => text.toUpperCase();
export const parse = (lines: string[]): unknown[] => lines.map(line => JSON.parse(line));

export function words(text: string): Map<string, number> {
  const counts = new Map<string, number>();
  for (const word of text.toLowerCase().split(/\W+/)) counts.set(word, (counts.get(word) ?? 0) + 1);
  return counts;
}

export function enrich(records: { "IMDB Rating": number | null }[]): object[] {
  return records.map(record => ({ ...record, score: 2 * (record["IMDB Rating"] ?? 0) }));
}

export function embed(texts: string[]): Float32Array[] {
  return texts.map(text => Float32Array.from({ length: 384 }, (_, i) => text.charCodeAt(i % text.length)));
}

export function shrink(image: Buffer): Buffer {
  const small = Buffer.allocUnsafe(image.length >> 4);
  for (let i = 0; i < small.length; i++) small[i] = image[i << 4]!;
  return small;
}
