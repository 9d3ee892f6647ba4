/** Opens every view of the dashboard in a real browser, and counts the pixels of each colour in screenshots. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";
import { summaryOf } from "../../../perf/cli/summary.ts";
import { collect } from "../../../perf/dashboard/collect.ts";
import { pageOf } from "../../../perf/dashboard/page.ts";
import { publishedRun } from "../../../perf/history/published.ts";
import type { Recording } from "../../../perf/history/recording.ts";
import { trendsOf } from "../../../perf/history/trend.ts";
import { root } from "../../../scripts/paths.ts";
import { temporaryFolder } from "../../support/program.ts";
import { fixtureHistory, regressedRun, revisionOf, writeFixture } from "./fixture.ts";

const EXECUTABLE = ["chromium", "chromium-browser", "google-chrome"]
  .map(name => Bun.which(name))
  .find(path => path !== null);
/** The folder of the screenshots, for people to inspect. */
const SHOTS = process.env.PLASMID_TEST_SHOTS;

const directory = temporaryFolder("dashboard");
afterAll(() => directory[Symbol.dispose]());
const fixture = writeFixture(directory.path);
const file = join(directory.path, "dashboard.html");
let browser: Browser;

async function write(savedDirectory: string, out: string): Promise<void> {
  const { history, marks } = fixture;
  const args = ["dashboard", "--out", out, "--history", history, "--marks", marks];
  const child = Bun.spawn([process.execPath, join(root, "perf/cli/main.ts"), ...args], {
    env: { ...process.env, PLASMID_PERF_KEPT: savedDirectory },
    stdio: ["ignore", "pipe", "inherit"],
  });
  expect(await child.exited).toBe(0);
}

interface Opened extends AsyncDisposable {
  page: Page;
  /** Errors on the page, and its requests to the network. */
  faults: string[];
}

async function open(options: { width?: number; dark?: boolean; hash?: string; path?: string } = {}): Promise<Opened> {
  const { width = 1000, dark = false, hash = "", path = file } = options;
  const context = await browser.newContext({
    viewport: { width, height: 800 },
    colorScheme: dark ? "dark" : "light",
    offline: true,
  });
  const page = await context.newPage();
  const faults: string[] = [];
  page.on("pageerror", error => faults.push(String(error)));
  page.on("console", message => message.type() === "error" && faults.push(message.text()));
  page.on("request", request => /^(file|data):/.test(request.url()) || faults.push(request.url()));
  await page.goto(`file://${path}${hash}`);
  return { page, faults, [Symbol.asyncDispose]: () => context.close() };
}

/** Counts the pixels of a screenshot that are close to each colour (`#rrggbb`), with a canvas in the browser. */
async function pixels(page: Page, colors: string[], name: string): Promise<number[]> {
  const shot = await page.screenshot({ fullPage: true });
  if (SHOTS !== undefined) {
    mkdirSync(SHOTS, { recursive: true });
    writeFileSync(join(SHOTS, `${name}.png`), shot);
  }
  const countPixels = `(async ({ png, colors }) => {
    const image = new Image();
    image.src = "data:image/png;base64," + png;
    await image.decode();
    const canvas = new OffscreenCanvas(image.width, image.height);
    const context = canvas.getContext("2d");
    context.drawImage(image, 0, 0);
    const { data } = context.getImageData(0, 0, image.width, image.height);
    return colors.map(color => {
      const [r, g, b] = [1, 3, 5].map(at => parseInt(color.slice(at, at + 2), 16));
      let count = 0;
      for (let i = 0; i < data.length; i += 4) {
        if (Math.abs(data[i] - r) + Math.abs(data[i + 1] - g) + Math.abs(data[i + 2] - b) < 24) count++;
      }
      return count;
    });
  })(${JSON.stringify({ png: shot.toString("base64"), colors })})`;
  return await page.evaluate(countPixels);
}

async function themeColors(page: Page, names: string[]): Promise<string[]> {
  const read = (name: string) => `getComputedStyle(document.documentElement).getPropertyValue("--${name}").trim()`;
  return await page.evaluate(`[${names.map(read).join(", ")}]`);
}

const textOf = (page: Page) => page.evaluate("document.querySelector('main').innerText") as Promise<string>;

