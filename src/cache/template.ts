/** Beyond this many properties and elements, copying is no faster than decoding. */
const MAX_VALUES = 256;

/** Approximate memory per property or element of a template. */
const VALUE_BYTES = 100;

type Container = Record<string, unknown>;

/** An object or array, with its nested objects and arrays by key. */
interface Node {
  readonly source: Container;
  readonly inner: readonly { readonly key: string | number; readonly node: Node }[];
}

/** A small tree of plain objects, arrays and primitives, which is much faster to copy than to decode. */
export class Template {
  readonly #value: unknown;
  readonly #root: Node | undefined;
  /** Estimated memory use, not counting strings. */
  readonly bytes: number;

  private constructor(value: unknown, root: Node | undefined, valueCount: number) {
    this.#value = value;
    this.#root = root;
    this.bytes = valueCount * VALUE_BYTES;
  }

  /** Builds a template that takes ownership of `value`. Returns undefined if the value is not a small, plain tree. */
  static of(value: unknown): Template | undefined {
    if (!isObject(value)) return new Template(value, undefined, 1);
    const walk = new Walk();
    const root = walk.nodeOf(value);
    return root && new Template(value, root, walk.valueCount);
  }

  copy(): unknown {
    return this.#root === undefined ? this.#value : copyOf(this.#root);
  }
}

class Walk {
  valueCount = 1;
  readonly #seen = new Set<object>();

  nodeOf(value: object): Node | undefined {
    const isArray = Array.isArray(value);
    if (Object.getPrototypeOf(value) !== (isArray ? Array.prototype : Object.prototype)) return undefined;
    if (this.#seen.has(value) || !Object.isExtensible(value) || (isArray && value.length > MAX_VALUES))
      return undefined;
    this.#seen.add(value);
    const members = Object.getOwnPropertyNames(value);
    this.valueCount += members.length;
    if (this.valueCount > MAX_VALUES || Object.getOwnPropertySymbols(value).length > 0) return undefined;
    // Reject arrays with holes or named properties. In any other array, `length` is the last key.
    if (isArray && (members.length !== value.length + 1 || !isLength(value, members.pop()!))) return undefined;
    const inner: Node["inner"][number][] = [];
    for (const key of members) {
      const { value: member, writable, enumerable, configurable } = Object.getOwnPropertyDescriptor(value, key)!;
      if (!(writable && enumerable && configurable)) return undefined;
      if (!isObject(member)) continue;
      const node = this.nodeOf(member);
      if (node === undefined) return undefined;
      inner.push({ key: isArray ? Number(key) : key, node });
    }
    return { source: value as Container, inner };
  }
}

function isLength(array: object, key: string): boolean {
  return key === "length" && Object.getOwnPropertyDescriptor(array, key)!.writable === true;
}

/** Whether a value must be copied. Functions are not: they are decoded by name, so all copies share them. */
function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function copyOf({ source, inner }: Node): Container {
  const copy = (Array.isArray(source) ? source.slice() : { ...source }) as Container;
  for (const { key, node } of inner) copy[key] = copyOf(node);
  return copy;
}
