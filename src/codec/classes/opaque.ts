import type { Name } from "./callable.ts";

/**
 * The name of a class or function that is not registered in this process. It encodes back to the same name.
 *
 * @example `const names = (value: unknown) => (value instanceof OpaqueName ? [value.name] : []);`
 */
export class OpaqueName implements Name {
  constructor(
    readonly name: string,
    readonly module: string | null,
  ) {}
}

/**
 * An object whose class is not registered in this process. It encodes back to the same bytes.
 *
 * @example
 * ```ts
 * const value = decode(bytes, { unknown: "keep" });
 * if (value instanceof OpaqueValue) console.log(value.class.name, value.parts);
 * ```
 */
export class OpaqueValue {
  /** The name of its class, or of the function that builds it. */
  readonly class: Name;
  /** Its MessagePack extension type. */
  readonly type: number;
  /** The extension's parts, including the class. For an instance: null, the class, then keys and values. */
  readonly parts: readonly unknown[];
  /** Its subclass and extra properties (extension type 11), or null. */
  around: readonly unknown[] | null = null;

  constructor(type: number, name: Name, parts: readonly unknown[]) {
    this.type = type;
    this.class = name;
    this.parts = parts;
  }
}
