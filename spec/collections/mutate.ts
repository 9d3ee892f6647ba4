import type { Layout } from "../../src/collections/format.ts";
import { DecodeError, EncodeError } from "../../src/index.ts";
import type { Random } from "../support/random.ts";

export function mutate(bytes: Uint8Array, random: Random): void {
  for (let count = 1 + random(3); count > 0; count--) {
    const at = random(bytes.length);
    const tags = [0, 0x7f, 0x80, 0xff, 0xc4 + random(8), 0xe0 + random(11)];
    bytes[at] = [random(256), bytes[at]! ^ (1 << random(8)), tags[random(tags.length)]!][random(3)]!;
  }
}

export function bytesIn(layout: Layout): Uint8Array[] {
  const views = [layout.entries, layout.strings, layout.shapes, layout.buffers?.slice(0, 2), layout.index].flat(2);
  return views.flatMap(view => (view ? [new Uint8Array(view.buffer, view.byteOffset, view.byteLength)] : []));
}

/** Returns whether a call fails. It may only throw a DecodeError, which an encoder reports as its error's cause. */
export function fails(read: () => unknown): boolean {
  try {
    read();
    return false;
  } catch (error) {
    if ((error instanceof EncodeError ? error.cause : error) instanceof DecodeError) return true;
    throw error;
  }
}
