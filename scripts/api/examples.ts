import ts from "typescript-5.9";
import { docstringOf, membersOf, publicSymbols } from "./docstrings.ts";

/** An `@example` of a docstring. */
export interface Example {
  /** The documented symbol, such as `Store` or `Store.put`. */
  symbol: string;
  code: string;
}

/** Returns the examples in a declaration file. */
export function examplesIn(declarations: string): Example[] {
  const examples: Example[] = [];
  const add = (symbol: string, nodes: readonly ts.Node[]): void => {
    examples.push(...docstringOf(nodes).examples.map(code => ({ symbol, code })));
  };
  for (const { name, nodes } of publicSymbols(declarations)) {
    add(name, nodes);
    for (const node of nodes) {
      for (const member of membersOf(node)) add(`${name}.${member.name}`, member.nodes);
      if (ts.isClassDeclaration(node)) add(`new ${name}`, node.members.filter(ts.isConstructorDeclaration));
    }
  }
  return examples;
}
