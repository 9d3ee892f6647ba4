import { isSharedArrayBuffer } from "node:util/types";
import { effectivePrototypeOf, isObjectPrototype, isRevoked, REVOKED } from "./classes/unsupported-reasons.ts";
import { stringsExceed } from "./graph/string-bytes.ts";
import { describe } from "./graph/unsupported-value.ts";
import { lostPrototypeReason } from "./registry/builtin-objects.ts";
import { isArrayPrototype } from "./registry/extras.ts";
import { membersOf } from "./types/collections.ts";
import { EngineDate, writeTimestamp } from "./types/date.ts";
import { isIndex } from "./types/property.ts";
import { isRawJSON } from "./types/raw-json.ts";
import * as c from "./wire/constants.ts";
import { EncodeError } from "./wire/errors.ts";
import { Output } from "./wire/output.ts";
import { elementStep, entryStep, formatPath, memberStep, type Step } from "./wire/path.ts";

const INITIAL_BYTES = 1024;
const MIN_INT64 = -(2n ** 63n);
const MAX_UINT64 = 2n ** 64n - 1n;

/** A container being written. For maps, the keys are the children at even indexes. */
interface Frame {
  readonly value: object;
  readonly children: readonly unknown[];
  readonly count: number;
  readonly step: Step;
  next: number;
}

/**
 * Writes only the types of the MessagePack specification, for readers without Plasmid's extensions. A value without
 * such a type is an error with its path. A repeated object is written again.
 */
export class StandardWriter {
  private readonly output = new Output(INITIAL_BYTES, stringsExceed);
  private readonly stack: Frame[] = [];
  /** The ancestors of the current value, for cycle detection. */
  private readonly ancestors = new Set<object>();

