import { Ring } from "../../base/arrays/ring.ts";
import * as c from "../wire/constants.ts";
import type { Bytes } from "./bytes.ts";

/** The keys of an object, and the label of its type. */
export interface ShapeInfo {
  readonly type: string;
  readonly keys: string[];
}

/** Strings are kept only for previews and paths. Cutting them bounds the work for each reference to one. */
const MAX_STRING_LENGTH = 256;

/** The strings and shapes to which a message of format 2 refers by number. */
export class Tables {
  private readonly strings = new Ring<string>(c.STRING_NUMBERS);
  private readonly shapes = new Ring<ShapeInfo>(c.SHAPE_NUMBERS);
  private readonly slots = new Ring<ShapeInfo>(c.SHAPE_SLOTS);

  addString(text: string): void {
    this.strings.push(text.slice(0, MAX_STRING_LENGTH));
  }

  /** Reads the payload of a repeated string. */
  readString(bytes: Bytes, size: number): string {
    const start = bytes.p;
    const number = bytes.uint(size);
    return this.strings.inSlot(number) ?? bytes.fail(`refers to string ${number}, which does not exist`, start);
  }

  /** Adds the shape of an object that has just ended. */
  addShape({ type, keys }: ShapeInfo): void {
    this.shapes.push({ type, keys: keys.map(key => key.slice(0, MAX_STRING_LENGTH)) });
  }

  /** Reads the rest of a reference to a shape. Returns undefined if `lead` does not start one. */
  readShape(bytes: Bytes, lead: number): ShapeInfo | undefined {
    if (lead !== c.SHAPE) return lead < c.FIRST_SLOT ? undefined : this.slots.inSlot(lead - c.FIRST_SLOT);
    const start = bytes.p - 1;
    const number = bytes.count();
    const shape = this.shapes.inSlot(number) ?? bytes.fail(`refers to shape ${number}, which does not exist`, start);
    this.slots.push(shape);
    return shape;
  }
}
