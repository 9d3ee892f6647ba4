// Node.js decodes with ICU, whose tables differ from those of the Encoding Standard.
import type { Decoder, DecoderOptions } from "./text-decoder.ts";

export const INCOMPLETE_ENCODINGS: readonly string[] = ["big5", "euc-kr"];

const CONTROL_OR_PRIVATE = /[\x80-\x9f\p{Private_Use}]/gu;

/** What ICU returns for bytes that it has no character for, instead of failing. The standard has no bytes for these. */
const PLACEHOLDERS: Readonly<Record<string, RegExp>> = {
  big5: CONTROL_OR_PRIVATE,
  "euc-jp": CONTROL_OR_PRIVATE,
  "euc-kr": CONTROL_OR_PRIVATE,
  "windows-874": /\p{Private_Use}/gu,
  "windows-1253": /ª/g,
};

const IBM_CONTROLS = { "1a": "\x1a", "1c": "\x1c", "7f": "\x7f" };

/** The bytes, in hex, that some versions of Node.js map to another character, with the right one. */
const CORRECTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  big5: { f9fe: "￭" },
  ibm866: IBM_CONTROLS,
  "koi8-u": { ae: "ў", be: "Ў" },
  shift_jis: IBM_CONTROLS,
};

export function standardDecoder(label: string, options?: DecoderOptions): Decoder {
  const { encoding } = new TextDecoder(label as Bun.Encoding);
  // The standard has one decoder for both, but Node.js 24.0 uses an older table for GBK.
  const decoder = new TextDecoder((encoding === "gbk" ? "gb18030" : encoding) as Bun.Encoding, options);
  const correct = correctorFor(encoding, decoder);
  const placeholders = PLACEHOLDERS[encoding];
  return {
    encoding,
    decode(bytes, mode) {
      const text = correct(decoder.decode(bytes, mode));
      if (placeholders === undefined || text.search(placeholders) < 0) return text;
      if (options?.fatal) throw new TypeError(`The encoded data was not valid for encoding ${encoding}`);
      return text.replace(placeholders, "\ufffd");
    },
  };
}

function correctorFor(encoding: string, decoder: Decoder): (text: string) => string {
  const corrections = new Map<string, string>();
  for (const [bytes, right] of Object.entries(CORRECTIONS[encoding] ?? {})) {
    const decoded = decoder.decode(Buffer.from(bytes, "hex"), { stream: false });
    if (decoded !== right) corrections.set(decoded, right);
  }
  if (corrections.size === 0) return text => text;
  const wrong = new RegExp(`[${[...corrections.keys()].join("")}]`, "g");
  return text => text.replace(wrong, character => corrections.get(character)!);
}
