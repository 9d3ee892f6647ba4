import type { Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import type { Input } from "../wire/input.ts";
import { type LongReference, MAX_LONG_REFERENCES } from "../wire/locate.ts";
import { definesShape, isReferable } from "./keys.ts";
import { ShapeCode } from "./shape-code.ts";

/** A shape that the message has defined. */
export class ReadShape {
  /** Set by the first reference. */
  code: ShapeCode | null = null;

  /**
   * @param type null for plain objects
   * @param head the parts of the composite that precede its keys, such as the class
   */
  constructor(
    readonly keys: readonly string[],
    readonly type: Composite | null,
    readonly head: readonly unknown[],
  ) {}
}

const NO_PARTS: readonly unknown[] = [];

/** The decoder's table of shapes, for one message of format 2. */
export class ReadShapes {
  /** The shapes that short references stand for. */
  readonly slots: ReadShape[] = [];
  /** The long references, from which `locate` finds the keys in the path of an error. */
  readonly log: LongReference[] = [];
  private readonly shapes: ReadShape[] = [];
  private defined = 0;
  private longReferences = 0;

  /** Call at the end of each object that was read with its keys. */
  define(keys: readonly string[], type: Composite | null = null, head = NO_PARTS): void {
    if (definesShape(keys.length)) this.shapes[this.defined++ % c.SHAPE_NUMBERS] = new ReadShape(keys, type, head);
  }

  /** Reads the rest of a long reference, after its first byte. */
  readLongReference(input: Input): ReadShape {
    const start = input.p - 1;
    const number = input.readUint();
    if (number >= this.shapes.length)
      input.fail(`refers to shape ${number}, but only ${this.shapes.length} exist`, start);
    const shape = this.shapes[number]!;
    if (shape.code === null) {
      if (!isReferable(shape.keys)) input.fail(`refers to shape ${number}, whose keys don't allow that`, start);
      shape.code = ShapeCode.of(shape.keys);
    }
    this.slots[this.longReferences++ % c.SHAPE_SLOTS] = shape;
    if (this.log.length < MAX_LONG_REFERENCES) this.log.push({ start, end: input.p, keys: shape.keys });
    return shape;
  }
}