  /** @throws EncodeError with the path of the first value that standard MessagePack can't represent. */
  encode(root: unknown): Uint8Array<ArrayBuffer> {
    const { stack, ancestors, output } = this;
    output.root = root;
    let p = this.write(root, 0);
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      if (top.next === top.count) {
        stack.pop();
        ancestors.delete(top.value);
      } else {
        const index = top.next++;
        const child = top.children[index];
        if (child === undefined && !(index in top.children)) this.refuse("a hole", "fill it, with null for example");
        p = this.write(child, p);
      }
    }
    return output.copyStart(p);
  }

  private write(value: unknown, p: number): number {
    const { output } = this;
    switch (typeof value) {
      case "string":
        if (!value.isWellFormed()) this.refuse("a string with a lone surrogate", "call .toWellFormed()");
        return output.writeString(value, p);
      case "number":
        return output.writeNumber(value, p);
      case "boolean":
        return output.writeByte(value ? c.TRUE : c.FALSE, p);
      case "bigint":
        return this.writeBigInt(value, p);
      case "undefined":
        return this.refuse("undefined", "leave it out, or use null");
      case "object":
        return value === null ? output.writeByte(c.NIL, p) : this.writeObject(value, p);
      default:
        return this.refuse(`a ${typeof value}`, "leave it out");
    }
  }

  /** MessagePack has a single integer type, so a BigInt in the safe integer range decodes as a number. */
  private writeBigInt(value: bigint, p: number): number {
    const { output } = this;
    if (value < MIN_INT64 || value > MAX_UINT64) this.refuse("a BigInt of more than 64 bits", "convert it to a string");
    const number = Number(value);
    if (Number.isSafeInteger(number)) return output.writeNumber(number, p);
    const q = output.writeByte(value < 0n ? c.INT64 : c.UINT64, p);
    output.ensure(q, 8);
    output.view.setBigUint64(q, BigInt.asUintN(64, value));
    return q + 8;
  }

  private writeObject(value: object, p: number): number {
    const { output } = this;
    if (isRevoked(value)) this.refuse("a revoked Proxy", REVOKED);
    if (Array.isArray(value)) {
      if (!isArrayPrototype(Object.getPrototypeOf(value)))
        this.refuse("an Array subclass instance", "copy it to an array: Array.from()");
      this.refuseSymbols(value);
      if (value.length >>> 0 !== value.length) this.refuse("an array with an invalid length", "copy it: Array.from()");
      // Named properties are listed after all indexes, so checking the last key is enough.
      if (!isIndex(Object.keys(value).at(-1) ?? "0"))
        this.refuse("an array with named properties", "move them to a separate object");
      this.open(value, value, value.length, elementStep);
      return output.writeArrayHeader(value.length, p);
    }
    const prototype = effectivePrototypeOf(value);
    if (prototype === null || isObjectPrototype(prototype)) {
      if (isRawJSON(value)) this.refuse("raw JSON", "use its text: .rawJSON");
      const misplaced = lostPrototypeReason(value);
      if (misplaced !== null) this.refuse("an object of a built-in class", misplaced);
      return this.writeMembers(value, p);
    }
    try {
      if (prototype === Map.prototype) return this.writeMap(value as Map<unknown, unknown>, p);
      if (prototype === Uint8Array.prototype || prototype === Buffer.prototype) {
        return this.writeBin(value as Uint8Array, p);
      }
      if (prototype === ArrayBuffer.prototype) return this.writeBin(new Uint8Array(value as ArrayBuffer), p);
      if (prototype === EngineDate.prototype) return this.writeDate(value as Date, p);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      this.refuse(describe(value), "it has the prototype of this class, but not its data, or its buffer is detached");
    }
    return this.refuse(
      describe(value),
      ArrayBuffer.isView(value) ? "send its bytes, or Array.from()" : "copy its data",
    );
  }

  private writeDate(value: Date, p: number): number {
    if (Number.isNaN(EngineDate.prototype.getTime.call(value))) this.refuse("an invalid Date", "use null");
    return writeTimestamp(this.output, value, p);
  }

  private writeBin(bytes: Uint8Array, p: number): number {
    if (isSharedArrayBuffer(bytes.buffer)) this.refuse("shared memory", "encode a copy: .slice()");
    if (bytes.length === 0 && (bytes.buffer as ArrayBuffer).detached)
      this.refuse("a detached buffer", "encode it before it is detached");
    return this.output.writeBytes(bytes, this.output.writeBinHeader(bytes.length, p));
  }

  private writeMembers(object: object, p: number): number {
    this.refuseSymbols(object);
    // The copy's JSON would show what the method hides.
    if (Object.hasOwn(object, "toJSON") && typeof Reflect.get(object, "toJSON") === "function")
      this.refuse("an object with its own toJSON method", "encode the result of that");
    const children = membersOf(object as Record<string, unknown>);
    this.open(object, children, children.length, memberStep);
    return this.output.writeMapHeader(children.length / 2, p);
  }

  private writeMap(map: Map<unknown, unknown>, p: number): number {
    const children: unknown[] = [];
    for (const [key, value] of Map.prototype.entries.call(map)) {
      if (!isScalar(key)) this.refuse("a Map key that is not a string, number, boolean or null", "convert the keys");
      if (typeof key === "bigint" && Map.prototype.has.call(map, Number(key))) {
        this.refuse(`a Map with the keys ${key}n and ${key}`, "they are the same integer: use one of the two");
      }
      children.push(key, value);
    }
    this.open(map, children, children.length, entryStep);
    return this.output.writeMapHeader(children.length / 2, p);
  }

  private refuseSymbols(object: object): void {
    for (const key of Object.getOwnPropertySymbols(object)) {
      if (!Object.prototype.propertyIsEnumerable.call(object, key)) continue;
      this.refuse("an object with a symbol key", "use a string key");
    }
  }

  private open(value: object, children: readonly unknown[], count: number, step: Step): void {
    if (this.ancestors.has(value)) this.refuse("a cycle", "refer to the object by an id instead");
    this.ancestors.add(value);
    this.stack.push({ value, children, count, step, next: 0 });
  }

  private refuse(what: string, remedy: string): never {
    const steps = this.stack.map(({ step, next, children }) => step(next - 1, children[next - 2]));
    throw new EncodeError(`${what} can't be represented in standard MessagePack: ${remedy}`, formatPath(steps));
  }
}

function isScalar(key: unknown): boolean {
  return key === null || ["string", "number", "boolean", "bigint"].includes(typeof key);
}
