import type ts from "typescript-5.9";
import { WARNINGS } from "../../src/base/warnings.ts";
import { docstringOf, isError, membersOf, type PublicSymbol, publicSymbols } from "./docstrings.ts";
import { block, code, page, table } from "./markdown.ts";
import { basesOf, type DeclaredEntry, unexportedBaseOf } from "./reference.ts";

const INTRODUCTION = `# Errors

Every error of the package is a \`PlasmidError\`. Test for its class or its \`code\`; messages may change between versions.
The exception is a \`TypeError\` or \`RangeError\` for some wrong arguments, as in \`decode("a")\`. Its code is \`ERR_PLASMID_INVALID\`.
A \`StoreError\` also has the properties \`store\` and \`object\`, where they are known.`;

const WARNINGS_INTRODUCTION = `## Warnings

A warning is about a result that is right, but slow or unusual. It goes to \`process.on("warning")\`, with the name
\`PlasmidWarning\` and one of these codes. Most are emitted once per process and cause.`;

/** Returns the page that lists all error classes and warnings. */
export function errorsPage(entries: readonly DeclaredEntry[]): string {
  const groups = entries
    .map(({ entry, declarations }) => ({ entry, errors: publicSymbols(declarations).filter(isError) }))
    .filter(({ errors }) => errors.length > 0);
  const byName = new Map(groups.flatMap(({ errors }) => errors.map(error => [error.name, error])));
  const base = byName.get("PlasmidError")!;
  const sections = groups.flatMap(({ entry, errors }) => {
    const rows = errors
      .filter(({ name }) => name !== base.name && name !== "StoreError")
      .map(error => [code(error.name), codeOf(error, byName), meaningOf(error)]);
    return [`## ${entry.specifier}`, table(["class", "code", "meaning"], rows)];
  });
  const examples = docstringOf(base.nodes).examples.map(example => block(example));
  const warnings = table(
    ["code", "meaning"],
    Object.entries(WARNINGS).map(([name, meaning]) => [code(name), meaning]),
  );
  return page("the docstrings", [INTRODUCTION, ...examples, ...sections, WARNINGS_INTRODUCTION, warnings]);
}

/** Returns the literal type of the `code` property, which may be inherited. */
function codeOf({ name, nodes }: PublicSymbol, errors: ReadonlyMap<string, PublicSymbol>): string {
  const own = nodes.flatMap(membersOf).find(member => member.name === "code");
  if (own === undefined) return codeOf(errors.get(basesOf(nodes[0]!)[0]!)!, errors);
  const type = (own.nodes[0] as ts.PropertySignature).type!.getText();
  if (!type.startsWith('"')) throw new Error(`each subclass of ${name} must declare its code as a literal type`);
  return code(type.slice(1, -1));
}

function meaningOf({ nodes }: PublicSymbol): string {
  const own = nodes.flatMap(node => [unexportedBaseOf(node) ?? [], node].flat());
  const properties = own.flatMap(membersOf).filter(({ name }) => name !== "code");
  const list = properties.length === 0 ? "" : ` Properties: ${properties.map(({ name }) => code(name)).join(", ")}.`;
  return docstringOf(nodes).text + list;
}
