import type { Composite } from "../extension.ts";
import { packedReaders } from "../packed/containers.ts";
import { compositeOf } from "../registry/by-code.ts";
import type { ReadShape } from "../shapes/read-shapes.ts";
import { setProperty } from "../types/property.ts";
import * as c from "../wire/constants.ts";
import type { CompositeReader } from "./composite-reader.ts";

/** The non-recursive methods of `Decoder`, which the iterative reader calls. */
interface IterativeDecoder extends CompositeReader {
  readonly maxDepth: number;
  shapeInSlot(lead: number): ReadShape | null;
  readShape(): ReadShape;
  skipHole(): boolean;
  failDepth(): never;
}

interface Frame {
  /** Consumes any keys and holes, and returns whether another child value follows. */
  advance(decoder: IterativeDecoder): boolean;
  put(child: unknown): void;
  /** Returns the finished object. */
  close(decoder: IterativeDecoder): unknown;
}

class ArrayFrame implements Frame {
  private next = 0;

  constructor(
    private readonly array: unknown[],
    private readonly count: number,
  ) {}

  advance(decoder: IterativeDecoder): boolean {
    while (this.next < this.count && decoder.skipHole()) this.next++;
    return this.next < this.count;
  }

  put(child: unknown): void {
    this.array[this.next++] = child;
  }

  close(): unknown {
    return this.array;
  }
}

class ObjectFrame implements Frame {
  private key: unknown = undefined;
  private map: Map<unknown, unknown> | null = null;
  private awaitsKey = false;
  /** The keys so far, in format 2. */
  private keys: string[] | null = null;

  constructor(
    private readonly object: Record<string, unknown>,
    private left: number,
  ) {}

  advance(decoder: IterativeDecoder): boolean {
    if (this.awaitsKey) {
      // The last child was the key of a map with non-string keys; its value comes next.
      this.awaitsKey = false;
      return true;
    }
    if (this.left === 0) return false;
    this.left--;
    if (this.map === null) {
      const key = decoder.readKey();
      this.key = key;
      if (key !== null) {
        if (decoder.shapes === null) return true;
        this.keys ??= [];
        this.keys.push(key);
        return true;
      }
      this.map = new Map(Object.entries(this.object));
    }
    this.awaitsKey = true;
    return true;
  }

  put(child: unknown): void {
    if (this.awaitsKey) this.key = child;
    else if (this.map !== null) this.map.set(this.key, child);
    else setProperty(this.object, this.key as string, child);
  }

  close(decoder: IterativeDecoder): unknown {
    if (this.keys !== null) decoder.shapes?.define(this.keys);
    return this.map ?? this.object;
  }
}

class ShapedFrame implements Frame {
  private next = 0;
  /** The fields so far, if the object is a composite. */
  private readonly fields: unknown[] | null;

  constructor(
    private readonly shape: ReadShape,
    private readonly object: object,
    private readonly start: number,
  ) {
    this.fields = shape.type === null ? null : shape.head.slice();
  }

  advance(): boolean {
    return this.next < this.shape.keys.length;
  }

  put(child: unknown): void {
    const key = this.shape.keys[this.next++]!;
    if (this.fields !== null) this.fields.push(key, child);
    else setProperty(this.object as Record<string, unknown>, key, child);
  }

  close(decoder: IterativeDecoder): unknown {
    if (this.fields !== null) decoder.fill(this.shape.type!, this.object, this.fields, this.start);
    return this.object;
  }
}

class CompositeFrame implements Frame {
  private readonly fields: unknown[] = [];
  private object: object | null = null;

  constructor(
    private readonly type: Composite,
    private readonly count: number,
    private readonly slot: number,
    private readonly start: number,
    private readonly end: number,
  ) {}

  advance(decoder: IterativeDecoder): boolean {
    const { type, fields } = this;
    if (fields.length === type.fieldsToCreate && this.object === null) {
      this.object = decoder.create(type, fields, this.slot, this.start);
    }
    if (fields.length === this.count) return false;
    decoder.checkField(type);
    return true;
  }

