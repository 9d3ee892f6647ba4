import ts from "typescript-5.9";
import { docstringOf, isError, isMethod, membersOf, publicSymbols } from "./docstrings.ts";

/** An `@example` of a docstring. */
export interface Example {
  /** The documented symbol, such as `Store` or `Store.put`. */
  symbol: string;
  code: string;
}

/** Returns the examples in a declaration file, and the symbols that need an example but have none. */
export function examplesIn(declarations: string): { examples: Example[]; missing: string[] } {
  const examples: Example[] = [];
  const missing: string[] = [];
  const add = (symbol: string, nodes: Parameters<typeof docstringOf>[0], isNeeded: boolean) => {
    const doc = docstringOf(nodes);
    if (doc.examples.length === 0 && isNeeded && !doc.isDeprecated) missing.push(symbol);
    examples.push(...doc.examples.map(code => ({ symbol, code })));
  };
  for (const symbol of publicSymbols(declarations)) {
    const { name, nodes } = symbol;
    // Types and errors are covered by the examples of the calls that use them.
    const isCallable = nodes.some(node => ts.isClassDeclaration(node) || ts.isFunctionDeclaration(node));
    add(name, nodes, isCallable && !isError(symbol));
    for (const node of nodes) {
      for (const member of membersOf(node)) {
        const isNeeded = isMethod(member) && member.name !== "toString" && ts.isClassDeclaration(node);
        add(`${name}.${member.name}`, member.nodes, isNeeded);
      }
      const constructors = ts.isClassDeclaration(node) ? node.members.filter(ts.isConstructorDeclaration) : [];
      add(`new ${name}`, constructors, false);
    }
  }
  return { examples, missing };
}
