import ts from "typescript-5.9";

/** The parsed docstring of a symbol or member. For an overloaded function, it is on the first overload. */
export interface Docstring {
  /** The description, as written in the source. */
  text: string;
  throws: string;
  returns: string;
  /** The parameters with a description. */
  parameters: readonly { name: string; text: string }[];
  /** The code of each `@example`. */
  examples: readonly string[];
}

/** A name that an entry exports, with its declarations in types/. */
export interface PublicSymbol {
  name: string;
  nodes: readonly ts.Statement[];
}

/** The members of a class or interface that share a name. */
export interface Member {
  name: string;
  nodes: readonly (ts.ClassElement | ts.TypeElement)[];
}

/** Returns the exported symbols of a declaration file in types/. */
export function publicSymbols(declarations: string): PublicSymbol[] {
  const file = ts.createSourceFile("entry.d.ts", declarations, ts.ScriptTarget.ESNext, true);
  const exported = file.statements.filter(
    statement =>
      ts.canHaveModifiers(statement) &&
      ts.getModifiers(statement)?.some(modifier => modifier.kind === ts.SyntaxKind.ExportKeyword),
  );
  return [...Map.groupBy(exported, nameOf)].map(([name, nodes]) => ({ name, nodes }));
}

function nameOf(statement: ts.Statement): string {
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations[0]!.name.getText();
  return (statement as ts.DeclarationStatement).name!.getText();
}

/** Returns the named public members of a class or interface. */
export function membersOf(node: ts.Node): Member[] {
  if (!ts.isClassDeclaration(node) && !ts.isInterfaceDeclaration(node)) return [];
  const named = [...node.members].filter(({ name }) => name !== undefined && /^\w/.test(name.getText()));
  return [...Map.groupBy(named, member => member.name!.getText())].map(([name, nodes]) => ({ name, nodes }));
}

export function isError({ name }: PublicSymbol): boolean {
  return name.endsWith("Error");
}

export function isMethod({ nodes }: Member): boolean {
  return nodes.some(node => ts.isMethodDeclaration(node) || ts.isMethodSignature(node));
}

export function docstringOf(nodes: readonly ts.Node[]): Docstring {
  const comments = nodes.flatMap(node => ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc));
  const tags = comments.flatMap(comment => comment.tags ?? []);
  const textOf = (node: ts.JSDoc | ts.JSDocTag | undefined) => (ts.getTextOfJSDocComment(node?.comment) ?? "").trim();
  const tagged = (name: string) => tags.filter(tag => tag.tagName.text === name);
  return {
    text: textOf(comments.find(comment => textOf(comment) !== "")),
    throws: textOf(tagged("throws")[0]),
    returns: textOf(tagged("returns")[0]),
    parameters: tags.filter(ts.isJSDocParameterTag).map(tag => ({ name: tag.name.getText(), text: textOf(tag) })),
    examples: tagged("example").map(tag => codeOf(textOf(tag))),
  };
}

function codeOf(example: string): string {
  const code = /^```ts\n([\s\S]*)\n```$/.exec(example) ?? /^`([^`\n]+)`$/.exec(example);
  if (code === null) throw new Error(`an @example is neither a block of ts nor one line of code: ${example}`);
  return code[1]!;
}
