import type { Expression, Function as FunctionNode, ObjectExpression, Property } from "acorn";
import { attempt } from "../../base/attempt.ts";
import { analyseClass, type ClassFindings, withSlots } from "./class-analysis.ts";
import { applyEdits } from "./edits.ts";
import { freeNames, IMPORT_META, lengthOf, lexicalUses } from "./lexical.ts";
import { inSource, type Parsed, parseFunction } from "./parser.ts";

/** The syntactic form of a function's source, which determines how to evaluate it. Part of the wire format. */
export const KIND = { expression: 0, method: 1, getter: 2, setter: 3 } as const;

/** The results of parsing a function or class. */
export interface Source extends ClassFindings {
  readonly text: string;
  readonly kind: number;
  readonly strict: boolean;
  readonly isClass: boolean;
  /** Whether it is an arrow function that uses the enclosing `this`. */
  readonly usesThis: boolean;
}

const sourceByFunction = new WeakMap<Function, Source>();
const sources = new Map<string, Source>();
const MAX_CACHED_SOURCES = 2000;

/** Analyzes a non-native function. Results are cached by function and by source text. */
export function sourceOf(fn: Function): Source {
  return sourceByFunction.getOrInsertComputed(fn, sourceOfText);
}

function sourceOfText(fn: Function): Source {
  const text = Function.prototype.toString.call(fn);
  const sloppy = isSloppy(fn);
  return cachedSource(sloppy ? `sloppy ${text}` : text, () => text, sloppy);
}

export function cachedSource(key: string, textOf: () => string, sloppy: boolean): Source {
  if (sources.size >= MAX_CACHED_SOURCES && !sources.has(key)) sources.clear();
  return sources.getOrInsertComputed(key, () => analyse(textOf(), sloppy));
}

const callerOf = Object.getOwnPropertyDescriptor(Function.prototype, "caller")?.get;

/**
 * Whether `fn` is an ordinary sloppy-mode function; only those have a readable `caller`. Arrow functions and methods
 * are assumed to be strict unless their source parses only in sloppy mode.
 */
function isSloppy(fn: Function): boolean {
  return attempt(() => callerOf?.call(fn)) === null;
}

function analyse(text: string, sloppy: boolean): Source {
  const parsed = parseFunction(text, sloppy);
  const found = parsed && analyseParsed(text, parsed);
  if (found) return found;
  const reason = text.startsWith("#")
    ? "a #private method can't be used outside its class; send the class, or an instance of it"
    : "its source is not a standalone function (does it use #private members?); send the class it belongs to";
  return { ...EMPTY, text, problem: reason };
}

const EMPTY: Source = {
  text: "",
  kind: KIND.expression,
  strict: true,
  isClass: false,
  extendsParent: false,
  extendsNull: false,
  free: [],
  usesThis: false,
  problem: null,
  hasPrivateState: false,
  slots: new Map(),
  name: null,
  length: 0,
  methods: [],
  edits: [],
  holes: [],
};

function analyseParsed(text: string, parsed: Parsed): Source | null {
  const { node, strict } = parsed;
  const base = { ...EMPTY, text, strict };
  switch (node.type) {
    case "ClassExpression":
      return { ...base, isClass: true, ...analyseClass(text, node, parsed) };
    case "FunctionExpression":
    case "ArrowFunctionExpression":
      return analyseFunction(base, node, parsed);
    case "ObjectExpression":
      return analyseMethod(base, node, parsed);
    default:
      return null;
  }
}

function analyseFunction(base: Source, node: FunctionNode, parsed: Parsed): Source {
  const uses = lexicalUses(node);
  const isArrow = node.type === "ArrowFunctionExpression";
  const free = freeNames(parsed, []);
  let problem: string | null = null;
  if (uses.importMeta) problem = IMPORT_META;
  else if (isArrow && uses.super) problem = SUPER;
  else if (isArrow && uses.newTarget) problem = "it uses the new.target of the enclosing function; pass it in";
  else if (free.includes("arguments"))
    problem = "it uses the arguments of the enclosing function; use named parameters";
  const usesThis = isArrow && uses.this;
  return { ...base, free, problem, usesThis, name: node.id?.name ?? "", length: lengthOf(node) };
}

const SUPER = "it uses super, which belongs to its class; send the class, or an instance of it";

function analyseMethod(base: Source, object: ObjectExpression, parsed: Parsed): Source | null {
  const property = object.properties[0] as Property | undefined;
  if (object.properties.length !== 1 || property?.type !== "Property") return null;
  if (!property.method && property.kind === "init") return null;
  const fn = property.value as FunctionNode;
  const uses = lexicalUses(fn);
  const kind = property.kind === "get" ? KIND.getter : property.kind === "set" ? KIND.setter : KIND.method;
  const skipped = property.computed ? [property.key] : [];
  // Replace the computed key with a dummy. The decoder restores the method's name from its `name` property.
  const edits = skipped.map(key => ({ ...inSource(key), text: '"computed"' }));
  const problem = uses.importMeta ? IMPORT_META : uses.super ? SUPER : null;
  const name = property.computed ? null : methodName(property.key as Expression, kind);
  const free = freeNames(parsed, skipped);
  return { ...base, kind, free, problem, edits, name, length: lengthOf(fn) };
}

function methodName(key: Expression, kind: number): string | null {
  const name = key.type === "Identifier" ? key.name : key.type === "Literal" ? String(key.value) : null;
  if (name === null) return null;
  return kind === KIND.getter ? `get ${name}` : kind === KIND.setter ? `set ${name}` : name;
}

/** Returns the source to encode. `variable` supplies the values of the variables used as computed keys. */
export function preparedText(source: Source, variable: (name: string) => unknown): string {
  const keys = source.holes.map(hole => ({ ...hole, text: keyText(variable(hole.name)) ?? hole.name }));
  return withSlots(applyEdits(source.text, [...source.edits, ...keys]), source.slots);
}

/** Returns a property key as a JavaScript expression, or null for a key that can't be written as one. */
export function keyText(key: unknown): string | null {
  if (typeof key === "string") return JSON.stringify(key);
  if (typeof key === "number") return String(key);
  if (typeof key !== "symbol") return null;
  const registered = Symbol.keyFor(key);
  if (registered !== undefined) return `Symbol.for(${JSON.stringify(registered)})`;
  const name = Object.getOwnPropertyNames(Symbol).find(name => Reflect.get(Symbol, name) === key);
  return name === undefined ? null : `Symbol.${name}`;
}
