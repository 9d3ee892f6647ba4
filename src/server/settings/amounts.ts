/** Parses the values of `--resources`. */
export function amountsOf(resources: readonly string[]): Record<string, number> {
  return Object.fromEntries(
    resources.map(resource => {
      const at = resource.lastIndexOf("=");
      return [resource.slice(0, at), Number(resource.slice(at + 1))];
    }),
  );
}
