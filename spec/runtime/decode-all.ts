// Also runs as a script on Node.js, where it prints the result of `decodeAll` for the variant of that runtime.
import type { standardDecoder } from "../../src/runtime/values/text-decoder.ts";

const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i);

const SINGLE_BYTE = [
  ...[2, 3, 4, 5, 6, 7, 8, 10, 13, 14, 15].map(part => `iso-8859-${part}`),
  ...[874, ...range(1250, 1258)].map(page => `windows-${page}`),
  ..."ibm866 koi8-r koi8-u macintosh x-mac-cyrillic".split(" "),
];
const MULTI_BYTE = ["big5", "euc-jp", "euc-kr", "gb18030", "gbk", "shift_jis"];

/** Returns, for each encoding, the text of each byte and pair of bytes. An invalid one has U+FFFD. */
export function decodeAll(decoderOf: typeof standardDecoder): Record<string, string[]> {
  const singles = range(0, 0xff).flatMap(byte => (byte === 0x0a ? [] : [[byte]]));
  const pairs = range(0x81, 0xfe).flatMap(lead => range(0x40, 0xfe).map(trail => [lead, trail]));
  // An incomplete character may take the spaces with it, but not the line break.
  const linesOf = (sequences: number[][]) => Uint8Array.from(sequences.flatMap(bytes => [...bytes, 0x20, 0x20, 0x0a]));
  const [few, all] = [linesOf(singles), linesOf([...singles, ...pairs])];
  const decode = (encoding: string, bytes: Uint8Array) =>
    decoderOf(encoding).decode(bytes, { stream: true }).split("\n");
  return Object.fromEntries([
    ...SINGLE_BYTE.map(encoding => [encoding, decode(encoding, few)]),
    ...MULTI_BYTE.map(encoding => [encoding, decode(encoding, all)]),
  ]);
}

if (process.argv[2] === "print") {
  const variant = await import("../../src/runtime/values/text-decoder.node.ts");
  console.log(JSON.stringify(decodeAll(variant.standardDecoder)));
}
