/** Adds Bun's option `unix` to `fetch`. */
import type { IncomingMessage } from "node:http";

const builtin = process.getBuiltinModule;
const original = globalThis.fetch;

async function fetch(url: string, init: RequestInit & { unix?: string } = {}): Promise<Response> {
  if (init.unix === undefined) return await original(url, init);
  const request = new Request(url, init);
  const body = Buffer.from(await request.arrayBuffer());
  const { method, signal } = request;
  const options = { socketPath: init.unix, method, signal, headers: Object.fromEntries(request.headers), agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    builtin("node:http").request(url, options, resolve).on("error", reject).end(body),
  );
  const status = response.statusCode!;
  const stream = [204, 304].includes(status) ? null : builtin("node:stream").Readable.toWeb(response);
  return new Response(stream as never, { status, headers: response.headers as Record<string, string> });
}

export function installFetch(): void {
  Object.assign(globalThis, { fetch });
}
