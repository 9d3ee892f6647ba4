// Packages are not rewritten, so only their source tells an exported variable from a constant.

import { readFileSync } from "node:fs";
import { dirname, extname } from "node:path";
import type { Identifier, Literal } from "acorn";
import { attempt } from "../base/attempt.ts";
import { resolveFrom } from "../runtime/process/process.ts";
import { sha256 } from "../runtime/values/hash.ts";
import { TransformCache } from "./cache.ts";
import { isShared } from "./closure.ts";
import { parseModule } from "./module.ts";
import { versionOf } from "./start.ts";

/** An export, with its origin or else whether a function can assign it. `export *` has the name "*". */
type Export = [name: string, from: boolean | [specifier: string, name: string]];

const cache = new TransformCache();
const version = versionOf("exports");
const answers = new Map<string, boolean>();

/** Whether a function can assign this export of an ES module. False if the module cannot be found or parsed. */
export function isReassigned(specifier: string, name: string): boolean {
  return answers.getOrInsertComputed(`${specifier}\0${name}`, () => {
    const seen = new Set<string>();
    // A reader resolves the specifier from its working directory, which may differ from this one.
    return [process.cwd(), dirname(process.argv[1] ?? "")].some(directory => search(specifier, name, directory, seen));
  });
}

function search(specifier: string, name: string, directory: string, seen: Set<string>): boolean {
  const path = attempt(() => resolveFrom(specifier, directory)) ?? "";
  if (!/\.m?[jt]sx?$/.test(path) || seen.has(`${path}\0${name}`)) return false;
  seen.add(`${path}\0${name}`);
  return (attempt(() => candidatesIn(path, name)) ?? []).some(([exported, from]) =>
    typeof from === "boolean" ? from : search(from[0], exported === "*" ? name : from[1], dirname(path), seen),
  );
}

/** Returns the exports of a file that may provide `name`. */
function candidatesIn(path: string, name: string): Export[] {
  const text = readFileSync(path, "utf8");
  if (!/\bexport\s*\*/.test(text) && !(text.includes(name) && /\bexport\b/.test(text))) return [];
  const compute = () => Buffer.from(JSON.stringify(attempt(() => exportsOf(text, path)) ?? []));
  const all: Export[] = JSON.parse(String(cache.memoize(sha256(`${version}\n${extname(path)}\n${text}`), compute)));
  const named = all.filter(([exported]) => exported === name);
  return named.length > 0 || name === "default" ? named : all.filter(([exported]) => exported === "*");
}

function exportsOf(text: string, path: string): Export[] {
  const { program, scopes, scope } = parseModule(text, /x$/.test(path));
  const ofVariable = (name: string, local: string): Export[] => {
    const variable = scope.set.get(local);
    const definition = variable?.defs[0];
    if (definition?.type !== "ImportBinding") return [[name, variable !== undefined && isShared(variable)]];
    const { type, imported } = definition.node as { type: string; imported?: Identifier | Literal };
    return type === "ImportNamespaceSpecifier"
      ? []
      : [[name, [String(definition.parent.source.value), imported ? nameOf(imported) : "default"]]];
  };
  return program.body.flatMap((node): Export[] => {
    if (node.type === "ExportAllDeclaration") return node.exported ? [] : [["*", [String(node.source.value), "*"]]];
    if (node.type === "ExportDefaultDeclaration") {
      // `export default name` exports a value, not the variable.
      const { type, id } = node.declaration as { type: string; id?: Identifier };
      return id && type.endsWith("Declaration") ? ofVariable("default", id.name) : [];
    }
    if (node.type !== "ExportNamedDeclaration") return [];
    const { declaration, specifiers, source } = node;
    if (declaration) {
      const declared = scopes.getDeclaredVariables(declaration as never).filter(variable => variable.scope === scope);
      return declared.flatMap(({ name }) => ofVariable(name, name));
    }
    return specifiers.flatMap(({ exported, local }): Export[] =>
      source
        ? [[nameOf(exported), [String(source.value), nameOf(local)]]]
        : ofVariable(nameOf(exported), nameOf(local)),
    );
  });
}

function nameOf(node: Identifier | Literal): string {
  return node.type === "Identifier" ? node.name : String(node.value);
}
