/** One of several web servers that share a port. It serves 4 KiB pages from a Map, a shared cache or Redis. */
import { Cache } from "../../../src/cache/index.ts";
import { requests, respond } from "../../run/child.ts";

type Load = (key: string) => string | Promise<string>;

/** Builds a 4 KiB page. Each key gets a different string, as it would in a real application. */
const render = (key: string) => key.padEnd(4096, "x");

const loaders: Record<"map" | "cache" | "redis", (address: string) => Load> = {
  map() {
    const pages = new Map<string, string>();
    return key => {
      const cached = pages.get(key);
      if (cached !== undefined) return cached;
      const page = render(key);
      pages.set(key, page);
      return page;
    };
  },
  cache(directory) {
    const pages = Cache.open<string>("pages", { directory, ttl: "1h", decoded: "shared" });
    return key => pages.get(key) ?? pages.getOrSet(key, () => render(key));
  },
  redis(url) {
    const redis = new Bun.RedisClient(url);
    return async key => {
      const page = await redis.get(key);
      if (page !== null) return page;
      await redis.set(key, render(key));
      return render(key);
    };
  },
};

if (import.meta.main) {
  const [kind, port, address] = process.argv.slice(2) as [keyof typeof loaders, string, string];
  const load = loaders[kind](address);
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: Number(port),
    reusePort: true,
    fetch: async request => new Response(await load(request.url.slice(request.url.lastIndexOf("/")))),
  });
  respond(server.port);
  for await (const _ of requests()); // until the benchmark exits
  await server.stop(true);
}
