// Four web server processes share a page cache and a rate limiter, so each page is computed only once.
// Run: node examples/cached-server.ts
// Output:
//   50 requests served, 10 rejected
//   the page was computed 1 time
import { setTimeout } from "node:timers/promises";
import { Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Counter, RateLimiter } from "plasmid-store/sync";
import { listen } from "./support/listen.ts";
import { isPart, startPart } from "./support/start-part.ts";

/** Runs one server in its own process. */
export async function serve(name: string, id: string): Promise<void> {
  using store = Store.open(name);
  using pages = Cache.open<string>("example-pages", { capacity: "16MiB", ttl: "1m", lifetime: "last-close" });
  const computed = new Counter(store, "computed");
  const limiter = new RateLimiter(store, "clients", { limit: 50, window: "1m" });
  const loadUsers = async () => {
    computed.add(1n);
    await setTimeout(50); // simulates a database query
    return JSON.stringify([{ name: "Ada" }, { name: "Grace" }]);
  };
  await using server = await listen(async (request, response) => {
    const { ok, retryAfterMs } = limiter.take(request.socket.remoteAddress ?? "");
    if (ok) response.end(await pages.getOrSet(request.url!, loadUsers));
    else response.writeHead(429, { "retry-after": String(Math.ceil(retryAfterMs / 1000)) }).end("Too many requests");
  });
  store.put(server.url, { name: `server/${id}` });
  await store.get("stop");
}

if (!isPart) {
  using store = Store.open("cached-server", { capacity: "64MiB", lifetime: "last-close" });
  const ids = ["1", "2", "3", "4"];
  const servers = ids.map(id => startPart(store, import.meta, serve, id));
  const urls = await store.get<string>(ids.map(id => `server/${id}`)); // waits until every server is listening

  const fetchStatus = async (_: unknown, i: number) => (await fetch(new URL("/users", urls[i % urls.length]))).status;
  const statuses = await Promise.all(Array.from({ length: 60 }, fetchStatus));
  const count = (status: number) => statuses.filter(other => other === status).length;
  console.log(`${count(200)} requests served, ${count(429)} rejected`);
  console.log(`the page was computed ${new Counter(store, "computed").value} time`);

  store.put(true, { name: "stop" });
  await Promise.all(servers);
}
