import { expect, test } from "bun:test";
import { decodeText, decodeTextStream, encodingNamed } from "../../src/base/text/text-file.ts";

async function decoded(hex: string, encoding: string | undefined, size: number): Promise<string> {
  const bytes = Buffer.from(hex.replaceAll(" ", ""), "hex");
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  return (await Array.fromAsync(decodeTextStream(chunks(), encoding))).join("");
}

const SIZES = [1, 2, 3, 4, 5, 7, 100];

/** An encoding, a character in it, a CRLF, and bytes that are invalid before a line break. */
const ENCODINGS: [encoding: string, text: string, character: string, crlf: string, invalid: string][] = [
  ["utf-8", "😀\ufffd", "f09f9880 efbfbd", "0d0a", "e9"],
  ["utf-16le", "上😀", "0a4e 3dd800de", "0d000a00", "3dd8"],
  ["utf-16be", "上😀", "4e0a d83dde00", "000d000a", "de00"],
  ["euc-kr", "똠", "8c63", "0d0a", "8c"],
  ["big5", "嘅", "9def", "0d0a", "9d"],
  ["shift_jis", "日本", "93fa 967b", "0d0a", "93"],
  ["gb18030", "\ufffd", "8431a437", "0d0a", "8431"],
  ["iso-2022-jp", "日本", "1b2442 467c 4b5c 1b2842", "0d0a", "80"],
  ["windows-1253", "€", "80", "0d0a", "aa"],
];

test.each(ENCODINGS)("%s is decoded wherever it is cut", async (encoding, text, character, crlf) => {
  for (const size of SIZES)
    expect(await decoded((character + crlf).repeat(3), encoding, size)).toBe(`${text}\n`.repeat(3));
});

test.each(ENCODINGS)("an invalid byte of %s has its line", async (encoding, _, character, crlf, invalid) => {
  const line = character + crlf;
  for (const size of SIZES)
    for (const rest of ["", crlf + line])
      await expect(decoded(line + line + character + invalid + rest, encoding, size)).rejects.toThrow("(line 3 has ");
});

test("a byte-order mark overrides the declared encoding, and is removed", async () => {
  for (const hex of ["efbbbf c3a9", "fffe e900", "feff 00e9"]) expect(await decoded(hex, "euc-kr", 3)).toBe("é");
});

test("the error for a whole file names the byte", () => {
  const bytes = Buffer.concat([Buffer.from("\ufeff\ufffd\r\n"), Buffer.of(0xe9, 0x0a)]);
  expect(() => decodeText(bytes)).toThrow("line 2 has the byte 0xE9");
});

test("labels are those of the Encoding Standard", () => {
  const labels = ["UTF8", "latin1", "windows-949", "iso-2022-kr", "utf-32"];
  expect(labels.map(encodingNamed)).toEqual(["utf-8", "windows-1252", "euc-kr", undefined, undefined]);
});
