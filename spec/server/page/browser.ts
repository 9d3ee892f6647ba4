/** Opens the server's page in Chromium. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

export const EXECUTABLE = ["chromium", "chromium-browser", "google-chrome"]
  .map(name => Bun.which(name))
  .find(path => path !== null);
/** The folder for screenshots, which people can inspect. */
export const SHOTS = process.env.PLASMID_TEST_SHOTS;
export const READ = "read-token-of-the-page";
export const WRITE = "write-token-of-the-page";

export function launch(): Promise<Browser> {
  return chromium.launch({ executablePath: EXECUTABLE!, args: ["--no-sandbox", "--disable-gpu"] });
}

export interface Opened extends AsyncDisposable {
  page: Page;
  /** Errors on the page, and its requests to other servers. */
  faults: string[];
}

export async function openPage(
  browser: Browser,
  origin: string,
  hash: string,
  token?: string,
  options: BrowserContextOptions = {},
): Promise<Opened> {
  const context = await browser.newContext({ viewport: { width: 1100, height: 860 }, ...options });
  if (token !== undefined) await context.addInitScript(`sessionStorage.setItem("plasmid-token", "${token}")`);
  const page = await context.newPage();
  const faults: string[] = [];
  page.on("pageerror", error => faults.push(String(error)));
  // The browser also reports each refused request.
  page.on(
    "console",
    message =>
      message.type() === "error" &&
      !/status of 40[013]/.test(message.text()) &&
      faults.push(`${message.text()} ${message.location().url}`),
  );
  page.on(
    "request",
    request => request.url().startsWith(`${origin}/`) || /^data:/.test(request.url()) || faults.push(request.url()),
  );
  page.on("dialog", dialog => faults.push(dialog.message()));
  await page.goto(`${origin}/${hash}`);
  return { page, faults, [Symbol.asyncDispose]: () => context.close() };
}

export async function shoot(page: Page, name: string): Promise<void> {
  if (SHOTS === undefined) return;
  mkdirSync(SHOTS, { recursive: true });
  writeFileSync(join(SHOTS, `${name}.png`), await page.screenshot({ fullPage: true }));
}

/** Returns the serious and critical faults that axe-core finds. It runs outside of the page's policy, as a browser extension would. */
export async function seriousFaults(page: Page): Promise<string[]> {
  await page.evaluate(readFileSync(Bun.resolveSync("axe-core/axe.min.js", import.meta.dir), "utf8"));
  return await page.evaluate(`axe.run().then(({ violations }) => violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .map(({ id, nodes }) => id + ": " + nodes.map(node => node.html).join(" ").slice(0, 500)))`);
}
