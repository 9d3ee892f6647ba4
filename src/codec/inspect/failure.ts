import { attempt } from "../../base/attempt.ts";

/**
 * A part of a value that cannot be encoded. It prints like Ray's class of this name.
 *
 * @example
 * ```ts
 * const { failures } = inspectSerializability({ later: Promise.resolve(1) }, { stream: null });
 * console.log(failures[0]?.path); // "$.later"
 * ```
 */
export class FailTuple {
  constructor(
    /** The name of the property or captured variable, or the index. */
    readonly name: string,
    /** The path in the value: `$.workers[3].lock`. */
    readonly path: string,
    readonly obj: unknown,
    /** The object that contains it; undefined for the value itself. */
    readonly parent: unknown,
    /** Why it can't be encoded, and how to fix that. */
    readonly reason: string,
  ) {}

  toString(): string {
    return `FailTuple(${this.name} [path=${this.path}, obj=${show(this.obj)}, parent=${show(this.parent)}])`;
  }
}

const MAX_LENGTH = 80;

/** Formats a value on one short line without running its custom inspector. */
export function show(value: unknown): string {
  // Loaded lazily, because it takes 5 ms and is rarely needed.
  const { inspect } = process.getBuiltinModule("node:util");
  const options = { depth: 0, breakLength: Number.POSITIVE_INFINITY, customInspect: false, maxArrayLength: 3 };
  const text = attempt(() => inspect(value, options)) ?? Object.prototype.toString.call(value);
  const line = text.replace(/\s+/g, " ");
  return line.length <= MAX_LENGTH ? line : `${line.slice(0, MAX_LENGTH - 1)}…`;
}
