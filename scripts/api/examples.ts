import ts from "typescript-5.9";
import { docstringOf, isMethod, membersOf, publicSymbols } from "./docstrings.ts";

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
  for (const { name, nodes } of publicSymbols(declarations)) {
    add(name, nodes, true);
    for (const node of nodes) {
      for (const member of membersOf(node)) {
        // Interface methods need no example, because the interface's own example covers them.
        const isNeeded = isMethod(member) && member.name !== "toString" && ts.isClassDeclaration(node);
        add(`${name}.${member.name}`, member.nodes, isNeeded);
      }
      const constructors = ts.isClassDeclaration(node) ? node.members.filter(ts.isConstructorDeclaration) : [];
      add(`new ${name}`, constructors, false);
    }
  }
  return { examples, missing };
}
