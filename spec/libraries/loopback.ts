import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";

/** Serves on a free loopback port for the duration of `visit`. */
export async function withServer<T>(server: Server, visit: (url: string) => Promise<T>): Promise<T> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    return await visit(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.close();
  }
}
