import type { Node } from "acorn";
import { isNode } from "../codec/functions/parser.ts";

/** Type-only wrappers around an expression. */
const TYPE_WRAPPERS = new Set([
  "TSAsExpression",
  "TSSatisfiesExpression",
  "TSNonNullExpression",
  "TSTypeAssertion",
  "TSInstantiationExpression",
]);

/** The keys of syntax nodes that hold type annotations. */
const TYPES = new Set([
  "typeAnnotation",
  "returnType",
  "typeParameters",
  "typeArguments",
  "superTypeParameters",
  "implements",
  "predicate",
]);

export type Loose = Node & Record<string, unknown>;

/**
 * Strips TypeScript syntax from a tree, preserving offsets. Enums and namespaces become plain variables; namespace
 * bodies are dropped.
 */
export function stripTypes(node: Node): Node | null {
  const loose = node as Loose;
  if (loose.declare === true || loose.importKind === "type" || loose.exportKind === "type") return null;
  if (TYPE_WRAPPERS.has(node.type)) return stripTypes(loose.expression as Node);
  if (node.type === "TSParameterProperty") return stripTypes(loose.parameter as Node);
  if (node.type === "TSEnumDeclaration" || node.type === "TSModuleDeclaration") return variable(loose);
  if (node.type.startsWith("TS")) return null;
  if (loose.type === "MethodDefinition" && !(loose.value as Loose | null)?.body) return null;
  if (loose.returnType) loose.returnTypeEnd = (loose.returnType as Node).end;
  for (const key of Object.keys(loose)) {
    if (TYPES.has(key)) loose[key] = undefined;
    else loose[key] = stripValue(loose[key]);
  }
  if (Array.isArray(loose.params)) loose.params = loose.params.filter(param => !isThis(param as Loose));
  return dropsDeclaration(loose) ? null : node;
}

function stripValue(value: unknown): unknown {
  // Holes in arrays and patterns are null, and are preserved.
  if (Array.isArray(value)) return value.flatMap(item => (isNode(item) ? (stripTypes(item) ?? []) : [item]));
  return isNode(value) ? stripTypes(value) : value;
}

function variable(node: Loose): Node | null {
  const id = node.id as Loose;
  if (id.type !== "Identifier") return null;
  const { start, end, range } = node;
  const declarator = { type: "VariableDeclarator", id, init: null, start, end, range };
  return { type: "VariableDeclaration", kind: "var", declarations: [declarator], start, end, range } as unknown as Node;
}

/** Whether the node is an export whose declaration was a type. */
function dropsDeclaration(node: Loose): boolean {
  if (node.type === "ExportDefaultDeclaration") return node.declaration === null;
  return node.type === "ExportNamedDeclaration" && node.declaration === null && node.source === null && isEmpty(node);
}

function isEmpty(node: Loose): boolean {
  return (node.specifiers as unknown[]).length === 0;
}

function isThis(node: Loose): boolean {
  return node.type === "Identifier" && node.name === "this";
}
