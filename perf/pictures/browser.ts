/** Takes screenshots with the installed Chromium, as PNG files that are small enough for the package's tarball. */
import { chromium, type Page } from "playwright-core";

const VIEWPORT = { width: 1100, height: 900 };
/** A palette makes a screenshot much smaller. With 16 colours, the series of a chart would get the same one. */
const COLORS = 64;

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
