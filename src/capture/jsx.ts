import type { Node } from "acorn";
import { childrenOf } from "../codec/functions/parser.ts";

/** The functions that compiled JSX calls. Bun imports them under its own names. */
export interface JsxRuntime {
  /** The module that exports them: `react/jsx-dev-runtime`. */
  readonly module: string;
  /** Maps each name in transpiled code to the name of the export. */
  readonly names: ReadonlyMap<string, string>;
}

const NAME = /\b(jsxDEV|jsxs?|Fragment)_[0-9a-z]{8}\b/g;

/** Transpiles the module to find the JSX runtime functions that it calls. Returns null if there are none. */
export function jsxRuntimeOf(text: string): JsxRuntime | null {
  const compiled = new Bun.Transpiler({ loader: "tsx" }).transformSync(text);
  const names = new Map([...compiled.matchAll(NAME)].map(([name, exported]) => [name, exported!]));
  if (names.size === 0) return null;
  const source = /@jsxImportSource\s+(\S+)/.exec(text)?.[1] ?? "react";
  const isDevelopment = [...names.values()].includes("jsxDEV");
  return { module: `${source}/jsx-${isDevelopment ? "dev-" : ""}runtime`, names };
}

/** Whether a node or any of its descendants is JSX. */
export function usesJsx(node: Node): boolean {
  return /^JSX(Element|Fragment)$/.test(node.type) || childrenOf(node).some(usesJsx);
}
