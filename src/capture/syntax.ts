import type { Function as FunctionNode, Node } from "acorn";
import { childrenOf } from "../codec/functions/parser.ts";
import type { Loose } from "./strip-types.ts";

/**
 * Fixes the start offset of the arrow function in `<any>(() => k)`. The parser mistakes the type assertion for the
 * function's type parameters, and includes the following parenthesis in the function.
 */
export function correctAssertedArrows(text: string, node: Node): void {
  const { typeParameters } = node as Node & { typeParameters?: Node };
  if (node.type === "ArrowFunctionExpression" && typeParameters) {
    node.start = startOfArrow(text, typeParameters.end, node as FunctionNode);
  }
  for (const child of childrenOf(node)) correctAssertedArrows(text, child);
}

function startOfArrow(text: string, from: number, node: FunctionNode): number {
  const first = node.params[0]?.start ?? -1;
  const opening: number[] = [];
  let at = skipTrivia(text, from);
  for (; text[at] === "("; at = skipTrivia(text, at + 1)) opening.push(at);
  const isAsync = node.async && text.startsWith("async", at) && at !== first;
  const isBare = at === first && text.startsWith("=>", skipTrivia(text, node.params[0]!.end));
  const start = isAsync || isBare ? at : opening.at(-1);
  // If the only parenthesis is the function's own, `<T>` is a type parameter list and the parser was right.
  return start === undefined || start === opening[0] ? node.start : start;
}

/** Returns the offset after the `=>` of an arrow function that has parameters, or null if it is not found. */
export function startOfBody(text: string, node: FunctionNode): number | null {
  let at = skipTrivia(text, ((node as unknown as Loose).returnTypeEnd as number) ?? node.params.at(-1)!.end);
  while (text[at] === "," || text[at] === ")") at = skipTrivia(text, at + 1);
  return text.startsWith("=>", at) ? at + 2 : null;
}

/** One run of whitespace or one comment. Used in a loop: JavaScriptCore fails if a group repeats too often. */
const TRIVIA = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y;

/** Returns the offset after the whitespace and comments that start at `from`. */
export function skipTrivia(text: string, from: number): number {
  let end = from;
  TRIVIA.lastIndex = from;
  while (TRIVIA.test(text)) end = TRIVIA.lastIndex;
  return end;
}

/**
 * Returns the name that JavaScript infers for an anonymous function or class, quoted as a property key. Wrapping the
 * function in an object with that key preserves the name. Returns "" if no name is inferred, and null if the name is
 * known only at run time.
 */
export function inferredName(node: Node, parents: ReadonlyMap<Node, Node>): string | null {
  const parent = parents.get(node) as Loose;
  switch (parent.type) {
    case "VariableDeclarator":
      return quotedName(parent.id as Loose);
    case "AssignmentExpression":
    case "AssignmentPattern":
      return parent.right === node ? quotedName(parent.left as Loose) : "";
    case "Property":
    case "PropertyDefinition":
      return parent.value === node ? keyOf(parent) : "";
    case "ExportDefaultDeclaration":
      return '"default"';
    case "JSXExpressionContainer":
      return attributeOf(parents.get(parent) as Loose);
    default:
      return "";
  }
}

function quotedName(target: Loose): string {
  return target.type === "Identifier" ? JSON.stringify(target.name) : "";
}

/** Returns the quoted name of a JSX attribute, or "" for other nodes. Attributes compile to object properties. */
function attributeOf(holder: Loose): string {
  if (holder.type !== "JSXAttribute") return "";
  const id = holder.name as Loose;
  const name = id.type === "JSXNamespacedName" ? `${(id.namespace as Loose).name}:${(id.name as Loose).name}` : id.name;
  return name === "__proto__" ? "" : JSON.stringify(name);
}

function keyOf(parent: Loose): string | null {
  const key = parent.key as Loose;
  if (parent.computed === true) return null;
  if (key.type === "PrivateIdentifier") return JSON.stringify(`#${key.name}`);
  const name = key.type === "Identifier" ? key.name : key.value;
  return name === "__proto__" || typeof name === "bigint" ? null : JSON.stringify(String(name));
}
