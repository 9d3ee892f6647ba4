// A rate limiter as Hono middleware, with the standard headers. Every process that opens the store shares the limit.
// Run: node examples/hono-rate-limit.ts
// Output:
//   GET /api/users: 200, limit 2, remaining 1, policy 2;w=60, resets within the window
//   GET /api/users: 200, limit 2, remaining 0, policy 2;w=60, resets within the window
//   GET /api/users: 429, limit 2, remaining 0, policy 2;w=60, resets within the window, has Retry-After
//   GET /quota: 0 left
//   after a reset:
//   GET /quota: 2 left
//   GET /api/users: 200, limit 2, remaining 1, policy 2;w=60, resets within the window
import { getRequestListener } from "@hono/node-server";
import { getConnInfo } from "@hono/node-server/conninfo";
import { type Context, Hono, type MiddlewareHandler } from "hono";
import { Store } from "plasmid-store";
import { RateLimiter } from "plasmid-store/sync";
import { listen } from "./support/listen.ts";

const seconds = (ms: number) => String(Math.ceil(ms / 1000));

/** Counts each request against the key that `keyOf` returns, and answers 429 above the limit. */
function rateLimit(limiter: RateLimiter, keyOf: (c: Context) => string): MiddlewareHandler {
  return async (c, next) => {
    const key = keyOf(c);
    const { ok, remaining, retryAfterMs } = limiter.take(key);
    // The window slides, so the reset is the time at which the key gets a use back.
    const resetMs = ok ? limiter.peek(key, remaining + 1).retryAfterMs : retryAfterMs;
    if (ok) await next();
    else c.res = c.text("Too many requests", 429, { "Retry-After": seconds(retryAfterMs) });
    c.header("RateLimit-Policy", `${limiter.limit};w=${seconds(limiter.windowMs)}`);
    c.header("RateLimit-Limit", String(limiter.limit));
    c.header("RateLimit-Remaining", String(remaining));
    c.header("RateLimit-Reset", seconds(resetMs));
  };
}

using store = Store.open("hono-rate-limit", { capacity: "16MiB", lifetime: "last-close" });
const limiter = new RateLimiter(store, "api", { limit: 2, window: "1m" });

// Behind a proxy, use the authenticated user or the forwarded address.
const clientOf = (c: Context) => getConnInfo(c).remote.address ?? "";

const app = new Hono();
app.use("/api/*", rateLimit(limiter, clientOf));
app.get("/api/users", c => c.json([{ name: "Ada" }, { name: "Grace" }]));
app.get("/quota", c => c.text(`${limiter.peek(clientOf(c)).remaining} left`));

await using server = await listen(getRequestListener(app.fetch));

async function showUsers(): Promise<void> {
  const { status, headers } = await fetch(new URL("/api/users", server.url));
  const parts = ["limit", "remaining", "policy"].map(name => `${name} ${headers.get(`RateLimit-${name}`)}`);
  const reset = headers.get("RateLimit-Reset");
  if (Number(reset) > 0 && Number(reset) <= 60) parts.push("resets within the window");
  if (headers.get("Retry-After") === reset) parts.push("has Retry-After");
  console.log(`GET /api/users: ${status}, ${parts.join(", ")}`);
}

async function showQuota(): Promise<void> {
  console.log(`GET /quota: ${await (await fetch(new URL("/quota", server.url))).text()}`);
}

for (let i = 0; i < 3; i++) await showUsers();
await showQuota();
limiter.reset("127.0.0.1");
console.log("after a reset:");
await showQuota();
await showUsers();
