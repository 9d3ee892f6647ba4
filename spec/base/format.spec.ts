import { expect, test } from "bun:test";
import { ProgressLine, progressBar } from "../../src/base/text/progress-line.ts";
import { formatTable } from "../../src/base/text/table.ts";
import { formatBytes } from "../../src/base/units/size-text.ts";
import sources from "../../src/server/page/sources.js";

const SIZES: [bytes: number, long: string, short: string][] = [
  [0, "0 bytes", "0 B"],
  [1, "1 byte", "1 B"],
  [1023, "1023 bytes", "1023 B"],
  [4096, "4.0 KiB", "4 KiB"],
  [1536, "1.5 KiB", "1.5 KiB"],
  [200.5 * 2 ** 20, "200.5 MiB", "201 MiB"],
  [2 ** 50, "1024.0 TiB", "1024 TiB"],
];

test.each(SIZES)("formats %d bytes", (bytes, long, short) => {
  expect([formatBytes(bytes), formatBytes(bytes, "short")]).toEqual([long, short]);
});

test("the byte formatter that is served to the browser is self-contained", async () => {
  const served = await import(`data:text/javascript;base64,${btoa(sources["size-text.ts"]!)}`);
  for (const [bytes, , short] of SIZES) expect(served[formatBytes.name](bytes, "short")).toBe(short);
});

test("a table aligns wide and combining characters", () => {
  const rows = [
    ["日本語", "1"],
    ["e\u0301", ""],
    ["e\u0301", "22"],
  ];
  expect(formatTable(["NAME", "N"], rows)).toEqual(["NAME    N", "日本語  1", "e\u0301", "e\u0301       22"]);
  expect(formatTable(["NAME", "N"], rows, { underline: true })[1]).toBe("------  --");
});

test("a progress line redraws only on change, and fits the terminal", () => {
  const written: string[] = [];
  const line = new ProgressLine({ columns: 5, write: text => written.push(text) });
  line.clear();
  line.finish();
  for (const text of ["a", "a", "日本語"]) line.update(text);
  line.clear();
  line.update("b");
  line.finish();
  expect(written).toEqual(["\ra\x1b[K", "\r日本\x1b[K", "\r\x1b[K", "\rb\x1b[K", "\n"]);
});

test("a progress bar is full only at the end", () => {
  expect([0, 99, 100].map(done => progressBar(done, 100, 4, "."))).toEqual(["....", "███.", "████"]);
  expect(progressBar(0, 0, 2)).toBe("██");
});
