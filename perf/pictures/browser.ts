/** Takes screenshots with the installed Chromium, as PNG files that are small enough for the package's tarball. */
import { chromium, type Page } from "playwright-core";

const VIEWPORT = { width: 1100, height: 900 };
/** A palette makes a screenshot much smaller. With 16 colours, the series of a chart would get the same one. */
const COLORS = 64;
/** The length of the chunk that ends every PNG file. */
const END_CHUNK_BYTES = 12;

export function findChromium(): string | undefined {
  return ["chromium", "chromium-browser", "google-chrome"].map(name => Bun.which(name)).find(path => path !== null);
}

/** Runs `work` with a page in a new browser. */
export async function withPage<T>(work: (page: Page) => Promise<T>): Promise<T> {
  const browser = await chromium.launch({
    executablePath: findChromium()!,
    args: ["--no-sandbox", "--disable-gpu", "--disable-lcd-text"],
  });
  try {
    return await work(await browser.newPage({ viewport: VIEWPORT, colorScheme: "light" }));
  } finally {
    await browser.close();
  }
}

export async function screenshot(page: Page): Promise<Uint8Array> {
  const image = new Bun.Image(await page.screenshot());
  return await image.png({ palette: true, colors: COLORS, dither: false, compressionLevel: 9 }).bytes();
}

/** Returns a PNG file with a `tEXt` chunk added, in which `comment` is readable as plain bytes. */
export function withComment(png: Uint8Array, comment: string): Uint8Array {
  const typeAndData = Buffer.from(`tEXtComment\0${comment}`, "latin1");
  const chunk = Buffer.alloc(typeAndData.length + 8);
  chunk.writeUInt32BE(typeAndData.length - 4);
  chunk.set(typeAndData, 4);
  chunk.writeUInt32BE(Bun.hash.crc32(typeAndData), chunk.length - 4);
  return Buffer.concat([png.subarray(0, -END_CHUNK_BYTES), chunk, png.subarray(-END_CHUNK_BYTES)]);
}
