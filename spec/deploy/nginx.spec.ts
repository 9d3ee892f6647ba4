/** The server behind nginx, with deploy/nginx.conf and the command in its comment. Only the ports differ. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { root } from "../../scripts/paths.ts";
import { Store } from "../../src/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { freePort } from "../support/directory.ts";
import { until } from "../support/until.ts";

const CONFIG = readFileSync(join(root, "deploy", "nginx.conf"), "utf8");
const TOKEN = "the-token-of-the-proxy-test";
const CHROMIUM = Bun.which("chromium");
const OBJECTS = "/plasmid/v1/stores/main/objects";

interface Nginx extends AsyncDisposable {
  port: number;
}

/** Starts nginx with one `location` block, on another port if a process has just taken the first. */
async function startNginx(parent: string, location: string): Promise<Nginx> {
  const directory = mkdtempSync(join(parent, "nginx-"));
  const temporaryPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(kind => `${kind}_temp_path ${kind};`);
  for (let attempt = 0; attempt < 5; attempt++) {
    const port = freePort();
    const http = `access_log off; ${temporaryPaths.join(" ")} server { listen 127.0.0.1:${port}; ${location} }`;
    const config = `daemon off; master_process off; pid nginx.pid; events {} http { ${http} }`;
    writeFileSync(join(directory, "nginx.conf"), config);
    const child = Bun.spawn(["nginx", "-p", directory, "-c", "nginx.conf", "-e", "stderr"]);
    // nginx writes this file once it listens.
    await until(() => existsSync(join(directory, "nginx.pid")) || child.exitCode !== null);
    const stop = async () => {
      child.kill("SIGKILL");
      await child.exited;
    };
    if (child.exitCode === null) return { port, [Symbol.asyncDispose]: stop };
  }
  throw new Error("nginx does not start");
}

describe.skipIf(Bun.which("nginx") === null)("behind nginx with a path prefix", () => {
  let folder: TestFolder;
  let server: ServeProcess;
  let location: string;
  let nginx: Nginx;
  let store: Store;

  beforeAll(async () => {
    folder = new TestFolder();
    const tokens = join(folder.path, "tokens");
    writeFileSync(tokens, TOKEN, { mode: 0o600 });
    const flags = /plasmid serve main (.*)/.exec(CONFIG)![1]!.replace(":7420", ":0").replace("tokens", tokens);
    server = await ServeProcess.start(folder.path, [...flags.split(" "), "--capacity", "64MiB"]);
    location = CONFIG.replaceAll("127.0.0.1:7420", /127\.0\.0\.1:\d+/.exec(server.log)![0]);
    nginx = await startNginx(folder.path, location);
    store = Store.open("main", { directory: folder.path });
  }, 60_000);

  afterAll(async () => {
    store?.close();
    await nginx?.[Symbol.asyncDispose]();
    await server?.[Symbol.asyncDispose]();
    folder[Symbol.dispose]();
  });

  const send = (path: string, init: RequestInit = {}, { port } = nginx) =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      ...init,
      headers: { host: `example.com:${port}`, authorization: `Bearer ${TOKEN}`, ...init.headers },
    });

  test.each(["frames/17", "a//b/../c", "100% é?#"])("Location leads to the object named %s", async name => {
    const path = `${OBJECTS}/${encodeURIComponent(name)}`;
    const created = await send(`${path}?pin`, { method: "PUT", body: name, headers: { "content-type": "text/plain" } });
    expect([created.status, created.headers.get("location")]).toEqual([201, path]);
    expect([await (await send(path)).text(), store.peek(name)]).toEqual([name, name]);
  });

  test("a body beyond nginx's default limit passes in both directions", async () => {
    const body = new Uint8Array(5 << 20).fill(7);
    expect((await send(`${OBJECTS}/large?pin`, { method: "PUT", body })).status).toBe(201);
    expect(await (await send(`${OBJECTS}/large`)).bytes()).toEqual(body);
  });

  // With HTTP/1.0, its default, nginx buffers events unless the server tells it not to.
  test.each(["1.1", "1.0"])("a single event arrives while the stream is open, over HTTP/%s", async version => {
    await using proxy = await startNginx(folder.path, location.replace("_version 1.1", `_version ${version}`));
    const response = await send("/plasmid/v1/stores/main/events", {}, proxy);
    const events = response.body!.pipeThrough(new TextDecoderStream());
    store.put(1, { name: "announced", replace: true });
    let text = "";
    for await (const part of events) {
      text += part;
      if (text.includes("announced")) break;
    }
    expect(text).toContain('"name":"announced"');
  });

  test("other origins and host names are still refused", async () => {
    expect((await send(OBJECTS, { headers: { origin: "http://elsewhere.example" } })).status).toBe(403);
    expect((await send(OBJECTS, { headers: { host: "elsewhere.example" } })).status).toBe(421);
  });

  test.each(["/plasmid", "/plasmid/", "/plasmid/readyz"])("plasmid ping accepts a URL that ends in %s", async path => {
    const url = `http://127.0.0.1:${nginx.port}${path}`;
    const ping = [join(root, "src/cli/main.ts"), "ping", "--url", url, "--token-file", join(folder.path, "tokens")];
    expect(await Bun.spawn([process.execPath, ...ping, "--timeout", "1m"], { stdout: "ignore" }).exited).toBe(0);
  });

  test.skipIf(CHROMIUM === null)(
    "the page loads and shows an object, and stays below the prefix",
    async () => {
      store.put("seen through the proxy", { name: "shown/here", pin: true });
      // Browsers send Sec-Fetch-Site only to secure origins, so a name other than localhost is the harder case.
      const resolver = "--host-resolver-rules=MAP example.com 127.0.0.1, MAP * ~NOTFOUND";
      const args = ["--no-sandbox", "--disable-gpu", "--no-proxy-server", resolver];
      await using browser = await chromium.launch({ executablePath: CHROMIUM!, args });
      const page = await browser.newPage();
      const base = `http://example.com:${nginx.port}/plasmid/`;
      const faults: string[] = [];
      page.on("pageerror", error => faults.push(String(error)));
      page.on("response", response => {
        const isFine = response.url().startsWith(base) && (response.ok() || response.status() === 401);
        if (!isFine) faults.push(`${response.status()} ${response.url()}`);
      });
      await page.goto(`${base}#/main/object?name=shown%2Fhere`);
      await page.locator("input[type=password]").fill(TOKEN);
      await page.keyboard.press("Enter");
      await page.getByText("seen through the proxy").first().waitFor();
      expect(faults).toEqual([]);
      expect(await page.evaluate<string[]>("Object.keys(sessionStorage)")).toEqual(["plasmid-token/plasmid"]);
    },
    60_000,
  );
});
