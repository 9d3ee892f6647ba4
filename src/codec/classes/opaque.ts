import type { Name } from "./callable.ts";

/**
 * The name of a class or function that is not registered here. Encoding it gives the same name again.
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
 * An object whose class is not registered here. Encoding it gives the same bytes again.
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
  /** Its extension type (see docs/format.md). */
  readonly type: number;
  /** The parts of the extension, with the class. An instance has nil, the class, then its keys and values. */
  readonly parts: readonly unknown[];
  /** The parts of an extension of type 11 around it (docs/format.md): class, lock, flags and further properties; null without one. */
  around: readonly unknown[] | null = null;

  constructor(type: number, name: Name, parts: readonly unknown[]) {
    this.type = type;
    this.class = name;
    this.parts = parts;
  }
}
