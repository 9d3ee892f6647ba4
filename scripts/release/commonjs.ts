/**
 * Converts a chunk from an ES module to the CommonJS form that src/code-cache/chunk-loader.ts loads. Bun caches bytecode
 * only for CommonJS, and its bundler splits only ES modules. All code stays in its line and column, so the chunk's
 * source map remains valid.
 */
import { type AnyNode, type ImportDeclaration, type Program, parse } from "acorn";

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

// The names are as long as `import.meta` and `import`, which they replace.
export const META = "$importMeta";
export const IMPORT = "$fetch";

const PRAGMA = "// @bun\n";

/** The code around a chunk. `head` declares `META`, `IMPORT` and `require`. */
export interface Wrapper {
  readonly head: string;
  tail(exported: string): string;
}

const FOR_CHUNK_LOADER: Wrapper = {
  head: `// @bun @bun-cjs\n(function(exports) {exports.run = function(${META}) {"use strict"; const { require, import: ${IMPORT} } = ${META};`,
  tail: exported => `return ${exported};}})`,
};

/** @throws if the chunk has syntax that Bun's bundler is not known to write */
export function toCommonJs(chunk: string, { head, tail }: Wrapper = FOR_CHUNK_LOADER): string {
  if (!chunk.startsWith(PRAGMA)) throw new Error(`a chunk does not start with ${PRAGMA}`);
  const program = parse(chunk, { ecmaVersion: "latest", sourceType: "module" });
  const edits = [...statementEdits(program), ...expressionEdits(program, [])].sort((a, b) => a.start - b.start);
  const bodyEnd = program.body.at(-1)?.end ?? PRAGMA.length;
  let code = head;
  let at = PRAGMA.length;
  for (const { start, end, text } of edits) {
    code += chunk.slice(at, start) + text + chunk.slice(start, end).replace(/[^\n]/g, "");
    at = end;
  }
  return `${code}${chunk.slice(at, bodyEnd)}\n${tail(`{ ${exportsOf(program).join(", ")} }`)}${chunk.slice(bodyEnd)}`;
}

const nameOf = (node: AnyNode): string => (node.type === "Identifier" ? node.name : (node as { raw: string }).raw);

const propertyOf = (key: string, variable: string): string => (key === variable ? key : `${key}: ${variable}`);

function exportsOf(program: Program): string[] {
  return program.body
    .flatMap(node => (node.type === "ExportNamedDeclaration" ? node.specifiers : []))
    .map(({ exported, local }) => propertyOf(nameOf(exported), nameOf(local)));
}

function statementEdits(program: Program): Edit[] {
  return program.body.flatMap(node => {
    const { start, end } = node;
    if (node.type === "ImportDeclaration") return { start, end, text: requireFor(node) };
    if (node.type === "ExportNamedDeclaration" && !node.declaration && !node.source) return { start, end, text: "" };
    if (node.type.startsWith("Export")) throw new Error(`cannot convert the ${node.type} at offset ${start}`);
    return [];
  });
}

function requireFor({ source, specifiers, attributes }: ImportDeclaration): string {
  const isText = attributes.some(({ value }) => value.value === "text");
  const exported = isText
    ? `{ default: require("node:fs").readFileSync(require.resolve(${source.raw}), "utf8") }`
    : `require(${source.raw})`;
  const bindings = specifiers.map(node => {
    if (node.type === "ImportSpecifier") return propertyOf(nameOf(node.imported), node.local.name);
    if (node.type === "ImportDefaultSpecifier" && isText) return `default: ${node.local.name}`;
    if (node.type === "ImportNamespaceSpecifier" && specifiers.length === 1) return undefined;
    throw new Error(`cannot convert the default import of ${source.raw}: use named imports`);
  });
  return `const ${bindings.includes(undefined) ? specifiers[0]!.local.name : `{ ${bindings.join(", ")} }`} = ${exported};`;
}

/** Adds the edits for `import.meta`, and for each `import()` whose constant specifier is relative to the package. */
function expressionEdits(node: AnyNode, edits: Edit[]): Edit[] {
  const { start } = node;
  if (node.type === "MetaProperty" && node.meta.name === "import") edits.push({ start, end: node.end, text: META });
  if (node.type === "ImportExpression" && node.source.type === "Literal")
    edits.push({ start, end: start + IMPORT.length, text: IMPORT });
  for (const key in node) {
    const value: unknown = node[key as keyof AnyNode];
    for (const child of Array.isArray(value) ? value : [value])
      if (typeof child?.type === "string") expressionEdits(child, edits);
  }
  return edits;
}