/** Clicks a link to another address, and returns when the page shows it. The browser notifies the page of the address shortly after the click. */
async function follow(link: Locator): Promise<void> {
  const page = link.page();
  await page.evaluate(
    "shown = new Promise(done => addEventListener('hashchange', () => setTimeout(done), { once: true })); undefined",
  );
  await link.click();
  await page.evaluate("shown");
}

/** Opens the dashboard of a run. */
async function openRun(recording: Recording): Promise<Opened> {
  using saved = temporaryFolder("dashboard");
  writeFileSync(join(saved.path, "quick.json"), JSON.stringify(recording));
  const path = join(directory.path, "run.html");
  await write(saved.path, path);
  return await open({ path });
}

async function isOnScreen(element: Locator): Promise<boolean> {
  const { y, height } = (await element.boundingBox())!;
  return y >= 0 && y + height <= element.page().viewportSize()!.height;
}

const schemeOf = (dark: boolean) => (dark ? "dark" : "light");

/** Returns the brightness of `#rrggbb`, from 0 to 765. */
const brightnessOf = (color: string) =>
  [1, 3, 5].reduce((sum, at) => sum + Number.parseInt(color.slice(at, at + 2), 16), 0);

/** Points at the last measurement of a history, and waits until the page shows its commit. */
async function pointAtLast(page: Page): Promise<void> {
  await page.locator(".u-over").scrollIntoViewIfNeeded();
  const over = (await page.locator(".u-over").boundingBox())!;
  await page.mouse.move(over.x + over.width - 2, over.y + over.height / 2);
  await page.waitForFunction(`document.getElementById("tip").textContent.includes("${revisionOf(23).slice(0, 10)}")`);
}

