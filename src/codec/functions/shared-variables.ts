// A variable that functions can change is sent as a box, `{ $shared: value }`, and their source says `count.$shared`. A
// message has each box once, so its functions share the variable, whichever scope or module they are from.

import type { AnyNode, Identifier } from "acorn";
import { attempt } from "../../base/attempt.ts";
import { applyEdits, type Edit } from "./edits.ts";
import { LINK } from "./live-imports.ts";
import { parseFunction, WRAPPER_LENGTH } from "./parser.ts";
import { type Captures, listVariables, type Settable, settable, settables, type Variable } from "./runtime.ts";
import { cachedSource, type Source } from "./source.ts";

export interface Box {
  $shared: unknown;
}

/** Returns the shared variables of a thunk. Each maps to its cell, which is the same object for all functions. */
export function sharedVariablesOf(captures: Captures): Map<string, object> {
  const cells = new Map<string, object>();
  for (const [name, variable] of listVariables(captures)) {
    const cell = cellOf(variable);
    if (cell !== undefined) cells.set(name, cell);
  }
  return cells;
}

function cellOf({ get, cell }: Variable): object | undefined {
  if (typeof cell === "object") return cell;
  return findCell(get) ?? (cell && settable(get, cell));
}

/**
 * Finds the settable variable that `get` reads, through any chain of imports. It briefly assigns each candidate a unique
 * value, while nothing but `get` runs.
 */
export function findCell(get: () => unknown): Settable | undefined {
  const value = get();
  for (const ref of settables) {
    const cell = ref.deref();
    if (cell === undefined) settables.delete(ref);
    // A variable that is not initialized yet throws.
    else if (attempt(() => Object.is(cell.get(), value))) {
      cell.set(cell);
      const isSame = attempt(get) === cell;
      cell.set(value);
      if (isSame) return cell;
    }
  }
  return undefined;
}

/** Weak, so that a box does not retain an old value. The encoder holds it until the message is complete. */
const boxes = new WeakMap<object, WeakRef<Box>>();

/** Returns the box of a cell, with this value. A box can itself stand for a cell, as in a decoded function. */
export function boxOf(cell: object, value: unknown): Box {
  let box = boxes.get(cell)?.deref();
  if (box === undefined) {
    box = { $shared: undefined };
    const ref = new WeakRef(box);
    boxes.set(cell, ref).set(box, ref);
  }
  box.$shared = value;
  return box;
}

export function isBox(value: object): value is Box {
  return Object.hasOwn(value, "$shared") && Reflect.ownKeys(value).length === 1;
}

/** Returns a source in which each variable in `accesses` is replaced with its expression. */
export function withSharing(source: Source, accesses: ReadonlyMap<string, string> = new Map()): Source {
  if (source.problem !== null || (accesses.size === 0 && !source.text.includes("$plasmidVariable("))) return source;
  const key = ["sharing", source.strict, source.text, ...accesses.values()].join("\0");
  return cachedSource(key, () => share(source, accesses), !source.strict);
}

function share({ text, strict, holes }: Source, accesses: ReadonlyMap<string, string>): string {
  const { wrapped, node: root, parents, scopes, outermost } = parseFunction(text, !strict)!;
  const uses = outermost.through.map(({ identifier }) => identifier as Identifier);
  const edits: Edit[] = [];
  // The name of a reassigned function declaration would hide its box.
  if (root.type === "FunctionExpression" && root.id && accesses.has(root.id.name)) {
    edits.push({ start: root.id.start, end: root.id.end, text: "" });
    uses.push(...scopes.acquire(root as never)!.variables[0]!.references.map(use => use.identifier as Identifier));
  }
  const statements = new Set(parents.keys().flatMap(node => (node.type === "ExpressionStatement" ? [node.start] : [])));
  const shorthands = shorthandsOf(parents);
  // The encoder replaces the computed keys of a class with their values.
  const keys = new Set(holes.map(hole => hole.start + WRAPPER_LENGTH));
  const replace = ({ start, end }: AnyNode, text: string) => edits.push({ start, end, text });
  // In `{ count = 0 } = options`, the analysis lists one name twice.
  for (const use of new Set(uses)) {
    const { name, start } = use;
    const entry = entryAround(use, parents);
    if (entry !== undefined) {
      // The thunk of an inner function passes on what this one has captured, box or value.
      if (parents.get(use) === entry.arguments[0]) replace(entry, name);
    } else if (accesses.has(name) && !keys.has(start)) {
      const { callee, tag, end } = parents.get(use) as { callee?: AnyNode; tag?: AnyNode; end: number };
      // The thunk of an inner function needs the link too.
      if ((callee as Identifier | undefined)?.name === "$plasmidImported")
        edits.push({ start: end, end, text: `, ${LINK}${name}` });
      // A call must not get the box as `this`, and a statement that starts with "(" may continue the previous line.
      const access = (callee ?? tag) === use ? `(0, ${accesses.get(name)})` : accesses.get(name)!;
      if (statements.has(start) && access.startsWith("(")) replace(use, `0, ${access}`);
      else replace(use, shorthands.has(start) ? `${name}: ${access}` : access);
    }
  }
  return applyEdits(wrapped, edits).slice(WRAPPER_LENGTH, -WRAPPER_LENGTH);
}

/** Returns the offsets of the properties that are written as `{ name }`. */
export function shorthandsOf(parents: ReadonlyMap<AnyNode, AnyNode>): Set<number> {
  return new Set(parents.keys().flatMap(node => (node.type === "Property" && node.shorthand ? [node.start] : [])));
}

/** Returns the call of `$plasmidVariable` whose arguments contain the node. */
function entryAround(node: AnyNode, parents: ReadonlyMap<AnyNode, AnyNode>) {
  for (let at = parents.get(node); at !== undefined; at = parents.get(at))
    if (at.type === "CallExpression" && (at.callee as Identifier).name === "$plasmidVariable") return at;
  return undefined;
}
