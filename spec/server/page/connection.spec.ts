/** The page while its server restarts, pauses, or refuses the token. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { root } from "../../../scripts/paths.ts";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { Store } from "../../../src/index.ts";
import { Counter } from "../../../src/sync/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { SECRET } from "../../cluster/cluster.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { until } from "../../support/until.ts";
import { chatty } from "../monitored-tasks.ts";
import { ServeProcess, TestFolder } from "../serve.ts";
import { EXECUTABLE, launch, type Opened, openPage, READ, seriousFaults, shoot, WRITE } from "./browser.ts";

const WORKERS = ["--workers", "1", "--modules", join(root, "spec")];
const TIMEOUT_MS = 120_000;

describe.skipIf(EXECUTABLE === undefined)("the page's connection", () => {
  let browser: Browser;
  let folder: TestFolder;
  let server: ServeProcess;
  let port: number | undefined;
  let pages: Opened[];

  beforeAll(async () => {
    browser = await launch();
  }, 60_000);
  afterAll(() => browser?.close());
  beforeEach(() => {
    folder = new TestFolder();
    port = undefined;
    pages = [];
    writeFileSync(join(folder.path, "tokens"), `read ${READ}\nwrite ${WRITE}\nnode ${SECRET}\n`, { mode: 0o600 });
  });
  afterEach(async () => {
    for (const opened of pages) await opened[Symbol.asyncDispose]();
    await stop("SIGKILL");
    folder[Symbol.dispose]();
    // The browser also reports each request that fails.
    expect(pages.flatMap(({ faults }) => faults).filter(fault => !/^Failed to load resource/.test(fault))).toEqual([]);
  }, 60_000);

  /** Starts the server, on the same port each time. That is below the ephemeral ones, so no socket takes it meanwhile. */
  async function start(...args: string[]): Promise<void> {
    const tried = port ?? randomInt(20_000, 32_000);
    const own = ["--capacity", "16MiB", "--listen", `127.0.0.1:${tried}`, "--token-file", join(folder.path, "tokens")];
    server = await ServeProcess.start(folder.path, [...own, ...args]);
    if (port === undefined && server.log.includes("already in use")) return await start(...args);
    expect(server.log).toContain(" ready ");
    port = tried;
  }

  async function stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    server.child.kill(signal);
    await server.child.exited;
  }

  async function open(hash: string, token?: string): Promise<Page> {
    pages.push(await openPage(browser, `http://127.0.0.1:${port}`, hash, token));
    return pages.at(-1)!.page;
  }

  const openStore = (name = "main") => Store.open(name, { directory: folder.path });
  const noticeOf = (page: Page) => page.getByRole("alert").filter({ hasText: "The server is not responding" });

  async function runTasks(count: number, line: string): Promise<void> {
    await using pool = await Pool.connect("main", { directory: folder.path, logs: false });
    for (let i = 0; i < count; i++) await pool.run(chatty, [line]);
  }

  async function confirm(page: Page, action: string): Promise<void> {
    await page.getByRole("button", { name: `${action}…` }).click();
    await page.getByRole("button", { name: action, exact: true }).click();
  }

  test(
    "has one notice on every screen, each of which recovers after a restart",
    async () => {
      const args = ["cache/pages", ...WORKERS];
      await start(...args);
      using store = openStore();
      using cache = Cache.open("pages", { directory: folder.path });
      using jobs = Channel.open(store, "jobs");
      const counter = new Counter(store, "served");
      store.put("before", { name: "setting" });
      // What each screen shows of the changes below.
      const screens = {
        overview: /of 24 MiB/,
        objects: "added/1",
        "object?name=setting": "after",
        channels: /^jobs\s*1/,
        "channel?name=jobs": "a message",
        counters: "4,321",
        caches: /^pages\s*–\s*1/,
        "cache?name=pages": "a key",
        processes: "added/",
        events: "event/",
        tasks: "chatty",
      };
      const opened = new Map<Page, string | RegExp>();
      for (const [screen, text] of Object.entries(screens)) {
        const page = await open(`#/main/${screen}`, READ);
        await page.locator("main :is(.facts, table, .caption)").first().waitFor();
        opened.set(page, text);
      }
      await stop();
      for (const page of opened.keys()) await noticeOf(page).waitFor();
      store.resize("24MiB");
      store.put(1, { name: "added/1" });
      store.put("after", { name: "setting", replace: true });
      await jobs.send("a message");
      counter.add(4321);
      cache.set("a key", 1);
      await start(...args);
      await runTasks(1, "hello");
      for (const [page, text] of opened) {
        await page.getByText("The server has restarted").waitFor();
        const found = page.locator("main").locator("tr, dd, .value", { hasText: text });
        // Events are shown only from the time at which their screen has subscribed.
        await until(async () => {
          store.put(1, { name: "event/1", replace: true });
          return (await found.count()) > 0;
        });
        expect(await page.locator(".failure, #notice:not(:empty)").allInnerTexts()).toEqual([]);
      }
    },
    // It opens eleven browser windows, which take several times as long as any other test here.
    2 * TIMEOUT_MS,
  );

  test.skipIf(withoutDirectory)(
    "recovers on the cluster's screen",
    async () => {
      await using directory = await startDirectory();
      await start("--cluster", directory.url, "--node-name", "first");
      const page = await open("#/main/cluster", READ);
      await page.getByText("first (this node)").waitFor();
      await stop();
      await noticeOf(page).waitFor();
      await start("--cluster", directory.url, "--node-name", "first");
      await page.getByText("The server has restarted").waitFor();
      await page.getByText("first (this node)").waitFor();
      expect(await noticeOf(page).count()).toBe(0);
    },
    TIMEOUT_MS,
  );

  test(
    "has the notice while the server is paused, sends it no change, and loads what was opened meanwhile",
    async () => {
      await start();
      using store = openStore();
      store.put("kept", { name: "setting" });
      const [page, events] = [await open("#/main/object?name=setting", WRITE), await open("#/main/events", READ)];
      await page.getByText("kept").waitFor();
      await until(
        async () => store.put(1, { name: "first", replace: true }) && (await events.getByText("first").count()) > 1,
      );
      pauseOutsideLock(server.child.pid, store);
      for (const each of [page, events]) await noticeOf(each).waitFor();
      store.put(1, { name: "meanwhile" });
      await confirm(page, "Free");
      await page.getByText("Nothing was changed").waitFor();
      await shoot(page, "paused");
      expect(await seriousFaults(page)).toEqual([]);
      await page.getByRole("link", { name: "Objects" }).click();
      server.child.kill("SIGCONT");
      await page.getByRole("link", { name: "setting" }).waitFor();
      await events.getByRole("link", { name: "meanwhile" }).waitFor();
      for (const each of [page, events]) await noticeOf(each).waitFor({ state: "detached" });
    },
    TIMEOUT_MS,
  );

  test(
    "takes a proxy's errors for an outage, and reports a request that fails alone",
    async () => {
      await start();
      const page = await open("#/main/overview", READ);
      await page.getByText(/largest block/).waitFor();
      const badGateway = { status: 502, body: "<h1>Bad Gateway</h1>" };
      await page.route("**/v1/**", route => route.fulfill(badGateway));
      await noticeOf(page).waitFor();
      await page.getByRole("link", { name: "Objects" }).click();
      await page.unrouteAll();
      await page.getByText("0 objects").waitFor();
      await page.route("**/channels", route => route.fulfill(badGateway));
      await page.getByRole("link", { name: "Channels" }).click();
      await page.locator("main .failure").waitFor();
      await page.unrouteAll();
      await page.getByText("There are no channels").waitFor();
    },
    TIMEOUT_MS,
  );

  test(
    "never shows or changes another store than the one in its address",
    async () => {
      await start("<b>other");
      using main = openStore();
      using other = openStore("<b>other");
      for (const store of [main, other]) store.put(store.name, { name: "setting" });
      const page = await open("#/%3Cb%3Eother/object?name=setting", WRITE);
      await page.getByRole("button", { name: "Free…" }).click();
      await page.getByRole("dialog").getByText("In the store <b>other.").waitFor();
      await stop();
      await start();
      await page.getByText("This server does not serve <b>other.").waitFor();
      await page.getByRole("dialog").waitFor({ state: "detached" });
      await page.reload();
      await page.getByText("This server does not serve <b>other.").waitFor();
      expect(await page.locator("main button").count()).toBe(0);
      expect(await seriousFaults(page)).toEqual([]);
      await page.getByRole("link", { name: "main" }).click();
      await page.getByText(/largest block/).waitFor();
      expect([main.peek("setting"), other.peek("setting")]).toEqual(["main", "<b>other"]);
    },
    TIMEOUT_MS,
  );

  test(
    "changes nothing in a run of the server that it has not shown yet",
    async () => {
      await start();
      using store = openStore();
      using jobs = Channel.open(store, "jobs");
      await jobs.send(1);
      const page = await open("#/main/channel?name=jobs", WRITE);
      await page.getByText("1 to 1 of 1").waitFor();
      // Hide the restart from the page.
      const json = await (await server.fetch("/v1/stores")).json();
      await page.route("**/v1/stores", route => route.fulfill({ json }));
      await page.waitForResponse("**/v1/stores");
      await stop();
      await start();
      await confirm(page, "Purge");
      await page.getByText("the server has restarted, so the request had no effect").waitFor();
      expect(jobs.length).toBe(1);
    },
    TIMEOUT_MS,
  );

  test(
    "says that a task belonged to an earlier run, whose id another now has",
    async () => {
      await start(...WORKERS);
      await runTasks(1, "earlier task");
      const page = await open("#/main/task?id=1", READ);
      await page.getByText("earlier task").waitFor();
      await stop();
      await start(...WORKERS);
      await runTasks(3, "later task");
      await page.getByText("Task 1 belonged to an earlier run").waitFor();
      await page.reload();
      await page.getByText("Task 1 belonged to an earlier run").waitFor();
      await page.getByRole("link", { name: "Show the current tasks" }).click();
      await page.getByRole("link", { name: "chatty" }).last().click();
      await page.getByText("later task").waitFor();
    },
    TIMEOUT_MS,
  );

  test(
    "refuses any wrong token alike, signs in while the server is down, and signs out",
    async () => {
      await start();
      const page = await open("#/main/counters");
      const signIn = async (token: string) => {
        await page.getByLabel("Token").fill(token);
        await page.keyboard.press("Enter");
      };
      for (const token of [`“${READ}”`, READ.replace("e", "е"), `${READ}\x7f`, "é", " "]) {
        await signIn(token);
        await until(async () => (await page.getByLabel("Token").inputValue()) === "");
        await page.getByText("The server does not accept the token.").waitFor();
        expect(await noticeOf(page).count()).toBe(0);
      }
      await stop();
      await signIn(READ);
      await noticeOf(page).waitFor();
      await start();
      await page.getByText("There are no counters.").waitFor();
      expect(await noticeOf(page).count()).toBe(0);

      await page.getByRole("button", { name: "Sign out" }).click();
      await page.getByLabel("Token").waitFor();
      expect(await page.locator("body").textContent()).not.toMatch(/main|counters|does not accept/i);
      expect(await page.getByRole("button", { name: "Sign out" }).count()).toBe(0);
      await page.reload();
      await page.getByLabel("Token").waitFor();
      expect(await page.evaluate("sessionStorage.length")).toBe(0);
    },
    TIMEOUT_MS,
  );
});
