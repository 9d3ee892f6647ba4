import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript-5.9";
import { docstringOf } from "../../scripts/api/docstrings.ts";
import { root } from "../../scripts/paths.ts";

/** Something that a caller passes: a parameter, or a property of an options object. */
export interface Input {
  /** The names of the enclosing declarations and its own, such as `Store.wait.options.count`. */
  path: string;
  name: string;
  type: string;
  doc: string;
}

export function inputsIn(declarations: string): Input[] {
  const inputs: Input[] = [];
  const visit = (node: ts.Node, outer: string[], isPassed: boolean): void => {
    const name = (node as ts.NamedDeclaration).name?.getText();
    const path = name === undefined || ts.isVariableDeclaration(node) ? outer : [...outer, name];
    if (ts.isParameter(node) || (isPassed && ts.isPropertySignature(node)))
      inputs.push({
        path: path.join("."),
        name: name!,
        type: node.type?.getText() ?? "",
        doc: docstringOf([node]).text,
      });
    const isOptions = ts.isInterfaceDeclaration(node) && /(Options|Range)$/.test(name!);
    node.forEachChild(child => visit(child, path, isPassed || isOptions || ts.isParameter(node)));
  };
  visit(ts.createSourceFile("entry.d.ts", declarations, ts.ScriptTarget.ESNext, true), [], false);
  return inputs;
}

/** The inputs of every subpath. */
export function publicInputs(): Input[] {
  const files = readdirSync(join(root, "types")).filter(file => file.endsWith(".d.ts"));
  return files.flatMap(file => inputsIn(readFileSync(join(root, "types", file), "utf8")));
}

export function pathsOf(inputs: readonly Input[]): string[] {
  return [...new Set(inputs.map(({ path }) => path))].sort();
}
