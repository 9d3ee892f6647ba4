/**
 * A WebSocket echo server, which reports its port to the benchmark on startup. If it is given another echo server's
 * port as an argument, it relays messages to that server instead.
 */
import { respond } from "../../run/child.ts";

const [next] = process.argv.slice(2);
const upstream = next === undefined ? undefined : new WebSocket(`ws://127.0.0.1:${next}`);
if (upstream !== undefined) await new Promise(resolve => upstream.addEventListener("open", resolve));

const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  fetch: (request, server) => (server.upgrade(request) ? undefined : new Response(null, { status: 400 })),
  websocket: {
    open: socket => upstream?.addEventListener("message", ({ data }) => socket.send(data)),
    message: (socket, message) => void (upstream ?? socket).send(message),
  },
});
respond(server.port);
await Bun.stdin.text();
upstream?.close();
await server.stop(true);
