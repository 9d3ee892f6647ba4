/** Lists of the specs that do not apply to a runtime or a kind of store. */

/** The reason, by spec file. */
export type ExceptedFiles = Readonly<Record<string, string>>;

/** By spec file: a reason, and a part of the name of each test that it applies to. */
export type ExceptedTests = Readonly<Record<string, readonly (readonly [because: string, ...names: string[]])[]>>;

/** Returns the `only` option of `runSpecs` that excludes these tests. */
export function patternsOf(...lists: readonly ExceptedTests[]): (spec: string) => string | undefined {
  return spec => {
    const names = lists.flatMap(tests => tests[spec] ?? []).flatMap(([, ...names]) => names);
    return names.length === 0 ? undefined : `^(?!.*(${names.map(name => RegExp.escape(name)).join("|")}))`;
  };
}