describe.skipIf(EXECUTABLE === undefined)("the dashboard in a browser", () => {
  beforeAll(async () => {
    await write(directory.path, file);
    browser = await chromium.launch({ executablePath: EXECUTABLE!, args: ["--no-sandbox", "--disable-gpu"] });
  }, 60_000);

  afterAll(async () => {
    await browser?.close();
  });

  for (const dark of [false, true]) {
    test(`each view has a link, and shows the better direction, its machine, date and chart in ${schemeOf(dark)} mode`, async () => {
      await using opened = await open({ dark });
      const { page, faults } = opened;
      const expected: Record<string, { better: string; colors: string[] }> = {
        Suite: { better: "right of the line is better", colors: ["mine", "peer", "fourth"] },
        Sizes: { better: "up is better", colors: ["mine", "third", "limit"] },
        Latency: { better: "down is better", colors: ["faint"] },
        History: { better: "down is better", colors: ["mine"] },
        Compare: { better: "left is faster", colors: ["bad", "good"] },
        Noise: { better: "left is quieter", colors: ["mine", "limit"] },
      };
      expect(await page.locator("nav a").allInnerTexts()).toEqual(Object.keys(expected));
      for (const [title, { better, colors }] of Object.entries(expected)) {
        await page.locator("nav a", { hasText: title }).click();
        await page.waitForURL(`**#${title.toLowerCase()}`);
        // The address changes shortly before the view does.
        await page.locator("nav a[aria-current=page]", { hasText: title }).waitFor();
        const text = await textOf(page);
        expect(text).toContain(better);
        if (title === "Sizes" || title === "Latency") expect(text).toContain("an older machine </script>");
        else if (title !== "Noise") expect(text).toContain("a machine </script> of nobody's");
        expect(text).toMatch(/\d{4}-\d\d-\d\d \d\d:\d\d UTC/);
        // A bar, or a line of 2 pixels across the chart, has more pixels than the text of that colour.
        for (const count of await pixels(page, await themeColors(page, colors), `${title}-${schemeOf(dark)}`))
          expect(count).toBeGreaterThan(150);
      }
      expect(faults).toEqual([]);
    }, 60_000);
  }

  test("a bar in the suite extends from the limit to the right if better, and to the left if worse", async () => {
    await using opened = await open({ hash: "#suite" });
    const boxes = async (what: string, kind: string) =>
      (await opened.page.locator(".bar", { hasText: what }).locator(kind).boundingBox())!;
    const limit = await boxes("twice the limit", ".mark");
    const fast = await boxes("twice the limit", ".fill");
    const slow = await boxes("half the limit's speed", ".fill");
    expect(fast.x).toBeCloseTo(limit.x, 0);
    expect(slow.x + slow.width).toBeCloseTo(limit.x, 0);
    expect(fast.width).toBeCloseTo(slow.width, 0);
    expect(fast.width).toBeGreaterThan(20);
    for (const what of ["thrice as flat", "thrice as full"]) {
      const better = await boxes(what, ".fill");
      expect(better.x).toBeCloseTo(limit.x, 0);
      expect(better.width).toBeGreaterThan(fast.width);
    }
    expect(await textOf(opened.page)).toContain("Not measured in fast: Redis: not installed.");
  }, 30_000);

  test("a run with regressions opens with the terminal's verdict, and links to each of them, also in Sizes", async () => {
    const recording = regressedRun();
    await using opened = await openRun(recording);
    const { page, faults } = opened;
    const verdict = "FAILED: 2 rows regressed, 1 row over budget";
    expect(summaryOf({ recording, before: undefined, dashboard: "" })).toContain(verdict);
    expect(await page.locator(".verdict.failed > *").allInnerTexts()).toEqual([
      verdict,
      "A quick run of 3 benchmarks at 1234567890, 2026-11-22 10:30 UTC",
    ]);
    const [red] = await pixels(page, await themeColors(page, ["bad"]), "Suite-regressed");
    expect(red).toBeGreaterThan(150);
    for (const [name, view, shown, className] of [
      ["sizes: put 4096, against memcpy", "Sizes", "regressed: 0.25×, baseline: 0.9×", "regressed"],
      ["many: call 0, against memcpy", "Suite", "regressed: 0.25×, baseline: 0.9×", "regressed"],
      ["pauses: forced collections", "Suite", "over budget: 2 of 0 times", "regressed"],
      ["many: large put", "Suite", "machine changed", "unsure"],
    ] as const) {
      const link = page.locator("#verdict").getByRole("link", { name });
      expect([await isOnScreen(page.locator(".verdict")), await isOnScreen(link)]).toEqual([true, true]);
      await follow(link);
      const target = page.locator(".target");
      expect(await page.locator("nav a[aria-current=page]").textContent()).toBe(view);
      expect(await target.textContent()).toContain(shown);
      expect(await isOnScreen(target)).toBe(true);
      expect(await page.locator(`.target.${className}, .target .${className}`).count()).toBe(1);
      expect(await page.locator(".verdict").textContent()).toContain(verdict);
      await pixels(page, [], `regressed-${name.replace(/\W+/g, "-")}`);
      await follow(page.locator('nav a[href="#suite"]'));
    }
    expect(faults).toEqual([]);
  }, 60_000);

  test("a run that has passed shows nothing in red, also if the machine has changed", async () => {
    const { rows, ...run } = regressedRun();
    await using opened = await openRun({ ...run, rows: rows.filter(({ standing }) => standing !== "below") });
    const { page } = opened;
    expect(await page.locator(".verdict").textContent()).toStartWith("No regression, but the machine has changed");
    expect(await page.locator(".failed, .regressed").count()).toBe(0);
  }, 60_000);

  test("the top links to each unexplained change in the history, and says where the history ends", async () => {
    await using opened = await open();
    const { page } = opened;
    expect(await page.locator("#verdict").textContent()).toContain("The history ends at 1717171717.");
    // The probe has a newer history against another anchor, which has no change.
    await follow(page.locator("#verdict li a", { hasText: /^peek: \+[\d.]+% in 0b0b0b0b0b\.\.0c0c0c0c0c$/ }));
    expect(await textOf(page)).toContain("bun perf bisect peek --good 0b0b0b0b0b");
  }, 30_000);

  test("only a row that is behind a peer counts as a loss, and limits have their own section", async () => {
    await using opened = await open();
    const namesIn = async (id: string) =>
      (await opened.page.locator(`#${id} .name`).allInnerTexts()).map(name => name.split("\n")[0]);
    expect(await namesIn("behind")).toEqual(["a loss"]);
    expect(await namesIn("ahead")).toEqual(["YCSB A, 4 clients"]);
    expect(await namesIn("limits")).toContain("half the limit's speed");
    expect(await opened.page.locator(".legend span").allInnerTexts()).toEqual([
      "Behind a peer: 1",
      "Ahead of a peer: 1",
      "Against a limit: 4",
    ]);
  }, 30_000);

  test("Sizes shows its numbers without hovering", async () => {
    await using opened = await open({ hash: "#sizes" });
    const lines = await opened.page.locator("#speeds tr").allInnerTexts();
    expect(lines).toHaveLength(6);
    expect(lines[0]!.split("\t")).toEqual(["GB/s", "put", "get, held", "get, not held", "memcpy"]);
    expect(lines[2]!.split("\t").slice(1)).toEqual(["60", "600", "360", "120"]);
  }, 30_000);

  test("the first view opens with the headlines, and their changes since the previous run", async () => {
    await using opened = await open();
    const [first] = await opened.page.locator(".bar").allInnerTexts();
    expect(first!.split(/\n+/)).toEqual([
      "YCSB A, 4 clients",
      "3.00 times faster than lmdb",
      "300/s",
      "1.50 times better",
    ]);
  }, 30_000);

  test("results of an earlier run are shown with the date and machine of that run", async () => {
    await using opened = await open({ hash: "#suite" });
    const suite = await textOf(opened.page);
    expect(suite).toContain("2026-11-22 10:30 UTC");
    expect(suite).toContain(
      "slow is from an earlier run: an older machine </script>, Bun 1.4.5. 2026-11-20 07:45 UTC.",
    );
    expect(suite).not.toContain("fast is from an earlier run");
    for (const view of ["sizes", "latency"]) {
      await follow(opened.page.locator(`nav a[href="#${view}"]`));
      const text = await textOf(opened.page);
      expect(text).toContain("2026-11-20 07:45 UTC");
      expect(text).not.toContain("2026-11-22");
    }
  }, 30_000);

  test("a link to a bench shows only its rows", async () => {
    await using opened = await open({ hash: "#suite" });
    await follow(opened.page.locator(".chips a", { hasText: "slow" }));
    await opened.page.waitForURL("**#suite/slow");
    expect(await opened.page.locator("h4").allInnerTexts()).toEqual(["slow", "slow"]);
    expect(await opened.page.locator(".bar").count()).toBe(4);
  }, 30_000);

  test("the history of a probe shows its shift, and the commit under the pointer", async () => {
    const older = `#history/peek/${encodeURIComponent("a machine </script> of nobody's")}/aaaaaaaaaa`;
    await using opened = await open({ hash: older });
    const { page, faults } = opened;
    const text = await textOf(page);
    expect(text).toContain("% in 0b0b0b0b0b..0c0c0c0c0c: not explained yet");
    expect(text).toContain("bun perf bisect peek --good 0b0b0b0b0b --bad 0c0c0c0c0c");
    expect(text).toContain("This history ends at 1717171717.");
    const [shift] = await pixels(page, await themeColors(page, ["limit"]), "History-shift");
    expect(shift).toBeGreaterThan(150);
    await pointAtLast(page);
    await follow(page.locator(".chips a", { hasText: "put" }));
    await page.waitForURL("**#history/put");
    expect(await textOf(page)).toContain("No change point.");
    expect(faults).toEqual([]);
  }, 30_000);

  test("the history says that its newest records differ, and labels its axis with revisions", async () => {
    const lines = fixtureHistory()
      .filter(({ probe }) => probe === "put")
      .slice(0, 14)
      .map((line, i) => (i < 12 ? line : { ...line, ratio: 0.58, ratioLow: 0.56, ratioHigh: 0.6 }));
    const path = join(directory.path, "fallen.html");
    writeFileSync(path, await pageOf({ ...collect(fixture.history, fixture.marks), trends: trendsOf(lines, []) }));
    await using opened = await open({ path });
    const { page, faults } = opened;
    await page.evaluate("drawn = []; CanvasRenderingContext2D.prototype.fillText = text => drawn.push(text); 0");
    await follow(page.locator("#verdict").getByRole("link", { name: "put", exact: true }));
    expect(await textOf(page)).toMatch(/The newest 2 records differ \(0.58, 0.58 after .*\), but are too few to judge/);
    expect(await textOf(page)).not.toContain("No change point");
    await page.waitForFunction('drawn.includes("0c0c0c0")');
    expect(faults).toEqual([]);
  }, 30_000);

  test("the history view opens with the newest machine and anchor, and links to the others", async () => {
    for (const hash of ["#history", "#history/peek"]) {
      await using opened = await open({ hash });
      expect(await textOf(opened.page)).toContain("2026-11-24 08:00 UTC");
      expect(await textOf(opened.page)).toContain("Not enough lines yet: 2 of the 12");
    }
    await using opened = await open({ hash: "#history/peek" });
    await follow(opened.page.locator(".chips a", { hasText: "against aaaaaaaaaa" }));
    await opened.page.waitForURL("**/aaaaaaaaaa");
    expect(await textOf(opened.page)).toContain("2026-11-22 10:30 UTC");
    expect(await opened.page.locator(".chips a[aria-current=true]").allInnerTexts()).toEqual([
      "peek",
      "a machine </script> of nobody's, against aaaaaaaaaa",
    ]);
    expect(opened.faults).toEqual([]);
  }, 30_000);

  test("an invalid address shows the first view", async () => {
    for (const hash of ["#%", "#suite/%E0", "#nothing"]) {
      await using opened = await open({ hash });
      expect(await textOf(opened.page)).toContain("twice the limit");
      expect(opened.faults).toEqual([]);
    }
  }, 30_000);

  test("the noise view shows the date of the comparisons, and the p95 that the equivalence margin uses", async () => {
    await using opened = await open({ hash: "#noise" });
    const text = await textOf(opened.page);
    expect(text).toContain("2026-11-21 09:15 UTC");
    expect(text).toContain("1.0% · p95 2.8%");
  }, 30_000);

  test("the last comparison is sorted by the size of the change", async () => {
    await using opened = await open({ hash: "#compare" });
    const names = await opened.page.locator(".bar .name").allInnerTexts();
    expect(names.map(name => name.split("\n")[0])).toEqual(["get", "put", "peek"]);
  }, 30_000);

  for (const dark of [false, true]) {
    test(`each view is readable on a phone in ${schemeOf(dark)} mode`, async () => {
      // The color that the chart or the bars of each view must use.
      const drawn = {
        suite: "mine",
        sizes: "third",
        latency: "faint",
        history: "mine",
        compare: "good",
        noise: "mine",
      };
      for (const [view, chart] of Object.entries(drawn)) {
        await using opened = await open({ width: 390, dark, hash: `#${view}` });
        const { page, faults } = opened;
        const colors = await themeColors(page, ["ground", "ink", chart]);
        expect(brightnessOf(colors[0]!) < brightnessOf(colors[1]!)).toBe(dark);
        const [ground, ink, charted] = (await pixels(page, colors, `phone-${view}-${schemeOf(dark)}`)) as number[] as [
          number,
          number,
          number,
        ];
        expect(charted).toBeGreaterThan(100);
        expect(ground).toBeGreaterThan(390 * 800 * 0.4);
        expect(ink).toBeGreaterThan(300);
        expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(390);
        if (view === "history") await pointAtLast(page);
        expect(faults).toEqual([]);
      }
    }, 60_000);
  }

  test("a fresh clone shows the published results as such, and the commands that measure the rest", async () => {
    const path = join(directory.path, "bare.html");
    const { history, marks } = fixture;
    writeFileSync(join(directory.path, "none.jsonl"), "");
    Object.assign(fixture, { history: join(directory.path, "none.jsonl") });
    await write(join(directory.path, "nothing"), path);
    Object.assign(fixture, { history, marks });
    await using opened = await open({ path });
    expect(await opened.page.locator(".verdict").innerText()).toStartWith("These are the published results");
    expect(await textOf(opened.page)).toContain(
      `${publishedRun().machine}, Bun ${publishedRun().bun}, the published run`,
    );
    expect(await opened.page.locator("#view .fill").count()).toBeGreaterThan(100);
    for (const [hash, command] of Object.entries({
      sizes: "bun perf",
      history: "bun perf record",
      compare: "bun perf compare",
      noise: "bun perf self-test",
    })) {
      await follow(opened.page.locator(`nav a[href="#${hash}"]`));
      expect(await textOf(opened.page)).toContain(`Not measured yet: ${command}.`);
    }
    expect(opened.faults).toEqual([]);
  }, 30_000);
});

test("the page is a single file that fetches nothing", async () => {
  const html = await pageOf(collect(fixture.history, fixture.marks));
  expect(html).not.toMatch(/\b(src|href)="(?!data:|#)/);
  expect(html).not.toMatch(/@import|url\(|import\(|fetch\(/);
  expect(html.match(/<\/script>/g)).toHaveLength(2);
});
