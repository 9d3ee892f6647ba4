/** A Next.js site with each kind of caching, and a visit that records all that a cache handler can influence. */
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../support/until.ts";
import type { Server } from "./server.ts";

const IMPORTS = `import { cacheLife, cacheTag, revalidatePath, revalidateTag, unstable_cache } from "next/cache";
  import { notFound } from "next/navigation";
  import { cached, load } from "ROOT/lib/origin.js";`;
const DYNAMIC = 'export const dynamic = "force-dynamic"; export const fetchCache = "default-cache";';
const ON_DEMAND = "export const generateStaticParams = () => [];";

const page = (text: string, rest = "") => `${IMPORTS} ${rest}
  export default async function Page({ params }) { const { id } = await params; return <p>{${text}}</p>; }`;
const route = (text: string, rest = "") => `${IMPORTS} ${rest}
  export async function GET(request) { return new Response("<p>" + (${text}) + "</p>", { headers: { "content-type": "text/html" } }); }`;
const query = (name: string) => `request.nextUrl.searchParams.get("${name}")`;

const FILES = {
  "lib/origin.js": `export const load = async (name, init) => (await fetch(process.env.ORIGIN + "/" + name, init)).text();
    export const cached = name => load(name, { cache: "force-cache", next: { tags: [name] } });`,
  "middleware.js": `import { NextResponse } from "next/server";
    export const middleware = () => NextResponse.next({ headers: { "x-seen": "middleware" } });
    export const config = { matcher: ["/built", "/item/:id"] };`,
  "app/built/page.js": page('await cached("built")'),
  "app/built-route/route.js": route('await cached("built-route")', 'export const dynamic = "force-static";'),
  "app/fixed/[id]/page.js": page(
    'await cached("fixed")',
    'export const dynamicParams = false; export const generateStaticParams = () => [{ id: "a" }];',
  ),
  "app/item/[id]/page.js": page('id === "none" ? notFound() : id + " " + await cached("items")', ON_DEMAND),
  // Too large to be copied out of the store.
  "app/large/[id]/page.js": page('await cached("large") + "é".repeat(300_000)', ON_DEMAND),
  "app/dynamic/page.js": page('await cached("dynamic") + await load("uncached", { cache: "no-store" })', DYNAMIC),
  "app/unstable/route.js": route(
    'await unstable_cache(read, [], { tags: ["unstable"] })()',
    // The key includes the function's source text, which Bun reformats.
    `${DYNAMIC} const read = Object.assign(() => load("unstable"), { toString: () => "read" });`,
  ),
  "app/function/route.js": route(
    `await read(${query("name")}, "a long key ".repeat(1000))`,
    `export const dynamic = "force-dynamic";
    async function read(name, _key) {
      "use cache";
      cacheTag(name);
      cacheLife(name === "never" ? { expire: 0, revalidate: 0 } : "days");
      return load(name, { cache: "no-store" });
    }`,
  ),
  "app/expire/route.js": route(`revalidateTag(${query("tag")}, { expire: 0 })`),
  "app/stale/route.js": route(`revalidateTag(${query("tag")}, "max")`),
  "app/purge/route.js": route(`revalidatePath(${query("path")})`),
  "pages/old.js": `import { load } from "../lib/origin.js";
    export const getStaticProps = async () => ({ props: { text: await load("old") } });
    export default function Page({ text }) { return <p>{text}</p>; }`,
  "pages/api/renew.js": `export default async function renew(_, response) {
    await response.revalidate("/old");
    response.send("<p>renewed</p>");
  }`,
};

export const SITE: Record<string, string> = Object.fromEntries(
  Object.entries(FILES).map(([name, text]) => [name, text.replace("ROOT/", "../".repeat(name.split("/").length - 1))]),
);

