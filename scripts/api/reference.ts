import ts from "typescript-5.9";
import {
  type Docstring,
  docstringOf,
  isError,
  isMethod,
  type Member,
  membersOf,
  type PublicSymbol,
  publicSymbols,
} from "./docstrings.ts";
import type { Entry } from "./emit.ts";
import { setupOf, TASK_DEFINITIONS, TASK_POOL } from "./example-setup.ts";
import { examplesIn } from "./examples.ts";
import { block, code, page, paragraphs, table, wrap } from "./markdown.ts";
import { isInternal } from "./model.ts";

/** An entry point, with the content of its file in types/. */
export interface DeclaredEntry {
  entry: Entry;
  declarations: string;
}

const SOURCE = "the docstrings";

/** Returns the file name of an entry's page in docs/reference/api/. */
function pageOf({ name }: Pick<Entry, "name">): string {
  return `${name === "index" ? "store" : name}.md`;
}

/** Returns the pages of the API reference by file name: an index, and one page for each entry point. */
export function referenceOf(entries: readonly DeclaredEntry[]): Map<string, string> {
  const pages = new Map<string, string>();
  const rows = entries.map(({ entry, declarations }) => {
    const symbols = publicSymbols(declarations).filter(symbol => !isError(symbol));
    if (symbols.length === 0) return [code(entry.specifier), "Nothing: it is a preload."];
    const functions = symbols.filter(({ nodes }) => nodes.some(ts.isFunctionDeclaration));
    const classes = symbols
      .filter(({ nodes }) => nodes.some(ts.isClassDeclaration))
      .sort((a, b) => prominence(b) - prominence(a));
    const types = symbols.filter(symbol => !functions.includes(symbol) && !classes.includes(symbol));
    const callables = [...classes, ...functions];
    pages.set(
      pageOf(entry),
      page(SOURCE, [
        `# ${entry.specifier}`,
        ...(callables.length > 1 ? [contentsOf(callables)] : []),
        ...reexportsOf(declarations),
        ...setupNote(entry, declarations),
        ...callables.flatMap(symbol => [`## ${symbol.name}`, ...bodyOf(symbol)]),
        ...(types.length === 0 ? [] : ["## Options and types"]),
        ...types.flatMap(symbol => [`### ${symbol.name}`, ...bodyOf(symbol)]),
      ]),
    );
    const main = [...classes.filter(isEntryClass), ...functions].map(({ name }) => code(name));
    return [`[${code(entry.specifier)}](${pageOf(entry)})`, main.join(", ")];
  });
  const others = "See also the [errors](../errors.md) and the [configuration](../configuration.md).";
  return pages.set("README.md", page(SOURCE, ["# API reference", table(["import", "main exports"], rows), others]));
}

function contentsOf(symbols: readonly PublicSymbol[]): string {
  const anchors = symbols.map(({ name }) => name.toLowerCase());
  // `Task` and `task` have the same anchor, so the second gets a suffix.
  const unique = anchors.map((anchor, index) => (anchors.indexOf(anchor) < index ? `${anchor}-1` : anchor));
  return wrap(symbols.map(({ name }, index) => `[${code(name)}](#${unique[index]})`).join(", "));
}

/** Puts the main classes, such as `Store`, at the top of their page. */
function prominence(symbol: PublicSymbol): number {
  return isEntryClass(symbol) ? symbol.nodes.flatMap(membersOf).length : 0;
}

/** Whether applications create instances themselves, with the constructor or a static method. */
function isEntryClass({ nodes }: PublicSymbol): boolean {
  const isStatic = (node: ts.Declaration) => (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Static) !== 0;
  return constructorsOf(nodes).length > 0 || nodes.flatMap(membersOf).some(member => member.nodes.some(isStatic));
}

/** Returns the constructors that applications may call. */
function constructorsOf(nodes: readonly ts.Node[]): ts.ConstructorDeclaration[] {
  return nodes
    .filter(ts.isClassDeclaration)
    .flatMap(node => node.members.filter(ts.isConstructorDeclaration))
    .filter(
      node =>
        !isInternal(node) && !(ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier),
    );
}

function reexportsOf(declarations: string): string[] {
  return [...declarations.matchAll(/^export \{([^}]*)\} from "\.\/(\w+)\.js";$/gm)].map(([, names, name]) => {
    const list = names!.match(/\w+/g)!.map(code).join(", ");
    const target = pageOf({ name: name! });
    return wrap(`Re-exported from [${target.replace(".md", "")}](${target}): ${list}.`);
  });
}

