// Bun's declarations lack `minify`. Without it, fewer functions would be recognized as equal.
const OPTIONS = { loader: "js", inline: true, minify: { syntax: true, whitespace: true } } as const;

/** Rewrites the source of a function or method as Bun does when it loads a module, which folds constants and drops comments. */
export function normalizedSource(text: string): string {
  const transpiler = new Bun.Transpiler(OPTIONS);
  for (const expression of [text, `{${text}}`]) {
    try {
      return transpiler.transformSync(`value = ${expression}`);
    } catch {
      // A method is valid only in an object.
    }
  }
  return text;
}
