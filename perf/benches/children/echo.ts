/** A WebSocket server that returns each message. Its first response is its port. With the port of another one, it only passes messages on. */
import { respond } from "../../run/child.ts";

const [next] = process.argv.slice(2);
const onward = next === undefined ? undefined : new WebSocket(`ws://127.0.0.1:${next}`);
if (onward !== undefined) await new Promise(resolve => onward.addEventListener("open", resolve));

const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  fetch: (request, server) => (server.upgrade(request) ? undefined : new Response(null, { status: 400 })),
  websocket: {
    open: socket => onward?.addEventListener("message", ({ data }) => socket.send(data)),
    message: (socket, message) => void (onward ?? socket).send(message),
  },
});
respond(server.port);
await Bun.stdin.text();
onward?.close();
await server.stop(true);