function setupNote({ name }: Entry, declarations: string): string[] {
  const own = examplesIn(declarations).flatMap(({ code }) => setupOf(name, code));
  const setup = [...(name === "tasks" ? [TASK_DEFINITIONS, TASK_POOL] : []), ...new Set(own)];
  return setup.length === 0 ? [] : ["The examples on this page use these variables:", block(setup.join("\n"))];
}

function bodyOf({ name, nodes }: PublicSymbol): string[] {
  const members = nodes.flatMap(membersOf);
  const constructors = constructorsOf(nodes);
  const methods = members.filter(isMethod);
  const heading = nodes.some(ts.isClassDeclaration) ? "###" : "####";
  const properties = members.filter(member => !isMethod(member));
  return [
    ...describe(docstringOf(nodes), members.length > 0 ? [] : nodes),
    ...nodes.flatMap(inheritanceOf),
    ...(name === "OpenOptions"
      ? ["See [store options](../configuration.md#store-options)."]
      : propertyTable(properties)),
    ...(constructors.length > 0 ? [`### new ${name}`, ...describe(docstringOf(constructors), constructors)] : []),
    ...methods.flatMap(({ name: method, nodes }) => [
      `${heading} ${name}.${method}`,
      ...describe(docstringOf(nodes), nodes),
    ]),
  ];
}

/** Returns the class that a class extends, if that is declared in the same file and is not exported. */
export function unexportedBaseOf(node: ts.Node): ts.ClassDeclaration | undefined {
  const clause = ts.isClassDeclaration(node) && node.heritageClauses?.[0];
  return node
    .getSourceFile()
    .statements.filter(ts.isClassDeclaration)
    .filter(other => !(ts.getCombinedModifierFlags(other) & ts.ModifierFlags.Export))
    .find(({ name }) => clause && name?.text === clause.types[0]!.getText());
}

/** Returns the base types of a class or interface. A class that is not exported is replaced by its own base. */
export function basesOf(node: ts.Node): string[] {
  if (!ts.isClassDeclaration(node) && !ts.isInterfaceDeclaration(node)) return [];
  const clause = node.heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword);
  return (clause?.types ?? []).flatMap(type => {
    const skipped = unexportedBaseOf(node);
    return skipped === undefined ? type.getText() : basesOf(skipped);
  });
}

function inheritanceOf(node: ts.Node): string[] {
  const bases = basesOf(node);
  return bases.length === 0 ? [] : [`Extends ${bases.map(code).join(" and ")}.`];
}

function describe(doc: Docstring, signatures: readonly ts.Node[]): string[] {
  const parts = signatures.length > 0 ? [block(signatures.map(signatureOf).join("\n"))] : [];
  parts.push(...paragraphs(doc.text));
  if (doc.parameters.length > 0)
    parts.push(doc.parameters.map(({ name, text }) => wrap(`- \`${name}\`: ${text}`)).join("\n"));
  if (doc.returns !== "") parts.push(wrap(`**Returns** ${doc.returns}`));
  if (doc.throws !== "") parts.push(wrap(`**Throws** ${doc.throws}`));
  return [...parts, ...doc.examples.map(example => block(example))];
}

export function propertyTable(members: readonly Member[]): string[] {
  if (members.length === 0) return [];
  const rows = members.map(({ name, nodes }) => {
    const { type, questionToken } = nodes[0] as ts.PropertySignature;
    const doc = docstringOf(nodes);
    const throws = doc.throws === "" ? "" : ` Throws ${doc.throws}`;
    const shown = type?.getText().replace(/\/\*\*.*?\*\//gs, "") ?? "unknown";
    return [code(`${name}${questionToken ? "?" : ""}`), code(shown), doc.text + throws];
  });
  return [table(["property", "type", "description"], rows)];
}

/** Returns a declaration's source, dedented and without comments. */
function signatureOf(node: ts.Node): string {
  const text = node
    .getText()
    .replace(/^export (declare )?/, "")
    .replace(/^\s*\/\*\*[\s\S]*?\*\/\n/gm, "");
  return ts.isClassElement(node) ? text.replace(/^ {2}/gm, "") : text;
}
