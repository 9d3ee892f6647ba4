import type { AnyNode, Node } from "acorn";
import { childrenOf, parseFunction } from "./parser.ts";

/** Whether a constructor can return a Proxy, judging by its source. Call it only for the class of an actual Proxy. */
export function mayReturnProxy(type: Function): boolean {
  const text = Function.prototype.toString.call(type);
  const node = parseFunction(text)?.node;
  // Functions also return instances when they are called without `new`, or were compiled from a derived class.
  if (node?.type === "FunctionExpression")
    return /\bProxy\b|\breturn [\w$.]+\(this\)/.test(text) && returnsOther(node.body);
  if (node?.type !== "ClassExpression") return false;
  return node.body.body.some(
    member => member.type === "MethodDefinition" && member.kind === "constructor" && returnsOther(member.value.body),
  );
}

function returnsOther(part: Node): boolean {
  const node = part as AnyNode;
  if (node.type === "ReturnStatement") return (node.argument?.type ?? "ThisExpression") !== "ThisExpression";
  return !node.type.includes("Function") && childrenOf(node).some(returnsOther);
}
