import { REF_WORDS } from "../../../src/native/ref-id.ts";
import type { Segment } from "../../../src/native/segment.ts";
import { Items } from "../../../src/object/item.ts";

/** Like `plasmid_put_small`, but the object stays after its handle, as with `pin: false`. Its ref is in `segment.words`. */
export function putEvictable({ core, at, words }: Segment, bytes: number): number {
  const items = new Items([{ inband: new Uint8Array(bytes), buffers: [], references: [], flags: 0 }]);
  const code = core.plasmid_put_many(at, items.words, 1);
  if (code < 0) return code;
  words.set(items.signed.subarray(items.refAt(0), items.refAt(0) + REF_WORDS));
  return items.token(0);
}
