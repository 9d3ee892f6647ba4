import { Kind, messageAt, viewOf } from "./metadata.ts";

// A stream may replace a dictionary between two batches, as pyarrow does for columns in several parts. flechette reads only one
// dictionary for all batches. So such a stream is read in parts.

/** Divides a valid stream where it replaces a dictionary. Each part has the schema and its own dictionaries. */
export function partsOfStream(stream: Uint8Array): Uint8Array[][] {
  const view = viewOf(stream);
  const parts: Uint8Array[][] = [];
  const dictionaries = new Map<bigint, Uint8Array[]>();
  let schema: Uint8Array[] = [];
  let batches: Uint8Array[] = [];
  const finish = () => {
    parts.push([...schema, ...[...dictionaries.values()].flat(), ...batches]);
    batches = [];
  };
  let next = 0;
  for (let message = messageAt(view, 0); message !== undefined; message = messageAt(view, next)) {
    const { metadata, kind, header, end } = message;
    const bytes = stream.subarray(next, end);
    next = end;
    if (kind === Kind.SCHEMA) schema = [bytes];
    else if (kind !== Kind.DICTIONARY) batches.push(bytes);
    else {
      const [id, , isDelta] = [0, 1, 2].map(metadata.table(header!));
      const key = id === undefined ? 0n : metadata.bigint(id);
      const known = dictionaries.get(key);
      if (known !== undefined && isDelta !== undefined && metadata.uint8(isDelta) === 1) known.push(bytes);
      else {
        if (known !== undefined && batches.length > 0) finish();
        dictionaries.set(key, [bytes]);
      }
    }
  }
  finish();
  return parts;
}
