import type { Class, Expression, Node } from "acorn";
import { blank, type Edit } from "./edits.ts";
import { freeNames, IMPORT_META, lengthOf, lexicalUses, type Range } from "./lexical.ts";
import { inSource, type Parsed } from "./parser.ts";

/** The variable through which a rebuilt class refers to its superclass. */
export const PARENT_NAME = "$plasmidParent";

/** A computed key that is a captured variable. It is replaced by the variable's value in the encoded source. */
interface ComputedKey extends Range {
  readonly name: string;
}

/** The results of parsing a class. `Source` extends this interface to cover functions too. */
export interface ClassFindings {
  /** Whether the class has a parent other than null. */
  readonly extendsParent: boolean;
  readonly extendsNull: boolean;
  /** Free variables, without duplicates. */
  readonly free: readonly string[];
  /** Why it can't be rebuilt in another process, and how to fix that; null if it can. */
  readonly problem: string | null;
  /** Whether instances have #private fields, which the encoder can't read. */
  readonly hasPrivateState: boolean;
  /** The outer variables that its compiled private fields need, with their source text. */
  readonly slots: ReadonlyMap<string, string>;
  /** The `name` and `length` that evaluating the source text produces. */
  readonly name: string | null;
  readonly length: number;
  /** Source text of its methods and accessors. */
  readonly methods: readonly string[];
  readonly edits: readonly Edit[];
  readonly holes: readonly ComputedKey[];
}

export function analyseClass(text: string, node: Class, parsed: Parsed): ClassFindings {
  const edits: Edit[] = [];
  const skipped: Range[] = [];
  const holes: ComputedKey[] = [];
  const methods: string[] = [];
  // Replaces a part of the source, and excludes it from the search for free variables.
  const cut = (part: Node, replacement: string): void => {
    edits.push({ ...inSource(part), text: replacement });
    skipped.push(part);
  };
  const parent = node.superClass ?? null;
  const extendsNull = parent?.type === "Literal" && parent.value === null;
  const extendsParent = parent !== null && !extendsNull;
  // The superclass is encoded as a value, because the `extends` expression may use any outer variable.
  if (extendsParent) cut(parent, PARENT_NAME);

  let problem = lexicalUses(node).importMeta ? IMPORT_META : null;
  let hasPrivateState = false;
  let length = 0;
  for (const member of node.body.body) {
    const piece = parsed.wrapped.slice(member.start, member.end);
    const isPrivate = member.type === "PropertyDefinition" && member.key.type === "PrivateIdentifier";
    if (member.type === "StaticBlock" || (member.type === "PropertyDefinition" && member.static)) {
      // Static fields are sent by value, because running their initializers again could produce different values.
      if (isPrivate) problem ??= STATIC_PRIVATE;
      cut(member, blank(piece));
      continue;
    }
    hasPrivateState ||= isPrivate;
    if (member.type === "MethodDefinition") {
      if (member.static && piece.search(SLOT) >= 0) problem ??= STATIC_PRIVATE;
      if (member.kind === "constructor") length = lengthOf(member.value);
      // Record any other method's source as its `toString()` returns it, which is without `static`.
      else methods.push(member.static ? piece.replace(/^static\b\s*/, "") : piece);
    }
    if (!member.computed) continue;
    if (member.key.type === "Identifier") holes.push({ ...inSource(member.key), name: member.key.name });
    else if (!isWellKnown(member.key as Expression)) problem ??= COMPLEX_KEY;
  }

  const outerNames = freeNames(parsed, skipped);
  if (outerNames.some(name => DECORATION.test(name))) problem = DECORATED;
  hasPrivateState ||= outerNames.some(name => HELPER.exec(name)?.[1] === "Add");
  const slots = slotsOf(text, outerNames);
  const free = outerNames.filter(name => !slots.has(name));
  const name = node.id?.name ?? "";
  return { extendsParent, extendsNull, free, problem, hasPrivateState, slots, name, length, methods, edits, holes };
}

const COMPLEX_KEY = "a computed member name is a complex expression; assign it to a variable first";
const DECORATED =
  "the decorators of its members can't be sent; register() the class, or decorate only the class as a whole";
const STATIC_PRIVATE =
  "its static #private fields and accessors can't be read; make them static properties, or variables";

/** Whether a key evaluates the same in every process: a literal, `Symbol.iterator` or `Symbol.for("name")`. */
function isWellKnown(key: Expression): boolean {
  if (key.type === "Literal") return true;
  const member = key.type === "CallExpression" ? key.callee : key;
  if (member.type !== "MemberExpression" || member.object.type !== "Identifier" || member.object.name !== "Symbol") {
    return false;
  }
  return key.type !== "CallExpression" || key.arguments.every(argument => argument.type === "Literal");
}

// For older targets and in decorated classes, esbuild compiles #private and `accessor` fields to calls of helper
// functions on a WeakMap declared outside the class. An encoded class must include both the helpers and the WeakMap.
const HELPERS: Readonly<Record<string, string>> = {
  Add: "(object, slot, value) => { slot.set(object, value); }",
  Get: '(object, slot) => { if (!slot.has(object)) throw new TypeError("it has no such accessor"); return slot.get(object); }',
  Set: '(object, slot, value) => { if (!slot.has(object)) throw new TypeError("it has no such accessor"); slot.set(object, value); return value; }',
};

const HELPER = /^__private(Add|Get|Set)(?:_\w+)?$/;
const SLOT = /\b__private(?:Add|Get|Set)(?:_\w+)?\(this, ([\p{ID_Start}$_][\p{ID_Continue}$]*)/gu;
/** The helper that a class with member decorators calls. */
const DECORATION = /^__runInitializers(?:_\w+)?$/;

/** Returns the helpers and WeakMaps that a class's private fields need, as a map from name to source text. */
function slotsOf(text: string, free: readonly string[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  for (const name of free) {
    const helper = HELPER.exec(name)?.[1];
    if (helper !== undefined) found.set(name, HELPERS[helper]!);
  }
  if (found.size > 0) for (const [, name] of text.matchAll(SLOT)) found.set(name!, "new WeakMap()");
  return found;
}

/** Wraps a class's source in a function call that defines the variables in `slots` (name to source text). */
export function withSlots(text: string, slots: ReadonlyMap<string, string>): string {
  return slots.size === 0 ? text : `((${[...slots.keys()].join(", ")}) => ${text})(${[...slots.values()].join(", ")})`;
}
