import type { Function as FunctionNode, Node } from "acorn";
import { childrenOf } from "../codec/functions/parser.ts";
import { skipTrivia } from "./trivia.ts";

/**
 * Corrects the start of arrow functions in `<any>(() => k)`: the parser takes the asserted type for type parameters of the function, and
 * the parenthesis behind it for a part of it.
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
  // Only one parenthesis: these are type parameters.
  return start === undefined || start === opening[0] ? node.start : start;
}
