/**
 * A `plasmid serve` for a benchmark's store, with an extra route that returns a constant. It reports its port to the
 * benchmark on startup. It then answers each request on stdin with the longest event loop stall since the previous one.
 */
import type { ServerContext } from "../../../src/server/context.ts";
import type { Route } from "../../../src/server/http/router.ts";
import { sendBytes } from "../../../src/server/http/send.ts";
import { Log } from "../../../src/server/process/log.ts";
import { PlasmidServer, ROUTES } from "../../../src/server/server.ts";
import { collectSettings, resolveSettings } from "../../../src/server/settings/resolve.ts";
import { requests, respond } from "../../run/child.ts";
import { threadNs } from "../../run/limits.ts";
import type { Stall } from "../../run/served.ts";

const [directory, store, tokenFile, bytes] = process.argv.slice(2) as [string, string, string, string];
const options = { stores: [store], directory, listen: "127.0.0.1:0", "token-file": tokenFile };
const settings = resolveSettings(collectSettings(options, undefined, {}));
const body = new Uint8Array(Number(bytes));
const constant: Route<ServerContext> = {
  method: "GET",
  path: "/constant",
  about: "A constant, in a response like that of an object.",
  access: "read",
  answers: { 200: "the constant" },
  handle({ request, response, context }) {
    const headers = { "content-type": "application/octet-stream", etag: `"${"0".repeat(32)}"` };
    return sendBytes(request, response, body, headers, context.stalls);
  },
};
const server = await PlasmidServer.start(settings, new Log("text"), [...ROUTES, constant]);
respond(Number(new URL(server.addresses[1]!).port));

// Detect stalls with a timer, because a busy loop would compete for a core with the server's other threads.
const clocks = (): Stall => ({ workMs: threadNs() / 1e6, gapMs: performance.now() });
const longest: Stall = { workMs: 0, gapMs: 0 };
let last = clocks();
let timer: Timer | undefined;
const watch = () => {
  const now = clocks();
  longest.workMs = Math.max(longest.workMs, now.workMs - last.workMs);
  longest.gapMs = Math.max(longest.gapMs, now.gapMs - last.gapMs);
  last = now;
  timer = setTimeout(watch, 1);
};
for await (const isWatched of requests<boolean>()) {
  clearTimeout(timer);
  if (isWatched) last = clocks();
  watch();
  if (!isWatched) clearTimeout(timer);
  respond(longest);
  longest.workMs = longest.gapMs = 0;
}
await server.stop();
