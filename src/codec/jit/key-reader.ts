import { FIXSTR } from "../wire/constants.ts";
import { encodeKey, wordsOfKey } from "../wire/encoded-keys.ts";

/**
 * Returns the source of a `Reader` that checks the keys of a plain object, and reads its values. At any other key, it
 * hands them to `resume`. It uses the variable `shape`, a `TreeShape`.
 */
export function keyReaderSource(keys: readonly string[], quoted: readonly string[]): string {
  let w = 0;
  const properties = keys.map((key, k) => {
    const encoded = encodeKey(key);
    const size = encoded.byteLength;
    const source = `
      if (p + ${size} >= end || ${mismatch(encoded)}) { k = ${k}; w = ${w}; break other; }
      if ((v${k} = view.getUint8(p + ${size})) < 128) p += ${size + 1};
      else if (v${k} >> 5 === ${FIXSTR >> 5}) { d.p = p + ${size + 1}; v${k} = d.trackString(d.readString(v${k} & 31)); p = d.p; }
      else { d.p = p + ${size}; v${k} = d.read(n); p = d.p; }`;
    w += wordsOfKey(size);
    return source;
  });
  const values = keys.map((_, k) => `v${k}`);
  return `(d, n) => {
    const view = d.dataView(), end = d.end;
    let p = d.p, k, w, ${values};
    other: {
      ${properties.join("")}
      d.p = p;
      d.shapes?.add(shape.plain);
      shape.isUsed = true;
      return { ${quoted.map((key, k) => `${key}: v${k}`)} };
    }
    d.p = p;
    return d.resume(shape, [${values}], k, w, n);
  }`;
}

const READS = [
  ["getFloat64", 8],
  ["getInt32", 4],
  ["getUint16", 2],
  ["getUint8", 1],
] as const;

/** Returns a condition that the bytes at `p` differ from these. It uses the widest reads, of which the last may overlap. */
function mismatch(key: DataView, widest = 8): string {
  const size = key.byteLength;
  const [get, width] = READS.find(([, width]) => width <= Math.min(size, widest))!;
  const offsets = Array.from({ length: Math.ceil(size / width) }, (_, i) => Math.min(i * width, size - width));
  // Equal doubles have the same bytes, except for 0 and -0. UTF-8 is never NaN.
  if (width === 8 && offsets.some(at => key.getFloat64(at, true) === 0)) return mismatch(key, 4);
  return offsets.map(at => `view.${get}(p + ${at}, true) !== ${key[get](at, true)}`).join(" || ");
}
