import { hasNoExtraKeys, shallowSizeOf } from "../../runtime/values/object-size.ts";
import { BUILTIN, ordinarySize } from "../registry/builtin-objects.ts";
import { areSparse, setProperty } from "../types/property.ts";
import { REFERENCE_MARK } from "../wire/constants.ts";
import { isAffordable, makeCode, quoteKeys } from "./code.ts";

/** The values of one property across a list of records. */
export type Column = unknown[];

type Select = (values: readonly unknown[], count: number, missed: number[]) => object[];
type Gather = (objects: readonly object[], columns: readonly Column[], start: number, end: number) => boolean;
type Build = (objects: object[], columns: readonly Column[], start: number, end: number) => void;
/** Creates the objects without their values, so that columns can refer to them. */
type Shells = (count: number) => object[];
type Fill = (objects: readonly object[], columns: readonly Column[]) => void;

/** Objects to handle before generated code pays for its compilation. */
const COMPILED_OBJECTS = 500;
/**
 * Generated code handles this many rows per call. A value of an unexpected type, such as a rare null, sends the rest of
 * a call to unoptimized code, and the JIT adapts only after a hundred such calls.
 */
const BLOCK_ROWS = 128;
/** Wide tables get code too, which needs only one short statement per key. */
const MAX_COLUMNS = 256;
/** At this size, `shapes` replaces `olderShapes`, so that only those in use stay cached. */
const MAX_CACHED_SHAPES = 256;
/** A key list is not cached if its JSON is longer than this, because keys can be as large as a message. */
const MAX_CACHED_LENGTH = 4096;

let shapes = new Map<string, Shape>();
let olderShapes = new Map<string, Shape>();

/** Converts between columns and objects that have the same keys in the same order. Generates code for hot shapes. */
export class Shape {
  private seen = 0;
  private code: { select: Select; gather: Gather; build: Build; shells: Shells; fill: Fill } | null = null;

  private constructor(readonly keys: readonly string[]) {}

  static of(keys: readonly string[]): Shape {
    const name = JSON.stringify(keys);
    if (name.length > MAX_CACHED_LENGTH) return new Shape(keys);
    const shape = shapes.get(name) ?? olderShapes.get(name) ?? new Shape(keys);
    if (shapes.size >= MAX_CACHED_SHAPES && !shapes.has(name)) [olderShapes, shapes] = [shapes, new Map()];
    return shapes.getOrInsert(name, shape);
  }

  /** Returns the plain objects of this shape, and appends the indexes of other values to `missed`. Runs no getters. */
  select(values: readonly unknown[], count: number, missed: number[]): object[] {
    const code = this.codeFor(count);
    return code === null ? select(this.keys, values, count, missed) : code.select(values, count, missed);
  }

  /** Returns one column per key, for objects from `select`. Returns null if a getter has deleted a property since. */
  gather(objects: readonly object[]): Column[] | null {
    const columns: Column[] = this.keys.map(() => new Array(objects.length));
    const { code } = this;
    if (code === null) return gather(this.keys, objects, columns) ? columns : null;
    for (let i = 0; i < objects.length; i += BLOCK_ROWS) {
      if (!code.gather(objects, columns, i, Math.min(i + BLOCK_ROWS, objects.length))) return null;
    }
    return columns;
  }

  build(columns: readonly Column[], count: number): object[] {
    const code = this.codeFor(count);
    const objects: object[] = code === null ? shells(count) : new Array(count);
    if (code === null) fill(this.keys, objects, columns);
    else for (let i = 0; i < count; i += BLOCK_ROWS) code.build(objects, columns, i, Math.min(i + BLOCK_ROWS, count));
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
    if (this.seen >= COMPILED_OBJECTS && isAffordable(this.seen)) {
      this.seen = 0;
      this.code = compile(this.keys);
    }
    return this.code;
  }
}

function select(keys: readonly string[], values: readonly unknown[], count: number, missed: number[]): object[] {
  const found: object[] = [];
  let size = Number.NaN;
  for (let i = 0; i < count; i++) {
    const object = values[i] as object;
    if (isPlain(object) && hasKeys(object, keys)) {
      const bytes = shallowSizeOf(object);
      if (bytes !== size) size = ordinarySize(object, keys, bytes);
      if (size !== BUILTIN && hasNoExtraKeys(object, keys.length, bytes)) {
        found.push(object);
        continue;
      }
    }
    missed.push(i);
  }
  return found;
}

function hasKeys(object: object, keys: readonly string[]): boolean {
  const own = Object.keys(object);
  if (own.length !== keys.length) return false;
  for (let k = 0; k < own.length; k++) if (own[k] !== keys[k]) return false;
  return true;
}

function gather(keys: readonly string[], objects: readonly object[], columns: readonly Column[]): boolean {
  for (let i = 0; i < objects.length; i++) {
    const object = objects[i] as Record<string, unknown>;
    for (let k = 0; k < keys.length; k++) {
      const value = object[keys[k]!];
      if (value === undefined && !(keys[k]! in object)) return false;
      columns[k]![i] = value;
    }
  }
  return true;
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

/** Generates `select`, `gather`, `build`, `shells` and `fill` for these keys. Returns null if that is not possible. */
function compile(keys: readonly string[]): Shape["code"] {
  const quoted = quoteKeys(keys, MAX_COLUMNS);
  if (quoted === null || areSparse(keys)) return null;
  const each = (line: (key: string, k: number) => string, between = " ") => quoted.map(line).join(between);
  const columns = `const ${each((_, k) => `c${k} = columns[${k}]`, ", ")};`;
  // Reading `mark` makes the JIT check the object's hidden class, from which it knows the prototype and the keys.
  const body = `return {
    select(values, count, missed) {
      const found = new Array(count);
      let length = 0;
      let size = NaN;
      for (let i = 0; i < count; i++) {
        const o = values[i];
        if (typeof o === "object" && o !== null && o[mark] !== true && Object.getPrototypeOf(o) === Object.prototype) {
          const keys = Object.keys(o);
          if (keys.length === ${keys.length} && ${each((key, k) => `keys[${k}] === ${key}`, " && ")}) {
            const bytes = shallowSizeOf(o);
            if (bytes !== size) size = ordinarySize(o, keys, bytes);
            if (size !== BUILTIN && hasNoExtraKeys(o, ${keys.length}, bytes)) {
              found[length++] = o;
              continue;
            }
          }
        }
        missed.push(i);
      }
      found.length = length;
      return found;
    },
    gather(objects, columns, start, end) {
      ${columns}
      for (let i = start; i < end; i++) {
        const o = objects[i];
        ${each((key, k) => `if ((c${k}[i] = o[${key}]) === undefined && !(${key} in o)) return false;`)}
      }
      return true;
    },
    build(objects, columns, start, end) {
      ${columns}
      for (let i = start; i < end; i++) objects[i] = { ${each((key, k) => `${key}: c${k}[i]`, ", ")} };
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
  return makeCode({ mark: REFERENCE_MARK, hasNoExtraKeys, shallowSizeOf, ordinarySize, BUILTIN }, body);
}