  put(child: unknown): void {
    this.fields.push(child);
  }

  close(decoder: IterativeDecoder): unknown {
    const { type, fields, start, end } = this;
    const object = this.object ?? decoder.create(type, fields, this.slot, start);
    const filled = decoder.fill(type, object, fields, start);
    decoder.defineShape(type, fields);
    if (decoder.p !== end) decoder.fail("extension contents don't match the declared size", start);
    return filled;
  }
}

/** Creates the frame for a container whose header has been read. */
export const openFrame = {
  array(decoder: IterativeDecoder, count: number): Frame {
    decoder.chargeElements(count);
    return new ArrayFrame(decoder.track(new Array<unknown>(count)), count);
  },

  object(decoder: IterativeDecoder, count: number): Frame {
    decoder.chargeElements(count * 2);
    return new ObjectFrame(decoder.track({}), count);
  },

  shaped(decoder: IterativeDecoder, shape: ReadShape): Frame {
    const { keys, type, head } = shape;
    decoder.chargeElements(keys.length);
    const object = type === null ? decoder.track({}) : decoder.create(type, head, decoder.reserve(), decoder.p);
    return new ShapedFrame(shape, object, decoder.p);
  },

  composite(decoder: IterativeDecoder, type: Composite, end: number): Frame {
    const start = decoder.p;
    const slot = decoder.reserveFor(type);
    return new CompositeFrame(type, decoder.readFieldCount(type), slot, start, end);
  },
};

/** Reads the container `first` and its descendants with an explicit stack. `depth` is the container's nesting depth. */
export function readIteratively(decoder: IterativeDecoder, first: Frame, depth: number): unknown {
  const stack: Frame[] = [];
  let frame = first;
  checkDepth(decoder, depth);
  for (;;) {
    if (frame.advance(decoder)) {
      const inner = openNext(decoder);
      if (inner === null) {
        frame.put(decoder.read(0));
      } else {
        stack.push(frame);
        frame = inner;
        checkDepth(decoder, depth + stack.length);
      }
    } else {
      const value = frame.close(decoder);
      const outer = stack.pop();
      if (outer === undefined) return value;
      outer.put(value);
      frame = outer;
    }
  }
}

function checkDepth(decoder: IterativeDecoder, depth: number): void {
  if (depth >= decoder.maxDepth) decoder.fail(`nested deeper than the limit of ${decoder.maxDepth}`);
}

/** If the next item is a container, reads its header and returns its frame. */
function openNext(decoder: IterativeDecoder): Frame | null {
  const start = decoder.p;
  const lead = decoder.readByte();
  if (lead >= c.FIXMAP && lead < c.FIXARRAY) return openFrame.object(decoder, lead & 0x0f);
  if (lead >= c.FIXARRAY && lead < c.FIXSTR) return openFrame.array(decoder, lead & 0x0f);
  if (lead === c.ARRAY16) return openFrame.array(decoder, decoder.readU16());
  if (lead === c.ARRAY32) return openFrame.array(decoder, decoder.readU32());
  if (lead === c.MAP16) return openFrame.object(decoder, decoder.readU16());
  if (lead === c.MAP32) return openFrame.object(decoder, decoder.readU32());
  const shape = lead === c.SHAPE ? decoder.readShape() : lead >= c.FIRST_SLOT ? decoder.shapeInSlot(lead) : null;
  if (shape !== null) return openFrame.shaped(decoder, shape);
  if (c.isExt(lead)) {
    const size = decoder.readExtSize(lead);
    const code = decoder.readByte();
    if (packedReaders.has(code)) decoder.failDepth();
    const type = compositeOf(code);
    if (type !== undefined) {
      if (size > decoder.end - decoder.p) decoder.truncated();
      return openFrame.composite(decoder, type, decoder.p + size);
    }
  }
  decoder.p = start;
  return null;
}