/** Answers `/name` with its own name, that one and the number of such requests so far. */
export function startOrigin(name: string): Disposable & { url: string; requests: string[] } {
  const requests: string[] = [];
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch({ url }) {
      const path = new URL(url).pathname.slice(1);
      requests.push(path);
      return new Response(`${name} ${path} ${requests.filter(other => other === path).length}`);
    },
  });
  return { url: server.url.origin, requests, [Symbol.dispose]: () => void server.stop(true) };
}

/** Copies a standalone output, but links its packages. */
export function copyOf(output: string, copy: string): string {
  const modules = join(output, "node_modules");
  cpSync(output, copy, {
    recursive: true,
    preserveTimestamps: true,
    verbatimSymlinks: true,
    filter: path => path !== modules,
  });
  symlinkSync(modules, join(copy, "node_modules"));
  return copy;
}

/** Copies a standalone output without our handler, which saves a second build. */
export function copyWithOwnHandlers(output: string, copy: string): void {
  rmSync(join(copyOf(output, copy), "cache-handler.js"));
  for (const file of [join(copy, "server.js"), join(copy, ".next", "required-server-files.json")])
    writeFileSync(file, readFileSync(file, "utf8").replaceAll(/"[^"]*cache-handler\.js"/g, "null"));
}

/** Sends each request to the next server. Returns a line for each response, with the origin requests that it caused. */
export async function visit(servers: readonly Server[], requests: string[]): Promise<string[]> {
  const lines: string[] = [];
  let turn = 0;
  let reported = 0;

  async function request({ url }: Server, path: string, sent: Record<string, string> = {}): Promise<string> {
    const response = await fetch(url + path, { headers: sent });
    const body = await response.text();
    const headers = ["x-nextjs-cache", "cache-control", "content-type", "x-seen"].map(name =>
      response.headers.get(name),
    );
    const text = /<p>(.*?)<\/p>/.exec(body)?.[1] ?? /(build|origin) \S+ \d+/.exec(body)?.[0] ?? "";
    return [path, response.status, ...headers, text.slice(0, 60), text.length].join(" ");
  }
  function record(line: string): void {
    lines.push(`${line} <- ${requests.slice(reported)}`);
    reported = requests.length;
  }
  async function get(...paths: string[]): Promise<void> {
    for (const path of paths) record(await request(servers[turn++ % servers.length]!, path));
  }
  const twice = (...paths: string[]) => get(...paths.flatMap(path => [path, path]));
  /** Next.js orders entries and revalidations by the millisecond. */
  async function revalidate(path: string): Promise<void> {
    await Bun.sleep(20);
    await get(path);
    await Bun.sleep(20);
  }

  const functions = ["one", "two", "never"].map(name => `/function?name=${name}`);
  await twice("/built", "/built-route", "/fixed/a", "/old");
  await get(...Array.from({ length: 20 }, (_, i) => `/item/${i}`));
  await twice("/item/none", "/large/1", "/dynamic", "/unstable", ...functions);
  for (const server of [servers[0]!, servers.at(-1)!]) record(await request(server, "/large/1?_rsc", { rsc: "1" }));

  for (const [tag, path] of [
    ["items", "/item/1"],
    ["built", "/built"],
    ["built-route", "/built-route"],
    ["dynamic", "/dynamic"],
    ["unstable", "/unstable"],
    ["one", functions[0]!],
  ]) {
    await revalidate(`/expire?tag=${tag}`);
    await twice(path!);
  }
  await get("/item/2", "/large/1", functions[1]!);

  for (const path of ["/item/2", "/dynamic", "/function"]) await revalidate(`/purge?path=${path}`);
  await twice("/item/2", "/dynamic", functions[1]!);
  await get("/item/1");
  await revalidate("/api/renew");
  await twice("/old");

  // The stale page is served while one server renders it again. Asking another meanwhile would start a second render.
  await revalidate("/stale?tag=built");
  const server = servers[turn++ % servers.length]!;
  const stale = await request(server, "/built");
  await until(async () => (await request(server, "/built")) !== stale);
  record(stale);
  await twice("/built");
  return lines;
}
