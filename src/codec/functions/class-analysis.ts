import type {
  Class,
  Expression,
  Function as FunctionNode,
  MethodDefinition,
  PropertyDefinition,
  StaticBlock,
} from "acorn";
import type { Scope } from "eslint-scope";
import { blank, type Edit } from "./edits.ts";
import { freeNames, IMPORT_META, lengthOf, lexicalUses, type Range } from "./lexical.ts";

/** The variable through which a rebuilt class refers to its superclass. */
export const PARENT_NAME = "$plasmidParent";

/** A computed key that is a captured variable. It is replaced by the variable's value in the encoded source. */
interface ComputedKey {
  readonly start: number;
  readonly end: number;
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
  /** The outer variables that its `accessor` fields need, with their source text. */
  readonly slots: ReadonlyMap<string, string>;
  /** The `name` and `length` that evaluating the source text produces. */
  readonly name: string | null;
  readonly length: number;
  /** Source text of its methods and accessors. */
  readonly methods: readonly string[];
  readonly edits: readonly Edit[];
  readonly holes: readonly ComputedKey[];
}

/** Analyses a class. Its text starts at `offset` in the parsed text. */
export function analyseClass(text: string, node: Class, scope: Scope, offset: number): ClassFindings {
  const reader = new ClassReader(text, offset);
  const parent = node.superClass ?? null;
  const extendsNull = parent?.type === "Literal" && parent.value === null;
  const extendsParent = parent !== null && !extendsNull;
  if (lexicalUses(node).importMeta) reader.problem = IMPORT_META;
  // The superclass is encoded as a value, because the `extends` expression may use any outer variable.
  if (extendsParent) reader.cut(parent, PARENT_NAME);
  for (const member of node.body.body) reader.read(member);
  const { methods, edits, holes, ctor } = reader;
  const length = ctor === null ? 0 : lengthOf(ctor);
  const outerNames = freeNames(scope, reader.skipped);
  const problem = isDecorated(outerNames) ? DECORATED : reader.problem;
  const slots = slotsOf(text, outerNames);
  const free = outerNames.filter(name => !slots.has(name));
  const hasPrivateState = reader.hasPrivateState || addsSlots(outerNames);
  const name = node.id?.name ?? "";
  return { extendsParent, extendsNull, free, problem, hasPrivateState, slots, name, length, methods, edits, holes };
}

class ClassReader {
  problem: string | null = null;
  hasPrivateState = false;
  ctor: FunctionNode | null = null;
  readonly edits: Edit[] = [];
  readonly skipped: Range[] = [];
  readonly holes: ComputedKey[] = [];
  readonly methods: string[] = [];

  constructor(
    private readonly text: string,
    private readonly offset: number,
  ) {}

  /** Replaces a range of the source, and excludes it from the search for free variables. */
  cut(range: Range, replacement: string): void {
    this.edits.push({ start: range.start - this.offset, end: range.end - this.offset, text: replacement });
    this.skipped.push(range);
  }

  read(member: MethodDefinition | PropertyDefinition | StaticBlock): void {
    const piece = this.text.slice(member.start - this.offset, member.end - this.offset);
    const isPrivate = member.type === "PropertyDefinition" && member.key.type === "PrivateIdentifier";
    if (member.type === "StaticBlock" || (member.type === "PropertyDefinition" && member.static)) {
      // Static fields are sent by value, because running their initializers again could produce different values.
      if (isPrivate) this.problem ??= STATIC_PRIVATE;
      this.cut(member, blank(piece));
      return;
    }
    if (isPrivate) this.hasPrivateState = true;
    if (member.type === "MethodDefinition") this.readMethod(member, piece);
    if (member.computed) this.readKey(member.key as Expression);
  }

  private readMethod(member: MethodDefinition, piece: string): void {
    if (member.static && usesSlots(piece)) this.problem ??= STATIC_PRIVATE;
    if (member.kind === "constructor") this.ctor = member.value;
    // Record any other method's source as its `toString()` returns it, which is without `static`.
    else this.methods.push(member.static ? piece.replace(/^static\b\s*/, "") : piece);
  }

  private readKey(key: Expression): void {
    if (key.type === "Identifier") {
      this.holes.push({ start: key.start - this.offset, end: key.end - this.offset, name: key.name });
    } else if (!isWellKnown(key)) {
      this.problem ??= "a computed member name is a complex expression; assign it to a variable first";
    }
  }
}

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

// Bun compiles `accessor x` to a getter and setter that call helper functions on a WeakMap declared outside the class.
// An encoded class must include both the helpers and the WeakMap.

const HELPERS: Readonly<Record<string, string>> = {
  Add: "(object, slot, value) => { slot.set(object, value); }",
  Get: '(object, slot) => { if (!slot.has(object)) throw new TypeError("it has no such accessor"); return slot.get(object); }',
  Set: '(object, slot, value) => { if (!slot.has(object)) throw new TypeError("it has no such accessor"); slot.set(object, value); return value; }',
};

const HELPER = /^__private(Add|Get|Set)(?:_\w+)?$/;
const SLOT = /\b__private(?:Add|Get|Set)(?:_\w+)?\(this, ([\p{ID_Start}$_][\p{ID_Continue}$]*)/gu;
const DECORATION = /^__runInitializers(?:_\w+)?$/;

/** Whether source text accesses the storage of an `accessor`. */
function usesSlots(text: string): boolean {
  return text.search(SLOT) >= 0;
}

/** Whether a class has member decorators, judging by its free variables. */
function isDecorated(free: readonly string[]): boolean {
  return free.some(name => DECORATION.test(name));
}

/** Whether a class has an instance `accessor`, judging by its free variables. */
function addsSlots(free: readonly string[]): boolean {
  return free.some(name => HELPER.exec(name)?.[1] === "Add");
}

/** Returns the helpers and WeakMaps that a class's accessors need, as a map from name to source text. */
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
