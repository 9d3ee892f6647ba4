import { UsageError } from "./command.ts";

/**
 * Selects names by patterns. An exact match selects only that name; any other pattern selects every name that contains
 * it. No patterns select all names.
 * @throws UsageError if a pattern matches nothing, which is probably a typo
 */
export function selectNames(
  all: readonly string[],
  patterns: readonly string[],
  noMatch: (pattern: string) => string,
): string[] {
  if (patterns.length === 0) return [...all];
  const found = new Set<string>();
  for (const pattern of patterns) {
    if (pattern === "") throw new UsageError("a name pattern is empty");
    const matches = all.includes(pattern) ? [pattern] : all.filter(name => name.includes(pattern));
    if (matches.length === 0) throw new UsageError(noMatch(pattern));
    for (const name of matches) found.add(name);
  }
  return all.filter(name => found.has(name));
}

/** Splits the value of `--only A,B`. */
export function patternsOf(only: string | boolean | undefined): string[] {
  return typeof only === "string" ? only.split(",") : [];
}
