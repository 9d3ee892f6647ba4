/** Compares texts by the words and identifiers that they share, with TF-IDF weights and cosine similarity. */

type Vector = Map<string, number>;

/** Counts each identifier, and each word in it: `maxRetries` also counts as `max` and `retr`. */
function countTerms(text: string): Vector {
  const counts: Vector = new Map();
  const add = (term: string): void => void counts.set(term, (counts.get(term) ?? 0) + 1);
  for (const identifier of text.match(/[A-Za-z]\w{2,}/g) ?? []) {
    const words = identifier.match(/[A-Z]?[a-z]{2,}|[A-Z]{2,}(?![a-z])/g) ?? [];
    if (words.length > 1) add(identifier);
    for (const word of words) add(word.toLowerCase().replace(/(?<=...)(ing|ie[sd]|e[sd]|[esy])$/, ""));
  }
  return counts;
}

/** Returns a function that rates how similar a text is to each of the documents, from 0 to 1. */
export function similarityTo(documents: ReadonlyMap<string, string>): (text: string) => Map<string, number> {
  const counts = new Map(documents.entries().map(([name, text]) => [name, countTerms(text)]));
  const frequencies: Vector = new Map();
  for (const terms of counts.values())
    for (const term of terms.keys()) frequencies.set(term, (frequencies.get(term) ?? 0) + 1);
  const weigh = (terms: Vector): Vector => {
    const rarityOf = (term: string): number => Math.log(1 + documents.size / (frequencies.get(term) ?? Infinity));
    const weights = [...terms].map(([term, count]) => [term, (1 + Math.log(count)) * rarityOf(term)] as const);
    const length = Math.sqrt(weights.reduce((sum, [, weight]) => sum + weight ** 2, 0)) || 1;
    return new Map(weights.map(([term, weight]) => [term, weight / length]));
  };
  const vectors = [...counts].map(([name, terms]) => [name, weigh(terms)] as const);
  return text => {
    const query = [...weigh(countTerms(text))];
    const dot = (vector: Vector): number => query.reduce((sum, [term, x]) => sum + x * (vector.get(term) ?? 0), 0);
    return new Map(vectors.map(([name, vector]) => [name, dot(vector)]));
  };
}
