import { isAutomatic } from "../../codec/automatic/name.ts";
import type { Name } from "../../codec/classes/callable.ts";
import { findNamed } from "../../codec/classes/names.ts";
import { OpaqueName } from "../../codec/classes/opaque.ts";
import type { Decoder } from "../../codec/decoder.ts";
import { membersOf } from "../../codec/types/collections.ts";
import { instance } from "../../codec/types/instance.ts";
import * as f from "../format.ts";
import type { Kind } from "../kind.ts";
import type { Cursor } from "./cursor.ts";

/** Runs `work` with the decoder of embedded messages, whose options determine how classes are resolved. */
export interface Classes {
  withDecoder<T>(work: (decoder: Decoder) => T): T;
}

/** A `Kind` read from a collection. It restores the prototype of objects, as the codec would. */
export class StoredKind implements Kind {
  readonly traits: number;
  readonly className: Name | null;
  /** The class that was found last, and its prototype. A registered name can be removed, so it is looked up every time. */
  #type: unknown = null;
  #prototype: object | null = null;
  readonly #isAutomatic: boolean;

  private constructor(traits: number, className: Name | null) {
    this.traits = traits;
    this.className = className;
    this.#isAutomatic = className !== null && isAutomatic(className);
  }

  /** Reads the kind with which a shape or an object starts, or returns null if it is plain. */
  static read(cursor: Cursor): StoredKind | null {
    if (cursor.p === cursor.end || cursor.peek() >= f.SHORT_ASCII) return null;
    const traits = cursor.readVarint();
    if (traits === 0 || traits > (f.HAS_CLASS | f.IS_FROZEN)) cursor.fail(`an object has the unknown traits ${traits}`);
    if (traits < f.HAS_CLASS) return new StoredKind(traits, null);
    const [name, module] = [cursor.readScalar(), cursor.readScalar()];
    const isName = typeof name === "string" && (typeof module === "string" || module === null);
    return isName ? new StoredKind(traits, { name, module }) : cursor.fail("the name of a class is not a string");
  }

  /**
   * Returns the prototype of an instance, or null if its class is unknown and the decoder keeps it opaque.
   *
   * @throws DecodeError if the class is unknown, or is not one whose instances are written as properties
   */
  prototypeIn(classes: Classes): object | null {
    const { name, module } = this.className!;
    const isCurrent = this.#isAutomatic ? this.#type !== null : findNamed(name, module) === this.#type;
    return isCurrent ? this.#prototype : this.#resolve(classes);
  }

  #resolve(classes: Classes): object | null {
    return classes.withDecoder(decoder => {
      const type = decoder.resolve(this.className!, 0);
      if (type instanceof OpaqueName) return null;
      if (type !== this.#type) this.#prototype = Object.getPrototypeOf(decoder.create(instance, [null, type], -1, 0));
      this.#type = type;
      return this.#prototype;
    });
  }

  /** Applies this kind to a new plain object that already has all its properties. */
  apply(record: Record<string, unknown>, classes: Classes): object {
    if (this.traits >= f.HAS_NO_PROTOTYPE) {
      const prototype = this.className === null ? null : this.prototypeIn(classes);
      if (this.className !== null && prototype === null) return this.#opaque(record, classes);
      Object.setPrototypeOf(record, prototype);
    }
    return record;
  }

  #opaque(record: Record<string, unknown>, classes: Classes): object {
    const fields = [null, new OpaqueName(this.className!.name, this.className!.module), ...membersOf(record)];
    return classes.withDecoder(decoder => {
      const value = instance.create(fields, decoder)!;
      instance.fill(value, fields, decoder);
      return value;
    });
  }
}
