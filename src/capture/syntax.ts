import type { Function as FunctionNode, Node } from "acorn";
import { childrenOf } from "../codec/functions/parser.ts";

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

/** One run of whitespace or one comment. Used in a loop: JavaScriptCore fails if a group repeats too often. */
const TRIVIA = /\s+|\/\/.*|\/\*[\s\S]*?\*\//y;

/** Returns the offset after the whitespace and comments that start at `from`. */
export function skipTrivia(text: string, from: number): number {
  let end = from;
  TRIVIA.lastIndex = from;
  while (TRIVIA.test(text)) end = TRIVIA.lastIndex;
  return end;
}
