import { shallowSizeOf } from "../../engine/object-size.ts";
import { BUILTIN, ordinarySize } from "../types/builtin-objects.ts";
import { areSparse, hasNoExtraKeys, setProperty } from "../types/property.ts";
import { makeCode, quoteKeys } from "./code.ts";
import { Memoized } from "./memoized.ts";

/** The values of one property across a list of records. */
export type Column = unknown[];

/** Copies objects' values into columns. Returns the objects, or null if one is not plain or has other keys. */
type Gather = (objects: readonly unknown[], count: number, columns: readonly Column[]) => object[] | null;
type Build = (columns: readonly Column[], count: number) => object[];
/** Creates the objects without their values, so that columns can refer to them. */
type Shells = (count: number) => object[];
type Fill = (objects: readonly object[], columns: readonly Column[]) => void;

/** Code is generated for a shape after this many objects, because generating costs as much as handling that many. */
const COMPILED_OBJECTS = 500;

/** Converts between columns and objects that have the same keys in the same order. Generates code for hot shapes. */
export class Shape {
  private seen = 0;
  private code: { gather: Gather; build: Build; shells: Shells; fill: Fill } | null = null;

  private constructor(readonly keys: readonly string[]) {}

  static readonly of = new Memoized(keys => new Shape(keys)).of;

  /** Fills one column per key. Returns null, leaving the columns invalid, unless all objects are plain and match. */
  gather(objects: readonly unknown[], count: number, columns: readonly Column[]): object[] | null {
    const code = this.codeFor(count);
    return code === null ? gather(this.keys, objects, count, columns) : code.gather(objects, count, columns);
  }

  build(columns: readonly Column[], count: number): object[] {
    const code = this.codeFor(count);
    if (code !== null) return code.build(columns, count);
    const objects = shells(count);
    fill(this.keys, objects, columns);
    return objects;
  }

  /** Creates empty objects for `fill`. */
  shells(count: number): object[] {
    return this.codeFor(count)?.shells(count) ?? shells(count);
  }

  fill(objects: readonly object[], columns: readonly Column[]): void {
    // Both versions keep the key order: the generated `shells` has defined the keys, and the generic `fill` adds them.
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
    if (own.length !== keys.length || !hasNoExtraKeys(object, own.length)) return null;
    if (shallowSizeOf(object) !== size) size = ordinarySize(object, own);
    if (size === BUILTIN) return null;
    for (let k = 0; k < own.length; k++) if (own[k] !== keys[k]) return null;
    for (let k = 0; k < own.length; k++) columns[k]![i] = object[own[k]!];
    found[i] = object;
  }
  return found;
}

/** Whether a value's prototype is `Object.prototype`. Callers reject symbol keys, and thus store refs, separately. */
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

/** Generates `gather`, `build`, `shells` and `fill` for these keys. Returns null if that is not possible. */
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
        if (!hasNoExtraKeys(o, ${keys.length})) return null;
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
  return makeCode({ isPlain, hasNoExtraKeys, shallowSizeOf, ordinarySize, BUILTIN }, body);
}
