// A compiler turns `capture(() => join(a), () => ({ join, a }))` into `capture(() => (0, t.join)(e), () => ({ join:
// t.join, a: e }))`. The thunk's source thus shows which expression in the function stands for each key.

import type { AnyNode, Identifier } from "acorn";
import { attempt } from "../../base/attempt.ts";
import { helperNamed, namesFunction } from "./compiler-helpers.ts";
import { applyEdits, type Edit } from "./edits.ts";
import { captured, type Environment } from "./environment.ts";
import { parseFunction, WRAPPER_LENGTH } from "./parser.ts";
import { shorthandsOf, withSharing } from "./shared-variables.ts";
import { cachedSource, type Source, sourceOf } from "./source.ts";

/** Such a name may equal the key of another variable by chance. */
const isMinified = (name: string): boolean => name.length <= 2;

const latest = new WeakMap<Function, [Environment | null, Source]>();

/** Like `sourceOf`, but the text calls captured variables by their keys, shares them, and has its compiler's helpers. */
export function restoredSource(fn: Function): Source {
  const environment = captured(fn);
  // If the thunk throws, `unsupportedCode` reports that.
  if (latest.get(fn)?.[0] !== environment)
    attempt(() =>
      latest.set(fn, [environment, withSharing(sourceIn(environment, sourceOf(fn)), environment?.accesses())]),
    );
  return latest.get(fn)?.[1] ?? sourceOf(fn);
}

function sourceIn(environment: Environment | null, source: Source): Source {
  const missing = source.free.filter(name => !(name in globalThis) && !environment?.find(name));
  if (missing.length === 0 && !source.free.some(isMinified)) return source;
  const thunks: string[] = [];
  for (let scope: Environment | null = environment; scope !== null; scope = scope.outer)
    thunks.push(String(scope.captures));
  const key = [source.strict, source.text, missing, ...thunks].join("\0");
  return cachedSource(key, () => restore(source, missing, new Map(thunks.flatMap(keysOf).reverse())), !source.strict);
}

/** Returns `[expression, key]` for each property of the object literal that a thunk returns. */
function keysOf(thunk: string): [string, string][] {
  const { body } = Object(parseFunction(thunk, true)?.node);
  const returned: AnyNode | undefined = body?.body?.[0]?.argument ?? body;
  return (returned?.type === "ObjectExpression" ? returned.properties : []).flatMap(property => {
    if (property.type !== "Property" || property.computed || property.key.type !== "Identifier") return [];
    const { value, key } = property;
    const isMarked = value.type === "CallExpression" && /^\$plasmid(Imported|Variable)$/.test(pathOf(value.callee)!);
    const read = isMarked ? value.arguments[0]! : value;
    const path = pathOf(read.type === "ArrowFunctionExpression" && isMarked ? read.body : read);
    return path === undefined ? [] : [[path, key.name] as [string, string]];
  });
}

/** Formats a variable, or a property of one. */
function pathOf(node: AnyNode): string | undefined {
  if (node.type === "Identifier") return node.name;
  const isPath = node.type === "MemberExpression" && !node.computed && node.object.type === "Identifier";
  return isPath ? `${pathOf(node.object)}.${pathOf(node.property)}` : undefined;
}

function restore({ text, strict }: Source, missing: string[], keys: ReadonlyMap<unknown, string>): string {
  const { wrapped, parents, scopes, outermost } = parseFunction(text, !strict)!;
  const edits = new Map<number, Edit>();
  const shorthands = shorthandsOf(parents);
  const replace = ({ start, end }: AnyNode, text: string) =>
    edits.set(start, { start, end, text: shorthands.has(start) ? `${wrapped.slice(start, end)}: ${text}` : text });
  const restored = new Set<string>();
  const free = outermost.through.map(({ identifier }) => identifier as Identifier);
  for (const [name, uses] of Map.groupBy(free, use => use.name)) {
    const isMissing = missing.includes(name);
    if (keys.get(name) === name || !(isMissing || isMinified(name))) continue;
    const helper = helperNamed(isMinified(name) && uses.every(use => namesFunction(use, parents)) ? "__name" : name);
    for (const use of uses) {
      const node = keys.has(name) ? use : parents.get(use)!;
      // A method needs its object. Compilers call an import as `(0, t.join)()`.
      const isMethod =
        node !== use &&
        Reflect.get(parents.get(node)!, "callee") === node &&
        parents.get(node)!.type === "CallExpression";
      const key = isMethod ? undefined : keys.get(pathOf(node));
      if (key !== undefined) {
        restored.add(key);
        replace(node, key);
      } else if (helper !== undefined && (isMissing || keys.values().some(key => key === name)))
        replace(use, `(${helper})`);
    }
  }
  // The function's own variables must not shadow the restored names.
  for (const { name, identifiers, references } of scopes.scopes.flatMap(scope => scope.variables))
    if (restored.has(name))
      for (const node of [...identifiers, ...references.map(use => use.identifier)])
        replace(node as Identifier, `${name}$plasmid`);
  return applyEdits(wrapped, [...edits.values()]).slice(WRAPPER_LENGTH, -WRAPPER_LENGTH);
}
