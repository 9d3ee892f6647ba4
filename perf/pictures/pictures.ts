/** The screenshots in the documentation. Each function returns PNG files by their paths in the checkout. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { Log } from "../../src/server/process/log.ts";
import { PlasmidServer } from "../../src/server/server.ts";
import { collectSettings, resolveSettings } from "../../src/server/settings/resolve.ts";
import { collect } from "../dashboard/collect.ts";
import { pageOf } from "../dashboard/page.ts";
import { DASHBOARD_PICTURE } from "../history/published.ts";
import { Child } from "../run/child.ts";
import type { RunDirectories } from "../run/run-directories.ts";
import { screenshot, withPage } from "./browser.ts";

export type Pictures = Record<string, Uint8Array>;

/** The probe whose history is shown. The harness has found a lasting change in it. */
const SHOWN_PROBE = "fresh-fill";

/** Shows the dashboard's history of one probe. */
export async function dashboardPicture(): Promise<Pictures> {
  const html = await pageOf(collect());
  return await withPage(async page => {
    await page.setContent(html);
    await page.evaluate(`location.hash = "history/${SHOWN_PROBE}"`);
    // The change point, without which the picture would miss its purpose.
    await page.getByText("bun perf bisect").waitFor();
    return { [DASHBOARD_PICTURE]: await screenshot(page) };
  });
}

/** Shows the page of a server that has run workload.ts for `seconds`. */
export async function serverPictures(
  { memory: directory, disk }: RunDirectories,
  seconds: number,
  signal: AbortSignal,
): Promise<Pictures> {
  const token = randomUUID();
  const tokenFile = join(directory, "tokens");
  writeFileSync(tokenFile, `read ${token}\n`, { mode: 0o600 });
  const options = {
    stores: ["main"],
    directory,
    capacity: "64MiB",
    spill: [disk],
    listen: "127.0.0.1:0",
    "token-file": tokenFile,
    workers: "3",
    modules: [import.meta.dir],
  };
  const settings = resolveSettings(collectSettings(options, undefined, {}));
  const server = await PlasmidServer.start(settings, new Log("text"));
  try {
    await using workload = new Child(join(import.meta.dir, "workload.ts"), [directory], { signal });
    await workload.receive();
    await setTimeout(seconds * 1000, undefined, { signal });
    return await withPage(async page => {
      await page.addInitScript(`sessionStorage.setItem("plasmid-token", "${token}")`);
      await page.goto(`${server.addresses[1]}/`);
      await page.getByLabel(/^Map of the heap/).waitFor();
      const overview = await screenshot(page);
      await page.getByRole("link", { name: "Tasks" }).click();
      await page.locator("tbody a", { hasText: "resizeImage" }).first().waitFor();
      await page.mouse.move(0, 0);
      await page.setViewportSize({ width: 1100, height: 956 });
      return { "docs/images/server-overview.png": overview, "docs/images/server-tasks.png": await screenshot(page) };
    });
  } finally {
    await server.stop();
  }
}
