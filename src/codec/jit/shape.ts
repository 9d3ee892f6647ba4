import { shallowSizeOf } from "../../engine/object-size.ts";
import { BUILTIN, ordinarySize } from "../types/builtin-objects.ts";
import { areSparse, hasMembersAlone, setProperty } from "../types/property.ts";
import { makeCode, quoteKeys } from "./code.ts";
import { Memoized } from "./memoized.ts";

/** A column: what the records have under one key, in their order. */
export type Column = unknown[];

/** From objects to columns: the objects, each looked at once, or null if one is not plain or has other keys. */
type Gather = (objects: readonly unknown[], count: number, columns: readonly Column[]) => object[] | null;
/** From columns to objects. */
type Build = (columns: readonly Column[], count: number) => object[];
/** Creates the objects without their values, so that columns can refer to them. */
type Shells = (count: number) => object[];
type Fill = (objects: readonly object[], columns: readonly Column[]) => void;

/** Compiling takes as long as some hundred objects do without. */
const COMPILED_OBJECTS = 500;

/** Objects with the same keys in the same order: how to take them apart and to put them together, with code made for them if it pays. */
export class Shape {
  private seen = 0;
  private code: { gather: Gather; build: Build; shells: Shells; fill: Fill } | null = null;

  private constructor(readonly keys: readonly string[]) {}

  /** The shape of objects with these keys. */
  static readonly of = new Memoized(keys => new Shape(keys)).of;

  /** Fills the columns, one for each key. Null if the objects are not all plain and of this shape; the columns are then worth nothing. */
  gather(objects: readonly unknown[], count: number, columns: readonly Column[]): object[] | null {
    const code = this.codeFor(count);
    return code === null ? gather(this.keys, objects, count, columns) : code.gather(objects, count, columns);
  }

  /** The objects that the columns describe. */
  build(columns: readonly Column[], count: number): object[] {
    const code = this.codeFor(count);
    if (code !== null) return code.build(columns, count);
    const objects = shells(count);
    fill(this.keys, objects, columns);
    return objects;
  }

  /** Objects that are to be filled later. */
  shells(count: number): object[] {
    return this.codeFor(count)?.shells(count) ?? shells(count);
  }

  /** Fills what `shells` made. */
  fill(objects: readonly object[], columns: readonly Column[]): void {
    // The code that made them has given them their keys in order; without it they have none yet.
    if (this.code === null) fill(this.keys, objects, columns);
    else this.code.fill(objects, columns);
  }

  private codeFor(count: number): NonNullable<typeof this.code> | null {
    if (this.code !== null) return this.code;
    this.seen += count;
    if (this.seen >= COMPILED_OBJECTS) {
      this.seen = 0;
      this.code = compile(this.keys);
    }
    return this.code;
  }
}

function gather(keys: readonly string[], objects: readonly unknown[], count: number, columns: readonly Column[]) {
  const found: object[] = new Array(count);
  let size = Number.NaN;
  for (let i = 0; i < count; i++) {
    const object = objects[i] as Record<string, unknown>;
    if (!isPlain(object)) return null;
    const own = Object.keys(object);
    if (own.length !== keys.length || !hasMembersAlone(object, own.length)) return null;
    if (shallowSizeOf(object) !== size) size = ordinarySize(object, own);
    if (size === BUILTIN) return null;
    for (let k = 0; k < own.length; k++) if (own[k] !== keys[k]) return null;
    for (let k = 0; k < own.length; k++) columns[k]![i] = object[own[k]!];
    found[i] = object;
  }
  return found;
}

/** The mark of a reference is a property of its own, which a plain object has not, or of its class. */
function isPlain(value: unknown): boolean {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

function shells(count: number): object[] {
  const objects: object[] = new Array(count);
  for (let i = 0; i < count; i++) objects[i] = {};
  return objects;
}

function fill(keys: readonly string[], objects: readonly object[], columns: readonly Column[]): void {
  for (let i = 0; i < objects.length; i++) {
    for (let k = 0; k < keys.length; k++) setProperty(objects[i] as Record<string, unknown>, keys[k]!, columns[k]![i]);
  }
}

/** The four functions as one would write them for these keys. An object of the size of the one before it is no built-in. */
function compile(keys: readonly string[]): Shape["code"] {
  const quoted = quoteKeys(keys);
  if (quoted === null || areSparse(keys)) return null;
  const each = (line: (key: string, k: number) => string, between = " ") => quoted.map(line).join(between);
  const columns = `const ${each((_, k) => `c${k} = columns[${k}]`, ", ")};`;
  const body = `return {
    gather(objects, count, columns) {
      ${columns}
      const found = objects.slice(0, count);
      let size = NaN;
      for (let i = 0; i < count; i++) {
        const o = found[i];
        if (!isPlain(o)) return null;
        const keys = Object.keys(o);
        if (keys.length !== ${keys.length} || ${each((key, k) => `keys[${k}] !== ${key}`, " || ")}) return null;
        if (!hasMembersAlone(o, ${keys.length})) return null;
        if (shallowSizeOf(o) !== size) {
          size = ordinarySize(o, keys);
          if (size === BUILTIN) return null;
        }
        ${each((key, k) => `c${k}[i] = o[${key}];`)}
      }
      return found;
    },
    build(columns, count) {
      ${columns}
      const objects = new Array(count);
      for (let i = 0; i < count; i++) objects[i] = { ${each((key, k) => `${key}: c${k}[i]`, ", ")} };
      return objects;
    },
    shells(count) {
      const objects = new Array(count);
      for (let i = 0; i < count; i++) objects[i] = { ${each(key => `${key}: undefined`, ", ")} };
      return objects;
    },
    fill(objects, columns) {
      ${columns}
      for (let i = 0; i < objects.length; i++) {
        const o = objects[i];
        ${each((key, k) => `o[${key}] = c${k}[i];`)}
      }
    },
  };`;
  return makeCode({ isPlain, hasMembersAlone, shallowSizeOf, ordinarySize, BUILTIN }, body);
}
