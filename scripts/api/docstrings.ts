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
  isDeprecated: boolean;
  /** The text of `@deprecated`. */
  deprecation: string;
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
    deprecation: textOf(tagged("deprecated")[0]),
    isDeprecated: nodes.every(node => ts.getJSDocDeprecatedTag(node) !== undefined),
  };
}

function codeOf(example: string): string {
  const code = /^```ts\n([\s\S]*)\n```$/.exec(example) ?? /^`([^`\n]+)`$/.exec(example);
  if (code === null) throw new Error(`an @example is neither a block of ts nor one line of code: ${example}`);
  return code[1]!;
}

/** Returns the options whose docstrings lack a default, or lack a unit for a duration or size. */
export function incompleteOptions(declarations: string): string[] {
  return publicSymbols(declarations).flatMap(({ name, nodes }) => {
    const members = nodes.flatMap(membersOf);
    const options = name.endsWith("Options")
      ? members.map(({ name, nodes }) => ({ name, type: typeOf(nodes), ...docstringOf(nodes) }))
      : [];
    const own = members.flatMap(member =>
      optionsInSignatures(member).map(option => ({ ...option, name: `${member.name}.${option.name}` })),
    );
    return [...options, ...own].flatMap(option =>
      missingDocs(option).map(what => `${name}.${option.name}: no ${what}`),
    );
  });
}

interface Option {
  name: string;
  type: string;
  text: string;
  isDeprecated: boolean;
}

function typeOf(nodes: readonly ts.Node[]): string {
  return (nodes[0] as ts.PropertySignature).type?.getText() ?? "";
}

/**
 * Returns the options declared inline in a method's signature, each documented by a tag like `@param options.after`.
 */
function optionsInSignatures({ nodes }: Member): Option[] {
  const { parameters, isDeprecated } = docstringOf(nodes);
  const literals = nodes
    .flatMap(node => [...((node as Partial<ts.MethodDeclaration>).parameters ?? [])])
    .flatMap(({ name, type }) =>
      type !== undefined && ts.isTypeLiteralNode(type) ? [{ of: name.getText(), type }] : [],
    );
  return literals.flatMap(({ of, type }) =>
    [...type.members].map(option => {
      const name = `${of}.${option.name!.getText()}`;
      const text = parameters.find(parameter => parameter.name === name)?.text ?? "";
      return { name, type: typeOf([option]), text, isDeprecated };
    }),
  );
}

function missingDocs({ name, type, text, isDeprecated }: Option): string[] {
  if (isDeprecated) return [];
  const isTime = name.endsWith("Ms") || /\bDuration\b/.test(type);
  const unit = isTime ? /\bmilliseconds\b/i : /\bSize\b/.test(type) ? /\bin bytes\b/ : /(?:)/;
  return [...(/\bdefault\b/i.test(text) ? [] : ["default"]), ...(unit.test(text) ? [] : ["unit"])];
}
