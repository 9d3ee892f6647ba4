import { Ref } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { ObjectRef } from "../../object/ref.ts";

const AT_ONCE = 256;
const MOST = 1000;

/** Finds up to 1,000 objects that contain the given one. Scans all objects, yielding after each small batch. */
export function* containersOf(segment: Segment, { a, b, c, d }: ObjectRef): Generator<void, ObjectRef[]> {
  const cursor = new Uint32Array(2);
  const words = new Int32Array((AT_ONCE * Ref.size) / 4);
  const containers: ObjectRef[] = [];
  do {
    const count = segment.check(
      segment.core.plasmid_containers_of(segment.at, a, b, c, d, cursor, words, AT_ONCE),
      "the containers",
    );
    for (let at = 0; at < (count * Ref.size) / 4; at += Ref.size / 4) {
      containers.push(
        new ObjectRef(words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!, words[at + 4]!, null, null),
      );
    }
    yield;
  } while (cursor[0] !== 0 && containers.length < MOST);
  return containers.slice(0, MOST);
}
