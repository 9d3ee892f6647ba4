import { expect, test } from "bun:test";
import { join } from "node:path";
import { AbortedError, NodeUnavailableError } from "../../../src/base/errors.ts";
import { LocalServer } from "../../../src/store/cluster-client/local-server.ts";
import { TestFolder } from "../../server/serve.ts";

/** A server that accepts requests and never answers, as a stopped process does. */
function silentServer(socket: string): Disposable {
  const listener = Bun.listen({ unix: socket, socket: { data() {} } });
  return { [Symbol.dispose]: () => listener.stop(true) };
}

test("a call to a server that does not answer fails with the reason", async () => {
  using folder = new TestFolder();
  const socket = join(folder.path, "s");
  using _ = silentServer(socket);
  const server = new LocalServer("main", { socket, answerMs: 100 });
  const asked = server.request("GET", "/v1/cluster");
  await expect(asked).rejects.toThrow(NodeUnavailableError);
  await expect(asked).rejects.toThrow(`The server on ${socket} does not answer`);
});

test("a request's wait time extends its timeout, and its signal aborts the wait", async () => {
  using folder = new TestFolder();
  const socket = join(folder.path, "s");
  using _ = silentServer(socket);
  const server = new LocalServer("main", { socket, answerMs: 1 });
  const since = performance.now();
  await expect(server.request("GET", "/", { waitMs: 200 })).rejects.toThrow(NodeUnavailableError);
  expect(performance.now() - since).toBeGreaterThan(190);
  const signal = AbortSignal.timeout(50);
  await expect(server.request("GET", "/", { waitMs: Number.POSITIVE_INFINITY, signal })).rejects.toThrow(AbortedError);
});
