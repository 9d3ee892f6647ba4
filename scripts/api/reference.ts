import ts from "typescript-5.9";
import {
  type Docstring,
  docstringOf,
  isMethod,
  type Member,
  membersOf,
  type PublicSymbol,
  publicSymbols,
} from "./docstrings.ts";
import type { Entry } from "./emit.ts";
import { isInternal } from "./model.ts";

const NOTICE = "<!-- Written by `bun run types` from the docstrings. -->";
const WIDTH = 120;
/** A class with more methods than this gets its own page, unless the class is named like its entry point. */
const MAX_INLINE_METHODS = 12;

/** Returns the API reference pages by file name. `declarations` is the content of an entry's file in types/. */
export function referenceOf(entries: readonly { entry: Entry; declarations: string }[]): Map<string, string> {
  const pages = new Map<string, string>();
  const index = [NOTICE, "# API reference", "The [guide](../guide.md) explains how the parts work together."];
  for (const { entry, declarations } of entries) {
    const symbols = publicSymbols(declarations);
    index.push(`## ${entry.specifier}`);
    if (symbols.length === 0) {
      index.push("This entry exports nothing: see [automatic captures](../values.md#automatic-captures).");
      continue;
    }
    const large = symbols.filter(
      ({ name, nodes }) =>
        name.toLowerCase() !== entry.name && nodes.flatMap(membersOf).filter(isMethod).length > MAX_INLINE_METHODS,
    );
    const page = `${entry.name === "index" ? "plasmid-store" : entry.name}.md`;
    for (const symbol of large) {
      pages.set(
        `${symbol.name}.md`,
        join([NOTICE, `# ${symbol.name}`, importOf(entry, symbol.name), ...bodyOf(symbol, 2)]),
      );
    }
    const small = symbols.filter(symbol => !large.includes(symbol));
    pages.set(page, join([NOTICE, `# ${entry.specifier}`, ...sectionsOf(small)]));
    const links = symbols
      .filter(symbol => !isError(symbol))
      .map(symbol => {
        const link = large.includes(symbol) ? `${symbol.name}.md` : `${page}#${symbol.name.toLowerCase()}`;
        return `| [\`${symbol.name}\`](${link}) | ${cell(firstSentence(docstringOf(symbol.nodes).text))} |`;
      });
    index.push(["| name | purpose |", "| --- | --- |", ...links].join("\n"));
    if (symbols.some(isError)) index.push(`Its errors are in a [table](${page}#errors).`);
    for (const [, names, from] of declarations.matchAll(/^export \{([^}]*)\} from "\.\/(\w+)\.js";$/gm)) {
      const list = names!
        .match(/\w+/g)!
        .map(name => `\`${name}\``)
        .join(", ");
      index.push(wrap(`It also exports these names of [plasmid-store/${from}](${from}.md): ${list}.`));
    }
  }
  pages.set("README.md", join(index));
  return pages;
}

function sectionsOf(symbols: readonly PublicSymbol[]): string[] {
  const errors = symbols.filter(isError);
  const classes = symbols.filter(symbol => !isError(symbol) && symbol.nodes.some(ts.isClassDeclaration));
  const functions = symbols.filter(({ nodes }) => nodes.some(ts.isFunctionDeclaration));
  const types = symbols.filter(symbol => ![errors, classes, functions].some(others => others.includes(symbol)));
  const section = (title: string, of: readonly PublicSymbol[]) =>
    of.length === 0 ? [] : [`## ${title}`, ...of.flatMap(symbol => [`### ${symbol.name}`, ...bodyOf(symbol, 4)])];
  return [
    ...section("Functions", functions),
    ...section("Classes", classes),
    ...section("Options and types", types),
    ...(errors.length === 0 ? [] : ["## Errors", errorTable(errors)]),
  ];
}

/** Describes a symbol below its heading. Its methods get headings of the given level. */
function bodyOf({ name, nodes }: PublicSymbol, level: number): string[] {
  const members = nodes.flatMap(membersOf);
  const constructors = nodes
    .filter(ts.isClassDeclaration)
    .flatMap(node => node.members.filter(ts.isConstructorDeclaration));
  const isCallable = constructors.length > 0 && !constructors.some(isHidden);
  const methods = members.filter(isMethod).filter(({ nodes }) => !docstringOf(nodes).isDeprecated);
  const heading = "#".repeat(level);
  const making = describe(docstringOf(constructors), constructors);
  return [
    ...describe(docstringOf(nodes), members.length > 0 ? [] : nodes),
    ...nodes.filter(ts.isInterfaceDeclaration).flatMap(inheritanceOf),
    ...propertyTable(members.filter(member => !isMethod(member))),
    ...(isCallable ? [`${heading} new ${name}`, ...making] : []),
    ...methods.flatMap(({ name, nodes }) => [`${heading} ${name}`, ...describe(docstringOf(nodes), nodes)]),
  ];
}

