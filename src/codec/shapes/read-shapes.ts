import type { Composite } from "../extension.ts";
import type { ShapeCode } from "../jit/shape-code.ts";
import * as c from "../wire/constants.ts";
import type { Input } from "../wire/input.ts";
import { definesShape, isReferable } from "./keys.ts";

/** A shape that a message has defined. Messages share those of the tree of shapes. */
export class ReadShape {
  /** Whether `isReferable` has accepted the keys. */
  isChecked = false;
  /** The number of references that were read without `code`. */
  references = 0;
  /** The number of keys, which spares each reference a cache miss. */
  readonly count: number;

  /**
   * @param type null for plain objects
   * @param head the fields of the composite that precede its keys, such as the class
   * @param code null unless the keys are in the tree
   */
  constructor(
    readonly keys: readonly string[],
    readonly type: Composite | null,
    readonly head: readonly unknown[],
    public code: ShapeCode | null,
  ) {
    this.count = keys.length;
  }
}

const NO_FIELDS: readonly unknown[] = [];

/** The decoder's table of shapes, for one message of format 2. */
export class ReadShapes {
  /** The shapes that short references stand for. */
  readonly slots: ReadShape[] = [];
  private readonly shapes: ReadShape[] = [];
  private defined = 0;
  private longReferences = 0;

  /** Call at the end of each object that was read with its keys. */
  define(keys: readonly string[], type: Composite | null = null, head = NO_FIELDS): void {
    if (definesShape(keys.length)) this.add(new ReadShape(keys, type, head, null));
  }

  /** Like `define`, for a shape that exists already. */
  add(shape: ReadShape): void {
    this.shapes[this.defined++ % c.SHAPE_NUMBERS] = shape;
  }

  /** Reads the rest of a long reference, after its first byte. */
  readLongReference(input: Input): ReadShape {
    const start = input.p - 1;
    const number = input.readUint();
    if (number >= this.shapes.length)
      input.fail(`refers to shape ${number}, but only ${this.shapes.length} exist`, start);
    const shape = this.shapes[number]!;
    shape.isChecked ||= isReferable(shape.keys);
    if (!shape.isChecked) input.fail(`refers to shape ${number}, whose keys don't allow that`, start);
    this.slots[this.longReferences++ % c.SHAPE_SLOTS] = shape;
    return shape;
  }
}