function inheritanceOf({ heritageClauses }: ts.InterfaceDeclaration): string[] {
  const bases = (heritageClauses ?? []).flatMap(clause => clause.types.map(type => `\`${type.getText()}\``));
  return bases.length === 0 ? [] : [`It also has the properties of ${bases.join(" and ")}.`];
}

function describe(doc: Docstring, signatures: readonly ts.Node[]): string[] {
  const parts = [...paragraphs(doc.text)];
  if (signatures.length > 0) parts.push(block(signatures.map(signatureOf).join("\n")));
  if (doc.parameters.length > 0)
    parts.push(doc.parameters.map(({ name, text }) => wrap(`- \`${name}\`: ${text}`)).join("\n"));
  if (doc.returns !== "") parts.push(wrap(`**Returns** ${doc.returns}`));
  if (doc.throws !== "") parts.push(wrap(`**Throws** ${doc.throws}`));
  if (doc.examples.length > 0) parts.push("Example:", ...doc.examples.map(block));
  return parts;
}

function propertyTable(members: readonly Member[]): string[] {
  if (members.length === 0) return [];
  const rows = members.map(({ name, nodes }) => {
    const { type, questionToken } = nodes[0] as ts.PropertySignature;
    const doc = docstringOf(nodes);
    const text = doc.isDeprecated ? `Deprecated. ${doc.text}` : doc.text;
    const throws = doc.throws === "" ? "" : ` Throws ${doc.throws}`;
    return `| \`${name}${questionToken ? "?" : ""}\` | ${code(type?.getText() ?? "unknown")} | ${cell(text + throws)} |`;
  });
  return [["| property | type | description |", "| --- | --- | --- |", ...rows].join("\n")];
}

function errorTable(errors: readonly PublicSymbol[]): string {
  const rows = errors.map(({ name, nodes }) => {
    const { text, examples } = docstringOf(nodes);
    const properties = nodes.flatMap(membersOf).filter(member => member.name !== "code");
    const list = properties.map(property => `\`${property.name}\``).join(", ");
    return `| \`${name}\` | ${cell(text)}${list && ` Properties: ${list}.`} | ${examples.map(code).join(" ")} |`;
  });
  return ["| error | meaning | example |", "| --- | --- | --- |", ...rows].join("\n");
}

function isError({ name }: PublicSymbol): boolean {
  return name.endsWith("Error");
}

function isHidden(node: ts.ConstructorDeclaration): boolean {
  return (
    isInternal(node) ||
    (ts.getCombinedModifierFlags(node) & (ts.ModifierFlags.Private | ts.ModifierFlags.Protected)) !== 0
  );
}

function importOf({ specifier }: Entry, name: string): string {
  return block(`import { ${name} } from "${specifier}";`);
}

/** Returns a declaration's source, dedented and without comments. */
function signatureOf(node: ts.Node): string {
  const text = node
    .getText()
    .replace(/^export (declare )?/, "")
    .replace(/^\s*\/\*\*[\s\S]*?\*\/\n/gm, "");
  return ts.isClassElement(node) ? text.replace(/^ {2}/gm, "") : text;
}

function block(text: string): string {
  return `\`\`\`ts\n${text}\n\`\`\``;
}

/** Formats inline code for a Markdown table cell. */
function code(text: string): string {
  return `\`${text.replace(/\s+/g, " ").replaceAll("|", "\\|")}\``;
}

function cell(text: string): string {
  return text.replace(/\n- /g, "<br>").replace(/\s+/g, " ").replaceAll("|", "\\|");
}

function firstSentence(text: string): string {
  return /^[\s\S]*?\.(?=\s|$)/.exec(text)?.[0] ?? text;
}

function paragraphs(text: string): string[] {
  return text.split(/\n\n+/).flatMap(part => {
    if (part === "") return [];
    const [first, ...items] = part.split(/\n?(?:^|\n)- /);
    return [
      ...(first ? [wrap(first)] : []),
      ...(items.length > 0 ? [items.map(item => wrap(`- ${item}`)).join("\n")] : []),
    ];
  });
}

export function wrap(text: string): string {
  const indent = text.startsWith("- ") ? "  " : "";
  const lines = [""];
  for (const word of text.split(/\s+/)) {
    const line = lines.at(-1)!;
    if (line === "") lines[lines.length - 1] = word;
    else if (line.length + 1 + word.length <= WIDTH) lines[lines.length - 1] = `${line} ${word}`;
    else lines.push(indent + word);
  }
  return lines.join("\n");
}

function join(parts: readonly string[]): string {
  return `${parts.join("\n\n")}\n`;
}
